using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Shared;

/// <summary>
/// Dumps a broker's topics, records, producers, groups and configuration as text lines, for comparison with another broker on the same
/// directory or with a recorded dump. Not thread-safe.
/// </summary>
public sealed class BrokerDump
{
    private const sbyte TopicResource = 2,
        TopicConfigSource = 1;

    private readonly WireClient _client;
    private readonly List<string> _lines = [];

    private BrokerDump(WireClient client) => _client = client;

    /// <summary>Dumps the complete state of the broker on <paramref name="port"/>.</summary>
    public static List<string> Capture(int port)
    {
        using var client = new WireClient(port);
        var dump = new BrokerDump(client);
        var topics = dump.AddTopics();
        foreach (var topic in topics)
        {
            dump.AddConfigs(topic.Name!);
            foreach (var partition in topic.Partitions.OrderBy(p => p.PartitionIndex))
            {
                var partitionDump = new PartitionDump(client, topic.Name!, topic.TopicId, partition.PartitionIndex, dump._lines);
                partitionDump.Add(partition.LeaderEpoch);
            }
        }

        dump.AddGroups(topics.ToDictionary(t => t.TopicId, t => t.Name!));
        return dump._lines;
    }

    /// <summary>Dumps only topics and records, without waiting for unavailable partitions.</summary>
    public static List<string> CaptureRecords(int port)
    {
        using var client = new WireClient(port);
        var dump = new BrokerDump(client);
        foreach (var topic in dump.AddTopics())
        {
            foreach (var partition in topic.Partitions.OrderBy(p => p.PartitionIndex))
            {
                new PartitionDump(client, topic.Name!, topic.TopicId, partition.PartitionIndex, dump._lines).AddRecords();
            }
        }

        return dump._lines;
    }

    private List<MetadataResponse.MetadataResponseTopic> AddTopics()
    {
        var response = _client.Call<MetadataResponse>(new MetadataRequest { Topics = null, AllowAutoTopicCreation = false }, 13);
        var topics = response.Topics.OrderBy(t => t.Name, StringComparer.Ordinal).ToList();
        foreach (var topic in topics)
        {
            _lines.Add($"topic {topic.Name} id={topic.TopicId} partitions={topic.Partitions.Count} internal={topic.IsInternal}");
        }

        return topics;
    }

    private void AddConfigs(string topic)
    {
        var resource = new DescribeConfigsRequest.DescribeConfigsResource
        {
            ResourceType = TopicResource,
            ResourceName = topic,
            ConfigurationKeys = null,
        };
        var response = _client.Call<DescribeConfigsResponse>(new DescribeConfigsRequest { Resources = [resource] }, 4);
        var set = response.Results[0].Configs.Where(config => config.ConfigSource == TopicConfigSource);
        foreach (var config in set.OrderBy(config => config.Name, StringComparer.Ordinal))
        {
            _lines.Add($"config {topic} {config.Name}={config.Value}");
        }
    }

    private void AddGroups(Dictionary<Uuid, string> topics)
    {
        var listed = Polling.Retry(
            () => _client.Call<ListGroupsResponse>(new ListGroupsRequest(), 5),
            response => response.ErrorCode is ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable
        );
        foreach (var group in listed.Groups.OrderBy(g => g.GroupId, StringComparer.Ordinal))
        {
            // A broker lists a group whose protocol it does not support, because it still has the group's offsets.
            _lines.Add($"group {group.GroupId} protocol={group.ProtocolType} type={group.GroupType} state={group.GroupState}");
            AddOffsets(group.GroupId, topics);
        }
    }

    private void AddOffsets(string group, Dictionary<Uuid, string> topics)
    {
        var requested = new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = group, Topics = null };
        var request = new OffsetFetchRequest { Groups = [requested] };
        var response = Polling.Retry(
            () => _client.Call<OffsetFetchResponse>(request, 10).Groups[0],
            response => response.ErrorCode is ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator
        );
        if (response.ErrorCode != ErrorCode.None)
        {
            _lines.Add($"offset {group}: {response.ErrorCode}");
        }

        var lines =
            from topic in response.Topics
            from partition in topic.Partitions
            let name = topics.GetValueOrDefault(topic.TopicId, "?")
            orderby name, partition.PartitionIndex
            select $"offset {group} {name}-{partition.PartitionIndex} {partition.CommittedOffset} epoch={partition.CommittedLeaderEpoch} "
                + $"metadata='{partition.Metadata}' {partition.ErrorCode}";
        _lines.AddRange(lines);
    }
}
