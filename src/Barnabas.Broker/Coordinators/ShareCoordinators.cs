using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Coordinators;

/// <summary>How far a share partition has come, according to its stored state. Immutable.</summary>
/// <param name="Key">The share partition.</param>
/// <param name="FinishedCount">The start offset plus the number of finished records above it.</param>
internal readonly record struct SharePosition(SharePartitionKey Key, long FinishedCount);

/// <summary>
/// A broker's share coordinators, one per local replica of <c>__share_group_state</c>. Immutable except for the state that the shards own;
/// any thread may use it.
/// </summary>
/// <param name="replicas">This broker's replicas.</param>
/// <param name="metadata">Provides the partition count of the state topic, and the topics that exist.</param>
/// <param name="config">The snapshot intervals and the write timeout.</param>
/// <param name="background">A loop that may block, for loading. It is created on first use.</param>
/// <param name="report">Logs that a partition cannot be loaded. Called on any thread.</param>
internal sealed class ShareCoordinators(
    ReplicaTable replicas,
    MetadataPublisher metadata,
    ShareCoordinatorConfig config,
    Lazy<Loop> background,
    Action<string> report
)
    : PartitionCoordinators<ShareCoordinator, ShareStateRecord, ShareCoordinatorConfig>(
        SharePartitionKey.StateTopic,
        replicas,
        metadata,
        config
    )
{
    /// <summary>Queues a request for its coordinator, or fails it if this broker is not that coordinator. Any loop may call it.</summary>
    public void Post(ShareStateRequest request, Action<ShareStateResult> done)
    {
        var operation = new ShareStateOperation(request, done);
        if (Admit(request.Key.ToString(), operation) is { } replica)
        {
            replica.Shard.Loop.Post(new ActionTask(() => SubmitOnShard(replica, operation)));
        }
    }

    /// <summary>Passes the positions that this broker's coordinators know to <paramref name="done"/>, on any thread.</summary>
    public void ListPositions(Action<List<SharePosition>> done)
    {
        var all = new List<SharePosition>();
        AsyncSteps.RunInSequence(
            [
                .. GetLeaderReplicas()
                    .Select(replica => new Action<Action>(next =>
                        replica.Shard.Loop.Post(
                            new ActionTask(() =>
                            {
                                if (
                                    replica.Extensions.Find<PartitionStateMachine<ShareCoordinator, ShareStateRecord>>()
                                        is { Host: var host }
                                    && host.State == StateMachineStatus.Active
                                )
                                {
                                    all.AddRange(
                                        from key in host.StateMachine.Keys
                                        let state = host.StateMachine.Find(key)!
                                        where state.StartOffset >= 0
                                        select new SharePosition(key, state.StartOffset + Math.Max(0, state.DeliveryCompleteCount))
                                    );
                                }

                                next();
                            })
                        )
                    )),
            ],
            () => done(all)
        );
    }

    private protected override PartitionStateMachine<ShareCoordinator, ShareStateRecord> Create(Replica replica, StateMachineErrors errors)
    {
        var coordinator = new ShareCoordinator(Config, replica.Shard.Loop, () => Image);
        var stateMachine = new PartitionStateMachine<ShareCoordinator, ShareStateRecord>(
            replica,
            coordinator,
            new ShareStateCodec(),
            errors,
            background.Value,
            report
        )
        {
            Progress = Progress,
            Meter = CreateMeter(replica, coordinator.Measure),
        };
        coordinator.Trimmer = new ShareStateTrimmer(replica, stateMachine.Host);
        return stateMachine;
    }
}
