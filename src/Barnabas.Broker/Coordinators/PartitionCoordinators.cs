using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Routes operations to a broker's coordinators of one kind. Each local replica of their topic has a coordinator, which runs on the
/// replica's shard. Immutable except for the state that the shards own; any thread may use it.
/// </summary>
/// <typeparam name="TStateMachine">The coordinator's state machine.</typeparam>
/// <typeparam name="TRecord">The coordinator's record type.</typeparam>
/// <typeparam name="TConfig">The coordinator's configuration.</typeparam>
public abstract class PartitionCoordinators<TStateMachine, TRecord, TConfig>
    where TStateMachine : class, IStateMachine<TRecord>
    where TRecord : class
{
    private static readonly StateMachineErrors Errors = new(
        ErrorCode.NotCoordinator,
        ErrorCode.CoordinatorLoadInProgress,
        ErrorCode.CoordinatorNotAvailable
    );

    private readonly string _topic;
    private readonly ReplicaTable _replicas;
    private readonly MetadataPublisher _metadata;

    private protected PartitionCoordinators(string topic, ReplicaTable replicas, MetadataPublisher metadata, TConfig config)
    {
        _topic = topic;
        _replicas = replicas;
        _metadata = metadata;
        Config = config;
    }

    /// <summary>The latest metadata.</summary>
    public MetadataImage Image => _metadata.Image;

    /// <summary>Logs the progress of a coordinator that is slow to load. Called on any thread.</summary>
    public Action<string> Progress { get; init; } = static _ => { };

    /// <summary>The budget of the state that outlasts the clients, or null if it is unlimited.</summary>
    public StateBudget? Budget { get; init; }

    /// <summary>
    /// Returns false once the broker's session with the controller may have expired. Another broker may then be the coordinator, so
    /// responses that write no record, especially errors, could be based on stale state. Called on any thread.
    /// </summary>
    public Func<bool> HasValidSession { get; init; } = static () => true;

    private protected TConfig Config { get; }

    /// <summary>
    /// Attaches a coordinator to a new replica of the topic, or notifies the coordinator of a removed replica. Idempotent; any thread may
    /// call it.
    /// </summary>
    public void OnReplica(Replica replica, bool isPresent)
    {
        if (replica.Partition.Topic != _topic)
        {
            return;
        }

        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                if (!isPresent)
                {
                    FindCoordinator(replica)?.OnRemoved();
                }
                else if (FindCoordinator(replica) is null)
                {
                    replica.Attach(Create(replica, Errors));
                }
            })
        );
    }

    /// <summary>Fails all waiting and future operations with NOT_COORDINATOR. Any thread may call it.</summary>
    public void Stop() => ForEachLeader(stateMachine => stateMachine.Stop(ErrorCode.NotCoordinator));

    /// <summary>Submits an operation to the coordinator for a key, or fails it if this broker is not that coordinator.</summary>
    /// <param name="name">The group ID or transactional ID.</param>
    /// <param name="operation">An operation that has not been submitted before.</param>
    /// <param name="submitted">Runs on any thread once the operation is decided or rejected.</param>
    internal void Submit(string name, CoordinatorOperation<TStateMachine, TRecord, TConfig> operation, Action? submitted = null)
    {
        if (Admit(name, operation) is not { } replica)
        {
            submitted?.Invoke();
        }
        else
        {
            Submit(replica, operation, submitted);
        }
    }

    /// <summary>Submits an operation to a replica's coordinator. Any thread may call it.</summary>
    internal static void Submit(Replica replica, Operation<TStateMachine, TRecord> operation, Action? submitted) =>
        replica.Shard.Loop.PostOrRun(new SubmitTask(replica, operation, submitted));

    /// <summary>Submits an operation to a replica's coordinator immediately. Call it on the replica's shard.</summary>
    internal static void SubmitOnShard(Replica replica, Operation<TStateMachine, TRecord> operation)
    {
        replica.Shard.Loop.CheckOwned();
        if (FindCoordinator(replica) is { } stateMachine)
        {
            stateMachine.Submit(operation);
        }
        else
        {
            operation.Finish(ErrorCode.NotCoordinator);
        }
    }

    /// <summary>
    /// Returns the replica whose coordinator handles this key. If the operation is invalid or this broker has no such replica, fails the
    /// operation and returns null. Any thread may call it.
    /// </summary>
    internal Replica? Admit(string name, CoordinatorOperation<TStateMachine, TRecord, TConfig> operation)
    {
        if (operation.Precheck(Config) is var error and not ErrorCode.None)
        {
            operation.Finish(error);
            return null;
        }

        var topic = Image.Topics.Find(_topic);
        var replica =
            topic is null || !HasValidSession()
                ? null
                : _replicas.Find(topic.Id, CoordinatorPartition.GetPartition(name, topic.Partitions.Length));
        if (replica is null)
        {
            operation.Finish(ErrorCode.NotCoordinator);
        }

        return replica;
    }

    /// <summary>Returns the replicas of the topic that this broker leads, in partition order. Any thread may call it.</summary>
    internal IReadOnlyList<Replica> GetLeaderReplicas()
    {
        var topic = Image.Topics.Find(_topic);
        var leaders = new List<Replica>();
        for (var partition = 0; partition < (topic?.Partitions.Length ?? 0); partition++)
        {
            if (_replicas.Find(topic!.Id, partition) is { } replica && replica.CheckLeader(-1) == ErrorCode.None)
            {
                leaders.Add(replica);
            }
        }

        return leaders;
    }

    /// <summary>Creates the meter of a partition, or returns null without a budget. Called on the partition's shard.</summary>
    private protected CoordinatorMeter? CreateMeter(Replica replica, Func<StateSize> measure, StateBudget? members = null) =>
        Budget is null ? null : new CoordinatorMeter(replica.Shard.Loop, replica.Partition.Partition, Budget, members, measure);

    /// <summary>Creates the coordinator of a partition. Called on the partition's shard.</summary>
    private protected abstract PartitionStateMachine<TStateMachine, TRecord> Create(Replica replica, StateMachineErrors errors);

    /// <summary>Runs an action on each coordinator that this broker leads, on that coordinator's shard. Any thread may call it.</summary>
    private protected void ForEachLeader(Action<PartitionStateMachine<TStateMachine, TRecord>> action)
    {
        foreach (var replica in GetLeaderReplicas())
        {
            replica.Shard.Loop.Post(
                new ActionTask(() =>
                {
                    if (FindCoordinator(replica) is { } stateMachine)
                    {
                        action(stateMachine);
                    }
                })
            );
        }
    }

    private static PartitionStateMachine<TStateMachine, TRecord>? FindCoordinator(Replica replica) =>
        replica.Extensions.Find<PartitionStateMachine<TStateMachine, TRecord>>();

    /// <summary>Carries an operation to its coordinator's loop. Owned by that loop once posted.</summary>
    private sealed class SubmitTask(Replica replica, Operation<TStateMachine, TRecord> operation, Action? submitted) : LoopTask
    {
        public override void Run()
        {
            SubmitOnShard(replica, operation);
            submitted?.Invoke();
        }
    }
}
