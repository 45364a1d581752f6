using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// The state of every offset of a share partition from its start offset to its end offset, as adjacent ranges. All records below the start
/// offset are finished, and none at or above the end offset has been acquired. A change other than an acquisition takes effect only when
/// the share coordinator has stored it. Owned by its <see cref="SharePartition"/>.
/// </summary>
internal sealed class InFlightRecords
{
    private readonly List<InFlightRange> _ranges = [];

    /// <summary>Restores the stored state. Offsets between stored ranges were at most acquired, so they are available.</summary>
    public InFlightRecords(long startOffset, IReadOnlyList<StoredRange> stored, int deliveryCountLimit)
    {
        StartOffset = startOffset;
        foreach (var (first, last, state, count) in StoredRanges.Merge(stored, [], startOffset))
        {
            if (first > EndOffset)
            {
                _ranges.Add(new InFlightRange(EndOffset, first - 1, DeliveryState.Available, 0));
            }

            var isKept = InFlightRange.IsFinished(state) || state == DeliveryState.Archiving;
            _ranges.Add(
                new InFlightRange(first, last, isKept ? state : DeliveryState.Available, Math.Max(count, (short)0))
                {
                    FirstDeliverySize = (int)Math.Min(last - first + 1, int.MaxValue),

                    // The cause is not stored.
                    IsRejected = state == DeliveryState.Archiving && count < deliveryCountLimit,
                }
            );
        }

        Compact();
    }

    public long StartOffset { get; private set; }

    /// <summary>The first offset that has no state.</summary>
    public long EndOffset => _ranges.Count == 0 ? StartOffset : Ranges[^1].LastOffset + 1;

    public Span<InFlightRange> Ranges => CollectionsMarshal.AsSpan(_ranges);

    /// <summary>
    /// Returns the index of the range that contains an offset, or of the nearest one above it; the count if there is none.
    /// </summary>
    public int FindIndex(long offset)
    {
        var ranges = Ranges;
        var low = 0;
        var high = ranges.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = ranges[middle].LastOffset < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>
    /// Finds the first records at or above an offset that can be acquired. Records above the end offset form an open range, and qualify
    /// only while fewer than <paramref name="maxLocks"/> offsets are in flight. No range qualifies that begins
    /// <paramref name="maxInFlight"/> or more offsets after the start offset.
    /// </summary>
    public bool TryFindAvailable(long offset, int maxLocks, int maxInFlight, out InFlightRange found)
    {
        foreach (ref readonly var range in Ranges[FindIndex(offset)..])
        {
            if (range.CanBeAcquired)
            {
                found = range with { FirstOffset = Math.Max(offset, range.FirstOffset) };
                return found.FirstOffset - StartOffset < maxInFlight;
            }
        }

        found = new InFlightRange(EndOffset, long.MaxValue - 1, DeliveryState.Available, 0);
        return EndOffset - StartOffset < Math.Min(maxLocks, maxInFlight);
    }

    /// <summary>Locks a part of a range that <see cref="TryFindAvailable"/> returned.</summary>
    public void Acquire(long firstOffset, long lastOffset, ShareSession owner, long dueUs)
    {
        // Consecutive new batches of one fetch form one range.
        if (
            firstOffset == EndOffset
            && Ranges is [.., { IsLocked: true, DeliveryCount: 1 } last]
            && last.Owner == owner
            && last.DueUs == dueUs
        )
        {
            Ranges[^1].LastOffset = lastOffset;
            Ranges[^1].FirstDeliverySize = (int)Math.Min(Ranges[^1].Count, int.MaxValue);
            return;
        }

        ref var range = ref Isolate(firstOffset, lastOffset)[0];
        Check.That(range is { CanBeAcquired: true, Owner: null } && range.LastOffset == lastOffset);
        range.State = DeliveryState.Acquired;
        range.Owner = owner;
        range.DueUs = dueUs;
        range.FirstDeliverySize = range.DeliveryCount == 0 ? (int)Math.Min(range.Count, int.MaxValue) : range.FirstDeliverySize;
        range.DeliveryCount = (short)Math.Min(range.DeliveryCount + 1, short.MaxValue);
    }

    /// <summary>
    /// Splits ranges so that these offsets have ranges of their own, and returns those. New offsets must follow the end offset.
    /// </summary>
    public Span<InFlightRange> Isolate(long firstOffset, long lastOffset)
    {
        Check.That(StartOffset <= firstOffset && firstOffset <= lastOffset && (firstOffset == EndOffset || lastOffset < EndOffset));
        if (firstOffset == EndOffset)
        {
            _ranges.Add(new InFlightRange(firstOffset, lastOffset, DeliveryState.Available, 0));
            return Ranges[^1..];
        }

        var first = SplitAt(firstOffset);
        var end = SplitAt(lastOffset + 1);
        return Ranges[first..end];
    }

    /// <summary>Forgets the records below the log start offset, in whatever state they are.</summary>
    public void MoveStart(long offset)
    {
        Check.That(offset > StartOffset);
        _ranges.RemoveRange(0, SplitAt(offset));
        StartOffset = offset;
        Compact();
    }

    /// <summary>
    /// Returns the number of finished records at or above the start offset, including those in the write that is under way.
    /// </summary>
    public int CountFinished()
    {
        var count = 0L;
        foreach (ref readonly var range in Ranges)
        {
            count += InFlightRange.IsFinished(range.Phase == ChangePhase.Writing ? range.NextState : range.State) ? range.Count : 0;
        }

        return (int)Math.Min(count, int.MaxValue);
    }

    /// <summary>Moves the queued changes into a write, and returns them.</summary>
    public List<StoredRange> BeginWrite()
    {
        var changes = new List<StoredRange>();
        foreach (ref var range in Ranges)
        {
            Check.That(range.Phase != ChangePhase.Writing);
            if (range.Phase == ChangePhase.Queued)
            {
                Check.That(!InFlightRange.IsFinished(range.State) && range.NextState != DeliveryState.Acquired);
                range.Phase = ChangePhase.Writing;
                StoredRanges.Append(changes, new StoredRange(range.FirstOffset, range.LastOffset, range.NextState, range.DeliveryCount));
            }
        }

        return changes;
    }

    /// <summary>Applies the changes of the write, and advances the start offset over finished records.</summary>
    public void CommitWrite(long nowUs)
    {
        foreach (ref var range in Ranges)
        {
            if (range.Phase == ChangePhase.Writing)
            {
                range = new InFlightRange(range.FirstOffset, range.LastOffset, range.NextState, range.DeliveryCount)
                {
                    DueUs = range.BackoffMs > 0 ? nowUs + (range.BackoffMs * 1000L) : 0,
                    FirstDeliverySize = range.NextState == DeliveryState.Available ? range.FirstDeliverySize : 0,
                    IsRejected = range.NextState == DeliveryState.Archiving && range.IsRejected,
                };
            }
        }

        Compact();
    }

    /// <summary>Undoes the acknowledgements of a failed write, and queues its other changes again.</summary>
    public void FailWrite()
    {
        foreach (ref var range in Ranges)
        {
            if (range.Phase == ChangePhase.Writing && range.IsAcknowledgement)
            {
                range.Phase = ChangePhase.None;
                range.IsRejected = false;
                range.BackoffMs = 0;
            }
            else if (range.Phase == ChangePhase.Writing)
            {
                range.Phase = ChangePhase.Queued;
            }
        }
    }

    /// <summary>Returns the index of the range that starts at an offset, after splitting one if necessary.</summary>
    private int SplitAt(long offset)
    {
        var index = FindIndex(offset);
        if (index == _ranges.Count || _ranges[index].FirstOffset >= offset)
        {
            return index;
        }

        _ranges.Insert(index + 1, _ranges[index] with { FirstOffset = offset });
        Ranges[index].LastOffset = offset - 1;
        return index + 1;
    }

    private void Compact()
    {
        var ranges = Ranges;
        var kept = 0;
        var nextOffset = StartOffset;
        foreach (ref readonly var range in ranges)
        {
            // The ranges are ordered and adjacent, so the start offset can only grow. Only an acquired record has a holder.
            Check.That(range.FirstOffset == nextOffset && range.LastOffset >= range.FirstOffset);
            Check.That((range.State == DeliveryState.Acquired) == (range.Owner is not null));
            nextOffset = range.LastOffset + 1;
            if (kept == 0 && InFlightRange.IsFinished(range.State))
            {
                StartOffset = range.LastOffset + 1;
            }
            else if (kept > 0 && ranges[kept - 1].CanJoin(range))
            {
                ranges[kept - 1].LastOffset = range.LastOffset;
            }
            else
            {
                ranges[kept++] = range;
            }
        }

        _ranges.RemoveRange(kept, _ranges.Count - kept);
    }
}
