namespace Barnabas.Client.Administering;

/// <summary>
/// Rejects the changes that destroy the state in an internal topic. Brokers accept them, as Kafka's do, so the commands and the console
/// check them. Stateless.
/// </summary>
internal static class InternalTopicGuard
{
    /// <summary>The option of the commands that skips the checks.</summary>
    public const string Override = "--allow-internal";

    private const string PolicyKey = "cleanup.policy";

    /// <summary>Rejects adding partitions. A coordinator finds its state by a hash over the partition count.</summary>
    /// <exception cref="ArgumentException">The topic is internal.</exception>
    public static void CheckNewPartitions(string topic) => Check(topic, "adding partitions to it");

    /// <summary>Rejects deleting a topic.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckDeletion(string topic) => Check(topic, "deleting it");

    /// <summary>Rejects deleting records, which no option allows.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckRecordDeletion(string topic) => Check(topic, "deleting its records", advice: "Brokers do not allow that");

    /// <summary>Rejects a cleanup policy other than the one with which the brokers create the topic.</summary>
    /// <inheritdoc cref="CheckNewPartitions" path="/exception"/>
    public static void CheckConfig(ConfigResource resource, IReadOnlyDictionary<string, string?> changes)
    {
        if (resource.Kind != ConfigKind.Topic)
        {
            return;
        }

        // The share coordinator trims its own log, so that topic has neither compaction nor retention.
        var isShareState = resource.Name == "__share_group_state";
        foreach (var (key, value) in changes)
        {
            var safe = key switch
            {
                PolicyKey => isShareState ? "delete" : "compact",
                "retention.ms" or "retention.bytes" when isShareState => "-1",
                _ => null,
            };
            if (safe is not null && value?.Trim() != safe)
            {
                Check(resource.Name, $"a {key} other than {safe}");
            }
        }
    }

    private static void Check(string topic, string change, string advice = $"If you accept that, use the barnabas command with {Override}")
    {
        var consequence = topic switch
        {
            "__consumer_offsets" => "groups lose their committed offsets, and consume records again or skip them",
            "__transaction_state" => "coordinators lose transactions, which then stay open and block read_committed consumers",
            "__share_group_state" => "share groups lose their acknowledgements, and deliver records again or skip them",
            _ => null,
        };
        if (consequence is not null)
        {
            throw new ArgumentException($"{topic} is an internal topic: after {change}, {consequence}. {advice}");
        }
    }
}
