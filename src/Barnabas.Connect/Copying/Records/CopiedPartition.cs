using Barnabas.Client.Consuming.Offsets;
using Barnabas.Connect.Copying.Groups;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Records;

/// <summary>The progress of one partition, including the open transaction. Owned by the session's loop.</summary>
internal sealed class CopiedPartition(CopiedTopic topic, int index, StoredPosition stored, int recentCommits)
{
    // An idle partition stores its time occasionally, so that a restart does not take it for far behind.
    private const int StoreCaughtUpMs = 60_000;

    private (long Offset, long TimeMs) _sourceEnd = (-1, 0);

    // The oldest observed end of the source that the position has not reached.
    private (long Offset, long TimeMs)? _goal;
    private long _storedCaughtUpMs = stored.CaughtUpMs,
        _targetEnd = stored.TargetEnd;
    private (long Origin, SentRecord Record) _first,
        _last;
    private long _count;

    public CopiedTopic Topic => topic;

    /// <summary>The position with which this object was created.</summary>
    public StoredPosition Initial => stored;

    public int Index => index;

    /// <summary>The next source offset to copy.</summary>
    public long Offset { get; private set; } = stored.Offset;

    /// <summary>The source's leader epoch of the batch before <see cref="Offset"/>, or -1.</summary>
    public int Epoch { get; private set; } = stored.Epoch;

    /// <inheritdoc cref="StoredPosition.CaughtUpMs"/>
    public long CaughtUpMs { get; private set; } = stored.CaughtUpMs;

    /// <inheritdoc cref="StoredPosition.AcceptsCompaction"/>
    public bool AcceptsCompaction { get; private set; } = stored.AcceptsCompaction;

    /// <summary>The source offsets that are not copied, or null until the source has reported its end.</summary>
    public long? Lag => _sourceEnd.Offset < 0 ? null : Math.Max(0, _sourceEnd.Offset - Offset);

    /// <summary>When the source last reported its end, in Unix milliseconds, or 0.</summary>
    public long ConfirmedMs => _sourceEnd.TimeMs;

    /// <summary>Whether the source had no leader for the partition at the last lookup.</summary>
    public bool IsOffline { get; set; }

    /// <summary>The read whose data is current, or null while the topic is stopped.</summary>
    public PartitionRun? Run { get; set; }

    /// <summary>Whether the source has responded with OFFSET_OUT_OF_RANGE since the topic started.</summary>
    public bool IsOutOfRange { get; set; }

    /// <summary>What the mirror has committed to the target partition. Safe on any thread.</summary>
    public WrittenLog Written { get; } = new(stored.Verified, recentCommits);

    public bool HasOutdatedTime => CaughtUpMs - _storedCaughtUpMs >= StoreCaughtUpMs;

    /// <summary>Whether the target has stored the open transaction's records below earlier ones. Read it after a flush.</summary>
    public bool HasTargetShrunk => _count > 0 && _first.Record.Offset is >= 0 and var offset && offset < _targetEnd;

    /// <summary>Notes the last stable offset that the source had at a time, or later.</summary>
    public void ObserveEnd(long offset, long timeMs)
    {
        _sourceEnd = timeMs >= _sourceEnd.TimeMs ? (offset, timeMs) : _sourceEnd;
        Advance(Offset, Epoch);
    }

    public void Advance(long offset, int epoch)
    {
        Offset = offset;
        Epoch = epoch;
        if (_goal is { } goal && Offset >= goal.Offset)
        {
            CaughtUpMs = Math.Max(CaughtUpMs, goal.TimeMs);
            _goal = null;
        }

        if (Lag == 0)
        {
            CaughtUpMs = Math.Max(CaughtUpMs, _sourceEnd.TimeMs);
            AcceptsCompaction = false;
        }
        else if (Lag > 0)
        {
            _goal ??= _sourceEnd;
        }
    }

    /// <summary>Accepts every loss so far, and continues at the source's log start if that is later.</summary>
    public void Skip(long logStart)
    {
        (Offset, Epoch) = logStart > Offset ? (logStart, -1) : (Offset, Epoch);
        AcceptsCompaction = true;
        _targetEnd = 0;
        Written.Reset();
    }

    public void OnSent(long origin, SentRecord record)
    {
        _last = (origin, record);
        if (_count++ == 0)
        {
            _first = _last;
        }
    }

    /// <summary>Returns the entry for the open transaction.</summary>
    public StoredPosition CreateEntry() =>
        new(Offset, Epoch, _storedCaughtUpMs = CaughtUpMs)
        {
            TargetEnd = _targetEnd,
            Verified = Written.Verified,
            AcceptsCompaction = AcceptsCompaction,
        };

    public void OnCommitted()
    {
        if (_count > 0)
        {
            var span = new CopiedSpan(_first.Origin, _last.Origin, _first.Record.Offset, _last.Record.Offset, _count);
            Written.Add(span);
            _targetEnd = Math.Max(_targetEnd, span.LastOffset + 1);
            _count = 0;
            _first = default;
            _last = default;
        }
    }
}
