using System.Numerics;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using Subtopology = StreamsGroupTopologyValue.Subtopology;

/// <summary>The order of subtopologies on which Kafka's partition counts depend. Stateless.</summary>
internal static class SubtopologyOrder
{
    /// <summary>Sorts subtopologies by the buckets that their IDs have in a Java HashMap.</summary>
    public static List<Subtopology> InKafkaOrder(List<Subtopology> subtopologies)
    {
        var buckets = Math.Max(16, BitOperations.RoundUpToPowerOf2((uint)((subtopologies.Count * 4) + 2) / 3));
        return [.. subtopologies.OrderBy(each => Spread((uint)CoordinatorPartition.GetJavaHash(each.SubtopologyId)) % buckets)];

        static uint Spread(uint hash) => hash ^ (hash >> 16);
    }
}
