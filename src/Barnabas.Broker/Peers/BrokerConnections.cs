using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>Sends requests to other brokers, and connects to each broker on first use. Owned by its loop; any thread may send.</summary>
/// <param name="shared">The state that the connections share.</param>
/// <param name="getAddress">Returns a broker's inter-broker address, or null if it is unknown.</param>
internal sealed class BrokerConnections(PeerConnectionPool shared, Func<int, HostAndPort?> getAddress)
{
    private readonly Dictionary<int, PeerConnection> _connections = [];

    /// <summary>The loop that owns the connections.</summary>
    public Loop Loop => shared.Loop;

    /// <summary>
    /// Sends a request to a broker. <paramref name="done"/> runs on the connections' loop, with null if the request fails or times out.
    /// </summary>
    public void Send<TResponse>(int brokerId, IMessage request, long timeoutMs, Action<TResponse?> done, short maxVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> =>
        Call<TResponse>(brokerId, request, timeoutMs, (response, _) => done(response), maxVersion);

    /// <summary>Like <see cref="Send"/>, and also passes the reason why there is no response.</summary>
    public void Call<TResponse>(
        int brokerId,
        IMessage request,
        long timeoutMs,
        Action<TResponse?, PeerFailure> done,
        short maxVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse> =>
        shared.Loop.Post(
            new ActionTask(() =>
            {
                if (getAddress(brokerId) is not { } address)
                {
                    done(null, PeerFailure.Unreachable);
                    return;
                }

                if (!_connections.TryGetValue(brokerId, out var connection) || connection.Peer != address)
                {
                    connection?.Close();
                    _connections[brokerId] = connection = new PeerConnection(shared, address);
                }

                connection.Send(new PeerCall<TResponse>(request, done) { MaxVersion = maxVersion }, timeoutMs);
            })
        );

    /// <summary>Closes all connections and fails their pending requests.</summary>
    public void Close() =>
        shared.Loop.Post(
            new ActionTask(() =>
            {
                foreach (var connection in _connections.Values)
                {
                    connection.Close();
                }
            })
        );
}
