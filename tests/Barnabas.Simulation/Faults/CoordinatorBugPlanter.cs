using System.Runtime.CompilerServices;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;
using Barnabas.Simulation.Nodes;

namespace Barnabas.Simulation.Faults;

using GroupMachine = PartitionStateMachine<GroupCoordinator, GroupRecord>;
using TransactionMachine = PartitionStateMachine<TransactionCoordinator, TransactionRecord>;

/// <summary>Plants the <see cref="CoordinatorBug"/> bugs. Owned by the simulator's thread.</summary>
internal sealed class CoordinatorBugPlanter(CoordinatorBug bug)
{
    private readonly ConditionalWeakTable<object, object> _planted = [];
    private readonly ConditionalWeakTable<Transaction, object> _deadlines = [];
    private readonly HashSet<object> _active = [];

    /// <summary>Applies the bug to the node's coordinators after every step.</summary>
    public void AfterStep(SimNode node)
    {
        foreach (var replica in bug == CoordinatorBug.None ? [] : node.Replicas)
        {
            switch (replica.Extensions.Find<ReplicaExtension>())
            {
                case TransactionMachine stateMachine:
                    if (_planted.TryAdd(stateMachine, stateMachine))
                    {
                        Plant(stateMachine.Host);
                    }

                    Corrupt(stateMachine.Host.StateMachine);
                    break;
                case GroupMachine stateMachine:
                    if (_planted.TryAdd(stateMachine, stateMachine))
                    {
                        Plant(stateMachine.Host);
                    }

                    Corrupt(stateMachine.Host);
                    break;
            }
        }
    }

    /// <summary>Replaces a handler if the bug affects it.</summary>
    public IRequestHandler Wrap(IRequestHandler handler, SimNode node) =>
        (bug, handler.Key) switch
        {
            (CoordinatorBug.EndTxnOutcomeIgnored, ApiKey.EndTxn) => new UncheckedEndTxnHandler(node),
            (CoordinatorBug.StaleCommitAccepted, ApiKey.OffsetCommit) => new UncheckedOffsetCommitHandler(node),
            _ => handler,
        };

    private void Plant(StateMachineHost<TransactionCoordinator, TransactionRecord> host)
    {
        var world = PrivateField<TransactionCoordinator, TransactionDependencies>.Get(host.StateMachine);
        var write = world.WriteMarkers;
        switch (bug)
        {
            case CoordinatorBug.DecisionNotAwaited:
                BrokenJournal<TransactionRecord>.Plant(host, journal => new(journal) { CommitsImmediately = true });
                break;
            case CoordinatorBug.MarkerSkipped:
                world = world with { WriteMarkers = (order, done) => write(WithoutLast(order), done) };
                break;
            case CoordinatorBug.PreparedForgotten:
                var decided = new HashSet<(long, short)>();
                BrokenJournal<TransactionRecord>.Plant(host, journal =>
                    new(journal) { RewriteLogged = record => TrackPrepared(record, decided) }
                );
                world = world with
                {
                    WriteMarkers = (order, done) =>
                    {
                        if (decided.Contains((order.ProducerId, order.Epoch)))
                        {
                            write(order, done);
                        }
                    },
                };
                break;
            case CoordinatorBug.EpochNotRaised:
                BrokenJournal<TransactionRecord>.Plant(host, journal => new(journal) { RewriteDecided = UndoEpochBump });
                break;
            case CoordinatorBug.ProducerIdKept:
                BrokenJournal<TransactionRecord>.Plant(host, journal =>
                    new(journal)
                    {
                        RewriteDecided = record =>
                            record with
                            {
                                Value = record.Value is null ? null : record.Value with { NextProducerId = -1 },
                            },
                    }
                );
                break;
            case CoordinatorBug.StartTimeNotLogged:
                BrokenJournal<TransactionRecord>.Plant(host, journal =>
                    new(journal)
                    {
                        RewriteLogged = record => record with { Value = record.Value is null ? null : record.Value with { StartMs = -1 } },
                    }
                );
                break;
        }

        PrivateField<TransactionCoordinator, TransactionDependencies>.Set(host.StateMachine, world);
    }

    private void Plant(StateMachineHost<GroupCoordinator, GroupRecord> host)
    {
        switch (bug)
        {
            case CoordinatorBug.CommitNotAwaited:
                BrokenJournal<GroupRecord>.Plant(host, journal => new(journal) { CommitsImmediately = true });
                break;
            case CoordinatorBug.PendingOffsetVisible:
                BrokenJournal<GroupRecord>.Plant(host, journal =>
                    new(journal)
                    {
                        RewriteDecided = record =>
                            record is OffsetRecord { ProducerId: >= 0 } offset ? offset with { ProducerId = -1 } : record,
                    }
                );
                break;
            case CoordinatorBug.AssignmentLostInUpgrade:
            case CoordinatorBug.GenerationResetInDowngrade:
                var conversion = new BrokenConversion();
                BrokenJournal<GroupRecord>.Plant(host, journal =>
                    new(journal)
                    {
                        OnDecision = conversion.Begin,
                        RewriteDecided =
                            bug == CoordinatorBug.AssignmentLostInUpgrade ? conversion.DropAssignment : conversion.ResetGeneration,
                    }
                );
                break;
        }
    }

    private void Corrupt(TransactionCoordinator coordinator)
    {
        if (bug != CoordinatorBug.DeadlineKept)
        {
            return;
        }

        foreach (var transaction in coordinator.All.Where(each => each.Value.State == TransactionState.Ongoing))
        {
            transaction.DeadlineUs = (long)_deadlines.GetValue(transaction, each => each.DeadlineUs);
        }
    }

    private void Corrupt(StateMachineHost<GroupCoordinator, GroupRecord> host)
    {
        var coordinator = host.StateMachine;
        foreach (var group in coordinator.Groups.OfType<ConsumerGroup>())
        {
            switch (bug)
            {
                case CoordinatorBug.AssignedBeforeRevoked:
                    GetOwnedPartitions(group).Clear();
                    break;
                case CoordinatorBug.ClassicMemberNotAwaited:
                    var classic = group.Members.Where(member => member.Classic is not null);
                    foreach (var held in classic.SelectMany(member => member.Assigned.Concat(member.Revoking)))
                    {
                        GetOwnedPartitions(group).Remove(held.Partition);
                    }

                    break;
            }
        }

        var isNew = host.State == StateMachineStatus.Active ? _active.Add(host) : _active.Remove(host) && false;
        if (isNew && bug == CoordinatorBug.SessionsNotStarted)
        {
            coordinator.Sessions.StopAll();
            foreach (var member in coordinator.Groups.OfType<ClassicGroup>().SelectMany(group => group.Members))
            {
                member.Session?.Deadline.Cancel();
            }
        }
    }

    private static MarkerRequest WithoutLast(MarkerRequest order) =>
        order.Partitions.Count > 1 ? order with { Partitions = [.. order.Partitions.Take(order.Partitions.Count - 1)] } : order;

    private static TransactionRecord TrackPrepared(TransactionRecord record, HashSet<(long ProducerId, short Epoch)> decided)
    {
        if (record.Value is { } value && value.State.IsPreparing())
        {
            decided.Add((value.ProducerId, value.Epoch));
        }

        return record;
    }

    private static TransactionRecord UndoEpochBump(TransactionRecord record) =>
        record.Value is { State: TransactionState.PrepareAbort, ClientVersion: >= 2 } value
            ? record with
            {
                Value = value with { Epoch = (short)(value.Epoch - 1) },
            }
            : record;

    private static Dictionary<TopicIdPartition, int> GetOwnedPartitions(ConsumerGroup group) =>
        PrivateField<ConsumerGroup, Dictionary<TopicIdPartition, int>>.Get(group);
}
