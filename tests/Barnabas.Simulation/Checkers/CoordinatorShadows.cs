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
/// the start. Owned by the simulator's thread.
/// </summary>
internal sealed class CoordinatorShadows(SimWorld world)
{
    private readonly Dictionary<Replica, CoordinatorShadow> _shadows = [];
    private readonly SortedDictionary<int, TransactionLogModel> _logs = [];
    private readonly SortedDictionary<int, GroupLogModel> _groupLogs = [];
    private readonly Dictionary<TopicPartition, int> _epochs = [];

    /// <summary>Whether no transaction is in progress and every group is empty.</summary>
    public bool IsSettled => DescribeActive().Length == 0;

    /// <summary>Replays the new records of every coordinator's log and compares the states.</summary>
    public void Verify(SimNode node)
    {
        foreach (var replica in node.Replicas)
        {
            if (!_shadows.TryGetValue(replica, out var shadow) && CreateShadow(replica) is { } created)
            {
                _shadows.Add(replica, shadow = created);
                if (_epochs.TryGetValue(replica.Partition, out var last))
                {
                    LeaderChanges.RestoreEpoch(replica, last);
                }
            }

            shadow?.Verify();
            if (shadow is not null)
            {
                _epochs[replica.Partition] = Math.Max(_epochs.GetValueOrDefault(replica.Partition), replica.State.LeaderEpoch);
            }
        }
    }

    /// <summary>Whether a committed record assigns the epoch to the producer.</summary>
    public bool HasAssigned(long producerId, short epoch) => _logs.Values.Any(log => log.HasAssigned(producerId, epoch));

    /// <summary>Verifies that a committed record backs an offset commit that a client saw acknowledged.</summary>
    public void CheckCommitted(string group, string topic, int partition, long offset) =>
        Invariant.AcknowledgedOffsetCommitted.Require(
            !world.Scenario.TestsCoordinators || _groupLogs.Values.Any(log => log.HasCommitted(group, topic, partition, offset)),
            $"{group}: offset {offset} of {topic}-{partition} was acknowledged, but its record is not committed"
        );

    /// <summary>Discards the shadows after the node has exited.</summary>
    public void OnNodeExited() => _shadows.Clear();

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
    public string DescribeActive()
    {
        var groups = _shadows
            .Values.OfType<CoordinatorShadow<GroupCoordinator, GroupRecord>>()
            .SelectMany(shadow => shadow.Replayed.Groups)
            .Where(group => !group.IsEmpty)
            .Select(group => group.Id);
        return string.Join(", ", _logs.Values.SelectMany(log => log.DescribeActive()).Concat(groups));
    }

    /// <summary>Returns the group as replayed from its log, or null.</summary>
    public Group? FindGroup(string group)
    {
        foreach (var shadow in _shadows.Values)
        {
            if ((shadow as CoordinatorShadow<GroupCoordinator, GroupRecord>)?.Replayed.Find(group) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>Returns the group's committed offset as replayed from its log, or -1.</summary>
    public long GetCommittedOffset(string group, string topic, int partition)
    {
        foreach (var shadow in _shadows.Values.OfType<CoordinatorShadow<GroupCoordinator, GroupRecord>>())
        {
            if (shadow.Replayed.Offsets.Find(group)?.Find(topic, partition) is { } committed)
            {
                return committed.Offset;
            }
        }

        return -1;
    }

    private CoordinatorShadow? CreateShadow(Replica replica)
    {
        if (replica.Partition.Topic is not (GroupPartition.Topic or TransactionPartition.Topic))
        {
            return null;
        }

        var loop = new Loop("copy", world.Loops.CreateHost(0), world.Clock);
        var history = world.GetHistory(replica.TopicId, replica.Partition.Partition, replica.Partition.Topic);
        if (replica.Partition.Topic == GroupPartition.Topic)
        {
            var log = GetOrAddLog(_groupLogs, replica, () => new GroupLogModel(world.Faults));
            return new CoordinatorShadow<GroupCoordinator, GroupRecord>(
                replica,
                history,
                () => new GroupCoordinator(new GroupConfig(), loop, new Randomness(1)),
                new GroupRecordCodec(),
                CoordinatorText.Format
            )
            {
                Restarted = log.Restart,
                RecordReplayed = log.Read,
                Committed = log.Commit,
            };
        }

        var transactions = GetOrAddLog(_logs, replica, () => new TransactionLogModel(world.Ledger));
        return new CoordinatorShadow<TransactionCoordinator, TransactionRecord>(
            replica,
            history,
            () => new TransactionCoordinator(new TransactionConfig(), loop),
            new TransactionRecordCodec(),
            CoordinatorText.Format
        )
        {
            Restarted = transactions.Restart,
            RecordReplayed = transactions.Read,
            Committed = transactions.Commit,
        };
    }

    private static TLog GetOrAddLog<TLog>(SortedDictionary<int, TLog> logs, Replica replica, Func<TLog> create)
    {
        if (!logs.TryGetValue(replica.Partition.Partition, out var log))
        {
            logs[replica.Partition.Partition] = log = create();
        }

        return log;
    }
}
