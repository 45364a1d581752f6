namespace Barnabas.Broker.Network;

/// <summary>Sums the counters of a node's client network and controller network. Immutable; any thread may use it.</summary>
public sealed class NetworkTotals(params IReadOnlyList<NetworkServer> networks)
{
    /// <summary>The request counters, one per loop.</summary>
    public IReadOnlyList<RequestCounters> Counters { get; } = [.. networks.SelectMany(network => network.Counters)];

    public IEnumerable<Listener> Listeners => networks.SelectMany(network => network.Listeners);

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => networks.Sum(network => network.ConnectionCount);

    /// <summary>The total number of accepted connections.</summary>
    public long AcceptedCount => networks.Sum(network => network.AcceptedCount);

    /// <summary>The total number of rejected connections.</summary>
    public long RejectedCount => networks.Sum(network => network.RejectedCount);

    /// <summary>The total number of successful TLS handshakes.</summary>
    public long CompletedHandshakeCount => networks.Sum(network => network.CompletedHandshakeCount);

    /// <summary>The TLS connections that closed before completing the handshake, with and without having sent data.</summary>
    public (long Failed, long Silent) FailedHandshakeCounts =>
        (networks.Sum(network => network.FailedHandshakeCounts.Failed), networks.Sum(network => network.FailedHandshakeCounts.Silent));

    /// <summary>The number of TLS handshakes in progress.</summary>
    public int PendingHandshakeCount => networks.Sum(network => network.PendingHandshakeCount);

    /// <summary>The request bytes held in memory.</summary>
    public long RequestBytesHeld => networks.Sum(network => network.RequestBytesHeld);
}
