using Barnabas.Base;

namespace Barnabas.Cluster.Metadata;

/// <summary>The backup of one <c>barnabas.*</c> setting of a topic. Immutable.</summary>
/// <param name="TopicId">The topic's ID, so that a recreated topic does not inherit the setting.</param>
/// <param name="Key">The topic key, such as <c>barnabas.flush.on.ack</c>.</param>
/// <param name="Value">The value of the topic key.</param>
public sealed record TopicSettingBackup(Uuid TopicId, string Key, string Value)
{
    /// <summary>The cluster-wide broker key that stores the backup.</summary>
    public string BrokerKey => TopicSettingBackups.GetBrokerKey(TopicId, Key);
}

/// <summary>
/// The backups of all <c>barnabas.*</c> topic settings. Kafka drops unknown topic keys from its snapshots but keeps unknown broker keys, so
/// <c>barnabas.NAME</c> is also stored as the cluster-wide broker key <c>barnabas.topic.TOPIC_ID.NAME</c>. Immutable; any thread may read
/// it.
/// </summary>
public sealed class TopicSettingBackups
{
    internal static readonly TopicSettingBackups Empty = new(PersistentMap<string, TopicSettingBackup>.Empty(StringComparer.Ordinal));

    private const string TopicKeyPrefix = "barnabas.",
        BrokerKeyPrefix = "barnabas.topic.";
    private const int TopicIdLength = 22;

    private readonly PersistentMap<string, TopicSettingBackup> _byBrokerKey;

    private TopicSettingBackups(PersistentMap<string, TopicSettingBackup> byBrokerKey) => _byBrokerKey = byBrokerKey;

    /// <summary>All backups, including those of topics that a Kafka controller has deleted.</summary>
    public IEnumerable<TopicSettingBackup> All => _byBrokerKey.Values;

    /// <summary>Returns whether a topic key has a backup when it is set.</summary>
    internal static bool IsBackedUp(string topicKey) => topicKey.StartsWith(TopicKeyPrefix, StringComparison.Ordinal);

    /// <summary>Returns the broker key for a topic key that satisfies <see cref="IsBackedUp"/>.</summary>
    internal static string GetBrokerKey(Uuid topicId, string topicKey) => $"{BrokerKeyPrefix}{topicId}.{topicKey[TopicKeyPrefix.Length..]}";

    /// <summary>Returns the topic and topic key that a cluster-wide broker key backs up, or null for any other key.</summary>
    internal static (Uuid TopicId, string Key)? ParseBrokerKey(string key) =>
        key.StartsWith(BrokerKeyPrefix, StringComparison.Ordinal)
        && key[BrokerKeyPrefix.Length..].Split('.', 2) is [var id, var name]
        && id.Length == TopicIdLength
        && Uuid.TryParse(id, out var topicId)
        && $"{topicId}" == id
            ? (topicId, TopicKeyPrefix + name)
            : null;

    /// <summary>Returns the backed-up value of a topic key, or null.</summary>
    internal string? Find(Uuid topicId, string topicKey) => _byBrokerKey.Find(GetBrokerKey(topicId, topicKey))?.Value;

    /// <summary>Returns the backups of one topic.</summary>
    internal IEnumerable<TopicSettingBackup> FindAll(Uuid topicId) =>
        _byBrokerKey.ValuesFrom(GetBrokerKey(topicId, TopicKeyPrefix)).TakeWhile(backup => backup.TopicId == topicId);

    internal TopicSettingBackups With(Uuid topicId, string topicKey, string? value) =>
        new(
            value is null
                ? _byBrokerKey.Remove(GetBrokerKey(topicId, topicKey))
                : _byBrokerKey.Set(GetBrokerKey(topicId, topicKey), new TopicSettingBackup(topicId, topicKey, value))
        );
}
