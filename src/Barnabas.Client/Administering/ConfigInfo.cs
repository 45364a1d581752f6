using System.ComponentModel;
using System.Globalization;

namespace Barnabas.Client.Administering;

/// <summary>The type of a configurable resource. The values are those of the Kafka protocol.</summary>
public enum ConfigKind : sbyte
{
    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>One broker, or the cluster-wide default for all brokers.</summary>
    Broker = 4,

    /// <summary>The loggers of a broker.</summary>
    BrokerLogger = 8,

    /// <summary>A client metrics subscription.</summary>
    ClientMetrics = 16,

    /// <summary>A consumer, share or streams group.</summary>
    Group = 32,
}

/// <summary>The source of a configuration value. The values are those of the Kafka protocol.</summary>
public enum ConfigSource : sbyte
{
    /// <summary>The broker did not report the source.</summary>
    Unknown = 0,

    /// <summary>A topic-level override.</summary>
    Topic = 1,

    /// <summary>A dynamic setting of one broker.</summary>
    Broker = 2,

    /// <summary>A dynamic, cluster-wide default for brokers.</summary>
    AllBrokers = 3,

    /// <summary>The broker's static configuration, such as <c>server.properties</c>.</summary>
    File = 4,

    /// <summary>The built-in default.</summary>
    Default = 5,

    /// <summary>A dynamic logger level.</summary>
    BrokerLogger = 6,

    /// <summary>A setting of a client metrics subscription.</summary>
    ClientMetrics = 7,

    /// <summary>A group-level override.</summary>
    Group = 8,
}

/// <summary>A change of one key. The values are those of the Kafka protocol.</summary>
internal enum ConfigOperation : sbyte
{
    Set = 0,
    Delete = 1,

    /// <summary>Adds items to a list.</summary>
    Append = 2,

    /// <summary>Removes items from a list.</summary>
    Subtract = 3,
}

/// <summary>Identifies a configurable resource.</summary>
/// <param name="Kind">The resource type.</param>
/// <param name="Name">The resource name, or an empty string for the cluster-wide broker default.</param>
public readonly record struct ConfigResource(ConfigKind Kind, string Name)
{
    /// <summary>The cluster-wide default, which applies to brokers without a dynamic override.</summary>
    public static ConfigResource AllBrokers { get; } = new(ConfigKind.Broker, "");

    /// <summary>Returns the resource for a topic.</summary>
    public static ConfigResource Topic(string name) => new(ConfigKind.Topic, name);

    /// <summary>Returns the resource for one broker.</summary>
    public static ConfigResource Broker(int id) => new(ConfigKind.Broker, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the resource for a consumer group.</summary>
    public static ConfigResource Group(string id) => new(ConfigKind.Group, id);

    /// <inheritdoc/>
    public override string ToString() => Name.Length == 0 ? "all brokers" : $"{Kind} {Name}";
}

/// <summary>A configuration key and its effective value.</summary>
/// <param name="Name">The key, such as <c>retention.ms</c>.</param>
/// <param name="Value">The effective value, or null if it is unset or sensitive.</param>
/// <param name="Source">The source of the value.</param>
/// <param name="Inherited">The value that applies without this resource's override, or null if the broker does not report it.</param>
/// <param name="IsSecret">The value of <see cref="IsSensitive"/>.</param>
/// <param name="IsReadOnly">Whether the key can be changed only in the broker's static configuration.</param>
public sealed record ConfigEntry(string Name, string? Value, ConfigSource Source, string? Inherited, bool IsSecret, bool IsReadOnly)
{
    /// <summary>The values at every level that sets this key, in order of precedence.</summary>
    public IReadOnlyList<ConfigSynonym> Synonyms { get; init; } = [];

    /// <summary>The broker's description of the key, if it was requested. Kafka's descriptions contain HTML.</summary>
    internal string? Documentation { get; init; }

    /// <summary>Whether the value is a secret, which brokers never return.</summary>
    public bool IsSensitive { get; init; } = IsSecret;

    /// <summary>The former name of <see cref="IsSensitive"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsSecret
    {
        get => IsSensitive;
        init => IsSensitive = value;
    }
}

/// <summary>The value of a key at one level of the configuration.</summary>
/// <param name="Name">The key at that level. Broker keys can differ from topic keys.</param>
/// <param name="Value">The value, or null if it is sensitive.</param>
/// <param name="Source">The level that sets the value.</param>
public sealed record ConfigSynonym(string Name, string? Value, ConfigSource Source);
