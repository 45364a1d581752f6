using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Log;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Runs;
namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Compares each coordinator of the running node with a shadow that replays its log: incrementally after every step, and periodically from
/// the start. Owned by the world.
/// </summary>
internal sealed class CoordinatorShadows(SimWorld world)
{
    private readonly Dictionary<Replica, CoordinatorShadow> _shadows = [];
    private readonly SortedDictionary<int, TransactionLog> _logs = [];
    private readonly SortedDictionary<int, GroupLog> _groupLogs = [];
    private readonly Dictionary<TopicPartition, int> _epochs = [];

    /// <summary>Whether no transaction is in progress and every group is empty.</summary>
    public bool IsSettled => Unsettled().Length == 0;

    /// <summary>Replays the new records of every coordinator's log and compares the states.</summary>
    public void Look(SimNode node)
    {
        foreach (var replica in node.Held)
        {
            if (!_shadows.TryGetValue(replica, out var shadow) && Make(replica) is { } made)
            {
                _shadows.Add(replica, shadow = made);
                if (_epochs.TryGetValue(replica.Partition, out var last))
                {
                    LeaderChanges.CatchUp(replica, last);
                }
            }

            shadow?.Look();
            if (shadow is not null)
            {
                _epochs[replica.Partition] = Math.Max(_epochs.GetValueOrDefault(replica.Partition), replica.State.LeaderEpoch);
            }
        }
    }

    /// <summary>Whether a committed record assigns the epoch to the producer.</summary>
    public bool HasGiven(long producerId, short epoch) => _logs.Values.Any(log => log.HasGiven(producerId, epoch));

    /// <summary>Verifies that a committed record backs an offset commit that a client saw acknowledged.</summary>
    public void CheckCommitted(string group, string topic, int partition, long offset) => Invariant.AcknowledgedOffsetCommitted.Require(
        !world.Scenario.IsOfCoordinators || _groupLogs.Values.Any(log => log.HasCommitted(group, topic, partition, offset)),
        $"{group}: offset {offset} of {topic}-{partition} was acknowledged, but its record is not committed");

    /// <summary>Discards the shadows after the node has exited.</summary>
    public void NodeEnded() => _shadows.Clear();

    /// <summary>Replays all logs from the start and compares the states.</summary>
    public void CompareFromStart()
    {
        foreach (var shadow in _shadows.Values)
        {
            (shadow as CoordinatorShadow<TransactionCoordinator, TransactionRecord>)?.CompareFromStart();
            (shadow as CoordinatorShadow<GroupCoordinator, GroupRecord>)?.CompareFromStart();
        }
    }

    /// <summary>Describes the transactions and groups that are still active. Empty if there are none.</summary>
    public string Unsettled()
    {
        var groups = _shadows.Values.OfType<CoordinatorShadow<GroupCoordinator, GroupRecord>>()
            .SelectMany(shadow => shadow.Copy.Groups).Where(group => !group.IsEmpty).Select(group => group.Id);
        return string.Join(", ", _logs.Values.SelectMany(log => log.Unsettled()).Concat(groups));
    }

    /// <summary>Returns the group as replayed from its log, or null.</summary>
    public Group? FindGroup(string group)
    {
        foreach (var shadow in _shadows.Values)
        {
            if ((shadow as CoordinatorShadow<GroupCoordinator, GroupRecord>)?.Copy.Find(group) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>Returns the group's committed offset as replayed from its log, or -1.</summary>
    public long CommittedOffset(string group, string topic, int partition)
    {
        foreach (var shadow in _shadows.Values.OfType<CoordinatorShadow<GroupCoordinator, GroupRecord>>())
        {
            if (shadow.Copy.Offsets.Of(group)?.Find(topic, partition) is { } committed)
            {
                return committed.Offset;
            }
        }

        return -1;
    }

    private CoordinatorShadow? Make(Replica replica)
    {
        if (replica.Partition.Topic is not (GroupPartition.Topic or TransactionPartition.Topic))
        {
            return null;
        }

        var loop = new Loop("copy", world.Loops.Host(0), world.Clock);
        var history = world.HistoryOf(replica.TopicId, replica.Partition.Partition, replica.Partition.Topic);
        if (replica.Partition.Topic == GroupPartition.Topic)
        {
            var log = LogOf(_groupLogs, replica, () => new GroupLog(world.Faults));
            return new CoordinatorShadow<GroupCoordinator, GroupRecord>(
                replica, history, () => new GroupCoordinator(new GroupConfig(), loop, new Randomness(1)), new GroupRecordCodec(),
                CoordinatorText.Of)
            {
                Restarted = log.Restart,
                Read = log.Read,
                Committed = log.Commit,
            };
        }

        var transactions = LogOf(_logs, replica, () => new TransactionLog(world.Ledger));
        return new CoordinatorShadow<TransactionCoordinator, TransactionRecord>(
            replica, history, () => new TransactionCoordinator(new TransactionConfig(), loop), new TransactionRecordCodec(),
            CoordinatorText.Of)
        {
            Restarted = transactions.Restart,
            Read = transactions.Read,
            Committed = transactions.Commit,
        };
    }

    private static TLog LogOf<TLog>(SortedDictionary<int, TLog> logs, Replica replica, Func<TLog> make)
    {
        if (!logs.TryGetValue(replica.Partition.Partition, out var log))
        {
            logs[replica.Partition.Partition] = log = make();
        }

        return log;
    }
}
