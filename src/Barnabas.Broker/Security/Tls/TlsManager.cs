using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// A node's TLS keys and certificates, for its listeners and its connections to other nodes. They are loaded at startup, and checked for
/// changes every minute and when the configuration changes. Owned by a dedicated loop that may block; any thread may use the objects that
/// it returns.
/// </summary>
internal sealed class TlsManager
{
    /// <summary>
    /// The interval between checks for changed files. Files are polled and compared by content, because a file watcher would miss the
    /// symbolic links that Kubernetes swaps.
    /// </summary>
    private const long ReloadIntervalMs = 60_000;

    private readonly Loop _loop;
    private readonly LoopTimer _timer;
    private readonly OperatorLog _log;
    private readonly List<TlsSource> _sources = [];
    private readonly Dictionary<string, ListenerTls> _listeners = [];
    private readonly HandshakeFailureLog _handshakeFailures;
    private readonly TlsSource? _toBrokers,
        _toControllers;
    private BrokerConfig _config;

    private TlsManager(
        BrokerConfig config,
        PeerListener brokers,
        PeerListener controllers,
        ILoopHost background,
        IClock clock,
        OperatorLog log
    )
    {
        _config = config;
        _log = log;
        _loop = new Loop("tls", background, clock);
        _timer = new LoopTimer(_loop, Reload);
        _handshakeFailures = new HandshakeFailureLog(new NetworkLog(Warning: message => log.Warn("tls", message)));
        var now = DateTimeOffset.FromUnixTimeMilliseconds(clock.WallMs);
        foreach (var listener in config.Listeners.Where(listener => listener.UsesTls))
        {
            var source = Open(
                $"listener {listener.Name}",
                listener.Advertised.Host,
                settings => TlsSettings.ForListener(settings, listener),
                now
            );
            var mapping =
                listener.Protocol == SecurityProtocol.Ssl
                    ? config.Attempt(() => PrincipalMapping.ForListener(config, listener.Name))
                    : null;
            _listeners.Add(listener.Name, new ListenerTls(source, mapping, CaUsage));
        }

        _toBrokers = OpenClientSource(brokers, now);
        _toControllers = controllers == brokers ? _toBrokers : OpenClientSource(controllers, now);
        log.Info("tls", $"using {OpenSsl.Version} for TLS");
        _loop.Post(new ActionTask(() => _timer.Set(ReloadIntervalMs)));
    }

    /// <summary>Tracks which CAs the peers' certificates use.</summary>
    public CaUsageTracker CaUsage { get; } = new();

    /// <summary>Loads the keys and certificates. Returns null if the node does not use TLS. Blocks.</summary>
    /// <exception cref="StartupException">A file is missing or unreadable, or a key does not match its certificate.</exception>
    public static TlsManager? Open(BrokerConfig config, ILoopHost background, IClock clock, OperatorLog log)
    {
        var brokers = ListenerReader.GetInterBrokerListener(config);
        var controllers = ListenerReader.GetControllerListener(config);
        if (!brokers.UsesTls && !controllers.UsesTls && !config.Listeners.Any(listener => listener.UsesTls))
        {
            return null;
        }

        return OpenSsl.LoadError is { } problem
            ? throw new StartupException(problem)
            : new TlsManager(config, brokers, controllers, background, clock, log);
    }

    /// <summary>Returns a listener's TLS settings, or null for plaintext.</summary>
    public ListenerTls? Find(ListenerConfig listener) => _listeners.GetValueOrDefault(listener.Name);

    /// <summary>Returns when each certificate that the node presents stops being valid. Any thread may call it.</summary>
    public IEnumerable<(string Use, DateTimeOffset Expiry)> GetExpiries() =>
        ListValidities().GroupBy(each => each.Use, (use, chain) => (use, chain.Min(each => each.Expiry)));

    /// <summary>Returns the validity period of each certificate in the node's chains. Any thread may call it.</summary>
    public IEnumerable<(string Use, DateTimeOffset Start, DateTimeOffset Expiry)> ListValidities() =>
        _sources.SelectMany(source => source.ListValidities(), (source, each) => (source.Description, each.Start, each.Expiry));

    /// <summary>Wraps the transport for connections to brokers.</summary>
    public ITransport ToBrokers(ITransport transport) => Wrap(transport, _toBrokers);

    /// <summary>Wraps the transport for connections to controllers.</summary>
    public ITransport ToControllers(ITransport transport) => Wrap(transport, _toControllers);

    /// <summary>Returns the principal that other brokers derive from this node's certificate.</summary>
    public Principal GetInterBrokerPrincipal(PeerListener brokers) => GetPrincipal(brokers, _toBrokers);

    /// <summary>Returns the principal that controllers derive from this node's certificate.</summary>
    public Principal GetControllerPrincipal(PeerListener controllers) => GetPrincipal(controllers, _toControllers);

    /// <summary>
    /// Applies a configuration change. Settings whose files are unusable keep their previous value. Any thread may call it.
    /// </summary>
    public void Reconfigure(BrokerConfig config) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _config = config;
                Reload();
            })
        );

    /// <summary>
    /// Validates a configuration without applying it. The callback receives the first problem, or null, on this object's loop. Any thread
    /// may call it.
    /// </summary>
    public void Validate(BrokerConfig config, Action<string?> done) =>
        _loop.Post(
            new ActionTask(() => done(_sources.Select(source => source.Validate(config)).FirstOrDefault(problem => problem is not null)))
        );

    /// <summary>Stops checking for changes. Any thread may call it.</summary>
    public void Stop() => _loop.Post(new ActionTask(_timer.Cancel));

    private ITransport Wrap(ITransport transport, TlsSource? source) =>
        source is null
            ? transport
            : new TlsTransport(
                transport,
                () => source.Context,
                CaUsage,
                (host, endPoint, cause, nowUs) =>
                    _handshakeFailures.Add($"connection to {host}:{endPoint.Port}", endPoint.Address, cause, nowUs)
            );

    // This assumes that the peers use the same principal mapping rules as this node.
    private Principal GetPrincipal(PeerListener peers, TlsSource? source)
    {
        if (source is null || ClientCertificates.GetMode(_config, peers.Name, peers.Protocol) == ClientAuthMode.None)
        {
            return Principal.Anonymous;
        }

        try
        {
            return source.LocalCertificate is { } certificate
                ? new Principal(
                    Principal.UserType,
                    PrincipalMapping.ForListener(_config, peers.Name).GetPrincipalName(SubjectName.FromCertificate(certificate))
                )
                : Principal.Anonymous;
        }
        catch (PrincipalMappingException exception)
        {
            _log.Warn("tls", $"connections to {peers.Name}: other nodes will reject this node's certificate: {exception.Message}");
            return Principal.Anonymous;
        }
    }

    private TlsSource? OpenClientSource(PeerListener peers, DateTimeOffset now) =>
        !peers.UsesTls
            ? null
            : Open($"connections to {peers.Name}", null, settings => TlsSettings.ForPeerConnections(settings, peers.Name), now);

    private TlsSource Open(string description, string? host, Func<BrokerConfig, TlsSettings> getSettings, DateTimeOffset now)
    {
        var source = new TlsSource(description, host, getSettings, _log);
        source.Open(_config, now);
        _sources.Add(source);
        return source;
    }

    private void Reload()
    {
        foreach (var source in _sources)
        {
            source.Reload(_config, DateTimeOffset.FromUnixTimeMilliseconds(_loop.NowWallMs));
        }

        _timer.Set(ReloadIntervalMs);
    }
}
