using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Cluster.Schedules.Trimming;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Schedules;

/// <summary>Plants a <see cref="ScheduleBug"/>. Owned by the simulator's thread.</summary>
internal sealed class ScheduleBugPlanter(ScheduleBug bug)
{
    private readonly HashSet<Replica> _planted = [];

    /// <summary>Applies the bug to a replica that has changed.</summary>
    public void Plant(ClusterHost host, Replica replica)
    {
        if (bug == ScheduleBug.None || replica.Extensions.Find<Scheduler>() is not { } scheduler)
        {
            return;
        }

        if (_planted.Add(replica))
        {
            PrivateField<Scheduler, SchedulerDependencies>.Set(scheduler, Break(scheduler.Dependencies, host.Id));
            if (bug == ScheduleBug.AbortedRecordsReleased)
            {
                var hiding = new AbortHidingScheduler(scheduler) { FactoryIndex = scheduler.FactoryIndex };
                PrivateField<Replica, ReplicaExtensions>.Set(replica, ReplicaExtensions.None.With(hiding));
            }
        }

        if (PrivateField<Scheduler, ScheduleLeader?>.Get(scheduler) is { State: { } state } leader)
        {
            Corrupt(leader, state);
        }
    }

    private SchedulerDependencies Break(SchedulerDependencies real, int node) =>
        bug switch
        {
            ScheduleBug.NewProducerIdOnResend => real with
            {
                Send = (destination, partition, batch, done) => real.Send(destination, partition, ChangeProducerId(batch, node), done),
            },
            ScheduleBug.FailedReleaseNotRetried => IgnoreErrors(real, ScheduleWorld.Target),
            ScheduleBug.UnsentCheckCounted => IgnoreErrors(real, ScheduleWorld.Checks),
            ScheduleBug.ClockJumpTrusted => real with { GetTrustedMs = loop => loop.NowWallMs },
            _ => real,
        };

    private void Corrupt(ScheduleLeader leader, ScheduleState state)
    {
        switch (bug)
        {
            case ScheduleBug.SentBeforeReleaseCommitted when state.OpenRelease is not null:
                leader.Post(() => SendOpenRelease(leader));
                break;
            case ScheduleBug.TrimmedBeforeCopiesCommitted when state.CarriedEndOffset > leader.Replica.View.HighWatermark:
                leader.Post(() => Trim(leader));
                break;
            case ScheduleBug.TrimmedBeforeCopiesFlushed when state.CarriedEndOffset > leader.Replica.Log.RecoveryPoint:
                leader.Post(() => Trim(leader, awaitsCommit: true));
                break;
            case ScheduleBug.CarriedDespiteUncommittedAction:
                // The records of these names are carried, but never due while a transaction is open.
                foreach (var name in Enumerable.Range(0, 8).Select(index => Encoding.ASCII.GetBytes($"long{index}")))
                {
                    GetActionCounts(state).Remove(state.HashName(name));
                }

                break;
            case ScheduleBug.ReleasedDespiteUncommittedAction:
                GetActionCounts(state).Clear();
                break;
            case ScheduleBug.HorizonIgnored:
                PrivateField<WaitingRecords, ScheduleKey>.Set(state.Waiting, ScheduleKey.Infinite);
                break;
        }
    }

    private static Dictionary<UInt128, int> GetActionCounts(ScheduleState state) =>
        PrivateField<OpenScheduleTransactions, Dictionary<UInt128, int>>.Get(state.Transactions);

    // Each node has its own variant of a producer ID.
    private static byte[] ChangeProducerId(ReadOnlyMemory<byte> batch, long node)
    {
        var copy = batch.ToArray();
        RecordBatchHeader.TryRead(copy, out var header);
        BinaryPrimitives.WriteInt64BigEndian(copy.AsSpan(RecordBatchHeader.ProducerIdAt), header.ProducerId + (node << 32));
        BatchStamp.SetCrc(copy);
        return copy;
    }

    private static SchedulerDependencies IgnoreErrors(SchedulerDependencies real, string topic) =>
        real with
        {
            Send = (destination, partition, batch, done) =>
                real.Send(destination, partition, batch, error => done(destination.Topic.Name == topic ? ErrorCode.None : error)),
        };

    private static void SendOpenRelease(ScheduleLeader leader)
    {
        if (
            leader.State?.OpenRelease is { Identity.IsCheck: false } release
            && release.Offset >= leader.Replica.View.HighWatermark
            && PrivateField<ScheduleLeader, ReleaseSender>.Get(leader) is { IsBusy: false } sender
            && leader.Dependencies.FindDestination(ScheduleWorld.Target) is { } target
        )
        {
            Send(sender, release, target);
        }
    }

    private static void Trim(ScheduleLeader leader, bool awaitsCommit = false)
    {
        if (leader.State is { OpenRelease: null } state && (!awaitsCommit || state.NextOffset == leader.Replica.View.HighWatermark))
        {
            var view = leader.Replica.View;
            leader.Replica.DeleteRecords(TrimPlan.Create(state, view, view.FindSealedEndOffset(long.MaxValue)).FreeOffset);
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Send(ReleaseSender sender, ScheduleRelease release, ScheduleDestination destination);

    /// <summary>Shows a scheduler a commit marker in place of each abort marker. Owned by the replica's shard.</summary>
    private sealed class AbortHidingScheduler(Scheduler scheduler) : ReplicaExtension
    {
        // The low byte of the type follows the record's five one-byte fields and the key's version.
        private const int MarkerTypeAt = RecordBatchHeader.HeaderBytes + 8;

        public override void OnStateChanged(ReplicaState state) => scheduler.OnStateChanged(state);

        public override void OnHighWatermarkAdvanced() => scheduler.OnHighWatermarkAdvanced();

        public override void OnFailed(ErrorCode error) => scheduler.OnFailed(error);

        public override bool Admit(PartitionAppend part) => scheduler.Admit(part);

        public override void OnAppended(ReadOnlySpan<byte> batch)
        {
            var copy = batch.ToArray();
            if (RecordBatchHeader.TryRead(copy, out var header) && header.IsControl)
            {
                copy[MarkerTypeAt] = (byte)ControlRecordType.Commit;
            }

            scheduler.OnAppended(copy);
        }
    }
}
