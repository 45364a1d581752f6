using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;

namespace Barnabas.Cluster.Topics;

/// <summary>Validates topic names. Stateless.</summary>
public static class TopicNames
{
    /// <summary>The maximum length of a topic name, in characters.</summary>
    public const int MaxLength = 249;

    /// <summary>The names of the internal topics.</summary>
    public const string ConsumerOffsets = "__consumer_offsets",
        TransactionState = "__transaction_state",
        ShareGroupState = "__share_group_state";

    /// <summary>The topic that lists the segments in tiered storage. As in Kafka, clients see it as an ordinary topic.</summary>
    public const string RemoteLogMetadata = StateTopics.RemoteLogMetadata;

    /// <summary>The KRaft metadata log. Clients cannot create a topic with this name.</summary>
    public const string ClusterMetadata = "__cluster_metadata";

    /// <summary>The topic ID of the metadata log, which is the same in every cluster.</summary>
    public static readonly Uuid ClusterMetadataId = new(0, 1);

    /// <summary>Whether the name belongs to an internal topic.</summary>
    public static bool IsInternal(string name) => InternalTopics.Find(name) is { CoordinatorKeyType: not null };

    /// <summary>Whether the topic holds the state of the brokers: an internal topic, or <see cref="RemoteLogMetadata"/>.</summary>
    public static bool HoldsBrokerState(string name) => InternalTopics.Find(name) is not null;

    /// <summary>Returns the error message for an invalid name, or null if the name is valid.</summary>
    public static string? Validate(string name)
    {
        if (name.Length == 0)
        {
            return "Topic name is invalid: it is empty. Use at least one character.";
        }

        if (name is "." or "..")
        {
            return $"Topic name is invalid: '{name}' is not allowed";
        }

        if (name.Length > MaxLength)
        {
            return $"Topic name is invalid: '{name}' has {name.Length} characters. Use at most {MaxLength}.";
        }

        foreach (var c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('.' or '_' or '-'))
            {
                return $"Topic name is invalid: '{name}' has an unsupported character. Use only a-z, A-Z, 0-9, '.', '_' and '-'.";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns an existing topic whose name is the same after replacing dots with underscores, as metric names do, or null.
    /// </summary>
    public static string? FindCollision(string name, TopicsImage topics)
    {
        if (!name.Contains('.') && !name.Contains('_'))
        {
            return null;
        }

        var plain = name.Replace('.', '_');
        foreach (var topic in topics.All)
        {
            if (topic.Name.Length == name.Length && topic.Name != name && topic.Name.Replace('.', '_') == plain)
            {
                return topic.Name;
            }
        }

        return null;
    }
}
