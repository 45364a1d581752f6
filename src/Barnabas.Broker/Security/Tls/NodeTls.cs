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
/// The keys and certificates of a node, for its listeners and for its links to others. They are read at start, and looked at again each minute and
/// when the configuration changes. Owned by its own loop, whose turns may block; what it hands out is for any thread.
/// </summary>
internal sealed class NodeTls
{
    /// <summary>Files are compared by what is in them: a watcher would miss the links that Kubernetes swaps.</summary>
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
        log.Info("tls", $"TLS by {OpenSsl.Version}");
        _loop.Post(new ActionTask(() => _timer.Set(LookMs)));
    }

    /// <summary>Who shows certificates of which authority.</summary>
    public AuthorityUses Uses { get; } = new();

    /// <summary>Reads all that the node needs; null where nothing of it uses TLS. Blocks.</summary>
    /// <exception cref="StartupException">Something is missing, cannot be read or does not belong together.</exception>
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

    /// <summary>What a listener goes by; null for plain text.</summary>
    public ListenerTls? Of(ListenerConfig listener) => _listeners.GetValueOrDefault(listener.Name);

    /// <summary>The wire on which this node connects to brokers.</summary>
    public IWire ToBrokers(IWire wire) => Protect(wire, _toBrokers);

    /// <summary>The wire on which this node connects to controllers.</summary>
    public IWire ToControllers(IWire wire) => Protect(wire, _toControllers);

    /// <summary>Who this node is to brokers that know it by its certificate.</summary>
    public Principal NameAtBrokers(PeerListener brokers) => NameAt(brokers, _toBrokers);

    /// <summary>As <see cref="NameAtBrokers"/>, to controllers.</summary>
    public Principal NameAtControllers(PeerListener controllers) => NameAt(controllers, _toControllers);

    /// <summary>Goes by another configuration from now on, as far as what it names can be used. Any thread.</summary>
    public void Use(BrokerConfig config) => _loop.Post(new ActionTask(() =>
    {
        _config = config;
        Look();
    }));

    /// <summary>Tells, on its own loop, what keeps it from using what a configuration names; null for nothing. Changes nothing. Any thread.</summary>
    public void Judge(BrokerConfig config, Action<string?> told) => _loop.Post(new ActionTask(() =>
        told(_sources.Select(source => source.ProblemOf(config)).FirstOrDefault(problem => problem is not null))));

    /// <summary>Looks no more. Any thread.</summary>
    public void Stop() => _loop.Post(new ActionTask(_timer.Cancel));

    private IWire Protect(IWire wire, TlsSource? source) => source is null ? wire : new TlsWire(wire, () => source.Context, Uses, (host, at, cause, nowUs) =>
        _peers.Add($"the link to {host}:{at.Port}", at.Address, cause, nowUs));

    // Others have the same rules, as far as this node can know.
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
            _log.Warn("tls", $"links to {peers.Name}: others will refuse this node's certificate: {fault.Message}");
            return Principal.Anonymous;
        }
    }

    private TlsSource? LinksTo(PeerListener peers, DateTimeOffset now) => !peers.UsesTls ? null
        : Open($"links to {peers.Name}", null, settings => TlsSettings.OfLinks(settings, peers.Name), now);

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
