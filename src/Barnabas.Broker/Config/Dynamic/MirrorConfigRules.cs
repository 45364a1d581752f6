using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Config.Tables;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>Validates the keys of mirrors. Each method returns an error message, or null. Stateless.</summary>
internal static class MirrorConfigRules
{
    // The table is parsed on first use, so a node without mirrors does not pay for it.
    private static readonly Lazy<ConfigTable> Table = new(() => ConfigTable.Read(MirrorEntityKeys.Rows));

    /// <summary>The keys that continue with a dot and any text.</summary>
    private static readonly string[] Families = [MirrorKeys.TopicSettings, MirrorKeys.CopiedAcls];

    /// <summary>Returns the declaration of a key without its prefix, or null.</summary>
    public static ConfigKey? FindKey(string key) =>
        Table.Value.Find(Array.Find(Families, family => key.StartsWith($"{family}.", StringComparison.Ordinal)) ?? key);

    /// <summary>Validates a broker key that starts with <see cref="MirrorKeys.Prefix"/>, and its value.</summary>
    public static string? ValidateKey(string name, string value, bool isClusterWide)
    {
        if (!isClusterWide)
        {
            return $"{name} belongs to a mirror, so it can be set only cluster-wide.";
        }

        if (MirrorKeys.ParseBrokerKey(name) is not var (mirror, key) || !MirrorKeys.IsValidName(mirror))
        {
            return $"{name} is not of the form {MirrorKeys.Prefix}NAME.KEY, where NAME has up to {MirrorKeys.MaxNameLength} letters, "
                + "digits, hyphens and underscores.";
        }

        if (DynamicKeys.Find(name) is not { } declaration)
        {
            return $"The mirror '{mirror}' has no key '{key}'. The keys are {string.Join(", ", Table.Value.Keys.Select(k => k.Name))}.";
        }

        return ConfigRules.Validate(declaration, value)
            ?? SafetyCriticalKeys.Validate(key, value)
            ?? (ValidateValue(key, value.Trim()) is { } problem ? $"Invalid value '{value}' for {name}: {problem}." : null);
    }

    /// <summary>Validates a mirror as a whole. A mirror without keys is deleted.</summary>
    public static string? ValidateMirror(string name, IReadOnlyDictionary<string, string> clusterWide)
    {
        // A Kafka controller stores any value, and the brokers ignore the invalid ones.
        var mirror = new MirrorConfig(
            name,
            clusterWide.Where(entry => DynamicKeys.Find(entry.Key) is { } key && ConfigRules.Validate(key, entry.Value) is null)
        );
        if (mirror.Values.Count == 0)
        {
            return null;
        }

        var problem = Array.Find([MirrorKeys.BootstrapServers, MirrorKeys.Topics], key => mirror.Text(key) is null) is { } missing
            ? $"{missing} is not set"
            : SourceSecurity.Validate(mirror);
        return problem is null ? null : $"The mirror '{name}' is invalid: {problem}.";
    }

    private static string? ValidateValue(string key, string value) =>
        key switch
        {
            MirrorKeys.BootstrapServers
                when ConfigRules.Items(value) is var items
                    && (items.Length == 0 || Array.Exists(items, item => MirrorConfig.ParseAddress(item) is null)) =>
                "expected a comma-separated list of HOST:PORT",
            MirrorKeys.Topics when !PatternList.Split(value).Any() => "expected at least one topic name or pattern",
            MirrorKeys.Topics or MirrorKeys.Exclude or MirrorKeys.Groups => PatternList
                .Split(value)
                .Select(TopicPattern.Validate)
                .FirstOrDefault(problem => problem is not null),
            MirrorKeys.ClusterId when value.Length == 0 => "expected a cluster ID",
            _ => null,
        };
}
