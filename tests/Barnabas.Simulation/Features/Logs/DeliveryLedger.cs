using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Schedules;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>
/// Checks what the manual promises about delayed messages, from the clients' requests and the ledgers alone. It knows nothing of how a
/// leader decides. Owned by the simulator's thread.
/// </summary>
internal sealed class DeliveryLedger
{
    private readonly WholeClusterWorld _cluster;
    private readonly ClusterLedger _logs;
    private readonly DeliveryLedger? _origin;

    // The keys are the records' IDs.
    private readonly Dictionary<string, Func<long>> _earliestDueMs = new(StringComparer.Ordinal);
    private readonly HashSet<string> _timelyCancels = new(StringComparer.Ordinal);

    // The highest offset to which the partition was purged before the record was due.
    private readonly Dictionary<(int Partition, long Offset), long> _purged = [];

    /// <param name="cluster">The cluster.</param>
    /// <param name="logs">The cluster's ledgers.</param>
    /// <param name="origin">The ledger of the cluster that this one mirrors, or null.</param>
    public DeliveryLedger(WholeClusterWorld cluster, ClusterLedger logs, DeliveryLedger? origin)
    {
        (_cluster, _logs, _origin) = (cluster, logs, origin);
        foreach (var target in logs.GetAll(WholeClusterWorld.Topic))
        {
            target.Appended += added => added.Records.FindAll(IsRelease).ForEach(release => OnReleased(target, release));
        }
    }

    /// <summary>No broker of the cluster has ever had a later time.</summary>
    public long HighestMs => _cluster.Hosts.Take(_cluster.Size).Max(host => host.TrustedTime.HighestMs);

    /// <summary>The <see cref="HighestMs"/> of the cluster that this one mirrors, or 0.</summary>
    public long OriginHighestMs => _origin?.HighestMs ?? 0;

    /// <summary>Returns whether the broker wrote a record of the target or of the schedule topic.</summary>
    public static bool IsFromBroker(TextRecord record) => IsRelease(record) || record[ScheduleHeaders.Journal] is not null;

    /// <summary>Called before the first attempt to send a delayed record.</summary>
    public void OnSending(string id, long delayMs)
    {
        var clocks = _cluster.Hosts.Take(_cluster.Size).Select(host => host.TrustedTime.TrackLowestMs()).ToList();
        _earliestDueMs.Add(id, () => clocks.Min(getLowestMs => getLowestMs()) + delayMs);
    }

    /// <summary>Called when a cancel is acknowledged. If it is transactional, its record must wait for the outcome.</summary>
    public void OnCancelled(TextRecord cancel)
    {
        if (GetRemainingMs(cancel) > 0)
        {
            _timelyCancels.Add(cancel.Value!);
        }
    }

    /// <summary>Called when DeleteRecords has succeeded on the schedule topic.</summary>
    public void OnPurged(int partition, long end)
    {
        foreach (var each in GetScheduled(partition).Where(each => each.Offset < end && GetRemainingMs(each.Record) > 0))
        {
            _purged[(partition, each.Offset)] = Math.Max(end, _purged.GetValueOrDefault((partition, each.Offset)));
        }
    }

    /// <summary>Describes a record that still has to be released, or returns null.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="isForced">Whether a forced promotion may have lost the latest records of either topic.</param>
    public string? FindUnreleased(int partition, bool isForced)
    {
        var schedule = _logs.Get(FeaturePlan.Schedule, partition);
        var released = GetReleases(partition)
            .Concat(isForced ? _origin!.GetReleases(partition) : [])
            .Select(each => (each.Record.GetNumber(ScheduleHeaders.ScheduledOffset), each.Record.Value))
            .ToHashSet();
        var cancels = GetCancels(partition);
        var requestedStart = Math.Max(schedule.RequestedStart, Math.Min(schedule.Origin?.RequestedStart ?? 0, schedule.MirroredEnd));
        var start = Math.Max(requestedStart, isForced ? schedule.SkippedEnd : 0);
        return GetScheduled(partition)
            .Where(each => each.IsCommitted == true && each.Offset >= start && !released.Contains((each.Offset, each.Record.Value)))
            .Where(each => !cancels[GetId(each.Record)].Any(cancel => cancel.Offset > each.Offset))
            .Select(each => $"{each.Record} at offset {each.Offset} of {schedule}")
            .FirstOrDefault();
    }

    /// <summary>Verifies the cluster's own releases, after all transactions have ended.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="isForced">Whether a forced promotion may have lost the latest records of either topic.</param>
    public void VerifyReleases(int partition, bool isForced)
    {
        var (schedule, target) = (_logs.Get(FeaturePlan.Schedule, partition), _logs.Get(WholeClusterWorld.Topic, partition));
        var (scheduled, cancels) = (GetScheduled(partition).ToDictionary(each => each.Offset), GetCancels(partition));
        var copies = schedule.Records.ToLookup(each => each.Record.Value, each => each.Offset);
        var releasedAt = new Dictionary<long, long>();
        foreach (var (offset, release, _) in GetReleases(partition).Where(each => each.Offset >= target.MirroredEnd))
        {
            var from = release.GetNumber(ScheduleHeaders.ScheduledOffset)!.Value;
            Invariant.ReleasedOnce.Require(
                scheduled.TryGetValue(from, out var original) && original.IsCommitted == true && original.Record.Value == release.Value,
                $"{target} has {release} at offset {offset}, which {schedule} has not committed"
            );

            // A replica that starts after the first copy does not recognize the second.
            Invariant.ReleasedOnce.Require(
                releasedAt.GetValueOrDefault(from, -1) < target.DeletedEnd,
                $"{target} has {release} again at offset {offset}"
            );
            releasedAt[from] = offset;
            Invariant.CancelWins.Require(
                !cancels[GetId(release)].Any(cancel => cancel.Offset > from && IsTimely(cancel.Record)),
                $"{target} has {release}, which was cancelled before it was due"
            );

            // A purge does not reach the copy of a record that the leader has carried beyond the purged offset.
            var purgedEnd = _purged.GetValueOrDefault((partition, from));
            if (!isForced && from < schedule.MirroredEnd)
            {
                purgedEnd = Math.Max(purgedEnd, _origin!._purged.GetValueOrDefault((partition, from)));
            }

            Invariant.CancelWins.Require(
                copies[release.Value].Max() >= purgedEnd,
                $"{target} has {release}, but {schedule} was purged to {purgedEnd} in time"
            );
        }
    }

    private static bool IsRelease(TextRecord record) => record[ScheduleHeaders.ScheduledOffset] is not null;

    private static string GetId(TextRecord record) => record[ScheduleHeaders.Id]!;

    private bool IsTimely(TextRecord cancel) => _timelyCancels.Contains(cancel.Value!) || _origin?.IsTimely(cancel) == true;

    private long GetEarliestDueMs(TextRecord record) =>
        _earliestDueMs.TryGetValue(GetId(record), out var get) ? get() : _origin!.GetEarliestDueMs(record);

    // A promoted cluster completes the release that its source had begun, so the source's clocks count for a mirrored record.
    private long GetRemainingMs(TextRecord record) =>
        GetEarliestDueMs(record) - Math.Max(HighestMs, _earliestDueMs.ContainsKey(GetId(record)) ? 0 : OriginHighestMs);

    private IEnumerable<LedgerRecord> GetScheduled(int partition) =>
        _logs
            .Get(FeaturePlan.Schedule, partition)
            .Records.Where(each => !IsFromBroker(each.Record) && each.Record[ScheduleHeaders.Action] is null);

    private ILookup<string, LedgerRecord> GetCancels(int partition) =>
        _logs
            .Get(FeaturePlan.Schedule, partition)
            .Records.Where(each => each.IsCommitted == true && each.Record[ScheduleHeaders.Action] is not null)
            .ToLookup(each => GetId(each.Record));

    private IEnumerable<LedgerRecord> GetReleases(int partition) =>
        _logs.Get(WholeClusterWorld.Topic, partition).Records.Where(each => IsRelease(each.Record));

    private void OnReleased(PartitionLedger target, TextRecord release)
    {
        var earlyMs = GetRemainingMs(release);
        Invariant.NeverEarly.Require(earlyMs <= 0, $"{target} has {release} at least {earlyMs} ms before it is due");
        target.Used |= Feature.ScheduleTarget;
    }
}
