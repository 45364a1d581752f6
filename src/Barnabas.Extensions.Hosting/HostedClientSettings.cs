using System.Diagnostics.CodeAnalysis;
using Barnabas.Client;
using Barnabas.Client.Options;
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
    /// <param name="warn">Receives the warnings about settings that have no effect.</param>
    public SchemaRegistryOptions CreateSchemaRegistryOptions(Action<string>? warn = null)
    {
        static void Apply(SchemaRegistryOptions options, NamedSetting setting) => OptionsBinder.Set(options, setting.Name, setting.Value);

        List<NamedSetting> found =
        [
            .. from setting in settings
            let path = setting.Key.Replace(ConfigurationPath.KeyDelimiter, ".", StringComparison.Ordinal)
            where setting.Value is not null && path.StartsWith(SchemaRegistryPrefix, StringComparison.OrdinalIgnoreCase)
            let name = path[SchemaRegistryPrefix.Length..]

            // As in the other sections, a dotted key comes first, and so loses to another form.
            orderby name.Contains('.', StringComparison.Ordinal) && SchemaRegistryKeys.FindKey(name) is not null descending
            select new NamedSetting(setting.Key, name, setting.Value!),
        ];
        var options = new SchemaRegistryOptions();
        found.ForEach(setting => Apply(options, setting));
        foreach (var warning in warn is null ? [] : OverriddenSettings.Find(found, new SchemaRegistryOptions(), Apply))
        {
            warn!(warning);
        }

        return options;
    }

    private static void Apply<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options,
        NamedSetting setting
    )
        where TOptions : ClientOptions
    {
        if (setting.IsOwn)
        {
            OptionsBinder.Set(options, setting.Name, setting.Value);
        }
        else
        {
            OptionsBinder.SetCommon(options, setting.Name, setting.Value);
        }
    }

    /// <summary>Splits the index from the path of an array element.</summary>
    private static (string Name, int Index) SplitIndex(string path) =>
        path.LastIndexOf('.') is > 0 and var dot && int.TryParse(path.AsSpan(dot + 1), out var index) ? (path[..dot], index) : (path, -1);

    private TOptions Set<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options,
        string ownPrefix,
        ILogger logger
    )
        where TOptions : ClientOptions, new()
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
            group (element.Index, setting.Key, Text: setting.Value!) by (IsOwn: isOwn, element.Name) into values

            // Later settings override earlier ones. The client type's section overrides the common section. Within a
            // section, the order is: Kafka key, former property name, current property name.
            orderby values.Key.IsOwn, !options.IsKnownKey(values.Key.Name.ToLowerInvariant()), !OptionsBinder.IsAlias<TOptions>(
                values.Key.Name
            )
            select values;
        List<NamedSetting> applied = [];
        List<string> warnings = [];
        foreach (var values in found)
        {
            var first = values.First();
            var value = first.Index < 0 ? first.Text : string.Join(',', values.Select(each => each.Text));
            applied.Add(new NamedSetting(first.Key, values.Key.Name, value, values.Key.IsOwn));

            // The configuration treats bootstrap.servers and bootstrap:servers as two keys.
            warnings.AddRange(
                values.Where(each => each.Index < 0 && each.Text != value).Select(each => OverriddenSettings.Describe(each.Key, first.Key))
            );
        }

        applied.ForEach(setting => Apply(options, setting));
        if (logger.IsEnabled(LogLevel.Warning))
        {
            warnings.AddRange(OverriddenSettings.Find(applied, new TOptions(), Apply));
            warnings.ForEach(warning => options.SetWarning(warning, warning));
        }

        return options;
    }
}
