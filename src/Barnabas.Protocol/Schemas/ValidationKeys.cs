namespace Barnabas.Protocol.Schemas;

/// <summary>
/// The topic keys of schema validation. Clients use Confluent's names for most of them. The metadata stores all under the prefix
/// <c>barnabas.</c>, because only those keys survive a Kafka controller. Stateless.
/// </summary>
public static class ValidationKeys
{
    /// <summary>The stored key that requires a registered schema for each record's key.</summary>
    public const string Key = "barnabas.schema.validation.key";

    /// <summary>The stored key that requires a registered schema for each record's value.</summary>
    public const string Value = "barnabas.schema.validation.value";

    /// <summary>The key that also has the broker parse the validated keys and values.</summary>
    public const string Payload = "barnabas.schema.validation.payload";

    /// <summary>The stored keys that say how a subject is named. Their only valid value is the default.</summary>
    public const string KeyStrategy = "barnabas.schema.strategy.key",
        ValueStrategy = "barnabas.schema.strategy.value";

    private const string PublicKey = "confluent.key.schema.validation",
        PublicValue = "confluent.value.schema.validation",
        PublicKeyStrategy = "confluent.key.subject.name.strategy",
        PublicValueStrategy = "confluent.value.subject.name.strategy";

    /// <summary>All stored keys that enable a validation.</summary>
    public static IReadOnlyList<string> All { get; } = [Key, Value, Payload];

    /// <summary>Returns the name under which the metadata stores any topic key.</summary>
    public static string GetStoredName(string name) =>
        name switch
        {
            PublicKey => Key,
            PublicValue => Value,
            PublicKeyStrategy => KeyStrategy,
            PublicValueStrategy => ValueStrategy,
            _ => name,
        };

    /// <summary>Returns the name under which clients see any stored topic key.</summary>
    public static string GetPublicName(string name) =>
        name switch
        {
            Key => PublicKey,
            Value => PublicValue,
            KeyStrategy => PublicKeyStrategy,
            ValueStrategy => PublicValueStrategy,
            _ => name,
        };
}
