using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Links;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Membership.Founding;
using Barnabas.Broker.Network;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Node;

/// <summary>
/// Finds out to which cluster a node without data belongs, where others have a say in that. Meanwhile a controller answers on its listener that it
/// is empty. Used by whoever starts and stops the node.
/// </summary>
/// <param name="config">The node's.</param>
/// <param name="wire">Carries what others ask.</param>
/// <param name="controllerWire">Carries what controllers are asked.</param>
/// <param name="threads">Run the loops.</param>
/// <param name="clock">Of every timeout.</param>
/// <param name="randomness">The node's.</param>
/// <param name="log">Told what keeps it waiting.</param>
/// <param name="tls">Protects the listener; null where nothing does.</param>
/// <param name="logins">How others log in here, and this node at theirs; null where nobody does.</param>
internal sealed class NodeJoin(
    BrokerConfig config, IWire wire, IWire controllerWire, INodeThreads threads, IClock clock, Randomness randomness, OperatorLog log,
    NodeTls? tls, NodeLogins? logins)
{
    private readonly Loop _loop = new("join", threads.Control, clock);
    private ClusterFinder? _finder;
    private ClusterFounding? _founding;
    private NetworkServer? _server;

    /// <summary>True for a node that has to ask others: it has no data, and nobody has given it the id of a new cluster.</summary>
    public static bool IsNeeded(BrokerConfig config, IDisk disk) =>
        (!config.HasController || (config.HasPeers && (config.NewClusterId is null || QuorumServers.Founders(config) is [{ Id: null }, ..])))
        && !disk.FileExists(Path.Join(config.MetadataLogDir, MetaProperties.FileName));

    /// <summary>Asks for as long as it takes; <paramref name="found"/> runs on the controller's thread.</summary>
    /// <exception cref="IOException">The controller's address cannot be used.</exception>
    public void Start(Action<FoundCluster> found)
    {
        var links = new LinkLoop(controllerWire, _loop, randomness.Split(), $"{config.NodeId}") { Login = logins?.ToControllers };
        void Report(string text) => log.Warn("storage", text);
        var others = QuorumServers.Founders(config);
        if (others.Count == 0)
        {
            // A controller that nobody names as a voter is none before it is added.
            _finder = new ClusterFinder(
                links, config.Controllers,
                text => Report(config.HasController ? $"{text}; a new cluster begins with the controllers that name each other and themselves" : text),
                cluster => found(new FoundCluster(cluster, IsNew: false)));
            _loop.Post(new ActionTask(_finder.Start));
            return;
        }

        var listener = config.Listeners.First(l => l.IsController);
        var founding = _founding = new ClusterFounding(
            links, config.NodeId, listener.Advertised, others, () => config.NewClusterId ?? randomness.NextUuid().ToString(), Report,
            cluster => StopServer(() => found(cluster)));
        var server = _server = new NetworkServer(wire, [new Loop("join-network", threads.Control, clock)], config.Network.Limits);
        var apis = new HandlerTable(ApiListeners.Controller)
            .Add(new SaslHandshakeHandler())
            .Add(new ApiVersionsHandler(() => FeatureView.Empty))
            .Add(new SaslAuthenticateHandler())
            .Add(new EmptyNodeHandler(config.NodeId, () => founding.Empty));
        server.Listen(listener.Name, listener.Bind, apis, paused: true, tls?.Of(listener)).Login = logins?.Of(listener);
        server.Resume();
        _loop.Post(new ActionTask(founding.Start));
    }

    /// <summary>Gives up, and frees the address; then <paramref name="stopped"/> runs.</summary>
    public void Stop(Action stopped) => _loop.Post(new ActionTask(() =>
    {
        _finder?.Stop();
        _founding?.Stop();
        StopServer(stopped);
    }));

    private void StopServer(Action stopped)
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            server.Stop(stopped);
            server.Cut();
        }
        else
        {
            stopped();
        }
    }
}
