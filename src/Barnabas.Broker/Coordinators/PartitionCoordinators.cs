using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;
namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Routes operations to a broker's coordinators of one kind. Each local replica of their topic has a coordinator, which runs on the
/// replica's shard. Immutable except for the state that the shards own; any thread may use it.
/// </summary>
/// <typeparam name="TMachine">The coordinator's state machine.</typeparam>
/// <typeparam name="TRecord">The coordinator's record type.</typeparam>
/// <typeparam name="TConfig">The coordinator's configuration.</typeparam>
public abstract class PartitionCoordinators<TMachine, TRecord, TConfig>
    where TMachine : class, IMachine<TRecord>
    where TRecord : class
{
    private static readonly MachineRefusals Refusals = new(
        ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress, ErrorCode.CoordinatorNotAvailable);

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

    /// <summary>
    /// Returns whether the process is low on memory. New groups and transactional IDs are then rejected, while existing ones continue.
    /// Called on any thread.
    /// </summary>
    public Func<bool> LacksMemory { get; init; } = static () => false;

    /// <summary>
    /// Returns false once the broker's session may have expired, so that another broker may have taken over. Responses that write no
    /// record, especially errors, could then be based on stale state. Called on any thread.
    /// </summary>
    public Func<bool> HoldsSession { get; init; } = static () => true;

    private protected TConfig Config { get; }

    /// <summary>
    /// Attaches a coordinator to a new replica of the topic, or notifies the coordinator of a removed replica. Idempotent; any thread may
    /// call it.
    /// </summary>
    public void OnReplica(Replica replica, bool isHere)
    {
        if (replica.Partition.Topic != _topic)
        {
            return;
        }

        replica.Shard.Loop.Post(new ActionTask(() =>
        {
            if (!isHere)
            {
                replica.Machine?.Removed();
            }
            else if (replica.Machine is null)
            {
                replica.Attach(Make(replica, Refusals));
            }
        }));
    }

    /// <summary>Fails all waiting and future operations with NOT_COORDINATOR. Any thread may call it.</summary>
    public void Stop() => EachLed(machine => machine.Stop(ErrorCode.NotCoordinator));

    /// <summary>Submits an operation to the coordinator for a key, or fails it if this broker is not that coordinator.</summary>
    /// <param name="name">The group ID or transactional ID.</param>
    /// <param name="operation">An operation that has not been submitted before.</param>
    /// <param name="submitted">Runs on any thread once the operation is decided or rejected.</param>
    internal void Submit(string name, CoordinatorOperation<TMachine, TRecord, TConfig> operation, Action? submitted = null)
    {
        if (Admit(name, operation) is not { } replica)
        {
            submitted?.Invoke();
        }
        else if (LacksMemory())
        {
            replica.Shard.Loop.PostOrRun(new ActionTask(() => SubmitKnown(name, replica, operation, submitted)));
        }
        else
        {
            Submit(replica, operation, submitted);
        }
    }

    /// <summary>Submits an operation to a replica's coordinator. Any thread may call it.</summary>
    internal static void Submit(Replica replica, Operation<TMachine, TRecord> operation, Action? submitted) =>
        replica.Shard.Loop.PostOrRun(new SubmitTask(replica, operation, submitted));

    /// <summary>Submits an operation to a replica's coordinator immediately. Call it on the replica's shard.</summary>
    internal static void SubmitHere(Replica replica, Operation<TMachine, TRecord> operation)
    {
        replica.Shard.Loop.CheckOwned();
        if (MachineOf(replica) is { } machine)
        {
            machine.Host.Submit(operation, machine.Loop.NowWallMs);
        }
        else
        {
            operation.Finish(ErrorCode.NotCoordinator);
        }
    }

    /// <summary>
    /// Returns the replica whose coordinator handles this key. If the operation is invalid or there is none, fails the operation and
    /// returns null. Any thread may call it.
    /// </summary>
    internal Replica? Admit(string name, CoordinatorOperation<TMachine, TRecord, TConfig> operation)
    {
        if (operation.Precheck(Config) is var mistake and not ErrorCode.None)
        {
            operation.Finish(mistake);
            return null;
        }

        var topic = Image.Topics.Find(_topic);
        var replica = topic is null || !HoldsSession() ? null : _replicas.Find(topic.Id, CoordinatorPartition.Of(name, topic.Partitions.Length));
        if (replica is null)
        {
            operation.Finish(ErrorCode.NotCoordinator);
        }

        return replica;
    }

    /// <summary>Returns the replicas of the topic that this broker leads, in partition order. Any thread may call it.</summary>
    internal IReadOnlyList<Replica> Led()
    {
        var topic = Image.Topics.Find(_topic);
        var led = new List<Replica>();
        for (var partition = 0; partition < (topic?.Partitions.Length ?? 0); partition++)
        {
            if (_replicas.Find(topic!.Id, partition) is { } replica && replica.CheckLeader(-1) == ErrorCode.None)
            {
                led.Add(replica);
            }
        }

        return led;
    }

    // Rejects new keys with an error that clients retry.
    private void SubmitKnown(string name, Replica replica, Operation<TMachine, TRecord> operation, Action? submitted)
    {
        if (MachineOf(replica) is { Host.State: MachineState.Active } machine && !Knows(machine.Host.Machine, name))
        {
            operation.Finish(ErrorCode.CoordinatorLoadInProgress);
        }
        else
        {
            SubmitHere(replica, operation);
        }

        submitted?.Invoke();
    }

    /// <summary>Returns whether the coordinator has state for this key. Called on its shard.</summary>
    private protected abstract bool Knows(TMachine machine, string name);

    /// <summary>Creates the coordinator of a partition. Called on the partition's shard.</summary>
    private protected abstract PartitionMachine<TMachine, TRecord> Make(Replica replica, MachineRefusals refusals);

    /// <summary>Runs an action on each coordinator that this broker leads, on that coordinator's shard. Any thread may call it.</summary>
    private protected void EachLed(Action<PartitionMachine<TMachine, TRecord>> action)
    {
        foreach (var replica in Led())
        {
            replica.Shard.Loop.Post(new ActionTask(() =>
            {
                if (MachineOf(replica) is { } machine)
                {
                    action(machine);
                }
            }));
        }
    }

    private static PartitionMachine<TMachine, TRecord>? MachineOf(Replica replica) =>
        replica.Machine as PartitionMachine<TMachine, TRecord>;

    /// <summary>Carries an operation to its coordinator's loop. Owned by that loop once posted.</summary>
    private sealed class SubmitTask(Replica replica, Operation<TMachine, TRecord> operation, Action? submitted) : LoopTask
    {
        public override void Run()
        {
            SubmitHere(replica, operation);
            submitted?.Invoke();
        }
    }
}
