using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Simulation.Checkers;

/// <summary>Verifies that a group coordinator's state equals the result of replaying its log. Stateless.</summary>
internal static class CoordinatorReplayChecker
{
    /// <summary>Replays a partition of the offsets topic and compares the states. Does nothing if no coordinator is loaded.</summary>
    /// <param name="replica">The replica, between two turns of its shard.</param>
    /// <param name="host">A loop host that never runs a turn.</param>
    /// <param name="clock">The node's clock.</param>
    public static void Compare(Replica replica, ILoopHost host, IClock clock)
    {
        if (
            replica.Extensions.Find<PartitionStateMachine<GroupCoordinator, GroupRecord>>()
            is not { Host.State: StateMachineStatus.Active } live
        )
        {
            return;
        }

        var copy = new GroupCoordinator(live.Host.StateMachine.Config, new Loop("copy", host, clock), new Randomness(1));
        var replay = new PartitionReplay<GroupRecord>(replica, new GroupRecordCodec(), 1 << 20);
        for (var offset = replica.View.LogStartOffset; ; )
        {
            var chunk = replay.Read(offset);
            foreach (var (record, recordOffset) in chunk.Records)
            {
                copy.Replay(record, recordOffset);
            }

            if (chunk.IsLast)
            {
                break;
            }

            offset = chunk.NextOffset;
        }

        var (actual, replayed) = (CoordinatorText.Format(live.Host.StateMachine), CoordinatorText.Format(copy));
        Invariant.CoordinatorMatchesLog.Require(
            actual == replayed,
            $"{replica.Partition}: the coordinator's state is\n{actual}\nbut replaying its log gives\n{replayed}"
        );
    }
}
