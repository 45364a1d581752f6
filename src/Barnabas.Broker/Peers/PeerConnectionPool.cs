using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;

namespace Barnabas.Broker.Peers;

/// <summary>The timeouts and backoff of peer connections.</summary>
/// <param name="SetupTimeoutMs"><c>socket.connection.setup.timeout.ms</c>: the time for one address to connect and complete the
/// handshake.</param>
/// <param name="BackoffMs">The backoff after the first failure, which doubles with each further failure.</param>
/// <param name="MaxBackoffMs">The maximum backoff.</param>
public sealed record PeerTimeouts(long SetupTimeoutMs = 10_000, long BackoffMs = 50, long MaxBackoffMs = 1_000);

/// <summary>The state that the peer connections of one loop share. Owned by that loop.</summary>
/// <param name="transport">The transport.</param>
/// <param name="loop">The loop that owns the connections.</param>
/// <param name="randomness">The source of backoff jitter.</param>
/// <param name="clientId">This node's client ID.</param>
internal sealed class PeerConnectionPool(ITransport transport, Loop loop, Randomness randomness, string clientId)
{
    private readonly Dictionary<HostAndPort, PeerConnection> _connections = [];

    public ITransport Transport => transport;

    public Loop Loop => loop;

    public string ClientId => clientId;

    public PeerTimeouts Timeouts { get; init; } = new();

    /// <summary>The SASL settings, or null if authentication is not required.</summary>
    public PeerAuthentication? Authentication { get; init; }

    /// <summary>The maximum response size. Larger responses are rejected before they are read.</summary>
    public int MaxResponseBytes { get; init; } = 100 * 1024 * 1024;

    /// <summary>Counts the traffic, or null.</summary>
    public PeerTraffic? Traffic { get; init; }

    public ReadBlock Block { get; } = new();

    /// <summary>
    /// The admission control for the frame readers. It imposes no limit, because the requests already bound the size of the responses.
    /// </summary>
    public RequestAdmission Admission { get; } = new(long.MaxValue, int.MaxValue);

    /// <summary>Returns the shared connection to an address, and creates it on first use.</summary>
    public PeerConnection GetConnection(HostAndPort peer)
    {
        if (!_connections.TryGetValue(peer, out var connection))
        {
            _connections.Add(peer, connection = new PeerConnection(this, peer));
        }

        return connection;
    }

    /// <summary>
    /// Closes every connection that <see cref="GetConnection"/> created. Bytes already written to a socket are still delivered.
    /// </summary>
    public void Close()
    {
        foreach (var connection in _connections.Values)
        {
            connection.Close();
        }
    }

    /// <summary>Returns the backoff, with jitter, after a number of consecutive failures.</summary>
    public long GetBackoffMs(int failures) =>
        new RetryBackoff(Timeouts.BackoffMs, Timeouts.MaxBackoffMs, MaxExponent: 16).GetDelayMs(failures, randomness);
}
