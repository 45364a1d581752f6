using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring;

/// <summary>
/// A broker's part in exact-mode mirroring. It creates nothing until the cluster has a mirror. Any thread may call it.
/// </summary>
/// <param name="broker">The broker's components.</param>
/// <param name="transport">The transport to source clusters, without TLS.</param>
/// <param name="groups">This broker's group coordinators.</param>
/// <param name="connect">Creates connections to the other local brokers.</param>
internal sealed class BrokerMirrors(
    BrokerStageDependencies broker,
    ITransport transport,
    GroupCoordinators groups,
    Func<BrokerConnections> connect
) : IMetadataSubscriber
{
    private readonly Lock _lock = new();
    private volatile MirrorManager? _manager;
    private bool _isStopped;

    /// <summary>Starts mirroring if the current configuration has a mirror.</summary>
    public void StartIfConfigured()
    {
        lock (_lock)
        {
            if (
                _manager is null
                && !_isStopped
                && broker.Live.Broker.DynamicDefault.Keys.Any(key => key.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal))
            )
            {
                var loop = new Loop("mirrors", broker.Threads.Background, broker.Clock);
                _manager = new MirrorManager(new TargetCluster(broker, groups, connect(), loop), transport);
                _manager.Refresh();
            }
        }
    }

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (_manager is null && delta.ChangedConfigs.Contains(ConfigResource.ClusterDefault))
        {
            StartIfConfigured();
        }
        else if (delta.ChangedConfigs.Count > 0 || delta.ChangedTopics.Count > 0 || delta.BrokersChanged)
        {
            _manager?.Refresh();
        }
    }

    /// <summary>Handles a local replica that was created, changed or removed.</summary>
    public void OnReplica(Replica replica, bool isPresent) => _manager?.Refresh();

    /// <summary>Reports the status of one mirror, or of all if the name is empty. <paramref name="respond"/> runs on any thread.</summary>
    public void Describe(string name, Action<DescribeStatisticsResponse> respond)
    {
        if (_manager is { } manager)
        {
            manager.Describe(name, respond);
        }
        else
        {
            respond(new DescribeStatisticsResponse());
        }
    }

    /// <summary>Reports the cleaned offsets of those partitions that this broker leads. They need not belong to a mirror yet.</summary>
    public DescribeStatisticsResponse DescribeCleanedOffsets(IEnumerable<DescribeStatisticsRequest.Position> partitions)
    {
        var reports =
            from partition in partitions
            let replica = broker.Logs.Replicas.Table.Find(partition.TopicId, partition.Partition)
            where replica is { State.IsLeader: true }
            select new DescribeStatisticsResponse.Mirrored
            {
                TopicId = partition.TopicId,
                Partition = partition.Partition,
                CleanedOffset = MirrorLeader.GetCleanedOffset(replica),
            };
        return new DescribeStatisticsResponse { Mirrors = [new() { Partitions = [.. reports] }] };
    }

    /// <summary>Stops fetching and synchronizing.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _manager?.Stop();
        }
    }
}
