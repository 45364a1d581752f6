using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Topics;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Declarations;

/// <summary>A topic of the cluster, with its overrides. Immutable.</summary>
internal sealed record ExistingTopic(TopicInfo Info, IReadOnlyDictionary<string, string> Config)
{
    public string Name => Info.Name;

    public int Partitions => Info.Partitions.Count;

    public int ReplicationFactor => Info.Partitions.Min(partition => partition.ReplicationFactor);

    public string? Target => Config.GetValueOrDefault(ScheduleSettings.TargetKey);

    /// <summary>Whether a mirror decides the topic's partitions and configuration.</summary>
    public bool IsMirrored => MirrorTopicSettings.Read(Config.GetValueOrDefault) is { IsReadOnly: true };

    /// <summary>Whether share groups may write dead letters to the topic. Brokers can create such a topic themselves.</summary>
    public bool HoldsDeadLetters => bool.TryParse(Config.GetValueOrDefault("errors.deadletterqueue.group.enable"), out var isOn) && isOn;

    /// <summary>The overrides that a user has chosen.</summary>
    public IEnumerable<KeyValuePair<string, string>> OwnConfig =>
        Config.Where(pair =>
            !TopicRules.IsManagedKey(pair.Key) && (Target is null || !ScheduleSettings.LockedValues.ContainsKey(pair.Key))
        );
}

/// <summary>Reads the resources of a cluster, and tells what is absent from what the principal may not see. Stateless.</summary>
internal static class ClusterReader
{
    private const int TopicsPerRequest = 500;

    /// <summary>Reads the visible topics, except the internal ones. A topic that is neither found nor denied does not exist.</summary>
    /// <param name="admin">The cluster.</param>
    /// <param name="named">Topics that count as denied if the principal may not describe them.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public static async Task<(Dictionary<string, ExistingTopic> Found, HashSet<string> Denied)> ReadTopicsAsync(
        Admin admin,
        IEnumerable<string> named,
        CancellationToken cancellationToken
    )
    {
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        topics = await admin.Replicas.MarkAddingAsync(topics, cancellationToken).ConfigureAwait(false);
        var denied = await FindDeniedAsync(admin, named.Except(topics.Select(topic => topic.Name)), cancellationToken)
            .ConfigureAwait(false);

        // In a mixed cluster, a Kafka broker would omit the keys that identify schedule topics and mirror topics.
        var broker = await BrokerApis.FindBarnabasAsync(admin, cancellationToken).ConfigureAwait(false);
        Dictionary<string, ExistingTopic> found = [];
        foreach (var chunk in topics.Where(topic => !topic.IsInternal && StateTopics.Find(topic.Name) is null).Chunk(TopicsPerRequest))
        {
            var configs = await admin
                .Configs.TryDescribeAsync(ConfigKind.Topic, chunk.Select(topic => topic.Name), cancellationToken, broker)
                .ConfigureAwait(false);
            denied.UnionWith(
                configs.Where(config => config.Value.Error == ErrorCode.TopicAuthorizationFailed).Select(config => config.Key)
            );
            foreach (
                var topic in chunk.Where(topic =>
                    !denied.Contains(topic.Name) && configs[topic.Name].Error != ErrorCode.UnknownTopicOrPartition
                )
            )
            {
                found[topic.Name] = ToTopic(topic, configs[topic.Name].GetValue());
            }
        }

        return (found, denied);
    }

    /// <summary>Reads one topic. Returns null if it is absent or denied.</summary>
    public static async Task<ExistingTopic?> FindTopicAsync(Admin admin, string name, CancellationToken cancellationToken)
    {
        var topics = await admin.Topics.TryDescribeAsync([name], cancellationToken).ConfigureAwait(false);
        var broker = await BrokerApis.FindBarnabasAsync(admin, cancellationToken).ConfigureAwait(false);
        var configs = await admin.Configs.TryDescribeAsync(ConfigKind.Topic, [name], cancellationToken, broker).ConfigureAwait(false);
        return (topics[name].Failure ?? configs[name].Failure) is null ? ToTopic(topics[name].GetValue(), configs[name].GetValue()) : null;
    }

    /// <summary>Reads all topics, except the internal ones.</summary>
    /// <exception cref="ArgumentException">The principal may not see every topic.</exception>
    public static async Task<Dictionary<string, ExistingTopic>> ReadAllTopicsAsync(
        Admin admin,
        bool needsConnectorState,
        CancellationToken cancellationToken
    )
    {
        // A listing silently omits denied topics, but a request for a name is denied even if the topic does not exist. So one name is
        // requested for each pattern of the ACLs, and one that matches none of them.
        var unused = Guid.NewGuid().ToString("N");
        var patterns = new Dictionary<string, string> { [unused] = "*" };
        foreach (var acl in await ListAclsAsync(admin, cancellationToken).ConfigureAwait(false) ?? [])
        {
            var isNeeded = StateTopics.Find(acl.Name) is not { } state || (needsConnectorState && state.IsConnector);
            if (acl.Resource == AclResource.Topic && TopicNames.Validate(acl.Name) is null && isNeeded)
            {
                var name = acl.IsPrefix ? string.Concat((acl.Name + unused).Take(TopicNames.MaxLength)) : acl.Name;
                patterns[name] = acl.IsPrefix ? $"{acl.Name}*" : acl.Name;
            }
        }

        var (found, denied) = await ReadTopicsAsync(admin, patterns.Keys, cancellationToken).ConfigureAwait(false);
        return denied.Select(name => patterns.GetValueOrDefault(name, name)).Min(StringComparer.Ordinal) is { } hidden
            ? throw new ArgumentException($"the list of topics would be incomplete: {DescribeDenial(hidden)}")
            : found;
    }

    public static string DescribeDenial(string topic) => $"this principal needs Describe and DescribeConfigs on topic:{topic}";

    /// <summary>Returns the ACLs, or null if the cluster has no authorizer.</summary>
    public static async Task<IReadOnlyList<Acl>?> ListAclsAsync(Admin admin, CancellationToken cancellationToken)
    {
        try
        {
            return await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.SecurityDisabled)
        {
            return null;
        }
    }

    private static async Task<HashSet<string>> FindDeniedAsync(Admin admin, IEnumerable<string> names, CancellationToken cancellationToken)
    {
        var topics = await admin.Topics.TryDescribeAsync([.. names], cancellationToken).ConfigureAwait(false);
        return [.. topics.Where(topic => topic.Value.Error == ErrorCode.TopicAuthorizationFailed).Select(topic => topic.Key)];
    }

    private static ExistingTopic ToTopic(TopicInfo topic, IEnumerable<ConfigEntry> config) =>
        new(
            topic,
            config
                .Where(entry => entry is { Source: ConfigSource.Topic, Value: not null })
                .ToDictionary(entry => entry.Name, entry => entry.Value!.Trim())
        );
}
