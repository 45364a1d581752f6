namespace Barnabas.Broker.Config;

/// <summary>The types of configuration values, numbered as in DescribeConfigs.</summary>
public enum ConfigType : byte
{
    Unknown = 0,
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

/// <summary>The scope in which a key can be changed dynamically.</summary>
public enum ConfigUpdate : byte
{
    /// <summary>The key is read only at startup.</summary>
    ReadOnly,

    /// <summary>The key can be changed for all brokers or for one broker.</summary>
    ClusterWide,

    /// <summary>The key can be changed for an individual broker, but not cluster-wide.</summary>
    PerBroker,
}

/// <summary>The sources of configuration values, numbered as in DescribeConfigs.</summary>
public enum ConfigSource : sbyte
{
    Unknown = 0,
    DynamicTopic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    DynamicBrokerLogger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// <summary>
/// The declaration of a configuration key. Immutable and thread-safe. It is a positional record because hundreds are created during
/// startup, and each property initializer would be another method to JIT-compile.
/// </summary>
/// <param name="Name">The name, such as <c>log.retention.ms</c>.</param>
/// <param name="Type">The type of the value.</param>
/// <param name="Default">The default value, or null if there is none.</param>
/// <param name="Update">The scope of dynamic changes. Topic and group keys are always dynamic.</param>
/// <param name="ValidValues">The valid values in the table's notation; empty allows any value of the type.</param>
/// <param name="Description">A one-line description.</param>
/// <param name="Synonym">The broker key that supplies the default of a topic or group key, or null.</param>
/// <param name="IsInternal">Whether DescribeConfigs always omits the key.</param>
/// <param name="IsListedWhenSet">Whether DescribeConfigs omits the key unless it is set.</param>
public sealed record ConfigKey(
    string Name,
    ConfigType Type,
    string? Default,
    ConfigUpdate Update,
    string ValidValues,
    string Description,
    string? Synonym,
    bool IsInternal,
    bool IsListedWhenSet
)
{
    /// <summary>Whether the value must never be shown.</summary>
    public bool IsSensitive => Type == ConfigType.Password;

    /// <summary>Whether the key is specific to Barnabas. DescribeConfigs lists such a key only if it is set or requested by name.</summary>
    public bool IsBarnabasSpecific => Name.StartsWith("barnabas.", StringComparison.Ordinal);
}
