using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Features.Clients;

/// <summary>Enables tiering, deletes records, moves replicas between log directories, and evicts the page cache. Owned by its
/// loop.</summary>
internal sealed class FeatureOperator(FeatureSite site, Randomness random) : ClusterClient(site.Cluster, site.Cluster.Connections, random)
{
    private bool _isDeleting,
        _hasEnabledTiering;

    /// <inheritdoc/>
    public override bool IsDone => !_isDeleting;

    /// <inheritdoc/>
    protected override void SendNext()
    {
        var host = World.Hosts[RandomNode - 1];
        if (site.Plan.Has(Feature.ColdReads) && Random.Chance(0.5))
        {
            host.Disk.EvictAll();
        }

        if (site.Plan.Has(Feature.Tiering) && !_hasEnabledTiering && Random.Chance(0.3))
        {
            EnableTiering();
        }
        else if (site.Plan.Has(Feature.DeleteRecords) && World.IsWriting && Random.Chance(0.05))
        {
            DeleteRecords(World.Topics[Random.Next(World.Topics.Length)], Random.Next(WholeClusterWorld.Partitions));
        }
        else if (site.Plan.Has(Feature.DirectoryMoves) && host.Node?.Replicas is [_, ..] replicas && Random.Chance(0.5))
        {
            // Most faults hit the leaders of the workload's topics.
            var led = replicas.FindAll(replica => replica.State.IsLeader && World.Topics.Contains(replica.Partition.Topic));
            var candidates = led.Count > 0 && Random.Chance(0.6) ? led : replicas;
            var partition = candidates[Random.Next(candidates.Count)].Partition;
            Move(host.Id, partition.Topic, partition.Partition);
        }
        else
        {
            Backoff();
        }
    }

    private void EnableTiering()
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Topic,
                    ResourceName = WholeClusterWorld.Topic,
                    Configs = [new() { Name = TieredTopics.EnableKey, Value = "true" }],
                },
            ],
        };
        Send<IncrementalAlterConfigsResponse>(RandomNode, request, reply =>
        {
            var result = reply?.Responses[0];
            Invariant.ExpectedErrors.Require(result?.ErrorCode != ErrorCode.InvalidConfig, $"{result!.ErrorMessage}");
            _hasEnabledTiering = result?.ErrorCode == ErrorCode.None;
            Backoff();
        });
    }

    private void DeleteRecords(string topic, int partition)
    {
        var ledger = site.Logs.Get(topic, partition);
        var offset = Random.Chance(0.2) ? ledger.End : Random.Next((int)ledger.End + 1);
        var leader = World.Hosts.FirstOrDefault(host => host.Node?.Find(site.GetTopicId(topic), partition)?.State.IsLeader == true);
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 1_000,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Offset = offset }] }],
        };
        var isEffective = offset > ledger.DeletedEnd;
        ledger.RequestedStart = Math.Max(ledger.RequestedStart, offset);
        _isDeleting = true;
        Send<DeleteRecordsResponse>(leader?.Id ?? RandomNode, request, reply =>
        {
            var error = reply?.Topics[0].Partitions[0].ErrorCode;
            World.Log($"deleting the records of {ledger} before {offset}: {error}");
            if (error == ErrorCode.None && topic == FeaturePlan.Schedule)
            {
                site.Deliveries.OnPurged(partition, offset);
            }

            ledger.Used |= error == ErrorCode.None && isEffective ? Feature.DeleteRecords : Feature.None;
            _isDeleting = false;
            Backoff();
        });
    }

    // A move to the current directory cancels a move that is in progress.
    private void Move(int node, string topic, int partition)
    {
        var path = World.Shape.Directories[Random.Next(World.Shape.Directories.Length)];
        var request = new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = path, Topics = [new() { Name = topic, Partitions = [partition] }] }],
        };
        Send<AlterReplicaLogDirsResponse>(node, request, reply =>
        {
            var error = reply?.Results[0].Partitions[0].ErrorCode;
            World.Log($"moving {topic}-{partition} on node {node} to {path}: {error}");
            Invariant.ExpectedErrors.Require(
                error is null or ErrorCode.None or ErrorCode.ReplicaNotAvailable or ErrorCode.UnknownTopicOrPartition
                    || (error == ErrorCode.KafkaStorageError && (World.IsNearShortage || World.Corrupted.Contains($"{topic}-{partition}"))),
                $"moving {topic}-{partition} on node {node} to {path}: {error}"
            );
            Backoff();
        });
    }
}
