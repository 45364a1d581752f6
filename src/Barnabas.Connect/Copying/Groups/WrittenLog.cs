using Barnabas.Connect.Copying.State;

namespace Barnabas.Connect.Copying.Groups;

/// <summary>
/// The records that one transaction copied to a partition. Origins are source offsets. A target offset is -1 if it is unknown.
/// </summary>
internal readonly record struct CopiedSpan(long FirstOrigin, long LastOrigin, long FirstOffset, long LastOffset, long Count)
{
    /// <summary>Whether the target stores no other record between these records.</summary>
    public bool IsUnbroken => LastOffset - FirstOffset + 1 == Count;

    /// <summary>Whether the offsets are consecutive on both sides.</summary>
    public bool IsDense => IsUnbroken && LastOrigin - FirstOrigin + 1 == Count;
}

/// <summary>What the mirror knows about one target partition without reading it. Thread-safe.</summary>
internal sealed class WrittenLog(VerifiedPrefix verified, int maxSpans)
{
    private readonly Lock _lock = new();
    private readonly Queue<CopiedSpan> _spans = new();
    private (long Start, VerifiedPrefix End) _unbroken = (-1, new(-1, -1));

    /// <summary>How far the partition is known to have no other writer.</summary>
    public VerifiedPrefix Verified { get; set; } = verified;

    /// <summary>The latest target offsets that hold only the mirror's records and markers. Both ends are -1 if there are none.</summary>
    public (long Start, VerifiedPrefix End) Unbroken
    {
        get
        {
            lock (_lock)
            {
                return _unbroken;
            }
        }
    }

    /// <summary>Notes a committed transaction.</summary>
    public void Add(CopiedSpan span)
    {
        lock (_lock)
        {
            var isKnown = span.FirstOffset >= 0 && span.LastOffset >= 0;

            // A single offset between two transactions is the marker of the first.
            var start = _unbroken.Start >= 0 && span.FirstOffset == _unbroken.End.End + 1 ? _unbroken.Start : span.FirstOffset;
            _unbroken = isKnown && span.IsUnbroken ? (start, new(span.LastOffset + 1, span.LastOrigin)) : (-1, new(-1, -1));
            _spans.Enqueue(span);
            while (_spans.Count > (isKnown ? maxSpans : 0))
            {
                _spans.Dequeue();
            }
        }
    }

    /// <summary>Forgets everything, because the target may have lost records.</summary>
    public void Reset()
    {
        Add(new CopiedSpan(0, 0, -1, -1, 0));
        Verified = VerifiedPrefix.None;
    }

    /// <summary>
    /// Narrows the search for the first record whose origin is not lower than a source offset. That record is at or after
    /// <c>Low</c>, and at or before <c>High</c> if it exists.
    /// </summary>
    public (long Low, long High) GetBounds(long origin)
    {
        lock (_lock)
        {
            var low = 0L;
            foreach (var span in _spans)
            {
                if (origin > span.LastOrigin)
                {
                    low = span.LastOffset + 1;
                    continue;
                }

                var exact = span.FirstOffset + Math.Max(0, origin - span.FirstOrigin);
                return origin < span.FirstOrigin ? (low > 0 ? exact : 0, exact)
                    : origin == span.FirstOrigin || span.IsDense ? (exact, exact)
                    : (span.FirstOffset + 1, span.LastOffset);
            }

            return (low, long.MaxValue);
        }
    }
}
