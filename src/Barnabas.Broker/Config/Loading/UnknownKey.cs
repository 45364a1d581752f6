using Barnabas.Base.Text;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>The diagnosis of an undeclared key.</summary>
/// <param name="Message">The message for the operator.</param>
/// <param name="IsLikelyMistake">Whether the key is probably misspelled, obsolete or misplaced, rather than unrelated.</param>
/// <param name="IsFatal">Whether the key is a misspelled safety-critical key, which fails startup.</param>
internal readonly record struct UnknownKey(string Message, bool IsLikelyMistake, bool IsFatal)
{
    /// <summary>Keys that Kafka has removed, with advice for each.</summary>
    private static readonly Dictionary<string, string> Removed = new()
    {
        ["zookeeper.connect"] = "KRaft has replaced ZooKeeper; remove the line, and set controller.quorum.voters for several nodes",
        ["inter.broker.protocol.version"] = "feature levels have replaced it; remove the line",
        ["log.message.format.version"] = "only record format 2 is written; remove the line",
        ["port"] = "use listeners",
        ["host.name"] = "use listeners",
        ["advertised.port"] = "use advertised.listeners",
        ["advertised.host.name"] = "use advertised.listeners",
    };

    /// <summary>Diagnoses a key that <see cref="ConfigLoader.IsKnown"/> does not recognize.</summary>
    public static UnknownKey Diagnose(string name, string value)
    {
        if (Removed.TryGetValue(name, out var advice))
        {
            return new UnknownKey($"the key '{name}' does not exist in Kafka 4: {advice}", true, false);
        }

        if (ConfigTable.Topic.TryFind(name, out var topicKey))
        {
            var synonym = topicKey.Synonym is { } key ? $"set the broker default with {key}" : "set it on topics";
            return new UnknownKey($"'{name}' is a topic configuration and has no effect here; {synonym}", true, false);
        }

        var (prefix, unprefixed) = SplitAtListener(name);
        var nearest = Nearest(unprefixed);
        if (nearest is null)
        {
            return new UnknownKey($"unknown key '{name}' has no effect", false, false);
        }

        var criticalKey = SafetyCriticalKeys.FindAny(prefix + nearest);
        return criticalKey is not null && SafetyCriticalKeys.RequestsProtection(criticalKey, value)
            ? new UnknownKey($"unknown key '{name}' resembles the safety-critical key {prefix}{nearest}; correct or remove it", true, true)
            : new UnknownKey($"unknown key '{name}' has no effect; did you mean '{prefix}{nearest}'?", true, false);
    }

    /// <summary>
    /// Returns the most similar known key. Kafka uses both <c>.class</c> and <c>.class.name</c> as suffixes, which are easily confused.
    /// </summary>
    public static string? Nearest(string name)
    {
        var known = ConfigTable.Broker.Keys.Select(key => key.Name).Concat(SafetyCriticalKeys.Unsupported.Select(key => key.Name)).ToList();
        return NearestName.Find(name, known)
            ?? (
                name.EndsWith(".class", StringComparison.Ordinal) ? NearestName.Find(name + ".name", known)
                : name.EndsWith(".class.name", StringComparison.Ordinal) ? NearestName.Find(name[..^".name".Length], known)
                : null
            );
    }

    private static (string Prefix, string Name) SplitAtListener(string name)
    {
        var dot = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal)
            ? name.IndexOf('.', ConfigLoader.ListenerPrefix.Length)
            : -1;
        return (name[..(dot + 1)], name[(dot + 1)..]);
    }
}
