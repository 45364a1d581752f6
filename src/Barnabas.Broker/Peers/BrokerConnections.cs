using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>Sends requests to other brokers, and connects to each broker on first use. Owned by its loop; any thread may send.</summary>
/// <param name="shared">The state that the connections share.</param>
/// <param name="getAddress">Returns a broker's inter-broker address, or null if it is unknown.</param>
internal sealed class BrokerConnections(PeerConnectionPool shared, Func<int, HostAndPort?> getAddress)
{
    private const long LeaderCheckMs = 1_000;

    private readonly Dictionary<int, PeerConnection> _connections = [];
    private readonly Dictionary<IMessage, LeaderCall> _leaderCalls = new(ReferenceEqualityComparer.Instance);
    private LoopTimer? _leaderCheck;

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

    /// <summary>
    /// Like <see cref="Send"/>, for a request to a partition's leader. It also fails if the broker has been replaced and stays silent, as a
    /// paused or unreachable one does. <paramref name="isLeader"/> runs on the connections' loop.
    /// </summary>
    public void SendToLeader<TResponse>(int brokerId, IMessage request, long timeoutMs, Func<bool> isLeader, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse>
    {
        shared.Loop.Post(
            new ActionTask(() =>
            {
                _leaderCalls.Add(request, new LeaderCall(brokerId, isLeader));
                if (_leaderCheck is null)
                {
                    (_leaderCheck = new LoopTimer(shared.Loop, CheckLeaders)).Set(LeaderCheckMs);
                }
            })
        );
        Send<TResponse>(brokerId, request, timeoutMs, response =>
        {
            _leaderCalls.Remove(request);
            done(response);
        });
    }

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

    // A former leader that works responds within one interval, so its connection stays open.
    private void CheckLeaders()
    {
        foreach (var call in _leaderCalls.Values.Where(call => !call.IsLeader()).ToList())
        {
            if (call.WasReplaced && _leaderCalls.ContainsValue(call) && _connections.Remove(call.BrokerId, out var connection))
            {
                connection.Close();
            }

            call.WasReplaced = true;
        }

        _leaderCheck = _leaderCalls.Count == 0 ? null : _leaderCheck;
        _leaderCheck?.Set(LeaderCheckMs);
    }

    private sealed class LeaderCall(int brokerId, Func<bool> isLeader)
    {
        public int BrokerId => brokerId;

        public Func<bool> IsLeader => isLeader;

        public bool WasReplaced { get; set; }
    }
}
