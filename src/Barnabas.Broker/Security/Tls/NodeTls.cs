using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// A node's TLS keys and certificates, for its listeners and its connections to other nodes. They are loaded at startup, and checked for
/// changes every minute and when the configuration changes. Owned by a dedicated loop that may block; any thread may use the objects that
/// it returns.
/// </summary>
internal sealed class NodeTls
{
    /// <summary>
    /// Files are polled and compared by content, because a file watcher would miss the symbolic links that Kubernetes swaps.
    /// </summary>
    private const long LookMs = 60_000;

    private readonly Loop _loop;
    private readonly LoopTimer _timer;
    private readonly OperatorLog _log;
    private readonly List<TlsSource> _sources = [];
    private readonly Dictionary<string, ListenerTls> _listeners = [];
    private readonly UngreetedPeers _peers;
    private readonly TlsSource? _toBrokers, _toControllers;
    private BrokerConfig _config;

    private NodeTls(BrokerConfig config, PeerListener brokers, PeerListener controllers, INodeThreads threads, IClock clock, OperatorLog log)
    {
        (_config, _log) = (config, log);
        _loop = new Loop("tls", threads.Background, clock);
        _timer = new LoopTimer(_loop, Look);
        _peers = new UngreetedPeers(new NetworkLog(Warning: text => log.Warn("tls", text)));
        var now = DateTimeOffset.FromUnixTimeMilliseconds(clock.WallMs);
        foreach (var listener in config.Listeners.Where(listener => listener.UsesTls))
        {
            var source = Open($"listener {listener.Name}", listener.Advertised.Host, settings => TlsSettings.OfListener(settings, listener), now);
            _listeners.Add(listener.Name, new ListenerTls(source, listener.Protocol == SecurityProtocol.Ssl ? PrincipalMapping.Of(config, listener.Name) : null, Uses));
        }

        _toBrokers = LinksTo(brokers, now);
        _toControllers = controllers == brokers ? _toBrokers : LinksTo(controllers, now);
        log.Info("tls", $"using {OpenSsl.Version} for TLS");
        _loop.Post(new ActionTask(() => _timer.Set(LookMs)));
    }

    /// <summary>Tracks which CAs the peers' certificates use.</summary>
    public AuthorityUses Uses { get; } = new();

    /// <summary>Loads the keys and certificates. Returns null if the node does not use TLS. Blocks.</summary>
    /// <exception cref="StartupException">A file is missing or unreadable, or a key does not match its certificate.</exception>
    public static NodeTls? Open(BrokerConfig config, INodeThreads threads, IClock clock, OperatorLog log)
    {
        var (brokers, controllers) = (ListenerReader.ToBrokers(config), ListenerReader.ToControllers(config));
        if (!brokers.UsesTls && !controllers.UsesTls && !config.Listeners.Any(listener => listener.UsesTls))
        {
            return null;
        }

        return OpenSsl.Problem is { } problem
            ? throw new StartupException(problem) : new NodeTls(config, brokers, controllers, threads, clock, log);
    }

    /// <summary>Returns a listener's TLS settings, or null for plaintext.</summary>
    public ListenerTls? Of(ListenerConfig listener) => _listeners.GetValueOrDefault(listener.Name);

    /// <summary>Wraps the transport for connections to brokers.</summary>
    public IWire ToBrokers(IWire wire) => Protect(wire, _toBrokers);

    /// <summary>Wraps the transport for connections to controllers.</summary>
    public IWire ToControllers(IWire wire) => Protect(wire, _toControllers);

    /// <summary>Returns the principal that other brokers derive from this node's certificate.</summary>
    public Principal NameAtBrokers(PeerListener brokers) => NameAt(brokers, _toBrokers);

    /// <summary>Returns the principal that controllers derive from this node's certificate.</summary>
    public Principal NameAtControllers(PeerListener controllers) => NameAt(controllers, _toControllers);

    /// <summary>
    /// Applies a configuration change. Settings whose files are unusable keep their previous value. Any thread may call it.
    /// </summary>
    public void Use(BrokerConfig config) => _loop.Post(new ActionTask(() =>
    {
        _config = config;
        Look();
    }));

    /// <summary>
    /// Validates a configuration without applying it. The callback receives the first problem, or null, on this object's loop. Any thread
    /// may call it.
    /// </summary>
    public void Judge(BrokerConfig config, Action<string?> told) => _loop.Post(new ActionTask(() =>
        told(_sources.Select(source => source.ProblemOf(config)).FirstOrDefault(problem => problem is not null))));

    /// <summary>Stops checking for changes. Any thread may call it.</summary>
    public void Stop() => _loop.Post(new ActionTask(_timer.Cancel));

    private IWire Protect(IWire wire, TlsSource? source) => source is null ? wire : new TlsWire(wire, () => source.Context, Uses, (host, at, cause, nowUs) =>
        _peers.Add($"connection to {host}:{at.Port}", at.Address, cause, nowUs));

    // This assumes that the peers use the same principal mapping rules as this node.
    private Principal NameAt(PeerListener peers, TlsSource? source)
    {
        if (source is null || ClientCertificates.NeedOf(_config, peers.Name, peers.Protocol) == CertificateNeed.None)
        {
            return Principal.Anonymous;
        }

        try
        {
            return source.OwnCertificate is { } own ? new Principal(Principal.UserType, PrincipalMapping.Of(_config, peers.Name).NameOf(SubjectName.Of(own))) : Principal.Anonymous;
        }
        catch (UnnamedException fault)
        {
            _log.Warn("tls", $"connections to {peers.Name}: other nodes will reject this node's certificate: {fault.Message}");
            return Principal.Anonymous;
        }
    }

    private TlsSource? LinksTo(PeerListener peers, DateTimeOffset now) => !peers.UsesTls ? null
        : Open($"connections to {peers.Name}", null, settings => TlsSettings.OfLinks(settings, peers.Name), now);

    private TlsSource Open(string what, string? host, Func<BrokerConfig, TlsSettings> settingsOf, DateTimeOffset now)
    {
        var source = new TlsSource(what, host, settingsOf, _log);
        source.Open(_config, now);
        _sources.Add(source);
        return source;
    }

    private void Look()
    {
        foreach (var source in _sources)
        {
            source.Look(_config, DateTimeOffset.FromUnixTimeMilliseconds(_loop.NowWallMs));
        }

        _timer.Set(LookMs);
    }
}
