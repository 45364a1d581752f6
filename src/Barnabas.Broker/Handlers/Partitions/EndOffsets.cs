using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Reads the high watermarks of partitions from their leaders, on this broker or others. Immutable; any thread may use it.
/// </summary>
/// <param name="local">Resolves this broker's partitions.</param>
/// <param name="brokers">The connections to other brokers; null if there are none.</param>
internal sealed class EndOffsets(PartitionFinder local, BrokerConnections? brokers)
{
    private const int TimeoutMs = 5_000;

    /// <summary>Passes the offsets to <paramref name="done"/> on any thread, in order, with -1 where the leader did not respond.</summary>
    public void Read(List<TopicPartition> partitions, Action<long[]> done)
    {
        var topics = local.Image.Topics;
        var offsets = new long[partitions.Count];
        var remote = new List<(int Leader, int Index)>();
        foreach (var (index, (topic, partition)) in partitions.Index())
        {
            var isLocal = local.FindLeader(topic, partition, PartitionFinder.AnyEpoch, out var replica) == ErrorCode.None;
            offsets[index] = isLocal ? replica.View.HighWatermark : -1;
            if (
                !isLocal
                && brokers is not null
                && topics.Find(topic)?.Find(partition)?.Leader is { } leader and not PartitionImage.NoLeader
            )
            {
                remote.Add((leader, index));
            }
        }

        var byLeader = remote.ToLookup(each => each.Leader, each => each.Index);
        var pending = new Countdown(byLeader.Count, () => done(offsets));
        foreach (var indexes in byLeader)
        {
            brokers!.Send<ListOffsetsResponse>(
                indexes.Key,
                CreateRequest(indexes.Select(index => partitions[index])),
                TimeoutMs,
                response =>
                {
                    var found = (response?.Topics ?? [])
                        .SelectMany(topic => topic.Partitions, (topic, each) => (topic.Name, each))
                        .Where(pair => pair.each.ErrorCode == ErrorCode.None)
                        .ToLookup(pair => new TopicPartition(pair.Name, pair.each.PartitionIndex), pair => pair.each.Offset);
                    foreach (var index in indexes)
                    {
                        offsets[index] = found[partitions[index]].FirstOrDefault(-1);
                    }

                    pending.Signal();
                }
            );
        }
    }

    private static ListOffsetsRequest CreateRequest(IEnumerable<TopicPartition> partitions) =>
        OffsetQueries.Create(
            partitions.Distinct().Select(each => (each.Topic, each.Partition, OffsetQueries.AnyLeaderEpoch)),
            SpecialOffsets.Latest
        );
}
