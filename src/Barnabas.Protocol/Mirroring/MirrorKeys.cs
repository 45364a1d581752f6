namespace Barnabas.Protocol.Mirroring;

/// <summary>The cluster-wide broker keys that define a mirror. Each is stored as <c>barnabas.mirror.NAME.KEY</c>. Stateless.</summary>
public static class MirrorKeys
{
    /// <summary>The prefix of all mirror keys, on the cluster and on topics.</summary>
    public const string Prefix = "barnabas.mirror.";

    /// <summary>The keys, without the prefix and the mirror's name. A mirror exists while it has <see cref="BootstrapServers"/>.</summary>
    public const string BootstrapServers = "bootstrap.servers",
        ClusterId = "cluster.id",
        Topics = "topics",
        Exclude = "exclude",
        Groups = "groups",
        Acls = "acls",
        OwnRetention = "own.retention",
        Paused = "paused",
        MaxBytesPerSecond = "max.bytes.per.second",
        SyncIntervalMs = "sync.interval.ms",
        Connections = "connections";

    /// <summary>
    /// Continues with a dot and the name of a topic that is copied again. Its value is a <see cref="SettingList"/> of the topic's former
    /// overrides and its <see cref="ReplicationFactor"/>.
    /// </summary>
    public const string TopicSettings = "topic.settings";

    /// <summary>Continues with a dot and a number from 0. Its values identify the ACLs that the mirror has copied.</summary>
    public const string CopiedAcls = "copied.acls";

    /// <summary>
    /// The principal of the denial that replaces a resource's last ACL, so that <c>allow.everyone.if.no.acl.found</c> does not open the
    /// resource. A denial for a real principal would override later grants.
    /// </summary>
    public const string PlaceholderPrincipal = "User:barnabas-mirror-placeholder";

    /// <summary>The entry of <see cref="TopicSettings"/> that is not a topic key.</summary>
    public const string ReplicationFactor = "replication.factor";

    /// <summary>The length limit of a mirror's name.</summary>
    public const int MaxNameLength = 64;

    /// <summary>The keys that decide what a mirror copies, and that the mirror in the other direction inherits.</summary>
    public static IReadOnlyList<string> OptionKeys { get; } =
    [Topics, Exclude, Groups, Acls, OwnRetention, MaxBytesPerSecond, SyncIntervalMs, Connections];

    /// <summary>The Java client's keys that a mirror accepts for its connections to the source.</summary>
    public static IReadOnlyList<string> ConnectionKeys { get; } =
    [
        "security.protocol",
        "sasl.mechanism",
        "sasl.jaas.config",
        "sasl.oauthbearer.token.endpoint.url",
        "sasl.oauthbearer.scope",
        "sasl.oauthbearer.client.credentials.client.id",
        "sasl.oauthbearer.client.credentials.client.secret",
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.type",
        "ssl.truststore.certificates",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.keystore.type",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.key.password",
        "ssl.endpoint.identification.algorithm",
        "ssl.enabled.protocols",
        "ssl.cipher.suites",
    ];

    /// <summary>
    /// Returns whether a name consists of 1 to <see cref="MaxNameLength"/> ASCII letters, digits, hyphens and underscores.
    /// </summary>
    public static bool IsValidName(string name) =>
        name.Length is > 0 and <= MaxNameLength && name.All(character => char.IsAsciiLetterOrDigit(character) || character is '-' or '_');

    /// <summary>Returns the cluster-wide broker key for one key of a mirror.</summary>
    public static string GetBrokerKey(string mirror, string key) => $"{Prefix}{mirror}.{key}";

    /// <summary>Splits a cluster-wide broker key into the mirror's name and its key. Returns null for any other broker key.</summary>
    public static (string Mirror, string Key)? ParseBrokerKey(string brokerKey) =>
        brokerKey.StartsWith(Prefix, StringComparison.Ordinal) && brokerKey[Prefix.Length..].Split('.', 2) is [var mirror, var key]
            ? (mirror, key)
            : null;
}
