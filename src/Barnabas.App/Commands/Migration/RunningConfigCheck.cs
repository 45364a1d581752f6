using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Client.Administering;
using ConfigEntry = Barnabas.Client.Administering.ConfigEntry;
using ConfigSource = Barnabas.Client.Administering.ConfigSource;
using ConfigSynonym = Barnabas.Client.Administering.ConfigSynonym;

namespace Barnabas.App.Commands.Migration;

/// <summary>Checks the dynamic settings of a running broker, and the static ones that its file lacks. Stateless.</summary>
internal static class RunningConfigCheck
{
    /// <summary>Returns the findings for one node.</summary>
    /// <param name="id">The ID of the node.</param>
    /// <param name="entries">The broker's configuration, or the cluster-wide defaults for a dedicated controller.</param>
    /// <param name="node">The check of the node's file, or null if the file was not given.</param>
    public static IEnumerable<MigrationFinding> Run(int id, IReadOnlyList<ConfigEntry> entries, NodeCheck? node)
    {
        var clusterWide = GetValues(entries, ConfigSource.AllBrokers);
        var perBroker = GetValues(entries, ConfigSource.Broker);
        List<KeyValuePair<string, string?>> dynamic = [.. perBroker, .. clusterWide];
        var running = GetValues(entries, ConfigSource.File);
        IEnumerable<(Severity Severity, string? Message)> findings = node?.Config is null
            ? CheckWithoutFile(dynamic.Concat(running))
            : [.. CheckDynamic(node, clusterWide, perBroker), (Severity.Unchecked, DescribeOverrides(node, running))];
        findings = findings.Concat(
            dynamic
                .Concat(running)
                .Select(setting => ExternalStorageKeys.Check(setting.Key, setting.Value))
                .Distinct()
                .Select(external => (Severity.Blocker, external is null ? null : $"running broker: {external}"))
        );
        var ignored = NodeCheck.DescribeIgnoredKeys(dynamic.Select(setting => setting.Key).Distinct());
        return findings
            .Append((Severity.Note, ignored is not null ? $"dynamic configuration: {ignored}" : null))
            .Where(finding => finding.Item2 is not null)
            .Select(finding => new MigrationFinding(finding.Item1, id, finding.Item2!));
    }

    // The synonyms have the value of each level, also if a higher level overrides it. The value of a secret is null.
    private static Dictionary<string, string?> GetValues(IReadOnlyList<ConfigEntry> entries, ConfigSource source) =>
        entries
            .SelectMany(entry => entry.Synonyms.Count > 0 ? entry.Synonyms : [new ConfigSynonym(entry.Name, entry.Value, entry.Source)])
            .Where(synonym => synonym.Source == source)
            .DistinctBy(synonym => synonym.Name)
            .ToDictionary(synonym => synonym.Name, synonym => synonym.Value);

    private static IEnumerable<(Severity, string?)> CheckWithoutFile(IEnumerable<KeyValuePair<string, string?>> settings) =>
        settings
            .Select(setting => (Severity.Blocker, SafetyCriticalKeys.Validate(setting.Key, setting.Value ?? "")))
            .Append((Severity.Skipped, "no valid configuration file was given for this broker, so most of its settings were not checked"));

    private static IEnumerable<(Severity, string?)> CheckDynamic(
        NodeCheck node,
        Dictionary<string, string?> clusterWide,
        Dictionary<string, string?> perBroker
    )
    {
        var config = node.Config!;
        var hidden = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var (name, value) in perBroker.Concat(clusterWide))
        {
            // Without a static value, a hidden value differs from it, whatever it is.
            if (value is not null || (DynamicKeys.IsStaticSecurityKey(name) && !config.Static.ContainsKey(name)))
            {
                yield return (Severity.Blocker, StoredConfigCheck.CheckDynamicSetting(config, name, value ?? ""));
            }
            else if (ConfigLoader.IsKnown(name))
            {
                hidden.Add(name);
            }
        }

        if (hidden.Count > 0)
        {
            yield return (Severity.Skipped, $"the broker hides the values of these dynamic settings: {string.Join(", ", hidden)}");
        }

        foreach (var conflict in FindConflicts(config, clusterWide, perBroker).Where(conflict => !node.HasError(conflict.Message)))
        {
            yield return (
                Severity.Blocker,
                $"Barnabas would ignore the dynamic settings {string.Join(", ", conflict.Keys)}: "
                    + $"{conflict.Message}. Change or delete them with kafka-configs"
            );
        }
    }

    private static IReadOnlyList<ConfigConflict> FindConflicts(
        BrokerConfig config,
        Dictionary<string, string?> clusterWide,
        Dictionary<string, string?> perBroker
    )
    {
        try
        {
            return config.WithDynamic(GetApplicable(clusterWide), GetApplicable(perBroker)).IgnoredConflicts;
        }
        catch (StartupException)
        {
            // A JAAS entry of the file cannot be read, which the check of the file has reported.
            return [];
        }

        IEnumerable<KeyValuePair<string, string>> GetApplicable(Dictionary<string, string?> settings) =>
            settings
                .Where(setting =>
                    setting.Value is not null && StoredConfigCheck.CheckSecuritySetting(config, setting.Key, setting.Value) is null
                )
                .Select(setting => KeyValuePair.Create(setting.Key, setting.Value!));
    }

    // Kafka may have been started with --override, with another file, or before the file was edited. Barnabas would then run with other
    // settings than Kafka, for example without its authorizer or with a shorter retention.
    private static string? DescribeOverrides(NodeCheck node, Dictionary<string, string?> running)
    {
        var keys = running
            .Where(setting =>
                ConfigLoader.Find(setting.Key) is not null
                && !NodeCheck.IsIgnored(setting.Key)
                && !node.IsDiscarded(setting.Key)
                && (
                    node.Config!.Static.GetValueOrDefault(setting.Key) is not { } own
                    || (setting.Value is not null && !ConfigRules.Items(own.Value).SequenceEqual(ConfigRules.Items(setting.Value)))
                )
            )
            .Select(setting => setting.Key)
            .Order(StringComparer.Ordinal)
            .ToList();
        return keys.Count == 0
            ? null
            : $"the running broker has values for {string.Join(", ", keys)} that {node.File} does not have; check that this is the node's "
                + "file, add any values from --override to it, and restart Kafka if you have edited it";
    }
}
