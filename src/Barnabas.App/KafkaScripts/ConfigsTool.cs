using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Options;
using Barnabas.Operations.Topics;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-configs</c>. Stateless.</summary>
internal static class ConfigsTool
{
    /// <summary>The entity types: the value of <c>--entity-type</c>, and the equivalent shorthand option.</summary>
    private static readonly (string Type, string Option, ConfigKind Kind)[] Entities =
    [
        ("topics", "topic", ConfigKind.Topic),
        ("brokers", "broker", ConfigKind.Broker),
        ("broker-loggers", "broker-logger", ConfigKind.BrokerLogger),
        ("groups", "group", ConfigKind.Group),
        ("client-metrics", "client-metrics", ConfigKind.ClientMetrics),
    ];

    public static KafkaTool Create() =>
        new(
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
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var action = arguments.GetAction("describe", "alter");
        arguments.AllowOnly(
            action,
            "entity-type entity-name entity-default topic broker broker-defaults broker-logger group client-metrics "
                + "user user-defaults client client-defaults ip ip-defaults "
                + (action == "describe" ? "all" : "add-config add-config-file delete-config")
        );
        if (QuotaConfigs.IsSelected(arguments))
        {
            return await QuotaConfigs
                .RunAsync(arguments, action == "alter" ? ReadChanges(arguments) : null, output, cancellationToken)
                .ConfigureAwait(false);
        }

        var ((type, option, kind), name) = ReadEntity(arguments);
        var changes = action == "alter" ? ReadChanges(arguments) : null;
        if (changes is not null && name is null)
        {
            throw new ArgumentException($"--alter needs --entity-name for {type}, or --entity-default for all brokers");
        }

        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        if (changes is not null)
        {
            var plan = new ConfigPlan(new ConfigResource(kind, name!), changes);
            PlanOutput.Warn(plan.Warnings);
            await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
            output.WriteLine(
                name!.Length == 0
                    ? $"Completed updating default config for {type} in the cluster."
                    : $"Completed updating config for {option} {name}."
            );
            return 0;
        }

        var known = await ListNamesAsync(admin, kind, cancellationToken).ConfigureAwait(false);
        if (name is { Length: > 0 } && !known.Contains(name))
        {
            output.WriteLine($"The {option} '{name}' doesn't exist and doesn't have dynamic config.");
            return 0;
        }

        IReadOnlyList<string> names =
            name is not null ? [name]
            : kind == ConfigKind.Broker ? [.. known, ""]
            : [.. known];

        // Only a broker itself knows its configuration, whereas any broker describes all topics and groups.
        var batch = kind is ConfigKind.Broker or ConfigKind.BrokerLogger
            ? null
            : await admin.Configs.TryDescribeAsync(kind, names, cancellationToken).ConfigureAwait(false);
        foreach (var resource in names.Select(item => new ConfigResource(kind, item)))
        {
            var configs = batch?[resource.Name].GetValue()
                ?? await admin.Configs.DescribeAsync(resource, cancellationToken).ConfigureAwait(false);
            Print(resource, configs, type, option, arguments.Has("all"), output);
        }

        return 0;
    }

    private static void Print(
        ConfigResource resource,
        IReadOnlyList<ConfigEntry> configs,
        string type,
        string option,
        bool isAll,
        TextWriter output
    )
    {
        output.WriteLine(
            resource.Name.Length == 0
                ? $"Default configs for {type} in the cluster are:"
                : $"{(isAll ? "All" : "Dynamic")} configs for {option} {resource.Name} are:"
        );
        var dynamicSource = resource switch
        {
            { Kind: ConfigKind.Broker, Name: "" } => ConfigSource.AllBrokers,
            { Kind: ConfigKind.Broker } => ConfigSource.Broker,
            { Kind: ConfigKind.Topic } => ConfigSource.Topic,
            { Kind: ConfigKind.Group } => ConfigSource.Group,
            { Kind: ConfigKind.BrokerLogger } => ConfigSource.BrokerLogger,
            _ => ConfigSource.ClientMetrics,
        };
        foreach (var config in configs.Where(config => isAll || config.Source == dynamicSource))
        {
            var synonyms = config.Synonyms.Select(synonym => $"{GetSourceName(synonym.Source)}:{synonym.Name}={synonym.Value ?? "null"}");
            output.WriteLine(
                $"  {config.Name}={config.Value ?? "null"} sensitive={(config.IsSensitive ? "true" : "false")} synonyms={{"
                    + $"{string.Join(", ", synonyms)}}}"
            );
        }
    }

    /// <summary>
    /// Returns the selected entity. An empty name is the cluster-wide default, and null selects all entities of the type.
    /// </summary>
    private static ((string Type, string Option, ConfigKind Kind) Entity, string? Name) ReadEntity(ToolOptions arguments)
    {
        var named = Entities.Where(entity => arguments.Has(entity.Option)).ToArray();
        var isDefault = arguments.Has("entity-default") || arguments.Has("broker-defaults");
        var type = arguments.GetValue("entity-type")
            ?? (
                arguments.Has("broker-defaults") ? "brokers"
                : named is [var only] ? only.Type
                : null
            );
        var entity = Array.Find(Entities, entity => entity.Type == type);
        if (entity.Type is null || named.Length > 1)
        {
            throw new ArgumentException(
                $"kafka-configs needs one --entity-type: {string.Join(", ", Entities.Select(item => item.Type))}, users, clients, ips"
            );
        }

        var name = isDefault ? "" : arguments.GetValue("entity-name") ?? arguments.GetValue(entity.Option);
        return isDefault && entity.Kind != ConfigKind.Broker
                ? throw new ArgumentException($"{type} have no default configuration; --entity-default applies to brokers")
            : entity.Kind is ConfigKind.Broker or ConfigKind.BrokerLogger
            && name is { Length: > 0 }
            && !int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out _)
                ? throw new ArgumentException($"the entity name of a broker must be its numeric ID, not '{name}'")
            : (entity, name);
    }

    private static Dictionary<string, string?> ReadChanges(ToolOptions arguments)
    {
        var changes = new Dictionary<string, string?>();
        if (arguments.GetValue("add-config-file") is { } file)
        {
            foreach (var entry in PropertiesFile.Read(file))
            {
                changes[entry.Key] = entry.Value;
            }
        }

        foreach (var setting in Split(arguments.GetValue("add-config") ?? ""))
        {
            var separator = setting.IndexOf('=');
            changes[
                separator > 0
                    ? setting[..separator].Trim()
                    : throw new ArgumentException($"--add-config {setting}: expected KEY=VALUE, or KEY=[VALUE,VALUE]")
            ] = setting[(separator + 1)..] is ['[', .. var list, ']'] ? list : setting[(separator + 1)..];
        }

        foreach (
            var key in (arguments.GetValue("delete-config") ?? "").Split(
                ',',
                StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
            )
        )
        {
            changes[key] = null;
        }

        return changes.Count > 0
            ? changes
            : throw new ArgumentException("--alter needs --add-config, --add-config-file or --delete-config");
    }

    // Commas inside brackets are part of a value.
    private static List<string> Split(string text)
    {
        var parts = new List<string>();
        var start = 0;
        var isOpen = false;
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

    private static async Task<IReadOnlyList<string>> ListNamesAsync(Admin admin, ConfigKind kind, CancellationToken cancellationToken) =>
        kind switch
        {
            ConfigKind.Topic => [.. (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).Select(topic => topic.Name)],
            ConfigKind.Broker or ConfigKind.BrokerLogger =>
            [
                .. (await admin.Cluster.DescribeAsync(cancellationToken).ConfigureAwait(false)).Brokers.Select(broker =>
                    broker.Id.ToString(CultureInfo.InvariantCulture)
                ),
            ],
            ConfigKind.Group =>
            [
                .. (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false))
                    .Select(group => group.Id)
                    .Union(await admin.Configs.ListAsync(kind, cancellationToken).ConfigureAwait(false))
                    .Order(StringComparer.Ordinal),
            ],
            _ => await admin.Configs.ListAsync(kind, cancellationToken).ConfigureAwait(false),
        };

    private static string GetSourceName(ConfigSource source) =>
        source switch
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
