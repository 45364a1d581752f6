using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// Compares what arrives in the target and the check topic with the models of the schedule partitions, after every step. Owned by the
/// simulator's thread.
/// </summary>
internal sealed class ScheduleChecker
{
    private readonly ScheduleWorld _world;
    private readonly Dictionary<Replica, long> _seenEnds = [];
    private readonly Dictionary<TopicPartition, long> _committedEnds = [];
    private readonly int[] _nextReleaseNumbers = new int[WholeClusterWorld.Partitions];

    public ScheduleChecker(ScheduleWorld world)
    {
        _world = world;
        Partitions = [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(index => new SchedulePartitionChecker(world, index))];
        world.Cluster.Checker.ReplicaChanged += Verify;
    }

    public SchedulePartitionChecker[] Partitions { get; }

    /// <summary>The outcome that a producer received for the transaction of each record.</summary>
    public List<(TextRecord Record, bool IsCommitted)> Outcomes { get; } = [];

    /// <summary>A time at which every live record is due for its release or its next check.</summary>
    public long LatestDueMs =>
        Partitions
            .SelectMany(partition => partition.Model.Live)
            .Select(record => Math.Max(record.GetDueMs(ScheduleWorkload.LongDelayMs), record.NextCheckMs))
            .DefaultIfEmpty()
            .Max();

    /// <summary>Runs the simulation until no partition has a problem, for at most 30 s.</summary>
    public void Await(Func<SchedulePartitionChecker, string?> findProblem)
    {
        for (var waitedMs = 0; Partitions.Select(findProblem).FirstOrDefault(found => found is not null) is { } problem; waitedMs += 100)
        {
            Invariant.Progress.Require(waitedMs < 30_000, $"after 30 s without faults, {problem}");
            _world.Cluster.RunFor(100);
        }
    }

    /// <summary>
    /// Waits until no log is much larger than its live records. A leader that keeps only a few records in memory trims one in two seconds,
    /// so it gets more time for as long as it advances.
    /// </summary>
    public void AwaitTrimming()
    {
        foreach (var partition in Partitions)
        {
            var before = -1L;
            for (var round = 0; round < 20 && partition.HasHorizon && partition.StartOffset > before; round++)
            {
                before = partition.StartOffset;
                _world.Cluster.RunFor(10_000, () => partition.FindWaste() is null);
            }
        }

        Await(partition => partition.FindWaste());
    }

    /// <summary>Verifies the outcomes of all transactions, after their markers are committed.</summary>
    public void VerifyOutcomes()
    {
        foreach (var (record, isCommitted) in Outcomes)
        {
            Invariant.TransactionAtomic.Require(
                Partitions.Any(partition =>
                    partition.Model.Outcomes.TryGetValue(record[ScheduleWorkload.Serial]!, out var logged) && logged == isCommitted
                ),
                $"{record} was reported as {(isCommitted ? "committed" : "aborted")}, but the log disagrees"
            );
        }
    }

    private void Verify(ClusterHost host, Replica replica)
    {
        var (partition, view) = (replica.Partition, replica.View);
        if (partition.Topic == ScheduleWorld.Schedule)
        {
            Partitions[partition.Partition].Verify(host, replica);
        }
        else if (partition.Topic is ScheduleWorld.Target or ScheduleWorld.Checks)
        {
            var committedEnd = _committedEnds.GetValueOrDefault(partition);
            if (replica.State.IsLeader)
            {
                Read(view, Math.Max(committedEnd, _seenEnds.GetValueOrDefault(replica)), view.LogEndOffset)
                    .ForEach(record => VerifySent(partition, record));
            }

            _seenEnds[replica] = view.LogEndOffset;
            _committedEnds[partition] = Math.Max(committedEnd, view.HighWatermark);
            Read(view, committedEnd, view.HighWatermark).ForEach(record => VerifyCommitted(partition, record));
        }
    }

    private static List<TextRecord> Read(LogView view, long from, long to) =>
        [
            .. CommittedLogModel
                .Read(view, from, to)
                .SelectMany(batch => RecordBatchHeader.TryRead(batch, out var header) ? TextRecord.Decode(batch, header) : []),
        ];

    private (int Partition, ModelRecord Original) VerifySent(TopicPartition destination, TextRecord record)
    {
        var partition = (int)(record.GetNumber(ScheduleHeaders.ScheduledPartition) ?? destination.Partition);
        var original = Partitions[partition].Model.All.GetValueOrDefault(record.GetNumber(ScheduleHeaders.ScheduledOffset) ?? -1);
        Invariant.ReleaseCommitted.Require(
            destination.Topic == ScheduleWorld.Target
                ? original?.ReleaseNumber >= 0
                : original?.LastCheck.Listed >= record.GetNumber(ScheduleHeaders.CheckAttempt),
            $"{destination} has {record}, but no committed release lists it"
        );
        return (partition, original!);
    }

    private void VerifyCommitted(TopicPartition destination, TextRecord record)
    {
        _world.Cluster.Log($"{destination} commits {record}");
        var (partition, original) = VerifySent(destination, record);
        var isCheck = destination.Topic == ScheduleWorld.Checks;
        var expected = original
            .Content.Without(ScheduleHeaders.DeliverAt, ScheduleHeaders.DelayMs, ScheduleHeaders.DelayLevel, ScheduleHeaders.Action)
            .With(ScheduleHeaders.ScheduledDue, isCheck ? record[ScheduleHeaders.ScheduledDue]! : original.ReleasedDueMs)
            .With(ScheduleHeaders.ScheduledOffset, original.Offset);
        if (!isCheck)
        {
            Invariant.ReleasedOnce.Require(!original.IsDelivered, $"{destination} has {record} twice");
            Invariant.ReleasedOnce.Require(record.IsSame(expected), $"{destination} has {record} instead of {expected}");
            Invariant.ReleaseOrder.Require(
                original.ReleaseNumber >= _nextReleaseNumbers[partition],
                $"{destination} has {record} after a record of a later release"
            );
            (original.IsDelivered, _nextReleaseNumbers[partition]) = (true, original.ReleaseNumber + 1);
            return;
        }

        var attempt = record.GetNumber(ScheduleHeaders.CheckAttempt)!.Value;
        if (attempt <= original.LastCheck.Stored && original.AbandonedChecks > 0)
        {
            original.AbandonedChecks--;
        }
        else
        {
            attempt = original.LastCheck.Stored + 1;
            original.LastCheck = (original.LastCheck.Listed, (int)attempt);
        }

        expected = expected
            .With(ScheduleHeaders.ScheduledTopic, ScheduleWorld.Schedule)
            .With(ScheduleHeaders.ScheduledPartition, partition)
            .With(ScheduleHeaders.CheckAttempt, attempt);
        Invariant.ChecksCounted.Require(record.IsSame(expected), $"{destination} has {record} instead of {expected}");
        _world.Workload.OnCheck(partition, original.Name!);
    }
}
