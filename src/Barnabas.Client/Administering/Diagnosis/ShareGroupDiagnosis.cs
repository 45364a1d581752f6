using Barnabas.Base;

namespace Barnabas.Client.Administering.Diagnosis;

/// <summary>
/// Checks the dead-letter topic of a share group. Brokers accept any name, and drop the dead letters that they cannot write. Stateless.
/// </summary>
internal static class ShareGroupDiagnosis
{
    private const string TopicKey = "errors.deadletterqueue.topic.name", EnableKey = "errors.deadletterqueue.group.enable",
        PrefixKey = "errors.deadletterqueue.topic.name.prefix", AutoCreateKey = "errors.deadletterqueue.auto.create.topics.enable";

    /// <summary>Returns a finding if the group's dead letters would be dropped. Settings that may not be read are not checked.</summary>
    public static async Task<IEnumerable<Finding>> CheckAsync(Admin admin, string group, CancellationToken cancellationToken)
    {
        try
        {
            return await FindProblemAsync(admin, group, cancellationToken).ConfigureAwait(false) is { } problem
                ? [new("groups", $"share group {group} loses its dead letters, because {problem}")]
                : [];
        }
        catch (BarnabasException error) when (error.Error
            is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed)
        {
            return [];
        }
    }

    private static async Task<string?> FindProblemAsync(Admin admin, string group, CancellationToken cancellationToken)
    {
        if (Find(await DescribeAsync(ConfigResource.Group(group)).ConfigureAwait(false), TopicKey) is not { Length: > 0 } topic)
        {
            return null;
        }

        var cluster = await admin.Cluster.ListFeaturesAsync(cancellationToken).ConfigureAwait(false);
        if (!cluster.Any(feature => feature is { Name: "share.version", Level: >= 2 }))
        {
            return "the feature share.version is below 2: run 'barnabas cluster features set share.version=2 --execute'";
        }

        var brokers = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        var broker = await DescribeAsync(ConfigResource.Broker(brokers[0])).ConfigureAwait(false);
        if (Find(broker, PrefixKey) is { } prefix && !topic.StartsWith(prefix, StringComparison.Ordinal))
        {
            return $"the name of topic {topic} does not start with '{prefix}' ({PrefixKey}): choose such a name for {TopicKey}";
        }

        try
        {
            return Find(await DescribeAsync(ConfigResource.Topic(topic)).ConfigureAwait(false), EnableKey) == "true" ? null
                : $"topic {topic} does not accept them: run 'barnabas config set topic {topic} {EnableKey}=true'";
        }
        catch (BarnabasException error) when (error.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
        {
            return Find(broker, AutoCreateKey) == "true" ? null : $"topic {topic} does not exist: create it with {EnableKey}=true";
        }

        Task<IReadOnlyList<ConfigEntry>> DescribeAsync(ConfigResource resource) => admin.Configs.DescribeAsync(resource, cancellationToken);
    }

    private static string? Find(IReadOnlyList<ConfigEntry> entries, string key) =>
        entries.FirstOrDefault(entry => entry.Name == key)?.Value;
}
