using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Features;
using Barnabas.Broker.Shares.DeadLettering;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Shares;

/// <summary>
/// The partition leader's side of share groups on a broker: one <see cref="ShareShard"/> for each I/O thread. Nothing is set up until the
/// first share request. Thread-safe.
/// </summary>
internal sealed class BrokerShares(BrokerContext broker, BrokerSharesDependencies dependencies) : BrokerFeature
{
    private readonly Lock _lock = new();
    private ShareShard[] _shards = [];
    private volatile bool _isStopped;
    private long _droppedLetters;

    /// <summary>The number of dropped dead letters since startup, including those of share partitions that are unloaded.</summary>
    public long DroppedLetters => Volatile.Read(ref _droppedLetters);

    public ShareSessionSlots SessionSlots { get; } = new(broker.Config.Int("group.share.max.share.sessions"));

    /// <summary>Whether the feature <c>share.version</c> enables share groups.</summary>
    public bool IsEnabled => broker.Metadata.Image.Features.GetLevel(SupportedFeatures.ShareVersion) > 0;

    /// <summary>Returns the shard that serves a group.</summary>
    public ShareShard GetShard(string groupId)
    {
        var shards = Volatile.Read(ref _shards) is { Length: > 0 } existing ? existing : CreateShards();
        return shards[CoordinatorPartition.GetPartition(groupId, shards.Length)];
    }

    /// <summary>Closes the sessions that a connection has opened.</summary>
    public void OnDisconnected(object connection) => ForEachShard(shard => shard.OnDisconnected(connection));

    /// <summary>Passes the figures of all loaded share partitions to <paramref name="done"/>, on any thread.</summary>
    public void ListPartitions(Action<List<SharePartitionStatus>> done)
    {
        var all = new List<SharePartitionStatus>();
        AsyncSteps.RunInSequence(
            [
                .. Volatile
                    .Read(ref _shards)
                    .Select(shard => new Action<Action>(next =>
                        shard.Loop.Post(
                            new ActionTask(() =>
                            {
                                all.AddRange(shard.ListPartitions());
                                next();
                            })
                        )
                    )),
            ],
            () => done(all)
        );
    }

    /// <summary>
    /// Drops all share partitions. Call it before the share state client stops, so that no failed write is taken for an outage.
    /// </summary>
    public override void Stop()
    {
        _isStopped = true;
        ForEachShard(shard => shard.Stop());
        dependencies.DeadLetterProducer.Close();
    }

    private void ForEachShard(Action<ShareShard> action)
    {
        foreach (var shard in Volatile.Read(ref _shards))
        {
            shard.Loop.Post(new ActionTask(() => action(shard)));
        }
    }

    private ShareShard[] CreateShards()
    {
        lock (_lock)
        {
            if (_shards.Length == 0)
            {
                var shardDependencies = new ShareDependencies
                {
                    Replicas = broker.Replicas.Table,
                    Image = () => broker.Metadata.Image,
                    Config = broker.Config.Groups.Coordinator.Share,
                    GetMaxStateBytes = image => broker.Live.GetLogConfig(image, SharePartitionKey.StateTopic).MaxMessageBytes,
                    AllowsUncleanElection = topic => broker.Live.AllowsUncleanElection(broker.Metadata.Image, topic),
                    SessionSlots = SessionSlots,
                    SessionBudget = dependencies.SessionBudget,
                    SendState = dependencies.State.Send,
                    WriteDeadLetters = new DeadLetterWriter(broker, dependencies, () => _isStopped).Write,
                    CountDroppedLetters = count => Interlocked.Add(ref _droppedLetters, count),
                    RunInBackground = dependencies.BackgroundReader.Post,
                    Preload = BackgroundReader.Preload,
                    HasValidSession = dependencies.HasValidSession,
                    Report = message => broker.Log.Warn("shares", message),
                };

                // The generators only add jitter, and the broker's own may be used only during startup.
                var seed = (ulong)broker.Clock.MonotonicUs;
                Volatile.Write(
                    ref _shards,
                    [
                        .. broker.Threads.Io.Select(
                            (host, index) =>
                                new ShareShard(
                                    new Loop($"shares-{index}", host, broker.Clock),
                                    shardDependencies,
                                    new Randomness(seed + (ulong)index)
                                )
                        ),
                    ]
                );
            }

            return _shards;
        }
    }
}
