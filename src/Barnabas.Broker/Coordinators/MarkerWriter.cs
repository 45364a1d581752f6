using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Writes a coordinator's transaction markers: directly to the partitions that this broker leads, and with WriteTxnMarkers to other
/// leaders. A partition without a leader fails with NOT_LEADER_OR_FOLLOWER. Immutable; any loop may use it.
/// </summary>
/// <param name="replicas">This broker's replicas.</param>
/// <param name="image">Returns the latest metadata.</param>
/// <param name="clock">Provides the markers' timestamps.</param>
/// <param name="brokers">The connections to other brokers; null if there are none.</param>
internal sealed class MarkerWriter(ReplicaTable replicas, Func<MetadataImage> image, IClock clock, BrokerConnections? brokers)
{
    /// <summary>Kafka's default <c>request.timeout.ms</c>.</summary>
    private const int TimeoutMs = 30_000;

    /// <summary>Writes the markers. <paramref name="done"/> runs once, on any thread, when every partition has a result.</summary>
    public void Write(MarkerRequest markerRequest, Action<MarkerResult> done)
    {
        var results = new ResultCollector(done);
        var markers = new MarkerAppend<TopicPartition>(results.Add, results.End);
        var remote = new Dictionary<int, List<TopicPartition>>();
        using var batch = MarkerBatch.Create(
            markerRequest.ProducerId,
            markerRequest.Epoch,
            markerRequest.IsCommit,
            markerRequest.CoordinatorEpoch,
            clock.WallMs
        );
        var topics = image().Topics;
        foreach (var topicPartition in markerRequest.Partitions)
        {
            if (topics.Find(topicPartition.Topic) is not { } topic || topic.Find(topicPartition.Partition) is not { } partition)
            {
                // The partition was deleted, so it needs no marker.
                continue;
            }

            var replica = replicas.Find(topic.Id, topicPartition.Partition);
            var error = replica?.CheckLeader(-1) ?? ErrorCode.NotLeaderOrFollower;
            if (error == ErrorCode.None)
            {
                markers.Add(topicPartition, replica!, batch.Written, markerRequest.IsCommit, markerRequest.TransactionVersion);
            }
            else if (error == ErrorCode.NotLeaderOrFollower && brokers is not null && partition.Leader != PartitionImage.NoLeader)
            {
                (remote.TryGetValue(partition.Leader, out var leaderPartitions) ? leaderPartitions : remote[partition.Leader] = []).Add(
                    topicPartition
                );
            }
            else
            {
                results.Add(topicPartition, error);
            }
        }

        results.Begin(remote.Count + 1);
        foreach (var (leader, leaderPartitions) in remote)
        {
            Send(leader, leaderPartitions, markerRequest, results);
        }

        markers.Post();
    }

    private void Send(int leader, List<TopicPartition> partitions, MarkerRequest markerRequest, ResultCollector results)
    {
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new()
                {
                    ProducerId = markerRequest.ProducerId,
                    ProducerEpoch = markerRequest.Epoch,
                    TransactionResult = markerRequest.IsCommit,
                    CoordinatorEpoch = markerRequest.CoordinatorEpoch,
                    TransactionVersion = (sbyte)markerRequest.TransactionVersion,
                    Topics =
                    [
                        .. partitions
                            .GroupBy(topicPartition => topicPartition.Topic)
                            .Select(topic => new WriteTxnMarkersRequest.WritableTxnMarkerTopic
                            {
                                Name = topic.Key,
                                PartitionIndexes = [.. topic.Select(topicPartition => topicPartition.Partition)],
                            }),
                    ],
                },
            ],
        };
        bool IsLeader() => partitions.Exists(each => image().Topics.Find(each.Topic)?.Find(each.Partition)?.Leader == leader);
        brokers!.SendToLeader<WriteTxnMarkersResponse>(leader, request, TimeoutMs, IsLeader, response =>
        {
            foreach (var topicPartition in partitions)
            {
                var topic = response?.Markers is [var marker] ? marker.Topics.Find(topic => topic.Name == topicPartition.Topic) : null;
                var error = topic?.Partitions.Find(partition => partition.PartitionIndex == topicPartition.Partition)?.ErrorCode;
                results.Add(topicPartition, error ?? ErrorCode.NetworkException);
            }

            results.End();
        });
    }

    /// <summary>Collects the results of one set of markers from several threads.</summary>
    private sealed class ResultCollector(Action<MarkerResult> done)
    {
        private readonly List<(TopicPartition, ErrorCode)> _failed = [];
        private int _remaining;

        public void Begin(int parts) => _remaining = parts;

        public void Add(TopicPartition topicPartition, ErrorCode error)
        {
            if (error != ErrorCode.None)
            {
                lock (_failed)
                {
                    _failed.Add((topicPartition, error));
                }
            }
        }

        public void End()
        {
            if (Interlocked.Decrement(ref _remaining) == 0)
            {
                done(new MarkerResult(_failed));
            }
        }
    }
}
