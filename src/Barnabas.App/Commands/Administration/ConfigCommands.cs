using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Topics;
using ConfigTable = Barnabas.Broker.Config.ConfigTable;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas config</c>: shows and changes dynamic configuration. Stateless.</summary>
internal static class ConfigCommands
{
    private const string AllBrokers = "all",
        Forms = "'topic NAME', 'broker ID', 'broker all' or 'group NAME'";

    /// <summary>The prefix of per-listener keys. Brokers list these keys only when they are set.</summary>
    private const string ListenerKeyPrefix = "listener.name.";

    public static Command CreateCommand() =>
        new("config", "Manage the configuration of topics, brokers and groups") { Get(), Set(), Unset() };

    /// <summary>Returns the output of <c>config get</c>.</summary>
    public static Table CreateTable(List<ConfigEntry> settings)
    {
        var table = new Table("setting", "value", "source");
        settings.ForEach(setting =>
            table.Add(
                setting.Name,
                setting is { IsSensitive: true, Value: null } ? "(secret)" : setting.Value,
                FormatSource(setting.Source)
            )
        );
        return table;
    }

    private static Command Get()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var keys = new Argument<string[]>("key")
        {
            Description = "The keys to show. Default: all keys that are set",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var all = new Option<bool>("--all") { Description = "Include keys that have their default value" };
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "get",
            "Show configuration values and their sources",
            [kind, name, keys, all, format],
            async (admin, parsed, cancellationToken) =>
            {
                var resource = ParseResource(parsed.GetValue(kind)!, parsed.GetValue(name)!);
                var settings = await DescribeAsync(admin, resource, cancellationToken).ConfigureAwait(false);
                var requestedKeys = parsed.GetValue(keys) ?? [];
                await CheckKeysAsync(admin, resource, settings, requestedKeys, cancellationToken).ConfigureAwait(false);
                var shown = settings
                    .Where(setting =>
                        requestedKeys.Length > 0
                            ? requestedKeys.Contains(setting.Name)
                            : parsed.GetValue(all) || setting.Source is not ConfigSource.Default
                    )
                    .ToList();
                AdminCommand.Print(CreateTable(shown), parsed.GetValue(format));
                if (requestedKeys.Length == 0 && settings.Count > shown.Count)
                {
                    Console.Error.WriteLine(
                        $"{settings.Count - shown.Count} other keys have their default values. Use --all to show them."
                    );
                }
            }
        );
    }

    private static Command Set()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var changes = new Argument<string[]>("key=value")
        {
            Description = "The keys and their new values",
            Arity = ArgumentArity.OneOrMore,
        };
        return CreateChange("set", "Set configuration keys. The change is persistent and needs no restart", kind, name, changes, text =>
            AdminCommand.ParseSetting(text)!
        );
    }

    private static Command Unset()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var keys = new Argument<string[]>("key") { Description = "The keys to remove", Arity = ArgumentArity.OneOrMore };
        return CreateChange("unset", "Remove configuration overrides, and show the values that then apply", kind, name, keys, key =>
            new(key, null)
        );
    }

    private static Command CreateChange(
        string command,
        string description,
        Argument<string> kind,
        Argument<string> name,
        Argument<string[]> changes,
        Func<string, KeyValuePair<string, string?>> parse
    )
    {
        var allowInternal = AdminCommand.CreateAllowInternalOption();
        return AdminCommand.Create(command, description, [kind, name, changes, allowInternal], (admin, parsed, cancellationToken) =>
        {
            // The last value of a key wins, as in a file.
            var resource = ParseResource(parsed.GetValue(kind)!, parsed.GetValue(name)!);
            var values = parsed
                .GetValue(changes)!
                .Select(parse)
                .GroupBy(change => change.Key)
                .ToDictionary(duplicates => duplicates.Key, duplicates => duplicates.Last().Value);
            return ExecuteAsync(admin, new ConfigPlan(resource, values, parsed.GetValue(allowInternal)), cancellationToken);
        });
    }

    private static Argument<string> CreateKindArgument()
    {
        var kind = new Argument<string>("kind") { Description = "The resource type: topic, broker or group" };
        kind.CompletionSources.Add("topic", "broker", "group");
        return kind;
    }

    private static Argument<string> CreateNameArgument() =>
        new Argument<string>("name") { Description = "The topic name, the group ID, the broker ID, or 'all' for the cluster-wide default" }
            .CompleteTopics(line => HasKind(line, "topic"))
            .CompleteGroups(line => HasKind(line, "group"));

    private static bool HasKind(ParseResult line, string kind) =>
        line.CommandResult.Command.Arguments[0] is var first && line.GetResult(first)?.Tokens is [var word] && word.Value == kind;

    /// <summary>Executes a plan unless a key looks misspelled, and prints the old and new values.</summary>
    public static async Task ExecuteAsync(Admin admin, ConfigPlan plan, CancellationToken cancellationToken)
    {
        var before = await DescribeAsync(admin, plan.Resource, cancellationToken).ConfigureAwait(false);
        var misspelled = plan
            .Values.Keys.Select(key => (Key: key, Nearest: FindIntendedKey(plan.Resource, key)))
            .Where(each => each.Nearest is not null)
            .ToList();
        var others = plan.Values.Keys.Except(misspelled.Select(each => each.Key));
        await CheckKeysAsync(admin, plan.Resource, before, others, cancellationToken).ConfigureAwait(false);
        PlanOutput.Warn([
            .. misspelled
                .Where(each => plan.Values[each.Key] is not null)
                .Select(each => $"unknown configuration key {each.Key} has no effect; did you mean {each.Nearest}?"),
        ]);
        PlanOutput.Warn(plan.Warnings);
        await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
        var table = new Table("setting", "from", "to");
        foreach (var (key, value) in plan.Values)
        {
            var setting = before.FirstOrDefault(setting => setting.Name == key);
            var isSecret = setting is { IsSensitive: true };
            table.Add(
                key,
                isSecret ? "(secret)" : setting?.Value,
                isSecret && value is not null ? "(secret)" : value ?? setting?.Inherited ?? "(the default)"
            );
        }

        AdminCommand.Print(table, null);
    }

    private static ConfigResource ParseResource(string kind, string name) =>
        (kind, name) switch
        {
            ("topic", _) => ConfigResource.Topic(name),
            ("group", _) => ConfigResource.Group(name),
            ("broker", AllBrokers) => ConfigResource.AllBrokers,
            ("broker", _) => int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                ? ConfigResource.Broker(id)
                : throw new ArgumentException($"broker {name}: expected a broker ID or 'all'"),
            _ => throw new ArgumentException($"unknown resource type '{kind}'; expected {Forms}"),
        };

    private static async Task<IReadOnlyList<ConfigEntry>> DescribeAsync(
        Admin admin,
        ConfigResource resource,
        CancellationToken cancellationToken
    )
    {
        if (resource is { Kind: ConfigKind.Broker, Name.Length: > 0 })
        {
            var brokers = (await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false))
                .Brokers.Where(broker => !broker.IsFenced)
                .Select(broker => $"{broker.Id}")
                .ToList();
            if (!brokers.Contains(resource.Name))
            {
                throw new ArgumentException($"broker {resource.Name} is not running; the running brokers are {string.Join(", ", brokers)}");
            }
        }

        try
        {
            return await admin.Configs.DescribeAsync(resource, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.UnknownTopicOrPartition)
        {
            // The lookup throws an error that suggests a similar topic name.
            await TopicLookup.FindAsync(admin, resource.Name, cancellationToken).ConfigureAwait(false);
            throw;
        }
    }

    // Brokers list Barnabas's keys only while they are set. A similar key is still accepted, because a newer broker may know it.
    private static string? FindIntendedKey(ConfigResource resource, string key) =>
        resource.Kind == ConfigKind.Broker && ConfigTable.Broker.Find(key) is null
            ? NearestName.Find(key, ConfigTable.Broker.Keys.Where(known => known.IsBarnabasSpecific).Select(known => known.Name))
            : null;

    /// <summary>
    /// Rejects unknown keys that look like a misspelled known key. Other unknown keys may belong to a plugin, so the cluster validates
    /// them.
    /// </summary>
    private static async Task CheckKeysAsync(
        Admin admin,
        ConfigResource resource,
        IReadOnlyList<ConfigEntry> settings,
        IEnumerable<string> keys,
        CancellationToken cancellationToken
    )
    {
        var known = settings.Select(setting => setting.Name).ToHashSet();
        var unknown = keys.Where(key => !known.Contains(key) && !key.StartsWith(ListenerKeyPrefix, StringComparison.Ordinal)).ToList();
        unknown.RemoveAll(key => resource.Kind == ConfigKind.Broker && ConfigTable.Broker.Find(key) is { IsBarnabasSpecific: true });
        if (unknown.Count > 0 && resource == ConfigResource.AllBrokers)
        {
            // The cluster-wide resource lists only the keys that are set, while a broker lists all keys.
            var brokers = (await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false)).Brokers;
            var brokerResource = ConfigResource.Broker(brokers.First(broker => !broker.IsFenced).Id);
            known.UnionWith(
                (await admin.Configs.DescribeAsync(brokerResource, cancellationToken).ConfigureAwait(false)).Select(setting => setting.Name)
            );
            unknown.RemoveAll(known.Contains);
        }

        foreach (var key in unknown)
        {
            if (NearestName.Find(key, known) is { } nearest)
            {
                throw new ArgumentException($"unknown configuration key {key}; did you mean {nearest}?");
            }
        }
    }

    private static string FormatSource(ConfigSource source) =>
        source switch
        {
            ConfigSource.AllBrokers => "all brokers",
            ConfigSource.File => "broker's file",
            _ => $"{source}".ToLowerInvariant(),
        };
}
