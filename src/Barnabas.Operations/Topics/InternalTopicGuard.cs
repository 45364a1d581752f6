using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol;

namespace Barnabas.Operations.Topics;

/// <summary>
/// Rejects the changes that destroy the state in an internal topic. Brokers accept them, as Kafka's do, so the commands and the console
/// check them. Stateless.
/// </summary>
internal static class InternalTopicGuard
{
    /// <summary>The option of the commands that skips the checks.</summary>
    public const string Override = "--allow-internal";

    private const string PolicyKey = "cleanup.policy",
        RetentionBytesKey = "retention.bytes";

    /// <summary>Rejects adding partitions. A coordinator finds its state by a hash over the partition count.</summary>
    /// <exception cref="ArgumentException">The topic is internal.</exception>
    public static void CheckNewPartitions(string topic) => Check(topic, "adding partitions to it");

    /// <summary>Rejects deleting a topic.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckDeletion(string topic) => Check(topic, "deleting it");

    /// <summary>Rejects deleting records, which no option allows.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckRecordDeletion(string topic) => Check(topic, "deleting its records", advice: "Brokers do not allow that");

    /// <summary>Rejects creating a topic without the cleanup settings with which the brokers create it.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckCreation(NewTopic topic)
    {
        var required = GetSafeSettings(topic.Name).Where(safe => safe.Key != RetentionBytesKey || topic.Configs.ContainsKey(safe.Key));
        if (required.Any(safe => topic.Configs.GetValueOrDefault(safe.Key)?.Trim() != safe.Value))
        {
            var settings = string.Join(" and ", required.Select(safe => $"{safe.Key}={safe.Value}"));
            Check(topic.Name, $"creating it without {settings}", advice: "The brokers create it when it is first needed");
        }
    }

    /// <summary>Like <see cref="CheckCreation"/>, but accepts an existing topic, which the request does not change.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static async Task CheckCreationAsync(Admin admin, NewTopic topic, CancellationToken cancellationToken)
    {
        if (
            FindConsequence(topic.Name) is not null
            && !(await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).Any(existing => existing.Name == topic.Name)
        )
        {
            CheckCreation(topic);
        }
    }

    /// <summary>Rejects a cleanup policy other than the one with which the brokers create the topic.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckConfig(ConfigResource resource, IReadOnlyDictionary<string, string?> changes)
    {
        foreach (var (key, safe) in resource.Kind == ConfigKind.Topic ? GetSafeSettings(resource.Name) : [])
        {
            if (changes.TryGetValue(key, out var value) && value?.Trim() != safe)
            {
                Check(resource.Name, $"a {key} other than {safe}");
            }
        }
    }

    /// <summary>Returns the values that keep the state in a topic. There are none unless the topic is internal.</summary>
    public static (string Key, string Value)[] GetSafeSettings(string topic) => [.. Find(topic)?.SafeSettings ?? []];

    /// <summary>Describes what follows from losing the records of a topic, or returns null unless the topic is internal.</summary>
    public static string? FindConsequence(string topic) => Find(topic)?.Consequence;

    private static StateTopicDefinition? Find(string topic) =>
        StateTopics.Find(topic) is { Owner: StateOwner.Coordinator } state ? state : null;

    private static void Check(string topic, string change, string advice = $"If you accept that, use the barnabas command with {Override}")
    {
        if (FindConsequence(topic) is { } consequence)
        {
            throw new ArgumentException($"{topic} is an internal topic: after {change}, {consequence}. {advice}");
        }
    }
}
