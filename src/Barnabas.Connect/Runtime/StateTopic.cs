using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Connect.Runtime;

/// <summary>Creates, finds and reads the compacted topics in which captures and mirrors store their state. Stateless.</summary>
internal static class StateTopic
{
    /// <summary>The entry that the status commands show.</summary>
    public const string StatusKey = "status";

    /// <summary>A command writes its request under a unique key with this prefix. The commit that accepts it also removes it.</summary>
    public const string RequestPrefix = "request/";

    // A commit appends to the state topic many times a second. Small segments let compaction keep a start fast.
    private static readonly Dictionary<string, string> Configs = new()
    {
        ["cleanup.policy"] = "compact",
        ["segment.bytes"] = "8388608",
        ["segment.ms"] = "3600000",
        ["min.compaction.lag.ms"] = "0",
        ["min.cleanable.dirty.ratio"] = "0.1",
        ["max.message.bytes"] = "4194304",
        ["unclean.leader.election.enable"] = "false",
    };

    /// <summary>Creates the state topic if necessary, and returns its ID.</summary>
    /// <exception cref="ConnectException">The existing topic could lose the state, or would allow two active instances.</exception>
    public static async Task<Uuid> EnsureAsync(Admin admin, KafkaClients clients, CancellationToken cancellationToken)
    {
        var topic = await TopicLookup.FindOrCreateAsync(admin, new(clients.StateTopic, 1) { Configs = Configs }, cancellationToken);
        if (topic.Info.Partitions.Count != 1 || topic.CleanupPolicy != "compact")
        {
            throw new ConnectException(
                $"The state topic {clients.StateTopic} has {Plural.Format(topic.Info.Partitions.Count, "partition")} and "
                    + $"cleanup.policy={topic.CleanupPolicy}, but needs 1 partition and cleanup.policy=compact. "
                    + $"Correct the policy, or start {clients.Kind.StartOver}."
            );
        }

        return topic.Info.Id;
    }

    /// <summary>Returns the sorted names of the captures or mirrors whose state topics are among these topics.</summary>
    public static IEnumerable<string> GetNames(ConnectorKind kind, IEnumerable<TopicInfo> topics) =>
        topics
            .Where(topic => topic.Name.StartsWith(kind.StateTopicPrefix, StringComparison.Ordinal))
            .Select(topic => topic.Name[kind.StateTopicPrefix.Length..])
            .Order(StringComparer.Ordinal);

    /// <summary>Returns the entries below the last stable offset, or null if the topic does not exist.</summary>
    public static async Task<Dictionary<string, byte[]>?> ReadStableAsync(
        Admin admin,
        KafkaClients clients,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await admin.Topics.DescribeAsync(clients.StateTopic, cancellationToken);
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }

        await using var reader = new StateReader(clients);
        return await reader.ReadStableAsync(cancellationToken);
    }

    /// <summary>Writes requests, which the active instance accepts now or when it starts.</summary>
    public static async Task RequestAsync(KafkaClients clients, IEnumerable<byte[]> requests, CancellationToken cancellationToken)
    {
        await using var producer = clients.CreateRequestProducer();
        foreach (var request in requests)
        {
            await producer.SendAsync(clients.StateTopic, $"{RequestPrefix}{Guid.NewGuid():N}", request, cancellationToken);
        }
    }

    /// <summary>Parses the JSON value of an entry.</summary>
    /// <exception cref="ConnectException">The value is not what this version writes.</exception>
    public static T Parse<T>(ConnectorKind kind, string key, byte[] value, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(value, type) ?? throw new JsonException("The value is null.");
        }
        catch (JsonException invalid)
        {
            throw new ConnectException(
                $"The entry '{key}' of the state topic is invalid: {invalid.Message} Start {kind.StartOver}.",
                invalid
            );
        }
    }
}
