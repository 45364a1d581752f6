using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Budgets;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Network;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Node;

/// <summary>
/// The listeners of a node. They are bound first, so that a port conflict is reported before anything is written, and accept clients last.
/// Controller listeners have a dedicated network on the control thread, so that votes and heartbeats are read however busy the other
/// listeners are. Owned by the caller that starts and stops the node.
/// </summary>
internal sealed class NodeListeners
{
    private readonly BrokerConfig _config;
    private readonly OperatorLog _log;
    private readonly SaslManager? _sasl;
    private readonly TlsManager? _tls;
    private readonly NetworkServer _clients;
    private readonly NetworkServer? _controller;
    private readonly List<(ListenerConfig Config, Listener Open)> _listeners = [];

    /// <summary>Creates the networks without binding a listener.</summary>
    public NodeListeners(
        BrokerConfig config,
        (ITransport Brokers, ITransport Controllers) transports,
        INodeThreads threads,
        IClock clock,
        bool opensController,
        OperatorLog log,
        ContainedFailures failures,
        TlsManager? tls = null,
        SaslManager? sasl = null,
        long memoryBytes = 0
    )
    {
        _config = config;
        _log = log;
        _tls = tls;
        _sasl = sasl;
        Loops = threads.Io.Select((host, index) => new Loop($"network-{index}", host, clock) { Failures = failures }).ToArray();
        var networkLog = new NetworkLog(
            (subject, exception) => failures.Report(FailureKind.Request, subject, exception),
            message => log.Debug("network", message),
            warning => log.Warn("network", warning)
        );
        Quotas = new ClientQuotas(
            QuotaWindow.FromConfig(config),
            QuotaWindow.FromConfig(config, "controller."),
            BrokerBudgets.GetQuotaBytes(config, memoryBytes)
        );
        _clients = new NetworkServer(transports.Brokers, Loops, config.Network.Limits, networkLog) { Quotas = Quotas };
        if (opensController && config.Listeners.Any(l => l.IsController))
        {
            var loop = new Loop("network-control", threads.Control, clock) { Failures = failures };
            _controller = new NetworkServer(transports.Controllers, [loop], config.Network.Limits, networkLog);
        }

        Totals = _controller is null ? new NetworkTotals(_clients) : new NetworkTotals(_clients, _controller);
    }

    /// <summary>The network of the broker listeners.</summary>
    public NetworkServer Clients => _clients;

    /// <summary>The loops of the client connections.</summary>
    public Loop[] Loops { get; }

    /// <summary>The handlers of the broker listeners; filled before <see cref="Open"/>.</summary>
    public HandlerTable BrokerApis { get; } = new(ApiListeners.Broker);

    /// <summary>The handlers of the controller listeners; filled before <see cref="OpenController"/>.</summary>
    public HandlerTable ControllerApis { get; } = new(ApiListeners.Controller);

    public ClientQuotas Quotas { get; }

    public NetworkTotals Totals { get; }

    /// <summary>The bound listeners, with their actual ports.</summary>
    public IReadOnlyList<ListenerConfig> BoundListeners =>
        [
            .. _listeners.Select(l =>
                l.Config with
                {
                    Bind = new IPEndPoint(l.Config.Bind.Address, l.Open.EndPoint.Port),
                    Advertised = GetAdvertisedAddress(l.Config, l.Open),
                }
            ),
        ];

    /// <summary>The advertised addresses of the broker listeners.</summary>
    public IReadOnlyList<HostAndPort> ClientAddresses =>
        [.. _listeners.Where(l => !l.Config.IsController).Select(l => GetAdvertisedAddress(l.Config, l.Open))];

    /// <summary>The advertised addresses of the controller listeners.</summary>
    public IReadOnlyList<HostAndPort> ControllerAddresses =>
        [.. _listeners.Where(l => l.Config.IsController).Select(l => GetAdvertisedAddress(l.Config, l.Open))];

    /// <summary>The endpoints for the broker's registration, one per broker listener.</summary>
    public IReadOnlyList<NodeEndpoint> BrokerEndpoints =>
        [.. _listeners.Where(l => !l.Config.IsController).Select(l => ToEndpoint(l.Config, GetAdvertisedAddress(l.Config, l.Open)))];

    /// <summary>The endpoints for the controller's registration.</summary>
    public IReadOnlyList<NodeEndpoint> ControllerEndpoints =>
        [.. _listeners.Where(l => l.Config.IsController).Select(l => ToEndpoint(l.Config, GetAdvertisedAddress(l.Config, l.Open)))];

    /// <inheritdoc cref="GetVoterEndpoints"/>
    public ImmutableArray<VoterEndpoint> VoterEndpoints => GetVoterEndpoints(_config, ControllerEndpoints);

    /// <summary>
    /// Returns a voter's endpoints, starting with the listener that it uses to reach other controllers. An embedded broker without a
    /// controller listener reports the address that it would have.
    /// </summary>
    public static ImmutableArray<VoterEndpoint> GetVoterEndpoints(BrokerConfig config, IReadOnlyList<NodeEndpoint> bound)
    {
        var first = ListenerReader.GetControllerListener(config).Name;
        var controllers =
            bound.Count > 0
                ? bound
                :
                [
                    .. config
                        .Listeners.Where(l => l.IsController)
                        .Select(l => ToEndpoint(l, l.Advertised))
                        .DefaultIfEmpty(new(first, "localhost", 9093, 0)),
                ];
        return
        [
            .. controllers
                .OrderBy(endpoint => endpoint.Name != first)
                .Select(endpoint => new VoterEndpoint(endpoint.Name, endpoint.Host, endpoint.Port)),
        ];
    }

    /// <summary>Binds every listener. Connections wait until <see cref="OpenController"/> and <see cref="Open"/>.</summary>
    /// <exception cref="StartupException">The controller's port is in use.</exception>
    /// <exception cref="IOException">Another address cannot be bound.</exception>
    public void Bind()
    {
        foreach (var listener in _config.Listeners.Where(l => _controller is not null || !l.IsController))
        {
            var bound = listener.IsController
                ? ListenForController(_controller!, listener)
                : _clients.Listen(listener.Name, listener.Bind, BrokerApis, paused: true, _tls?.Find(listener));
            bound.Sasl = _sasl?.Find(listener);
            _listeners.Add((listener, bound));
        }
    }

    /// <summary>Starts accepting connections on the controller listeners.</summary>
    public void OpenController() => _controller?.Resume();

    /// <summary>Starts accepting connections on the broker listeners.</summary>
    public void Open() => _clients.Resume();

    /// <summary>Applies new connection limits.</summary>
    public void UpdateLimits(NetworkLimits limits)
    {
        _clients.UpdateLimits(limits);
        _controller?.UpdateLimits(limits);
    }

    /// <summary>Applies the current SASL settings to new connections. Open connections are not affected.</summary>
    public void UpdateSasl()
    {
        foreach (var (config, bound) in _listeners)
        {
            bound.Sasl = _sasl?.Find(config);
        }
    }

    /// <summary>
    /// Stops accepting, completes the requests in flight and closes the connections. <paramref name="stopped"/> then runs on one of the
    /// loops.
    /// </summary>
    public void Stop(Action stopped) =>
        AsyncSteps.RunConcurrently(_controller is null ? [_clients.Stop] : [_clients.Stop, _controller.Stop], stopped);

    /// <summary>Stops waiting for clients during a shutdown. Any thread may call it.</summary>
    public void AbortConnections()
    {
        _clients.AbortConnections();
        _controller?.AbortConnections();
    }

    private static NodeEndpoint ToEndpoint(ListenerConfig listener, HostAndPort address) =>
        new(listener.Name, address.Host, (ushort)address.Port, (short)listener.Protocol);

    private static HostAndPort GetAdvertisedAddress(ListenerConfig listener, Listener bound) =>
        listener.Advertised.Port == 0 || (listener.CanUseAnyPort && listener.Advertised.Port == listener.Bind.Port)
            ? listener.Advertised with
            {
                Port = bound.EndPoint.Port,
            }
            : listener.Advertised;

    private Listener ListenForController(NetworkServer network, ListenerConfig listener)
    {
        try
        {
            return network.Listen(listener.Name, listener.Bind, ControllerApis, paused: true, _tls?.Find(listener));
        }
        catch (IOException exception)
            when (exception.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
        {
            if (!listener.CanUseAnyPort)
            {
                throw new StartupException(
                    $"the controller cannot listen on {listener.Bind}: the port is in use; stop the process that "
                        + $"uses it, or give {listener.Name} another port in listeners",
                    exception
                );
            }

            // The operator did not choose this port and clients never use it, so any free port will do.
            var bound = network.Listen(
                listener.Name,
                new IPEndPoint(listener.Bind.Address, 0),
                ControllerApis,
                paused: true,
                _tls?.Find(listener)
            );
            _log.Info("network", $"port {listener.Bind.Port} is in use; the controller listens on {bound.EndPoint.Port}");
            return bound;
        }
    }
}
