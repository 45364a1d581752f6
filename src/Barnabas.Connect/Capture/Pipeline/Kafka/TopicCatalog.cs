using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline.Kafka;

/// <summary>A topic and the settings that limit what the capture may write to it.</summary>
internal sealed record TopicDetails(TopicLayout Layout, int MaxMessageBytes, string CleanupPolicy);

/// <summary>Looks up and creates the topics of a capture. Thread-safe.</summary>
internal sealed class TopicCatalog(Admin admin, KafkaClients clients)
{
    // A commit appends to the state topic up to ten times a second. Small segments let compaction keep a start fast.
    private static readonly Dictionary<string, string> StateConfigs = new()
    {
        ["cleanup.policy"] = "compact", ["segment.bytes"] = "8388608", ["segment.ms"] = "3600000", ["min.compaction.lag.ms"] = "0",
        ["min.cleanable.dirty.ratio"] = "0.1", ["max.message.bytes"] = "4194304", ["unclean.leader.election.enable"] = "false",
    };

    /// <summary>Returns a topic, or null if it does not exist.</summary>
    public async Task<TopicDetails?> FindAsync(string topic, CancellationToken cancellationToken)
    {
        try
        {
            var info = await admin.Topics.DescribeAsync(topic, cancellationToken);
            var configs = await admin.Configs.DescribeAsync(ConfigResource.Topic(topic), cancellationToken);
            var policy = configs.FirstOrDefault(entry => entry.Name == "cleanup.policy")?.Value ?? "delete";
            var maxBytes = configs.FirstOrDefault(entry => entry.Name == "max.message.bytes")?.Value ?? "1048588";
            return new TopicDetails(
                new TopicLayout(topic, info.Partitions.Count, policy.Contains("compact", StringComparison.Ordinal)),
                int.Parse(maxBytes, CultureInfo.InvariantCulture), policy);
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    /// <summary>Returns the topic of a route, which is created if necessary.</summary>
    /// <exception cref="CaptureException">The topic does not fit the route.</exception>
    public async Task<TopicDetails> EnsureAsync(TopicRoute route, CancellationToken cancellationToken)
    {
        if (route.Name == clients.StateTopic)
        {
            throw new CaptureException($"The routing selects {route.Name}, which is the capture's state topic. Choose another topic.");
        }

        var topic = await FindOrCreateAsync(new NewTopic(route.Name, route.Partitions), cancellationToken);
        return topic.Layout.Partitions < route.Partitions
            ? throw new CaptureException(
                $"The topic {route.Name} has {Plural.Format(topic.Layout.Partitions, "partition")}, but the routing needs "
                + $"{route.Partitions}. Add partitions to the topic, or lower the count in the canal.mq.* settings.")
            : topic;
    }

    /// <summary>Creates the state topic if necessary.</summary>
    /// <exception cref="CaptureException">The existing topic could lose the state, or would allow two active instances.</exception>
    public async Task EnsureStateTopicAsync(CancellationToken cancellationToken)
    {
        var topic = await FindOrCreateAsync(new NewTopic(clients.StateTopic, 1) { Configs = StateConfigs }, cancellationToken);
        if (topic.Layout.Partitions != 1 || topic.CleanupPolicy != "compact")
        {
            throw new CaptureException(
                $"The state topic {clients.StateTopic} has {Plural.Format(topic.Layout.Partitions, "partition")} and "
                + $"cleanup.policy={topic.CleanupPolicy}, but needs 1 partition and cleanup.policy=compact. "
                + "Correct the policy, or start over with barnabas capture delete.");
        }
    }

    private async Task<TopicDetails> FindOrCreateAsync(NewTopic wanted, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await FindAsync(wanted.Name, cancellationToken) is { } topic)
            {
                return topic;
            }

            try
            {
                await admin.Topics.CreateAsync(wanted, cancellationToken);
            }
            catch (BarnabasException exists) when (exists.Error == ErrorCode.TopicAlreadyExists)
            {
                // The broker that responded has not yet learned of the topic.
                await Task.Delay(50, cancellationToken);
            }
        }
    }
}
