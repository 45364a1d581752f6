using Barnabas.Broker.Metrics;

namespace Barnabas.Broker.Network;

/// <summary>What the networks of one node count together: that of its clients, and that of its controller. Immutable; any thread.</summary>
public sealed class NetworkTotals(params IReadOnlyList<NetworkServer> networks)
{
    /// <summary>What was answered, by loop.</summary>
    public IReadOnlyList<RequestCounters> Counters { get; } = [.. networks.SelectMany(network => network.Counters)];

    /// <summary>All listeners.</summary>
    public IEnumerable<Listener> Listeners => networks.SelectMany(network => network.Listeners);

    /// <summary>Connections that are open.</summary>
    public int ConnectionCount => networks.Sum(network => network.ConnectionCount);

    /// <summary>Connections that were accepted so far.</summary>
    public long AcceptedCount => networks.Sum(network => network.AcceptedCount);

    /// <summary>Connections that were turned away so far.</summary>
    public long RefusedCount => networks.Sum(network => network.RefusedCount);

    /// <summary>TLS handshakes that led to a connection.</summary>
    public long GreetedCount => networks.Sum(network => network.GreetedCount);

    /// <summary>Connections to listeners with TLS that ended before that, with a word from the peer or without.</summary>
    public (long Failed, long Silent) UngreetedCounts =>
        (networks.Sum(network => network.UngreetedCounts.Failed), networks.Sum(network => network.UngreetedCounts.Silent));

    /// <summary>Connections to listeners with TLS whose handshake is not over.</summary>
    public int GuestCount => networks.Sum(network => network.GuestCount);

    /// <summary>Bytes of requests in memory now.</summary>
    public long RequestBytesHeld => networks.Sum(network => network.RequestBytesHeld);
}
