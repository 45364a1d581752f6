using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Simulation.Checkers;

/// <summary>Verifies that a group coordinator's state equals the result of replaying its log. Stateless.</summary>
internal static class CoordinatorWatch
{
    /// <summary>Replays a partition of the offsets topic and compares the states. Does nothing if no coordinator is loaded.</summary>
    /// <param name="replica">The replica, between two turns of its shard.</param>
    /// <param name="host">A loop host that never runs a turn.</param>
    /// <param name="clock">The node's clock.</param>
    public static void Compare(Replica replica, ILoopHost host, IClock clock)
    {
        if (replica.Machine is not PartitionMachine<GroupCoordinator, GroupRecord> { Host.State: MachineState.Active } live)
        {
            return;
        }

        var copy = new GroupCoordinator(live.Host.Machine.Config, new Loop("copy", host, clock), new Randomness(1));
        var replay = new PartitionReplay<GroupRecord>(replica, new GroupRecordCodec(), 1 << 20);
        for (var offset = replica.View.LogStartOffset; ;)
        {
            var piece = replay.Read(offset);
            foreach (var (record, at) in piece.Records)
            {
                copy.Replay(record, at);
            }

            if (piece.IsLast)
            {
                break;
            }

            offset = piece.NextOffset;
        }

        var (there, read) = (CoordinatorText.Of(live.Host.Machine), CoordinatorText.Of(copy));
        Invariant.CoordinatorMatchesLog.Require(there == read, $"{replica.Partition}: the coordinator's state is\n{there}\nbut replaying its log gives\n{read}");
    }
}
