using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// Watches the replicas of one schedule partition. Keeps its committed log, which the replicas trim, feeds it to the model, and verifies
/// every trim. Owned by the simulator's thread.
/// </summary>
internal sealed class SchedulePartitionChecker
{
    private readonly WholeClusterWorld _cluster;
    private readonly int _partition;
    private readonly List<(long LastOffset, byte[] Bytes)> _log = [];
    private readonly Dictionary<long, TextRecord> _produced = [];
    private readonly Dictionary<string, long> _offsetsBySerial = [];
    private readonly Dictionary<Replica, long> _seenEnds = [];
    private readonly Dictionary<(int Epoch, long Offset), LeaderContext?> _contexts = [];
    private readonly HashSet<ScheduleState> _bounded = [];
    private long _start,
        _end;

    public SchedulePartitionChecker(ScheduleWorld world, int partition)
    {
        (_cluster, _partition) = (world.Cluster, partition);
        Model = new ScheduleModel(partition, _cluster.Faults);
        Model.Parked += record => world.Workload.OnParked(partition, record.Name!);
    }

    public ScheduleModel Model { get; }

    private string Name => $"{ScheduleWorld.Schedule}-{_partition}";

    /// <summary>Checks a replica that has changed.</summary>
    public void Verify(ClusterHost host, Replica replica)
    {
        var view = replica.View;
        host.TrustedTime.IsInUse = true;

        // The first replica to show a record is the leader that appended it, unless that leader crashed and has restarted since.
        var context =
            _seenEnds.TryGetValue(replica, out var seenEnd) && replica.State.Config.Schedule is { } settings
                ? new LeaderContext(
                    host.TrustedTime.MaxMs,
                    host.TrustedTime.PeakMs,
                    settings.DelayMs,
                    host.TrustedTime.MinMs,
                    host.Clock.WallMs,
                    replica
                )
                : null;
        for (var offset = Math.Max(seenEnd, _end); offset < view.LogEndOffset; offset++)
        {
            _contexts.TryAdd((view.Epochs.GetEpochAt(offset), offset), context);
        }

        _seenEnds[replica] = view.LogEndOffset;
        if (GetState(replica) is { Waiting.IsComplete: false } state && _bounded.Add(state))
        {
            _cluster.Faults.Add(ScheduleEvents.Horizon);
        }

        Invariant.ScheduledRecordsKept.Require(
            view.LogStartOffset <= _end,
            $"node {host.Id} trims {Name} to {view.LogStartOffset}, but only {_end} is committed"
        );
        CommittedLogModel.Read(view, _end, view.HighWatermark).ForEach(Commit);
        if (view.LogStartOffset > _start)
        {
            VerifyTrim(host, view.LogStartOffset, replica.Log.RecoveryPoint);
        }
    }

    /// <summary>Verifies that acknowledged records are committed at the offset that the producer received.</summary>
    public void VerifyAcknowledged(long offset, TextRecord[] records) =>
        Invariant.AcknowledgedRecordsPresent.Require(
            records.Index().All(each => _produced.GetValueOrDefault(offset + each.Index)?.IsSame(each.Item) == true),
            $"{records[0]} was acknowledged at offset {offset} of {Name}, but {_produced.GetValueOrDefault(offset)} is committed there"
        );

    /// <summary>Whether a record is committed and not trimmed, and every broker's log has it.</summary>
    public bool IsOnAllReplicas(TextRecord record) =>
        _offsetsBySerial.TryGetValue(record[ScheduleWorkload.Serial]!, out var offset)
        && offset >= _start
        && _cluster.GetReplicas(_partition, ScheduleWorld.Schedule).All(replica => replica.View.HighWatermark > offset);

    /// <summary>Verifies a replay from an offset, with a random default delay and often with little memory.</summary>
    public void VerifyReplay(long start)
    {
        var random = _cluster.Random;
        ReplayChecker.Verify(
            Model,
            [.. _log.Where(batch => batch.LastOffset >= start).Select(batch => batch.Bytes)],
            start,
            ScheduleWorld.Settings with
            {
                DelayMs = random.Next(4) * 700,
            },
            random.Chance(0.15) ? WaitingRecords.MinLimit + random.Next(24) : int.MaxValue
        );
    }

    /// <summary>Verifies a replay from the log start offset.</summary>
    public void VerifyReplay() => VerifyReplay(_start);

    /// <summary>Describes work that the leader has to do within the next seconds, or returns null.</summary>
    public string? FindOverdue()
    {
        if (FindLeader() is not var (host, leader) || leader.View.LogEndOffset != _end || Model.OpenRelease is not null)
        {
            return $"{Name} has no leader, uncommitted records or the open release {Model.OpenRelease?.Offset}";
        }

        var (soonMs, delayMs) = (host.TrustedTime.MinMs + 2_000, leader.State.Config.Schedule!.DelayMs);
        return
            Model.Live.FirstOrDefault(record =>
                record.IsUncommitted
                || record.Stage switch
                {
                    RecordStage.Waiting => record.GetDueMs(delayMs) < soonMs,
                    RecordStage.Held => record.NextCheckMs < soonMs,
                    _ => false,
                }
            )
                is { } overdue
            ? $"{Name} on node {host.Id} at {host.TrustedTime.MinMs} has {overdue}"
            : null;
    }

    public long StartOffset => _start;

    /// <summary>Whether the leader has only some of the waiting records in memory.</summary>
    public bool HasHorizon => GetState(FindLeader()?.Replica)?.Waiting.CompleteBelowOffset != long.MaxValue;

    /// <summary>Describes a log that is much larger than its live records, or returns null.</summary>
    public string? FindWaste()
    {
        // A leader does not trim while it distrusts its clock. It trims slowly while records that were released during a jump have stored
        // times in the future, because its replays cannot skip them.
        if (
            FindLeader() is var (host, _)
            && (
                host.Clock.WallMs - host.TrustedTime.MinMs > AgeClock.MaxStepMs
                || Model.All.Values.Any(record =>
                    record is { Stage: RecordStage.Released, DoubtMs: > 0 }
                    && record.Location >= _start
                    && record.GetDueMs(0) > host.TrustedTime.MinMs
                )
            )
        )
        {
            return null;
        }

        // A copy has a batch header and a journal header, and only whole segments are trimmed.
        var liveBytes = Model.Live.Sum(record => TextRecord.Encode([record.Content], new BatchOptions(), 0).Length + 50);
        var bytes = _log.Where(batch => batch.LastOffset >= _start).Sum(batch => batch.Bytes.Length);
        return bytes <= (2 * liveBytes) + (3 * ClusterHost.SegmentBytes)
            ? null
            : $"{Name} has {bytes} bytes from offset {_start} to {_end}, but only {Model.Live.Count} live records with {liveBytes} bytes"
                + $", and the leader knows those below {GetState(FindLeader()?.Replica)?.Waiting.CompleteBelowOffset}";
    }

    private static ScheduleState? GetState(Replica? replica) =>
        replica?.Extensions.Find<Scheduler>() is { } scheduler ? PrivateField<Scheduler, ScheduleLeader?>.Get(scheduler)?.State : null;

    private (ClusterHost Host, Replica Replica)? FindLeader() =>
        _cluster
            .Hosts.SelectMany(host => host.Node?.Replicas ?? [], (host, replica) => ((ClusterHost, Replica Replica)?)(host, replica))
            .FirstOrDefault(each =>
                each!.Value.Replica is { State.IsLeader: true, Partition: var partition }
                && partition.Topic == ScheduleWorld.Schedule
                && partition.Partition == _partition
            );

    private void Commit(byte[] batch)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        var records = TextRecord.Decode(batch, header);
        _cluster.Log(
            $"{Name} commits {header.BaseOffset} of epoch {header.PartitionLeaderEpoch} at {header.MaxTimestamp}: "
                + ScheduleLogText.Describe(header, records)
        );
        _log.Add((header.LastOffset, batch));
        _end = header.NextOffset;
        foreach (var (index, record) in records.Index().Where(_ => header is { HasProducerId: true, IsControl: false }))
        {
            // A replica that starts at the log start offset knows nothing of earlier batches, and accepts their retries as new.
            var serial = record[ScheduleWorkload.Serial]!;
            Invariant.NoDuplicates.Require(
                !_offsetsBySerial.TryGetValue(serial, out var earlier) || earlier < _start,
                $"{Name} has {record} at the offsets {earlier} and {header.BaseOffset + index}"
            );
            _offsetsBySerial[serial] = header.BaseOffset + index;
            _produced.Add(header.BaseOffset + index, record);
        }

        Model.Apply(header, records, _contexts.GetValueOrDefault((header.PartitionLeaderEpoch, header.BaseOffset)));
    }

    private void VerifyTrim(ClusterHost host, long start, long recoveryPoint)
    {
        _cluster.Log($"node {host.Id} trims {Name} to {start}");
        _cluster.Faults.Add(ScheduleEvents.Trimmed);
        var lost = Model.Live.FirstOrDefault(record => record.Location < start);
        Invariant.ScheduledRecordsKept.Require(lost is null, $"node {host.Id} trims {Name} to {start}, but the committed log has {lost}");
        Invariant.ScheduledRecordsKept.Require(
            start <= Math.Min(Model.FirstUncommittedOffset, Model.OpenRelease?.Offset ?? long.MaxValue),
            $"node {host.Id} trims {Name} to {start}, past transaction {Model.FirstUncommittedOffset} "
                + $"or release {Model.OpenRelease?.Offset}"
        );

        // Otherwise a power loss on all nodes could take a record that has been on disk for months.
        var unflushed = Model.Live.FirstOrDefault(record =>
            record.PreviousLocation >= _start && record.PreviousLocation < start && record.Location >= recoveryPoint
        );
        Invariant.LogDurable.Require(unflushed is null, $"node {host.Id} trims {Name} to {start}, but has not flushed {unflushed}");

        // A follower may lag, and a power loss moves its log start offset back to a segment boundary, which differs between replicas.
        VerifyReplay(_start + _cluster.Random.Next((int)(start - _start)));
        VerifyReplay(_start = start);
    }
}
