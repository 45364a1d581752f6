using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring;

/// <summary>
/// A broker's part in exact-mode mirroring. It creates nothing until the cluster has a mirror. Any thread may call it.
/// </summary>
internal sealed class BrokerMirrors(BrokerContext broker, BrokerMirrorsDependencies dependencies) : BrokerFeature
{
    private readonly Lock _lock = new();
    private volatile MirrorManager? _manager;
    private bool _isStopped;

    /// <summary>Starts mirroring if the current configuration has a mirror.</summary>
    public override void Start()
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
                _manager = new MirrorManager(new TargetCluster(broker, dependencies, loop), dependencies.Transport);
                _manager.Refresh();
            }
        }
    }

    /// <inheritdoc/>
    public override void OnMetadata(MetadataDelta delta)
    {
        if (_manager is null && delta.ChangedConfigs.Contains(ConfigResource.ClusterDefault))
        {
            Start();
        }
        else if (delta.ChangedConfigs.Count > 0 || delta.ChangedTopics.Count > 0 || delta.BrokersChanged)
        {
            _manager?.Refresh();
        }
    }

    /// <inheritdoc/>
    public override ReplicaExtension? CreateExtension(Replica replica) => MirrorLeader.CreateIfConfigured(replica);

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent) => _manager?.Refresh();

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
            let replica = broker.Replicas.Table.Find(partition.TopicId, partition.Partition)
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
    public override void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _manager?.Stop();
        }
    }
}
