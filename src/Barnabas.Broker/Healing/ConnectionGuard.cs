using Barnabas.Broker.Features;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Ends the connections of a broker that cannot serve, because its clients would otherwise wait for their own timeouts. Owned by the
/// watchdog's loop.
/// </summary>
/// <param name="broker">The broker.</param>
/// <param name="clients">The server of its client connections.</param>
/// <param name="transports">The transports to and from brokers and clients, and to and from controllers.</param>
/// <param name="lifecycle">Its session.</param>
/// <param name="warn">Logs a warning without blocking.</param>
internal sealed class ConnectionGuard(
    BrokerContext broker,
    NetworkServer clients,
    (DisconnectableTransport Brokers, DisconnectableTransport Controllers) transports,
    BrokerLifecycle lifecycle,
    Action<string> warn
)
{
    // The last survivor of a cluster looks isolated too, and must then be left alone.
    private const int MaxEvictions = 5;
    private const long FirstEvictionIntervalMs = 2_000;

    private long _evictionDueMs;
    private int _evictions;
    private bool _hasReportedBindFailure;

    /// <summary>Whether clients and followers are refused.</summary>
    public bool IsDisconnected => transports.Brokers.IsDisconnected;

    /// <summary>Returns whether this broker may look dead. Other members of its ISRs may do the same, which must lose nothing.</summary>
    public bool MayBeFenced() => transports.Controllers.IsDisconnected || (HasReplicatedPartition() && !RisksUncleanElection());

    /// <summary>Applies the actions of one tick.</summary>
    public void Apply(ConnectionActions actions, long nowMs)
    {
        if (!actions.HasFlag(ConnectionActions.EvictClients))
        {
            (_evictionDueMs, _evictions) = (0, 0);
        }
        else if (nowMs >= _evictionDueMs && _evictions < MaxEvictions)
        {
            clients.CloseConnections();
            _evictionDueMs = nowMs + (FirstEvictionIntervalMs << _evictions++);
        }

        // The controller can fence a broker that refuses connections before its session expires.
        var refuses = actions.HasFlag(ConnectionActions.DisconnectBroker) && (IsDisconnected || HasReplicatedPartition());
        if (refuses || IsDisconnected)
        {
            lifecycle.Resign();
        }

        Update(transports.Brokers, refuses, "clients and brokers");
        Update(transports.Controllers, actions.HasFlag(ConnectionActions.DisconnectController), "the controller quorum");
    }

    private void Update(DisconnectableTransport transport, bool mustDisconnect, string peers)
    {
        if (mustDisconnect && !transport.IsDisconnected)
        {
            transport.Disconnect();
            warn($"disconnecting from {peers} until the operation returns, so that other nodes take over");
        }
        else if (!mustDisconnect && transport.IsDisconnected)
        {
            try
            {
                transport.Reconnect();
                _hasReportedBindFailure = false;
            }
            catch (IOException e)
            {
                // Another socket has taken the port meanwhile, or descriptors are short.
                if (!_hasReportedBindFailure)
                {
                    warn($"{e.Message}; retrying");
                }

                _hasReportedBindFailure = true;
            }
        }
    }

    private bool HasReplicatedPartition() =>
        broker.Metadata.Image.Topics.All.Any(topic =>
            topic.Partitions.Any(partition =>
                partition.Replicas.Contains(broker.Config.NodeId) && partition.Isr.Any(id => id != broker.Config.NodeId)
            )
        );

    private bool RisksUncleanElection() =>
        broker.Metadata.Image is var image
        && image.Topics.All.Any(topic =>
            broker.Live.AllowsUncleanElection(image, topic.Name)
            && topic.Partitions.Any(partition => partition.Replicas.Length > 1 && partition.Replicas.Contains(broker.Config.NodeId))
        );
}
