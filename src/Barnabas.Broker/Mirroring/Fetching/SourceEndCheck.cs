using Barnabas.Base.Loops;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Reading;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>
/// Requests the latest offsets from the source's leaders. The high watermark of a new leader can be below records that its predecessor has
/// acknowledged. A fetch response does not show that, but ListOffsets fails until the leader has caught up. Stateless.
/// </summary>
internal static class SourceEndCheck
{
    /// <summary>Checks the partitions whose leader has not passed yet. Call on the source's loop.</summary>
    public static Procedure SendAsync(SourceCluster source, IEnumerable<MirroredPartition> partitions) =>
        Procedure.ForEach(partitions.Where(each => each.UncheckedLeader is not null).GroupBy(each => each.UncheckedLeader!), async led =>
        {
            var sent = led.ToLookup(each => (each.Topic, each.Key.Partition), each => (Partition: each, each.Position.LeaderEpoch));
            var request = OffsetQueries.Create(
                led.Select(each => (each.Topic, each.Key.Partition, each.Position.LeaderEpoch)),
                SpecialOffsets.Latest
            );
            var (response, _) = await source.SendAsync<ListOffsetsResponse>(led.Key, request, source.Pool.Loop);
            foreach (var (topic, result) in (response?.Topics ?? []).SelectMany(t => t.Partitions, (t, result) => (t.Name, result)))
            {
                foreach (var (partition, leaderEpoch) in sent[(topic, result.PartitionIndex)])
                {
                    partition.OnEndListed(leaderEpoch, result.ErrorCode, result.Offset);
                }
            }
        });
}
