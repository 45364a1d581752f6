using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Repair;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Runs a <see cref="DirectoryRepair"/> for each log directory, connects it to the other brokers, and reports the damaged replicas to the
/// controller. Thread-safe.
/// </summary>
internal sealed class BrokerRepair : BrokerFeature
{
    // This limit keeps a heartbeat small.
    private const int MaxReported = 5000;
    private const int FetchBytes = 1 << 20,
        FetchTimeoutMs = 5_000;

    private readonly BrokerContext _broker;
    private readonly BrokerLifecycle _lifecycle;
    private readonly BrokerConnections _connections;
    private readonly OrderedDictionary<DirectoryHealth, DirectoryRepair> _directories = [];
    private readonly Lock _reporting = new();

    public BrokerRepair(
        BrokerContext broker,
        IDisk disk,
        ReplicaDirectories directories,
        BrokerLifecycle lifecycle,
        BrokerConnections connections
    )
    {
        (_broker, _lifecycle, _connections) = (broker, lifecycle, connections);
        var dependencies = new RepairDependencies
        {
            NodeId = broker.Config.NodeId,
            Disk = disk,
            Replicas = broker.Replicas,
            Metadata = broker.Metadata,
            IsEnabled = () => broker.Live.Broker.IsHealingEnabled,
            GetScrubRate = () => broker.Live.Broker.Long("barnabas.log.scrub.bytes.per.second"),
            Fetch = Fetch,
            Report = message => broker.Log.Warn("healing", message),
            OnChanged = ReportDamage,
        };
        foreach (var directory in directories.All)
        {
            var loop = new Loop("repair", broker.Threads.NewDiskHost(), broker.Clock);
            _directories.Add(directory.Health, new DirectoryRepair(directory, loop, dependencies));
        }
    }

    /// <summary>The damaged replicas.</summary>
    public IEnumerable<ReplicaDamage> Damage => _directories.Values.SelectMany(directory => directory.Damage);

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent) => _directories[replica.Shard.Health].OnReplica(replica);

    /// <summary>Ends the repairs. Call it before the logs close.</summary>
    public void Close(Action closed)
    {
        _connections.Close();
        AsyncSteps.RunInSequence([.. _directories.Values.Select(directory => (Action<Action>)directory.Stop)], closed);
    }

    private void Fetch(int brokerId, Replica replica, long offset, Action<PeerBatches> done) =>
        _connections.Send<FetchResponse>(
            brokerId,
            RepairFetch.Create(replica.TopicId, replica.Partition.Partition, offset, FetchBytes),
            FetchTimeoutMs,
            response =>
                done(
                    response is { Responses: [{ Partitions: [var only] }] }
                        ? new PeerBatches(only.ErrorCode, only.Records ?? [], only.LogStartOffset, only.HighWatermark)
                        : new PeerBatches(ErrorCode.NetworkException, [])
                )
        );

    // The lock keeps an older list from overtaking a newer one.
    private void ReportDamage()
    {
        lock (_reporting)
        {
            var reported = Damage.Where(damage => damage.Replica.State.ReplicaCount > 1 && _broker.Live.Broker.IsHealingEnabled);
            _lifecycle.ReportDamaged([
                .. reported.Take(MaxReported).Select(each => (each.Replica.TopicId, each.Replica.Partition.Partition)),
            ]);
        }
    }
}
