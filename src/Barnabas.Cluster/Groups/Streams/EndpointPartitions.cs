using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using EndpointEntry = StreamsGroupHeartbeatResponse.EndpointToPartitions;
using TopicEntry = StreamsGroupHeartbeatResponse.TopicPartition;

/// <summary>Lists the partitions behind each endpoint, with which Kafka Streams routes interactive queries. Stateless.</summary>
internal static class EndpointPartitions
{
    /// <summary>Returns one entry for each member that has an endpoint.</summary>
    public static List<EndpointEntry> List(IEnumerable<StreamsMember> members, StreamsTopology topology, MetadataImage image)
    {
        var inputs = topology.Subtopologies.ToDictionary(
            each => each.SubtopologyId,
            each => StreamsTopology.GetInputs(each).Distinct().Select(name => image.Topics.Find(name)).OfType<TopicImage>().ToList()
        );
        return
        [
            .. members
                .Where(member => member.Endpoint is not null)
                .Select(member => new EndpointEntry
                {
                    UserEndpoint = new StreamsGroupHeartbeatResponse.Endpoint
                    {
                        Host = member.Endpoint!.Value.Host,
                        Port = member.Endpoint.Value.Port,
                    },
                    ActivePartitions = GetPartitions(member.Tasks.Where(task => task.Role == TaskRole.Active)),
                    StandbyPartitions = GetPartitions(member.Tasks.Where(task => task.Role != TaskRole.Active)),
                }),
        ];

        // An input topic may have fewer partitions than its subtopology has tasks.
        List<TopicEntry> GetPartitions(IEnumerable<StreamsTask> tasks) =>
            [
                .. from partitions in tasks.GroupBy(task => task.Id.Subtopology, task => task.Id.Partition)
                from topic in inputs.GetValueOrDefault(partitions.Key) ?? []
                let existing = partitions.Where(partition => partition < topic.Partitions.Length).ToList()
                where existing.Count > 0
                select new TopicEntry { Topic = topic.Name, Partitions = existing },
            ];
    }
}
