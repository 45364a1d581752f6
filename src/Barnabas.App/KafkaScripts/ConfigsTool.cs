using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Options;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-configs</c>. Stateless.</summary>
internal static class ConfigsTool
{
    /// <summary>The entity types: the value of <c>--entity-type</c>, and the equivalent shorthand option.</summary>
    private static readonly (string Type, string Option, ConfigKind Kind)[] Entities =
    [
        ("topics", "topic", ConfigKind.Topic), ("brokers", "broker", ConfigKind.Broker), ("broker-loggers", "broker-logger", ConfigKind.BrokerLogger),
        ("groups", "group", ConfigKind.Group), ("client-metrics", "client-metrics", ConfigKind.ClientMetrics),
    ];

    public static KafkaTool New() => new(
        "kafka-configs",
        """
        bootstrap-server= command-config= describe alter all force add-config= add-config-file= delete-config=
        entity-type= entity-name= entity-default
        topic= broker= broker-defaults broker-logger= group= client-metrics= user= user-defaults client= client-defaults ip= ip-defaults
        """,
        new Dictionary<string, string>
        {
            ["bootstrap-controller"] = "use --bootstrap-server HOST:PORT; a broker returns the same configuration",
        },
        RunAsync);

    private static async Task<int> RunAsync(ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var action = given.Action("describe", "alter");
        given.Allow(action, "entity-type entity-name entity-default topic broker broker-defaults broker-logger group client-metrics "
            + "user user-defaults client client-defaults ip ip-defaults " + (action == "describe" ? "all" : "add-config add-config-file delete-config"));
        if (QuotaConfigs.AreMeant(given))
        {
            return await QuotaConfigs.RunAsync(given, action == "alter" ? Changes(given) : null, output, cancel).ConfigureAwait(false);
        }

        var ((type, option, kind), name) = Entity(given);
        var changes = action == "alter" ? Changes(given) : null;
        if (changes is not null && name is null)
        {
            throw new ArgumentException($"--alter needs --entity-name for {type}, or --entity-default for all brokers");
        }

        var admin = given.NewAdmin();
        await using var _ = admin.ConfigureAwait(false);
        if (changes is not null)
        {
            await admin.Configs.SetAsync(new ConfigResource(kind, name!), changes, cancel).ConfigureAwait(false);
            output.WriteLine(name!.Length == 0 ? $"Completed updating default config for {type} in the cluster." : $"Completed updating config for {option} {name}.");
            return 0;
        }

        var known = await NamesAsync(admin, kind, cancel).ConfigureAwait(false);
        if (name is { Length: > 0 } && !known.Contains(name))
        {
            output.WriteLine($"The {option} '{name}' doesn't exist and doesn't have dynamic config.");
            return 0;
        }

        foreach (var each in name is not null ? [name] : kind == ConfigKind.Broker ? [.. known, ""] : known)
        {
            await DescribeAsync(admin, new ConfigResource(kind, each), type, option, given.Has("all"), output, cancel).ConfigureAwait(false);
        }

        return 0;
    }

    private static async Task DescribeAsync(
        Admin admin, ConfigResource resource, string type, string option, bool isAll, TextWriter output, CancellationToken cancel)
    {
        var configs = await admin.Configs.DescribeAsync(resource, cancel).ConfigureAwait(false);
        output.WriteLine(resource.Name.Length == 0 ? $"Default configs for {type} in the cluster are:" : $"{(isAll ? "All" : "Dynamic")} configs for {option} {resource.Name} are:");
        var own = resource switch
        {
            { Kind: ConfigKind.Broker, Name: "" } => ConfigSource.AllBrokers,
            { Kind: ConfigKind.Broker } => ConfigSource.Broker,
            { Kind: ConfigKind.Topic } => ConfigSource.Topic,
            { Kind: ConfigKind.Group } => ConfigSource.Group,
            { Kind: ConfigKind.BrokerLogger } => ConfigSource.BrokerLogger,
            _ => ConfigSource.ClientMetrics,
        };
        foreach (var config in configs.Where(config => isAll || config.Source == own))
        {
            output.WriteLine($"  {config.Name}={config.Value ?? "null"} sensitive={(config.IsSensitive ? "true" : "false")} synonyms={{"
                + $"{string.Join(", ", config.Synonyms.Select(synonym => $"{NameOf(synonym.Source)}:{synonym.Name}={synonym.Value ?? "null"}"))}}}");
        }
    }

    /// <summary>
    /// Returns the selected entity. An empty name is the cluster-wide default, and null selects all entities of the type.
    /// </summary>
    private static ((string Type, string Option, ConfigKind Kind) Entity, string? Name) Entity(ToolOptions given)
    {
        var named = Entities.Where(entity => given.Has(entity.Option)).ToArray();
        var isDefault = given.Has("entity-default") || given.Has("broker-defaults");
        var type = given.Value("entity-type") ?? (given.Has("broker-defaults") ? "brokers" : named is [var only] ? only.Type : null);
        var entity = Array.Find(Entities, entity => entity.Type == type);
        if (entity.Type is null || named.Length > 1)
        {
            throw new ArgumentException($"kafka-configs needs one --entity-type: {string.Join(", ", Entities.Select(each => each.Type))}, users, clients, ips");
        }

        var name = isDefault ? "" : given.Value("entity-name") ?? given.Value(entity.Option);
        return isDefault && entity.Kind != ConfigKind.Broker ? throw new ArgumentException($"{type} have no default configuration; --entity-default applies to brokers")
            : entity.Kind is ConfigKind.Broker or ConfigKind.BrokerLogger && name is { Length: > 0 } && !int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out _)
                ? throw new ArgumentException($"the entity name of a broker must be its numeric ID, not '{name}'")
            : (entity, name);
    }

    private static Dictionary<string, string?> Changes(ToolOptions given)
    {
        var changes = new Dictionary<string, string?>();
        if (given.Value("add-config-file") is { } file)
        {
            foreach (var entry in PropertiesFile.Read(file))
            {
                changes[entry.Key] = entry.Value;
            }
        }

        foreach (var setting in Split(given.Value("add-config") ?? ""))
        {
            var at = setting.IndexOf('=');
            changes[at > 0 ? setting[..at].Trim() : throw new ArgumentException($"--add-config {setting}: expected KEY=VALUE, or KEY=[VALUE,VALUE]")] =
                setting[(at + 1)..] is ['[', .. var several, ']'] ? several : setting[(at + 1)..];
        }

        foreach (var key in (given.Value("delete-config") ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            changes[key] = null;
        }

        return changes.Count > 0 ? changes : throw new ArgumentException("--alter needs --add-config, --add-config-file or --delete-config");
    }

    // Commas inside brackets are part of a value.
    private static List<string> Split(string text)
    {
        var (parts, start, isOpen) = (new List<string>(), 0, false);
        for (var i = 0; i <= text.Length; i++)
        {
            if (i == text.Length || (text[i] == ',' && !isOpen))
            {
                parts.Add(text[start..i]);
                start = i + 1;
            }
            else
            {
                isOpen = text[i] == '[' || (isOpen && text[i] != ']');
            }
        }

        parts.RemoveAll(part => part.Trim().Length == 0);
        return parts;
    }

    private static async Task<IReadOnlyList<string>> NamesAsync(Admin admin, ConfigKind kind, CancellationToken cancel) => kind switch
    {
        ConfigKind.Topic => [.. (await admin.Topics.ListAsync(cancel).ConfigureAwait(false)).Select(topic => topic.Name)],
        ConfigKind.Broker or ConfigKind.BrokerLogger =>
            [.. (await admin.Cluster.DescribeAsync(cancel).ConfigureAwait(false)).Brokers.Select(broker => broker.Id.ToString(CultureInfo.InvariantCulture))],
        ConfigKind.Group => [.. (await admin.Groups.ListAsync(cancel).ConfigureAwait(false)).Select(group => group.Id)
            .Union(await admin.Configs.ListAsync(kind, cancel).ConfigureAwait(false)).Order(StringComparer.Ordinal)],
        _ => await admin.Configs.ListAsync(kind, cancel).ConfigureAwait(false),
    };

    private static string NameOf(ConfigSource source) => source switch
    {
        ConfigSource.Topic => "DYNAMIC_TOPIC_CONFIG",
        ConfigSource.Broker => "DYNAMIC_BROKER_CONFIG",
        ConfigSource.AllBrokers => "DYNAMIC_DEFAULT_BROKER_CONFIG",
        ConfigSource.File => "STATIC_BROKER_CONFIG",
        ConfigSource.Default => "DEFAULT_CONFIG",
        ConfigSource.BrokerLogger => "DYNAMIC_BROKER_LOGGER_CONFIG",
        ConfigSource.ClientMetrics => "DYNAMIC_CLIENT_METRICS_CONFIG",
        ConfigSource.Group => "DYNAMIC_GROUP_CONFIG",
        _ => "UNKNOWN",
    };
}
