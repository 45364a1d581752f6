using Barnabas.Client.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace Barnabas.Extensions.Hosting;

/// <summary>The settings of one <c>AddBarnabas</c> call, and which of them concern addresses and security. Immutable.</summary>
internal sealed class ClusterConfiguration(IEnumerable<KeyValuePair<string, string?>> settings)
{
    private const string ProducerPrefix = "producer.";

    // The prefixes are compared without separators, so that they match Kafka keys and property names.
    private static readonly string[] AddressPrefixes = ["bootstrapservers", "metadatabrokerlist"],
        SecurityPrefixes = ["security", "sasl", "ssl", "enablessl", "enablesasl", "httpsca"];

    /// <summary>All settings.</summary>
    public HostedClientSettings Settings { get; } = new(settings);

    /// <summary>The settings without the common addresses and security settings.</summary>
    public HostedClientSettings WithoutConnection => new(settings.Where(setting => !IsConnectionKey(setting.Key)));

    /// <summary>Whether the <c>Producer</c> section itself has an address or a security setting.</summary>
    public bool HasProducerConnection =>
        settings.Any(setting =>
            !string.IsNullOrEmpty(setting.Value)
            && ToPath(setting.Key).StartsWith(ProducerPrefix, StringComparison.OrdinalIgnoreCase)
            && IsConnectionKey(setting.Key[ProducerPrefix.Length..])
        );

    /// <summary>The common bootstrap servers, which may be empty.</summary>
    public string BootstrapServers =>
        new HostedClientSettings(settings.Where(setting => HasPrefix(setting.Key, AddressPrefixes)))
            .CreateConsumerOptions(NullLogger.Instance)
            .BootstrapServers;

    /// <summary>Whether two lists of bootstrap servers are valid and have the same addresses, in any order.</summary>
    public static bool AreSameServers(string first, string second) =>
        BrokerAddress.TryParseList(first.ToLowerInvariant(), out var firstAddresses, out _)
        && BrokerAddress.TryParseList(second.ToLowerInvariant(), out var secondAddresses, out _)
        && firstAddresses.ToHashSet().SetEquals(secondAddresses);

    private static bool IsConnectionKey(string key) => HasPrefix(key, AddressPrefixes) || HasPrefix(key, SecurityPrefixes);

    private static bool HasPrefix(string key, string[] prefixes)
    {
        var name = ToPath(key).Replace(".", "", StringComparison.Ordinal);
        return Array.Exists(prefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
    }

    private static string ToPath(string key) => key.Replace(ConfigurationPath.KeyDelimiter, ".", StringComparison.Ordinal);
}
