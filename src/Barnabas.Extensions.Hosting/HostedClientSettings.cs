using System.Diagnostics.CodeAnalysis;
using Barnabas.Client;
using Barnabas.Client.SchemaRegistry;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Creates client options from one cluster's configuration: the common settings, and those in the client type's section. Immutable.
/// </summary>
internal sealed class HostedClientSettings(IEnumerable<KeyValuePair<string, string?>> settings)
{
    private const string ProducerPrefix = "producer.",
        ConsumerPrefix = "consumer.",
        ShareConsumerPrefix = "shareconsumer.",
        SchemaRegistryPrefix = "schemaregistry.";

    private static readonly string[] Prefixes = [ProducerPrefix, ConsumerPrefix, ShareConsumerPrefix, SchemaRegistryPrefix];

    public ProducerOptions CreateProducerOptions(ILogger logger) => Set(new ProducerOptions(), ProducerPrefix, logger);

    public ConsumerOptions CreateConsumerOptions(ILogger logger) => Set(new ConsumerOptions(), ConsumerPrefix, logger);

    public ShareConsumerOptions CreateShareConsumerOptions(ILogger logger) => Set(new ShareConsumerOptions(), ShareConsumerPrefix, logger);

    /// <summary>Reads only the registry's section, so that the brokers' credentials never reach another server.</summary>
    public SchemaRegistryOptions CreateSchemaRegistryOptions()
    {
        var options = new SchemaRegistryOptions();
        foreach (var (key, value) in settings)
        {
            var path = key.Replace(ConfigurationPath.KeyDelimiter, ".", StringComparison.Ordinal);
            if (value is not null && path.StartsWith(SchemaRegistryPrefix, StringComparison.OrdinalIgnoreCase))
            {
                OptionsBinder.Set(options, path[SchemaRegistryPrefix.Length..], value);
            }
        }

        return options;
    }

    /// <summary>Splits the index from the path of an array element.</summary>
    private static (string Name, int Index) SplitIndex(string path) =>
        path.LastIndexOf('.') is > 0 and var dot && int.TryParse(path.AsSpan(dot + 1), out var index) ? (path[..dot], index) : (path, -1);

    private TOptions Set<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options,
        string ownPrefix,
        ILogger logger
    )
        where TOptions : ClientOptions
    {
        options.OnWarning = warning => Log.Notice(logger, warning);
        options.OnInformation = text => Log.ClientEvent(logger, text);
        var found =
            from setting in settings
            where setting.Value is not null
            let path = setting.Key.Replace(ConfigurationPath.KeyDelimiter, ".", StringComparison.Ordinal)
            let isOwn = path.StartsWith(ownPrefix, StringComparison.OrdinalIgnoreCase)
            where isOwn || !Array.Exists(Prefixes, prefix => path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
            let element = SplitIndex(isOwn ? path[ownPrefix.Length..] : path)
            orderby element.Index
            group (element.Index, Text: setting.Value!) by (IsOwn: isOwn, element.Name) into values

            // Later settings override earlier ones. The client type's section overrides the common section. Within a
            // section, the order is: Kafka key, former property name, current property name.
            orderby values.Key.IsOwn, !options.IsKnownKey(values.Key.Name.ToLowerInvariant()), !OptionsBinder.IsAlias<TOptions>(
                values.Key.Name
            )
            select (
                values.Key.IsOwn,
                values.Key.Name,
                Value: values.First().Index < 0 ? values.First().Text : string.Join(',', values.Select(value => value.Text))
            );
        foreach (var (isOwn, name, value) in found)
        {
            if (isOwn)
            {
                OptionsBinder.Set(options, name, value);
            }
            else
            {
                OptionsBinder.SetCommon(options, name, value);
            }
        }

        return options;
    }
}
