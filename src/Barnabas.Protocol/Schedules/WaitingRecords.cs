using Barnabas.Base;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// The knowledge that no record is still waiting if it began to wait below <paramref name="EndOffset"/> and its key is before
/// <paramref name="Key"/>. A replay skips those records, which would otherwise fill its memory until it reaches their releases.
/// </summary>
/// <param name="Key">The first key that may still be waiting.</param>
/// <param name="EndOffset">The log end offset at which this was true.</param>
public readonly record struct ScheduleFloor(ScheduleKey Key, long EndOffset)
{
    internal bool Covers(ScheduleKey key, long offset) => offset < EndOffset && key.IsBefore(Key);
}

/// <summary>
/// The waiting records of a partition, in bounded memory. When memory is short, only two subsets are kept: the records that are due first,
/// which are needed for releases, and the records that are first in the log, which are needed for trimming. Owned by the owner of its
/// <see cref="ScheduleState"/>.
/// </summary>
public sealed class WaitingRecords : IDisposable
{
    /// <summary>The lowest limit that is applied, so that every replay makes progress.</summary>
    public const int MinLimit = 8;

    private readonly ScheduleFloor _floor,
        _progressFloor;

    internal WaitingRecords(ScheduleFloor floor, ScheduleFloor progressFloor)
    {
        _floor = floor;
        _progressFloor = progressFloor;
    }

    /// <summary>Every waiting record whose key is before <see cref="Horizon"/>.</summary>
    public ScheduleEntryIndex Next { get; } = new();

    /// <summary>
    /// The other waiting records that are located below <see cref="CompleteBelowOffset"/>. Their sort key is the offset, not the time.
    /// </summary>
    public ScheduleEntryIndex Distant { get; } = new();

    /// <summary>The key from which records are missing in <see cref="Next"/>. It never increases.</summary>
    public ScheduleKey Horizon { get; private set; } = ScheduleKey.Infinite;

    /// <summary>The offset below which every waiting record is in one of the two indexes. It never increases.</summary>
    public long CompleteBelowOffset { get; private set; } = long.MaxValue;

    /// <summary>Whether <see cref="Next"/> has all waiting records.</summary>
    public bool IsComplete => Horizon == ScheduleKey.Infinite;

    /// <summary>The number of records in memory.</summary>
    public int Count => Next.Count + Distant.Count;

    /// <summary>The size of <see cref="Next"/> just after the horizon last moved.</summary>
    public int CountAtHorizon { get; private set; }

    /// <summary>The maximum number of records in memory. Lowering it drops records immediately.</summary>
    public int Limit
    {
        get;
        set
        {
            field = Math.Max(MinLimit, value);
            ApplyLimit();
        }
    } = int.MaxValue;

    /// <summary>The lowest key that may be waiting.</summary>
    public ScheduleKey FirstKey => Next.Count > 0 ? Next.First.Key : Horizon;

    private int DistantLimit => Math.Max(2, Limit / 8);

    public void Dispose()
    {
        Next.Dispose();
        Distant.Dispose();
    }

    /// <summary>Returns whether a record would be kept. <paramref name="sinceOffset"/> is the offset that made it wait.</summary>
    internal bool Keeps(ScheduleKey key, long locationOffset, long sinceOffset) =>
        (key.IsBefore(Horizon) || locationOffset < CompleteBelowOffset)
        && !_floor.Covers(key, sinceOffset)
        && !_progressFloor.Covers(key, sinceOffset);

    internal void Add(in ScheduleEntry entry, long sinceOffset)
    {
        if (!Keeps(entry.Key, entry.Location.Offset, sinceOffset))
        {
            return;
        }

        if (entry.Key.IsBefore(Horizon))
        {
            Next.Add(entry);
        }
        else
        {
            AddDistant(entry);
        }

        ApplyLimit();
    }

    private void ApplyLimit()
    {
        ApplyDistantLimit();
        while (Count > Limit)
        {
            var median = Next.EstimateMedian();
            Check.That(median.IsBefore(Horizon));
            Horizon = median;
            for (var i = 0; i < Next.Count; i++)
            {
                if (Next[i] is var entry && entry.Location.Offset < CompleteBelowOffset && !entry.Key.IsBefore(Horizon))
                {
                    AddDistant(entry);
                }
            }

            Next.RemoveFrom(Horizon);
            CountAtHorizon = Next.Count;
        }
    }

    private void AddDistant(in ScheduleEntry entry)
    {
        Distant.Add(entry with { TimeMs = entry.Location.Offset });
        ApplyDistantLimit();
    }

    private void ApplyDistantLimit()
    {
        while (Distant.Count > DistantLimit)
        {
            var median = Distant.EstimateMedian();
            CompleteBelowOffset = median.TimeMs;
            Distant.RemoveFrom(median);
        }
    }
}
