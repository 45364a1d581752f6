using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Connect.Runtime;

/// <summary>A topic and its effective configuration. Immutable.</summary>
internal sealed record ConfiguredTopic(TopicInfo Info, IReadOnlyList<ConfigEntry> Configs)
{
    public string CleanupPolicy => Find("cleanup.policy") ?? "delete";

    public bool IsCompacted => CleanupPolicy.Contains("compact", StringComparison.Ordinal);

    public int MaxMessageBytes => int.Parse(Find("max.message.bytes") ?? "1048588", provider: null);

    /// <summary>Returns the value of a key, or null if the brokers do not report it.</summary>
    public string? Find(string key) => Configs.FirstOrDefault(entry => entry.Name == key)?.Value;
}

/// <summary>Looks up and creates topics. Stateless.</summary>
internal static class TopicLookup
{
    /// <summary>Returns a topic, or null if it does not exist.</summary>
    public static async Task<ConfiguredTopic?> FindAsync(Admin admin, string topic, CancellationToken cancellationToken)
    {
        try
        {
            return new ConfiguredTopic(
                await admin.Topics.DescribeAsync(topic, cancellationToken),
                await admin.Configs.DescribeAsync(ConfigResource.Topic(topic), cancellationToken)
            );
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    /// <summary>Returns a topic, which is created if necessary.</summary>
    public static async Task<ConfiguredTopic> FindOrCreateAsync(Admin admin, NewTopic wanted, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await FindAsync(admin, wanted.Name, cancellationToken) is { } topic)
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
