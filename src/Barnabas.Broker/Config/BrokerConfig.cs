using System.Globalization;
using System.Net;
using Barnabas.Base;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Config;

/// <summary>
/// The configuration of this node in force: what was set at run time for this broker, over what was set for all brokers, over what was set
/// at start, over the defaults. Immutable, for any thread; a change makes a new one, which is published with one write.
/// </summary>
public sealed class BrokerConfig
{
    /// <summary>The key that opens listeners without authentication to other machines.</summary>
    public const string AllowPublicKey = "barnabas.insecure.allow.public";

    private static readonly Dictionary<string, string> Nothing = [];

    private readonly Dictionary<string, ConfigSetting> _static;
    private readonly Dictionary<string, string> _dynamicDefault;
    private readonly Dictionary<string, string> _dynamic;

    /// <summary>A configuration at start, from settings that were checked one by one.</summary>
    /// <exception cref="StartupException">Settings contradict each other, or ask for what this version cannot do.</exception>
    internal BrokerConfig(Dictionary<string, ConfigSetting> settings)
        : this(settings, Nothing, Nothing)
    {
        Refuse(ConfigRelations.FindAtStart(this));
        Listeners = ListenerReader.Read(this, HostNames.System);
        Refuse(ClientCertificates.Find(this));
        LoginReader.CheckPlaces(this);
        HttpListen = ListenerReader.ReadHttp(this, HostNames.System);
        Controllers = QuorumServers.Others(this, HostNames.System);
    }

    private BrokerConfig(
        Dictionary<string, ConfigSetting> settings, Dictionary<string, string> dynamicDefault, Dictionary<string, string> dynamic)
    {
        _static = settings;
        _dynamicDefault = dynamicDefault;
        _dynamic = dynamic;
        NodeId = Int("node.id");
        HasController = Array.IndexOf(Items("process.roles"), "controller") >= 0;
        HasBroker = Array.IndexOf(Items("process.roles"), "broker") >= 0;
        LogDirs = Items("log.dirs") is { Length: > 0 } several ? several : Items("log.dir");
        LogDirs = [.. LogDirs.Select(DirectoryPath.Of).Distinct()];
        MetadataLogDir = Text("metadata.log.dir") is { Length: > 0 } own ? DirectoryPath.Of(own) : LogDirs[0];
        AllowPublic = Boolean(AllowPublicKey);
        ChecksRecords = Text("barnabas.produce.check") == "records";
        Network = new NetworkConfig(this);
        Groups = new GroupsConfig(this);
        Quorum = new QuorumConfig(this);
        Logs = new LogsConfig(this);
        Transactions = new TransactionsConfig(this);
        TopicDefaults = new TopicConfig(this, Nothing);
        Access = new AccessConfig(this);
        Tokens = LoginReader.TokensOf(this);
    }

    /// <summary>The id of this node.</summary>
    public int NodeId { get; }

    /// <summary>True for a node that has a controller of its own.</summary>
    public bool HasController { get; }

    /// <summary>True for a node that has partitions and serves clients; false for a controller alone.</summary>
    public bool HasBroker { get; }

    /// <summary>Where the controllers of other nodes listen; none for a node that has the only one.</summary>
    public IReadOnlyList<HostAndPort> Controllers { get; private init; } = [];

    /// <summary>False for a node that has the only controller.</summary>
    public bool HasPeers => Controllers.Count > 0;

    /// <summary>The data directories, as full paths; at least one.</summary>
    public string[] LogDirs { get; }

    /// <summary>The directory of the metadata log, as a full path.</summary>
    public string MetadataLogDir { get; }

    /// <summary>The id that a new cluster gets; null draws one. It is of no account for a directory that has an id.</summary>
    public string? NewClusterId { get; init; }

    /// <summary>The passwords that a new cluster begins with; they are of no account for a directory that has data.</summary>
    public IReadOnlyList<MetadataRecord> FirstUsers { get; private init; } = [];

    /// <summary>The endpoints to open, in the order of the key.</summary>
    public IReadOnlyList<ListenerConfig> Listeners { get; private init; } = [];

    /// <summary>Where health and metrics are served over HTTP; null for nowhere, port 0 for a free one.</summary>
    public IPEndPoint? HttpListen { get; private init; }

    /// <summary>True for a log directory that takes no new partitions: <c>cordoned.log.dirs</c> names it, or all of them.</summary>
    public bool IsCordoned(string directory) =>
        Array.Exists(Items("cordoned.log.dirs"), item => item == "*" || DirectoryPath.Of(item) == directory);

    /// <summary>Why these directories cannot be cordoned; null when they can.</summary>
    internal string? CordonProblem(string[] items)
    {
        if (items.Contains("*"))
        {
            return items.Length == 1 ? null : "When cordoned.log.dirs is set to *, it must not contain other values";
        }

        var missing = Array.FindAll(items, item => !LogDirs.Contains(DirectoryPath.Of(item)));
        return missing.Length == 0 ? null
            : $"All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : {string.Join(", ", missing)}";
    }

    /// <summary>What was set at run time and is not in force, because it contradicts the rest.</summary>
    internal IReadOnlyList<Contradiction> PassedOver { get; private init; } = [];

    /// <summary>True when listeners without authentication may be open to other machines.</summary>
    public bool AllowPublic { get; }

    /// <summary>True when compressed batches are opened on the way in; false when their header is trusted after its check.</summary>
    public bool ChecksRecords { get; }

    /// <summary>Connections and requests.</summary>
    public NetworkConfig Network { get; }

    /// <summary>Group coordinators and committed offsets.</summary>
    public GroupsConfig Groups { get; }

    /// <summary>The quorum, its log and the heartbeats to it.</summary>
    public QuorumConfig Quorum { get; }

    /// <summary>Partitions on disk, beyond what topics decide.</summary>
    public LogsConfig Logs { get; }

    /// <summary>Transactions and producers.</summary>
    public TransactionsConfig Transactions { get; }

    /// <summary>Who may do what.</summary>
    public AccessConfig Access { get; }

    /// <summary>How delegation tokens are made; null where there are none.</summary>
    public TokenSettings? Tokens { get; }

    /// <summary>The configuration of a topic that sets nothing itself.</summary>
    public TopicConfig TopicDefaults { get; }

    /// <summary>The keys that were set at start and what for, without defaults.</summary>
    public IReadOnlyDictionary<string, ConfigSetting> Static => _static;

    /// <summary>The keys that were set at run time for all brokers.</summary>
    public IReadOnlyDictionary<string, string> DynamicDefault => _dynamicDefault;

    /// <summary>The keys that were set at run time for this broker.</summary>
    public IReadOnlyDictionary<string, string> Dynamic => _dynamic;

    /// <summary>A configuration from single keys over the profile of a single node, as an embedded broker uses it.</summary>
    /// <exception cref="StartupException">A key is unknown, a value invalid, or they contradict each other.</exception>
    public static BrokerConfig Of(params IEnumerable<KeyValuePair<string, string>> settings) =>
        ConfigLoader.Load(new ConfigInputs { Flags = settings, IsStrict = true });

    /// <summary>
    /// The same start with other values set at run time. Values that are invalid, may not change at run time or contradict others are
    /// passed over.
    /// </summary>
    public BrokerConfig WithDynamic(
        IEnumerable<KeyValuePair<string, string>> forAllBrokers, IEnumerable<KeyValuePair<string, string>> forThisBroker)
    {
        var (all, own) = (Usable(forAllBrokers), Usable(forThisBroker));
        var passedOver = new List<Contradiction>();
        foreach (var (name, value) in forAllBrokers.Concat(forThisBroker))
        {
            if (StoredConfigCheck.UnappliedProtection(this, name, value) is { } problem)
            {
                passedOver.Add(new Contradiction([name], problem));
            }
        }

        while (true)
        {
            var config = new BrokerConfig(_static, all, own) { Listeners = Listeners, HttpListen = HttpListen, Controllers = Controllers, PassedOver = passedOver };
            if (ConfigRelations.Find(config) is not { } contradiction)
            {
                return config;
            }

            // What was set at start holds together, so each contradiction has a part that was set at run time.
            passedOver.Add(contradiction);
            var removed = 0;
            foreach (var key in contradiction.Keys)
            {
                removed += (all.Remove(key) ? 1 : 0) + (own.Remove(key) ? 1 : 0);
            }

            Check.That(removed > 0);
        }
    }

    /// <summary>The same start with the ports that were bound, so that what is shown is what is so.</summary>
    /// <param name="open">The listeners that are open, with their real ports.</param>
    internal BrokerConfig Bound(IReadOnlyList<ListenerConfig> open)
    {
        var settings = new Dictionary<string, ConfigSetting>(_static, StringComparer.Ordinal);
        foreach (var key in (ReadOnlySpan<string>)["listeners", "advertised.listeners"])
        {
            if (settings.TryGetValue(key, out var setting))
            {
                settings[key] = setting with { Value = ListenerReader.WithPorts(setting.Value, key != "listeners", Listeners, open) };
            }
        }

        if (open.FirstOrDefault(listener => listener.IsController) is { } controller
            && (controller.IsPortFree || !settings.ContainsKey(QuorumServers.Key)))
        {
            settings[QuorumServers.Key] = new ConfigSetting(QuorumServers.Key, controller.Advertised.ToString(),
                settings.GetValueOrDefault(QuorumServers.Key)?.Origin ?? SingleNodeProfile.Origin);
        }

        return new BrokerConfig(settings, _dynamicDefault, _dynamic)
        {
            Listeners = Listeners, HttpListen = HttpListen, Controllers = Controllers, PassedOver = PassedOver, NewClusterId = NewClusterId,
            FirstUsers = FirstUsers,
        };
    }

    /// <summary>The same start with users, if it is the first one of its cluster: see <see cref="FirstUser"/>.</summary>
    public BrokerConfig BeginningWith(IEnumerable<MetadataRecord> users) => new(_static, _dynamicDefault, _dynamic)
    {
        Listeners = Listeners, HttpListen = HttpListen, Controllers = Controllers, PassedOver = PassedOver, NewClusterId = NewClusterId,
        FirstUsers = [.. FirstUsers, .. users],
    };

    /// <summary>The same start beside other controllers, which no key names.</summary>
    internal BrokerConfig Beside(IReadOnlyList<HostAndPort> controllers) => new(_static, _dynamicDefault, _dynamic)
    {
        Listeners = Listeners, HttpListen = HttpListen, Controllers = controllers, PassedOver = PassedOver, NewClusterId = NewClusterId,
        FirstUsers = FirstUsers,
    };

    /// <summary>The configuration of a topic with these values set for it. Invalid values are passed over.</summary>
    public TopicConfig Topic(IEnumerable<KeyValuePair<string, string>> overrides)
    {
        var usable = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in overrides)
        {
            if (ConfigTable.Topic.TryFind(name, out var key) && ConfigRules.Problem(key, value) is null)
            {
                usable[name] = value.Trim();
            }
        }

        return usable.Count == 0 ? TopicDefaults : new TopicConfig(this, usable);
    }

    /// <summary>The value of a key as text; null for none. The key has to be in the table.</summary>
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

    /// <summary>The value of a key of type int or short.</summary>
    public int Int(string name) => (int)Long(name);

    /// <summary>The value of a key of type int or long.</summary>
    public long Long(string name) => LongOrNull(name) ?? throw new InvalidOperationException($"{name} has no value");

    /// <summary>The value of a key of type int or long that may have none.</summary>
    public long? LongOrNull(string name) =>
        Text(name) is { } text ? long.Parse(text.AsSpan().Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) : null;

    /// <summary>The value of a key of type int or long; null if only its default applies.</summary>
    internal long? LongIfSet(string name) => Find(name) is null ? null : Long(name);

    /// <summary>The value of a key of type double.</summary>
    public double Double(string name) => double.Parse(Text(name)!, NumberStyles.Float, CultureInfo.InvariantCulture);

    /// <summary>The value of a key of type boolean.</summary>
    public bool Boolean(string name) => Text(name).AsSpan().Trim().Equals("true", StringComparison.OrdinalIgnoreCase);

    /// <summary>The items of a key of type list.</summary>
    public string[] Items(string name) => ConfigRules.Items(Text(name) ?? "");

    /// <summary>The value that somebody set, the nearest first; null when only the default is there.</summary>
    internal string? Find(string name) =>
        _dynamic.TryGetValue(name, out var value) || _dynamicDefault.TryGetValue(name, out value) ? value
        : _static.TryGetValue(name, out var setting) ? setting.Value : null;

    /// <summary>Where the value of a key was set at start, for messages.</summary>
    internal string OriginOf(string name) => _static.TryGetValue(name, out var setting) ? setting.Origin : "the defaults";

    private static Dictionary<string, string> Usable(IEnumerable<KeyValuePair<string, string>> values)
    {
        var usable = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in values)
        {
            if (ConfigLoader.Find(name) is { Update: not ConfigUpdate.ReadOnly } key && ConfigRules.Problem(key, value) is null)
            {
                usable[name] = value.Trim();
            }
        }

        return usable;
    }

    private void Refuse(Contradiction? found)
    {
        if (found is { } contradiction)
        {
            var place = Array.Find(contradiction.Keys, _static.ContainsKey) ?? contradiction.Keys[0];
            throw new StartupException($"{OriginOf(place)}: {contradiction.Text}");
        }
    }
}
