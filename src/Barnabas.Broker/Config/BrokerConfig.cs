using System.Globalization;
using System.Net;
using Barnabas.Base;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Broker.Config;

/// <summary>
/// The effective configuration of this node. In order of precedence: per-broker dynamic settings, cluster-wide dynamic defaults, static
/// settings, defaults. Immutable and thread-safe; a change creates a new instance, which is published with one write.
/// </summary>
public sealed class BrokerConfig
{
    /// <summary>The key that allows listeners without authentication to bind to non-loopback addresses.</summary>
    public const string AllowPublicKey = "barnabas.insecure.allow.public";

    private static readonly Dictionary<string, string> NoSettings = [];

    private readonly Dictionary<string, ConfigSetting> _static;
    private readonly Dictionary<string, string> _dynamicDefault;
    private readonly Dictionary<string, string> _dynamic;
    private readonly ConfigReview? _review;

    /// <summary>Creates the startup configuration from settings that were validated individually.</summary>
    /// <exception cref="StartupException">Settings conflict, or require an unsupported feature.</exception>
    internal BrokerConfig(Dictionary<string, ConfigSetting> settings, ConfigReview? review)
        : this(settings, NoSettings, NoSettings)
    {
        _review = review;
        var resolver = review?.Resolver ?? HostResolver.System;
        Reject(ConfigRelations.FindAtStart(this));
        Listeners = ListenerReader.Read(this, resolver);
        Reject(ClientCertificates.Find(this));
        SaslConfigReader.CheckSaslKeysApply(this);
        HttpListen = Attempt(() => ListenerReader.ReadHttp(this, resolver));
        Controllers = Attempt(() => QuorumServers.GetOtherControllers(this, resolver)) ?? [];
    }

    private BrokerConfig(
        Dictionary<string, ConfigSetting> settings,
        Dictionary<string, string> dynamicDefault,
        Dictionary<string, string> dynamic
    )
    {
        _static = settings;
        _dynamicDefault = dynamicDefault;
        _dynamic = dynamic;
        NodeId = Int("node.id");
        HasController = Array.IndexOf(Items("process.roles"), "controller") >= 0;
        HasBroker = Array.IndexOf(Items("process.roles"), "broker") >= 0;
        LogDirs = Items("log.dirs") is { Length: > 0 } configuredDirs ? configuredDirs : Items("log.dir");
        LogDirs = [.. LogDirs.Select(DirectoryPath.Normalize).Distinct()];
        MetadataLogDir = Text("metadata.log.dir") is { Length: > 0 } metadataDir ? DirectoryPath.Normalize(metadataDir) : LogDirs[0];
        AllowPublic = Boolean(AllowPublicKey);
        ValidatesRecords = Text("barnabas.produce.check") == "records";
        Network = new NetworkConfig(this);
        Groups = new GroupsConfig(this);
        Quorum = new QuorumConfig(this);
        Logs = new LogsConfig(this);
        Transactions = new TransactionsConfig(this);
        TopicDefaults = new TopicConfig(this, NoSettings);
        Authorization = new AuthorizationConfig(this);
        Tokens = SaslConfigReader.ReadDelegationTokenSettings(this);
    }

    /// <summary>The ID of this node.</summary>
    public int NodeId { get; }

    /// <summary>Whether this node has the controller role.</summary>
    public bool HasController { get; }

    /// <summary>Whether this node has the broker role; false on a dedicated controller.</summary>
    public bool HasBroker { get; }

    /// <summary>The addresses of the controllers on other nodes; empty if this node has the only controller.</summary>
    public IReadOnlyList<HostAndPort> Controllers { get; private init; } = [];

    /// <summary>Whether any other node has a controller.</summary>
    public bool HasPeers => Controllers.Count > 0;

    /// <summary>The full paths of the log directories; never empty.</summary>
    public string[] LogDirs { get; }

    /// <summary>The full path of the metadata log's directory.</summary>
    public string MetadataLogDir { get; }

    /// <summary>The ID for a new cluster, or null to generate one. Ignored if the log directories already have a cluster ID.</summary>
    public string? NewClusterId { get; init; }

    /// <summary>The SCRAM credentials that a new cluster is bootstrapped with. Ignored if the log directories already have data.</summary>
    public IReadOnlyList<MetadataRecord> BootstrapUsers { get; private init; } = [];

    /// <summary>The listeners, in the order of the <c>listeners</c> key.</summary>
    public IReadOnlyList<ListenerConfig> Listeners { get; private init; } = [];

    /// <summary>The HTTP endpoint for health checks and metrics, or null if disabled. Port 0 selects a free port.</summary>
    public IPEndPoint? HttpListen { get; private init; }

    /// <summary>Whether an address is set for the web console.</summary>
    internal bool HasConsole => WebService.Console.IsEnabled(this);

    /// <summary>Returns whether <c>cordoned.log.dirs</c> excludes a log directory from receiving new partitions.</summary>
    public bool IsCordoned(string directory) =>
        Array.Exists(Items("cordoned.log.dirs"), item => item == "*" || DirectoryPath.Normalize(item) == directory);

    /// <summary>Validates a value of <c>cordoned.log.dirs</c>. Returns the error message, or null if the value is valid.</summary>
    internal string? ValidateCordonedDirs(string[] items)
    {
        if (items.Contains("*"))
        {
            return items.Length == 1
                ? null
                : $"cordoned.log.dirs has {items.Length} entries, including *. Use * alone, or list directories.";
        }

        var missing = Array.FindAll(items, item => !LogDirs.Contains(DirectoryPath.Normalize(item)));
        return missing.Length == 0
            ? null
            : $"Cannot cordon {string.Join(", ", missing)}: not a log directory. Choose cordoned.log.dirs from log.dirs.";
    }

    /// <summary>The conflicts that caused dynamic settings to be ignored.</summary>
    internal IReadOnlyList<ConfigConflict> IgnoredConflicts { get; private init; } = [];

    /// <summary>Whether listeners without authentication may bind to non-loopback addresses.</summary>
    public bool AllowPublic { get; }

    /// <summary>Whether produced batches are decompressed for validation. If false, only their headers are validated.</summary>
    public bool ValidatesRecords { get; }

    /// <summary>The value of <c>barnabas.healing.enable</c>.</summary>
    public bool IsHealingEnabled => Boolean("barnabas.healing.enable");

    /// <summary>The limits on connections, requests and responses.</summary>
    public NetworkConfig Network { get; }

    /// <summary>The settings of group coordinators and committed offsets.</summary>
    public GroupsConfig Groups { get; }

    /// <summary>The settings of the controller quorum, the metadata log and broker heartbeats.</summary>
    public QuorumConfig Quorum { get; }

    /// <summary>The broker-wide log settings, which topics cannot override.</summary>
    public LogsConfig Logs { get; }

    /// <summary>The settings of transactions and producer state.</summary>
    public TransactionsConfig Transactions { get; }

    /// <summary>The authorization settings.</summary>
    public AuthorizationConfig Authorization { get; }

    /// <summary>The delegation token settings, or null if delegation tokens are disabled.</summary>
    public TokenSettings? Tokens { get; }

    /// <summary>The configuration of a topic without overrides.</summary>
    public TopicConfig TopicDefaults { get; }

    /// <summary>The static settings with their origins, excluding the defaults of the key tables.</summary>
    public IReadOnlyDictionary<string, ConfigSetting> Static => _static;

    /// <summary>The cluster-wide dynamic defaults.</summary>
    public IReadOnlyDictionary<string, string> DynamicDefault => _dynamicDefault;

    /// <summary>The dynamic settings of this broker.</summary>
    public IReadOnlyDictionary<string, string> Dynamic => _dynamic;

    /// <summary>Creates a configuration from the single-node profile and the given overrides, as the embedded broker does.</summary>
    /// <exception cref="StartupException">A key is unknown, a value is invalid, or settings conflict.</exception>
    public static BrokerConfig FromSettings(params IEnumerable<KeyValuePair<string, string>> settings) =>
        ConfigLoader.Load(new ConfigInputs { Flags = settings, IsStrict = true });

    /// <summary>Returns a copy with other dynamic settings. Invalid, read-only and conflicting settings are ignored.</summary>
    public BrokerConfig WithDynamic(
        IEnumerable<KeyValuePair<string, string>> forAllBrokers,
        IEnumerable<KeyValuePair<string, string>> forThisBroker
    )
    {
        var clusterWide = FilterValidDynamic(forAllBrokers);
        var perBroker = FilterValidDynamic(forThisBroker);
        var ignoredConflicts = new List<ConfigConflict>();
        foreach (var (name, value) in forAllBrokers.Concat(forThisBroker))
        {
            if (StoredConfigCheck.CheckSecuritySetting(this, name, value) is { } problem)
            {
                ignoredConflicts.Add(new ConfigConflict([name], problem));
            }
        }

        while (true)
        {
            var config = new BrokerConfig(_static, clusterWide, perBroker)
            {
                Listeners = Listeners,
                HttpListen = HttpListen,
                Controllers = Controllers,
                IgnoredConflicts = ignoredConflicts,
            };

            // Only a configuration under review has conflicts among its static settings.
            if (
                ConfigRelations
                    .Find(config)
                    .FirstOrDefault(found => found.Keys.Any(key => clusterWide.ContainsKey(key) || perBroker.ContainsKey(key)))
                is not { } conflict
            )
            {
                return config;
            }

            ignoredConflicts.Add(conflict);
            foreach (var key in conflict.Keys)
            {
                clusterWide.Remove(key);
                perBroker.Remove(key);
            }
        }
    }

    /// <summary>Returns a copy that contains the bound ports, so that DescribeConfigs reports the actual addresses.</summary>
    /// <param name="open">The open listeners, with their bound ports.</param>
    internal BrokerConfig WithBoundPorts(IReadOnlyList<ListenerConfig> open)
    {
        var settings = new Dictionary<string, ConfigSetting>(_static, StringComparer.Ordinal);
        foreach (var key in (ReadOnlySpan<string>)["listeners", "advertised.listeners"])
        {
            if (settings.TryGetValue(key, out var setting))
            {
                settings[key] = setting with { Value = ListenerReader.WithPorts(setting.Value, key != "listeners", Listeners, open) };
            }
        }

        if (
            open.FirstOrDefault(listener => listener.IsController) is { } controller
            && (controller.CanUseAnyPort || !settings.ContainsKey(QuorumServers.Key))
        )
        {
            settings[QuorumServers.Key] = new ConfigSetting(
                QuorumServers.Key,
                controller.Advertised.ToString(),
                settings.GetValueOrDefault(QuorumServers.Key)?.Origin ?? SingleNodeProfile.Origin
            );
        }

        return new BrokerConfig(settings, _dynamicDefault, _dynamic)
        {
            Listeners = Listeners,
            HttpListen = HttpListen,
            Controllers = Controllers,
            IgnoredConflicts = IgnoredConflicts,
            NewClusterId = NewClusterId,
            BootstrapUsers = BootstrapUsers,
        };
    }

    /// <summary>Returns a copy with additional users for cluster bootstrap. See <see cref="BootstrapUser"/>.</summary>
    public BrokerConfig WithBootstrapUsers(IEnumerable<MetadataRecord> users) =>
        new(_static, _dynamicDefault, _dynamic)
        {
            Listeners = Listeners,
            HttpListen = HttpListen,
            Controllers = Controllers,
            IgnoredConflicts = IgnoredConflicts,
            NewClusterId = NewClusterId,
            BootstrapUsers = [.. BootstrapUsers, .. users],
        };

    /// <summary>Returns a copy with controller addresses that do not come from a configuration key.</summary>
    internal BrokerConfig WithControllers(IReadOnlyList<HostAndPort> controllers) =>
        new(_static, _dynamicDefault, _dynamic)
        {
            Listeners = Listeners,
            HttpListen = HttpListen,
            Controllers = controllers,
            IgnoredConflicts = IgnoredConflicts,
            NewClusterId = NewClusterId,
            BootstrapUsers = BootstrapUsers,
        };

    /// <summary>Returns the configuration of a topic with the given overrides. Invalid overrides are ignored.</summary>
    public TopicConfig GetTopicConfig(IEnumerable<KeyValuePair<string, string>> overrides)
    {
        var valid = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in overrides)
        {
            if (ConfigTable.FindTopicKey(name) is { } key && ConfigRules.Validate(key, value) is null)
            {
                valid[name] = value.Trim();
            }
        }

        // A Kafka controller does not enforce the locked values, so the stored ones may differ.
        if (valid.ContainsKey(ScheduleSettings.TargetKey))
        {
            foreach (var (name, value) in ScheduleSettings.LockedValues)
            {
                valid[name] = value;
            }
        }

        return valid.Count == 0 ? TopicDefaults : new TopicConfig(this, valid);
    }

    /// <summary>Returns the effective value of a key, or null if it has none. The key must be declared in the table.</summary>
    public string? Text(string name)
    {
        var value = Find(name);
        if (value is null)
        {
            var isKnown = ConfigTable.Broker.TryFind(name, out var key);
            Check.That(isKnown);
            value = key!.Default;
        }

        return value;
    }

    /// <summary>Returns the value of an int or short key.</summary>
    public int Int(string name) => (int)Long(name);

    /// <summary>Returns the value of an int or long key.</summary>
    public long Long(string name) => LongOrNull(name) ?? throw new InvalidOperationException($"{name} has no value");

    /// <summary>Returns the value of an int or long key, or null if it has none.</summary>
    public long? LongOrNull(string name) =>
        Text(name) is { } text ? long.Parse(text.AsSpan().Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns the value of an int or long key, or null if the key is not explicitly set.</summary>
    internal long? LongIfSet(string name) => Find(name) is null ? null : Long(name);

    /// <summary>Returns the value of a double key.</summary>
    public double Double(string name) => double.Parse(Text(name)!, NumberStyles.Float, CultureInfo.InvariantCulture);

    /// <summary>Returns the value of a boolean key.</summary>
    public bool Boolean(string name) => Text(name).AsSpan().Trim().Equals("true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the items of a list key.</summary>
    public string[] Items(string name) => ConfigRules.Items(Text(name) ?? "");

    /// <summary>Returns the explicitly set value with the highest precedence, or null if only the default applies.</summary>
    internal string? Find(string name) =>
        _dynamic.TryGetValue(name, out var value) || _dynamicDefault.TryGetValue(name, out value) ? value
        : _static.TryGetValue(name, out var setting) ? setting.Value
        : null;

    /// <summary>Returns where a key was set at startup, for error messages.</summary>
    internal string GetOrigin(string name) => _static.TryGetValue(name, out var setting) ? setting.Origin : "the defaults";

    /// <summary>Throws an error that prevents the startup. Under a <see cref="ConfigReview"/>, records it and returns instead.</summary>
    internal void Reject(StartupException error) => (_review ?? throw error).Errors.Add(error);

    /// <summary>Runs one step of the startup validation. Under a review, records its error and returns the default value.</summary>
    internal T? Attempt<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (StartupException error) when (_review is not null)
        {
            _review.Errors.Add(error);
            return default;
        }
    }

    private static Dictionary<string, string> FilterValidDynamic(IEnumerable<KeyValuePair<string, string>> values)
    {
        var valid = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in values)
        {
            if (DynamicKeys.Find(name) is { Update: not ConfigUpdate.ReadOnly } key && ConfigRules.Validate(key, value) is null)
            {
                valid[name] = value.Trim();
            }
        }

        return valid;
    }

    private void Reject(IEnumerable<ConfigConflict> conflicts)
    {
        foreach (var conflict in conflicts)
        {
            var key = Array.Find(conflict.Keys, _static.ContainsKey) ?? conflict.Keys[0];
            Reject(new StartupException($"{GetOrigin(key)}: {conflict.Message}"));
        }
    }
}
