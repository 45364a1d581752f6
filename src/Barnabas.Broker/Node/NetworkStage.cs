using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Healing;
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
    public NetworkStage(NodeDependencies dependencies)
    {
        var config = dependencies.Config;
        var threads = dependencies.Threads;
        var clock = dependencies.Clock;
        var log = dependencies.Log;
        Transports = (new(dependencies.Transport), new(dependencies.Transport));
        Tls = TlsManager.Open(config, threads.Background, clock, log);
        BrokerTransport = Tls?.ToBrokers(Transports.Brokers) ?? Transports.Brokers;
        ControllerTransport = Tls?.ToControllers(Transports.Controllers) ?? Transports.Controllers;
        Audit = new AuditLog(AuditSettings.FromConfig(config), dependencies.Disk, log, new Loop("audit", threads.Background, clock));
        Sasl = SaslManager.Open(config, threads.Background, clock, log, Audit.OnAuthenticationFailed);
        Failures = new ContainedFailures(clock, (failure, exception) => log.Error("failure", Describe(failure), exception));
        Listeners = new NodeListeners(
            config,
            Transports,
            threads,
            clock,
            dependencies.OpensController,
            log,
            Failures,
            Tls,
            Sasl,
            dependencies.MemoryBytes
        );
    }

    /// <summary>The failures that the node has confined to a request or a partition.</summary>
    public ContainedFailures Failures { get; }

    public NodeListeners Listeners { get; }

    public AuditLog Audit { get; }

    /// <summary>Null if the node does not use TLS.</summary>
    public TlsManager? Tls { get; }

    /// <summary>Null if the node does not use SASL.</summary>
    public SaslManager? Sasl { get; }

    /// <summary>The transports of the listeners and of the connections within the cluster, by the role that listens.</summary>
    public (DisconnectableTransport Brokers, DisconnectableTransport Controllers) Transports { get; }

    /// <summary>The transport for outgoing connections to brokers, with TLS if their listener requires it.</summary>
    public ITransport BrokerTransport { get; }

    /// <summary>The transport for outgoing connections to controllers, with TLS if their listener requires it.</summary>
    public ITransport ControllerTransport { get; }

    /// <summary>Applies a dynamic configuration change.</summary>
    public void Reconfigure(BrokerConfig config)
    {
        Listeners.UpdateLimits(config.Network.Limits);
        Tls?.Reconfigure(config);
        if (Sasl is not null)
        {
            Sasl.Reconfigure(config);
            Listeners.UpdateSasl();
        }
    }

    /// <summary>
    /// Stops reloading certificates and refreshing tokens. Call it last, because the shutdown still connects to other nodes.
    /// </summary>
    public void StopCredentialRefresh()
    {
        Tls?.Stop();
        Sasl?.Stop();
    }

    private static string Describe(ContainedFailure failure) =>
        failure.Kind switch
        {
            FailureKind.Request => $"a request failed in {failure.Subject}",
            FailureKind.Read => $"a read of {failure.Subject} failed, and the partition stays online",
            FailureKind.Replica => $"{failure.Subject} is offline on this broker until it restarts",
            FailureKind.Coordinator => $"an operation of the coordinator on {failure.Subject} failed",
            FailureKind.Tiering => $"tiered storage: {failure.Subject} failed, and the broker retries",
            FailureKind.Schemas => $"the schema registry found a problem while {failure.Subject}",
            _ => $"cannot create {failure.Subject} yet, and will retry",
        } + (failure.Count > 1 ? $" ({failure.Count} times since startup)" : "");
}
