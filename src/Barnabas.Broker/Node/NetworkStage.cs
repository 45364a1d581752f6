using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Broker.Node;

/// <summary>
/// The first stage of a node, which needs only the configuration: listeners, TLS, SASL and the audit log. Immutable; each member is owned
/// by its own loop.
/// </summary>
internal sealed class NetworkStage
{
    public NetworkStage(NodeCoreSetup setup)
    {
        var (config, threads, clock, log) = (setup.Config, setup.Threads, setup.Clock, setup.Log);
        Tls = NodeTls.Open(config, threads, clock, log);
        BrokerWire = Tls?.ToBrokers(setup.Wire) ?? setup.Wire;
        ControllerWire = Tls?.ToControllers(setup.Wire) ?? setup.Wire;
        Audit = new AuditLog(AuditSettings.Of(config), setup.Disk, log, new Loop("audit", threads.Background, clock));
        Sasl = NodeLogins.Open(config, threads, clock, log, Audit.LoginFailed);
        Listeners = new NodeNetwork(config, setup.Wire, threads, clock, setup.OpensController, log, Tls, Sasl);
    }

    public NodeNetwork Listeners { get; }

    public AuditLog Audit { get; }

    /// <summary>Null if the node does not use TLS.</summary>
    public NodeTls? Tls { get; }

    /// <summary>Null if the node does not use SASL.</summary>
    public NodeLogins? Sasl { get; }

    /// <summary>The transport for outgoing connections to brokers, with TLS if their listener requires it.</summary>
    public IWire BrokerWire { get; }

    /// <summary>The transport for outgoing connections to controllers, with TLS if their listener requires it.</summary>
    public IWire ControllerWire { get; }

    /// <summary>Applies a dynamic configuration change.</summary>
    public void Reconfigure(BrokerConfig config)
    {
        Listeners.Use(config.Network.Limits);
        Tls?.Use(config);
        if (Sasl is not null)
        {
            Sasl.Use(config);
            Listeners.UseLogins();
        }
    }

    /// <summary>Stops reloading certificates and refreshing tokens. Call it last, because the shutdown still connects to other nodes.</summary>
    public void StopCredentialRefresh()
    {
        Tls?.Stop();
        Sasl?.Stop();
    }
}
