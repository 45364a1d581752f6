using System.ComponentModel;
using System.Globalization;

namespace Barnabas.Client.Administering;

/// <summary>What has settings, by its number in the protocol.</summary>
public enum ConfigKind : sbyte
{
    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A broker, or all of them.</summary>
    Broker = 4,

    /// <summary>The loggers of a broker.</summary>
    BrokerLogger = 8,

    /// <summary>A subscription to metrics of clients.</summary>
    ClientMetrics = 16,

    /// <summary>A group of consumers.</summary>
    Group = 32,
}

/// <summary>Where a value comes from, by its number in the protocol.</summary>
public enum ConfigSource : sbyte
{
    /// <summary>The broker does not say.</summary>
    Unknown = 0,

    /// <summary>Set for the topic.</summary>
    Topic = 1,

    /// <summary>Set for the broker while it ran.</summary>
    Broker = 2,

    /// <summary>Set for all brokers while they ran.</summary>
    AllBrokers = 3,

    /// <summary>The broker's own file.</summary>
    File = 4,

    /// <summary>Nobody has set it.</summary>
    Default = 5,

    /// <summary>Set for a logger.</summary>
    BrokerLogger = 6,

    /// <summary>Set for a subscription to metrics.</summary>
    ClientMetrics = 7,

    /// <summary>Set for the group.</summary>
    Group = 8,
}

/// <summary>One thing that has settings.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Name">Its name; empty for all brokers.</param>
public readonly record struct ConfigResource(ConfigKind Kind, string Name)
{
    /// <summary>What holds for all brokers that have no value of their own.</summary>
    public static ConfigResource AllBrokers { get; } = new(ConfigKind.Broker, "");

    /// <summary>A topic.</summary>
    public static ConfigResource Topic(string name) => new(ConfigKind.Topic, name);

    /// <summary>One broker.</summary>
    public static ConfigResource Broker(int id) => new(ConfigKind.Broker, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>A group of consumers.</summary>
    public static ConfigResource Group(string id) => new(ConfigKind.Group, id);

    /// <inheritdoc/>
    public override string ToString() => Name.Length == 0 ? "all brokers" : $"{Kind} {Name}";
}

/// <summary>A setting.</summary>
/// <param name="Name">Its key, such as <c>retention.ms</c>.</param>
/// <param name="Value">What holds now; null for nothing, or for a secret.</param>
/// <param name="Source">Where the value comes from.</param>
/// <param name="Inherited">What would hold if it were not set for this one; null when the broker does not say.</param>
/// <param name="IsSecret">True for a value that no broker tells.</param>
/// <param name="IsReadOnly">True for what only the broker's file can change.</param>
public sealed record ConfigEntry(string Name, string? Value, ConfigSource Source, string? Inherited, bool IsSecret, bool IsReadOnly)
{
    /// <summary>All values that were set for it, the one that holds first, and behind each one what would hold without it.</summary>
    public IReadOnlyList<ConfigSynonym> Synonyms { get; init; } = [];

    /// <summary>Whether the value is a secret, which brokers never return.</summary>
    public bool IsSensitive { get; init; } = IsSecret;

    /// <summary>The former name of <see cref="IsSensitive"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsSecret { get => IsSensitive; init => IsSensitive = value; }
}

/// <summary>A value that was set somewhere.</summary>
/// <param name="Name">The key there: that of brokers differs from that of topics.</param>
/// <param name="Value">The value; null for a secret.</param>
/// <param name="Source">Where it was set.</param>
public sealed record ConfigSynonym(string Name, string? Value, ConfigSource Source);
