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
/// <param name="others">The connections to other brokers; null if there are none.</param>
internal sealed class MarkerWriter(ReplicaTable replicas, Func<MetadataImage> image, IClock clock, BrokerLinks? others)
{
    /// <summary>Kafka's default <c>request.timeout.ms</c>.</summary>
    private const int TimeoutMs = 30_000;

    /// <summary>Writes the markers. <paramref name="done"/> runs once, on any thread, when every partition has a result.</summary>
    public void Write(MarkerOrder order, Action<MarkerOutcome> done)
    {
        var gathering = new Gathering(done);
        var markers = new MarkerAppend<TopicPartition>(gathering.Note, gathering.End);
        var elsewhere = new Dictionary<int, List<TopicPartition>>();
        using var batch = MarkerBatch.Make(order.ProducerId, order.Epoch, order.IsCommit, order.CoordinatorEpoch, clock.WallMs);
        var topics = image().Topics;
        foreach (var at in order.Partitions)
        {
            if (topics.Find(at.Topic) is not { } topic || topic.Find(at.Partition) is not { } partition)
            {
                // The partition was deleted, so it needs no marker.
                continue;
            }

            var replica = replicas.Find(topic.Id, at.Partition);
            var error = replica?.CheckLeader(-1) ?? ErrorCode.NotLeaderOrFollower;
            if (error == ErrorCode.None)
            {
                markers.Add(at, replica!, batch.Written, order.IsCommit, order.TransactionVersion);
            }
            else if (error == ErrorCode.NotLeaderOrFollower && others is not null && partition.Leader != PartitionImage.NoLeader)
            {
                (elsewhere.TryGetValue(partition.Leader, out var led) ? led : elsewhere[partition.Leader] = []).Add(at);
            }
            else
            {
                gathering.Note(at, error);
            }
        }

        gathering.Begin(elsewhere.Count + 1);
        foreach (var (leader, led) in elsewhere)
        {
            Send(leader, led, order, gathering);
        }

        markers.Post();
    }

    private void Send(int leader, List<TopicPartition> partitions, MarkerOrder order, Gathering gathering)
    {
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new()
                {
                    ProducerId = order.ProducerId,
                    ProducerEpoch = order.Epoch,
                    TransactionResult = order.IsCommit,
                    CoordinatorEpoch = order.CoordinatorEpoch,
                    TransactionVersion = (sbyte)order.TransactionVersion,
                    Topics = [.. partitions.GroupBy(at => at.Topic).Select(topic => new WriteTxnMarkersRequest.WritableTxnMarkerTopic
                    {
                        Name = topic.Key, PartitionIndexes = [.. topic.Select(at => at.Partition)],
                    })],
                },
            ],
        };
        others!.Ask<WriteTxnMarkersResponse>(leader, request, TimeoutMs, response =>
        {
            foreach (var at in partitions)
            {
                var topic = response?.Markers is [var marker] ? marker.Topics.Find(topic => topic.Name == at.Topic) : null;
                var error = topic?.Partitions.Find(partition => partition.PartitionIndex == at.Partition)?.ErrorCode;
                gathering.Note(at, error ?? ErrorCode.NetworkException);
            }

            gathering.End();
        });
    }

    /// <summary>Collects the results of one set of markers from several threads.</summary>
    private sealed class Gathering(Action<MarkerOutcome> done)
    {
        private readonly List<(TopicPartition, ErrorCode)> _failed = [];
        private int _left;

        public void Begin(int parts) => _left = parts;

        public void Note(TopicPartition at, ErrorCode error)
        {
            if (error != ErrorCode.None)
            {
                lock (_failed)
                {
                    _failed.Add((at, error));
                }
            }
        }

        public void End()
        {
            if (Interlocked.Decrement(ref _left) == 0)
            {
                done(new MarkerOutcome(_failed));
            }
        }
    }
}
