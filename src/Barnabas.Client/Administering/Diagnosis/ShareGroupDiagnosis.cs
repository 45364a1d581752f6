using Barnabas.Base;

namespace Barnabas.Client.Administering.Diagnosis;

/// <summary>
/// Checks the dead-letter topic of a share group. Brokers accept any name, and drop the dead letters that they cannot write. Stateless.
/// </summary>
internal static class ShareGroupDiagnosis
{
    private const string TopicKey = "errors.deadletterqueue.topic.name", EnableKey = "errors.deadletterqueue.group.enable",
        PrefixKey = "errors.deadletterqueue.topic.name.prefix", AutoCreateKey = "errors.deadletterqueue.auto.create.topics.enable";

    /// <summary>Returns a finding for each group whose dead letters would be dropped, and a note if some cannot be checked.</summary>
    public static async Task<List<Finding>> CheckAsync(Admin admin, IEnumerable<string> groups, CancellationToken cancellationToken)
    {
        var configs = await admin.Configs.TryDescribeAsync(ConfigKind.Group, groups, cancellationToken).ConfigureAwait(false);
        var targets = configs.Select(each => (Group: each.Key, Topic: Find(each.Value.Value!, TopicKey) ?? ""))
            .Where(each => each.Topic.Length > 0).ToList();
        var denied = configs.Where(each => each.Value.Failure is not null).Select(each => each.Key).ToList();
        var findings = new List<Finding>();
        if (targets.Count > 0)
        {
            var features = await admin.Cluster.ListFeaturesAsync(cancellationToken).ConfigureAwait(false);
            var brokers = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
            var broker = await admin.Configs.DescribeAsync(ConfigResource.Broker(brokers[0]), cancellationToken).ConfigureAwait(false);
            var topics = await admin.Configs.TryDescribeAsync(ConfigKind.Topic, targets.Select(each => each.Topic), cancellationToken)
                .ConfigureAwait(false);
            foreach (var (group, topic) in targets)
            {
                if (topics[topic].Error == ErrorCode.TopicAuthorizationFailed)
                {
                    denied.Add(group);
                }
                else if (FindProblem(topic, topics[topic], features, broker) is { } problem)
                {
                    findings.Add(new("groups", $"share group {group} loses its dead letters, because {problem}"));
                }
            }
        }

        if (denied.Count > 0)
        {
            findings.Add(new(
                "groups", $"whether share group {Wording.List(denied)} loses dead letters is unknown: the check needs DescribeConfigs on "
                    + "the group and on its dead-letter topic", IsProblem: false));
        }

        return findings;
    }

    private static string? FindProblem(
        string topic, ItemResult<IReadOnlyList<ConfigEntry>> config, IReadOnlyList<FeatureInfo> features, IReadOnlyList<ConfigEntry> broker)
    {
        if (!features.Any(feature => feature is { Name: "share.version", Level: >= 2 }))
        {
            return "the feature share.version is below 2: run 'barnabas cluster features set share.version=2 --execute'";
        }

        if (Find(broker, PrefixKey) is { } prefix && !topic.StartsWith(prefix, StringComparison.Ordinal))
        {
            return $"the name of topic {topic} does not start with '{prefix}' ({PrefixKey}): choose such a name for {TopicKey}";
        }

        if (config.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
        {
            return Find(broker, AutoCreateKey) == "true" ? null : $"topic {topic} does not exist: create it with {EnableKey}=true";
        }

        return Find(config.GetValue(), EnableKey) == "true" ? null
            : $"topic {topic} does not accept them: run {new ShellCommand("config set", "topic", topic, $"{EnableKey}=true")}";
    }

    private static string? Find(IReadOnlyList<ConfigEntry> entries, string key) =>
        entries.FirstOrDefault(entry => entry.Name == key)?.Value;
}
