using System.Globalization;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Broker.Config;

/// <summary>The effective settings of one mirror. Immutable and thread-safe.</summary>
internal sealed class MirrorConfig
{
    private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal);

    /// <summary>Reads a mirror's keys from the cluster-wide settings, whose values are valid for their types.</summary>
    public MirrorConfig(string name, IEnumerable<KeyValuePair<string, string>> clusterWide)
    {
        Name = name;
        foreach (var (brokerKey, value) in clusterWide)
        {
            if (MirrorKeys.ParseBrokerKey(brokerKey) is var (mirror, key) && mirror == name)
            {
                _values[key] = value.Trim();
            }
        }

        MaxBytesPerSecond = Long(MirrorKeys.MaxBytesPerSecond);
        HasOwnRetention = IsTrue(MirrorKeys.OwnRetention);
    }

    public string Name { get; }

    /// <summary>The keys that are set, without their prefix.</summary>
    public IReadOnlyDictionary<string, string> Values => _values;

    /// <summary>The valid addresses of <c>bootstrap.servers</c>.</summary>
    public HostAndPort[] Addresses =>
        [.. ConfigRules.Items(Text(MirrorKeys.BootstrapServers) ?? "").Select(ParseAddress).OfType<HostAndPort>()];

    /// <summary>The source's cluster ID, or null before the first contact.</summary>
    public string? ClusterId => Text(MirrorKeys.ClusterId);

    public bool CopiesAcls => IsTrue(MirrorKeys.Acls);

    public bool SynchronizesGroups => Text(MirrorKeys.Groups) is { Length: > 0 };

    public bool HasOwnRetention { get; }

    public bool IsPaused => IsTrue(MirrorKeys.Paused);

    /// <summary>The fetch rate limit; <see cref="long.MaxValue"/> for none.</summary>
    public long MaxBytesPerSecond { get; }

    public long SyncIntervalMs => Long(MirrorKeys.SyncIntervalMs);

    public int Connections => (int)Long(MirrorKeys.Connections);

    /// <summary>Returns the mirrors of a configuration.</summary>
    public static IEnumerable<MirrorConfig> ReadAll(BrokerConfig config) =>
        config
            .DynamicDefault.Keys.Select(MirrorKeys.ParseBrokerKey)
            .Where(parsed => parsed?.Key == MirrorKeys.BootstrapServers)
            .Select(parsed => new MirrorConfig(parsed!.Value.Mirror, config.DynamicDefault));

    /// <summary>Parses <c>HOST:PORT</c>. Returns null if either part is missing.</summary>
    public static HostAndPort? ParseAddress(string text) =>
        HostAndPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 } ? address : null;

    /// <summary>Returns a key's value or default, or null.</summary>
    public string? Text(string key) => _values.GetValueOrDefault(key) ?? MirrorConfigRules.FindKey(key)!.Default;

    /// <summary>Returns a predicate for the names that match one of a key's patterns. The predicate is not thread-safe.</summary>
    public Predicate<string> CreateMatcher(string key) => PatternList.Compile(Text(key) ?? "");

    private bool IsTrue(string key) => bool.Parse(Text(key)!);

    private long Long(string key) => long.Parse(Text(key)!, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
}
