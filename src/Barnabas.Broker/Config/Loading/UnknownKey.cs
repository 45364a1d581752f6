using Barnabas.Base.Text;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>What is to be said of a key that no table has.</summary>
/// <param name="Text">One sentence.</param>
/// <param name="IsNear">True when it is probably a slip of the pen, or a key in the wrong place; false for a stranger's key.</param>
/// <param name="IsRefused">True when the key was meant to protect something.</param>
internal readonly record struct UnknownKey(string Text, bool IsNear, bool IsRefused)
{
    /// <summary>Keys of older Kafka that are found in old files, with what has become of them.</summary>
    private static readonly Dictionary<string, string> Removed = new()
    {
        ["zookeeper.connect"] = "the quorum has replaced ZooKeeper; remove the line",
        ["inter.broker.protocol.version"] = "feature levels have replaced it; remove the line",
        ["log.message.format.version"] = "record format 2 is the only one that is written; remove the line",
        ["port"] = "use listeners",
        ["host.name"] = "use listeners",
        ["advertised.port"] = "use advertised.listeners",
        ["advertised.host.name"] = "use advertised.listeners",
    };

    /// <summary>Judges a key that <see cref="ConfigLoader.IsKnown"/> does not know.</summary>
    public static UnknownKey Judge(string name, string value)
    {
        if (Removed.TryGetValue(name, out var instead))
        {
            return new UnknownKey($"Kafka 4 has no key '{name}' any more: {instead}", true, false);
        }

        if (ConfigTable.Topic.TryFind(name, out var topicKey))
        {
            var synonym = topicKey.Synonym is { } key ? $"the broker's default for it is {key}" : "set it on topics";
            return new UnknownKey($"'{name}' is a key of topics and has no effect here; {synonym}", true, false);
        }

        var (prefix, rest) = SplitAtListener(name);
        var nearest = Nearest(rest);
        if (nearest is null)
        {
            return new UnknownKey($"unknown key '{name}' has no effect", false, false);
        }

        var protecting = ProtectingKeys.FindAny(prefix + nearest);
        return protecting is not null && ProtectingKeys.Protects(protecting, value)
            ? new UnknownKey($"unknown key '{name}' is nearly {prefix}{nearest}, which is there to protect; correct it, or remove it", true, true)
            : new UnknownKey($"unknown key '{name}' has no effect; did you mean '{prefix}{nearest}'?", true, false);
    }

    /// <summary>Kafka ends some of its keys in <c>.class</c> and others in <c>.class.name</c>, so that people mix them up.</summary>
    private static string? Nearest(string name)
    {
        var known = ConfigTable.Broker.Keys.Select(key => key.Name).Concat(ProtectingKeys.All.Select(key => key.Name)).ToList();
        return NearestName.Find(name, known)
            ?? (name.EndsWith(".class", StringComparison.Ordinal) ? NearestName.Find(name + ".name", known)
                : name.EndsWith(".class.name", StringComparison.Ordinal) ? NearestName.Find(name[..^".name".Length], known) : null);
    }

    private static (string Prefix, string Name) SplitAtListener(string name)
    {
        var dot = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal)
            ? name.IndexOf('.', ConfigLoader.ListenerPrefix.Length) : -1;
        return (name[..(dot + 1)], name[(dot + 1)..]);
    }
}
