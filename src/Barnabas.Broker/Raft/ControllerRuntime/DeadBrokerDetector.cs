using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft.ControllerRuntime;

/// <summary>
/// Fences a broker whose process has died, before its session expires. The host of a dead process refuses connections, but so does a
/// firewall, and Kafka does not require that controllers can reach brokers. A broker is therefore fenced only if it both refuses a
/// connection and has stopped fetching metadata. The test is delayed unless the broker is a voter or this controller has reached its
/// address before. Owned by the metadata loop.
/// </summary>
internal sealed class DeadBrokerDetector(
    QuorumContext context,
    QuorumPeers peers,
    VoterAddresses voterAddresses,
    Action<Operation<ControllerStateMachine, MetadataRecord>> decide
)
{
    private const long ProbeTimeoutMs = 2_000,
        RetryMs = 50,
        MaxVerifyBackoffMs = 60_000;

    // A process that is exiting may still accept a connection.
    private const int MaxAttempts = 20;

    private readonly PeerConnectionPool _brokers = new(peers.BrokerTransport, context.Loop, peers.Randomness, GetClientId(context));
    private readonly PeerConnectionPool _controllers = new(peers.Transport, context.Loop, peers.Randomness, GetClientId(context));

    // Which brokers this controller has reached since it became the leader, by broker ID.
    private readonly Dictionary<int, BrokerAddress> _addresses = [];
    private object? _verifiedBrokers;

    private RaftNode Raft => context.Node.Raft;

    /// <summary>Checks all brokers when this controller becomes the leader, before any has contacted it.</summary>
    public void CheckAllBrokers()
    {
        _addresses.Clear();
        _verifiedBrokers = null;
        foreach (var broker in context.Publisher.Image.Brokers.Values)
        {
            CheckBroker(broker.Id, lastFetch: null);
        }
    }

    /// <summary>Checks a broker whose connection has closed. Does nothing unless this node is the leader.</summary>
    public void CheckBroker(int brokerId) => CheckBroker(brokerId, FindLastFetch(brokerId));

    /// <summary>Tests once per registration whether this controller can connect to each broker that is not a voter.</summary>
    public void VerifyAddresses()
    {
        var brokers = context.Publisher.Image.Brokers;
        if (!Raft.IsLeader || ReferenceEquals(brokers, _verifiedBrokers))
        {
            return;
        }

        _verifiedBrokers = brokers;
        foreach (var broker in brokers.Values)
        {
            if (
                _addresses.GetValueOrDefault(broker.Id)?.Epoch != broker.Epoch
                && voterAddresses.FindInLog(broker.Id) is null
                && FindAddress(broker) is { } endpoint
            )
            {
                Verify(broker.Id, _addresses[broker.Id] = new BrokerAddress(broker.Epoch), endpoint, RetryMs);
            }
        }
    }

    private static string GetClientId(QuorumContext context) => $"controller-{context.Dependencies.Raft.Self.Key.Id}";

    // The listener opens shortly after the broker is unfenced, so a refused connection is retried.
    private void Verify(int brokerId, BrokerAddress address, HostAndPort endpoint, long backoffMs)
    {
        if (_addresses.GetValueOrDefault(brokerId) == address && context.Publisher.Image.Brokers.Find(brokerId)?.Epoch == address.Epoch)
        {
            Probe(_brokers, endpoint, MaxAttempts, error =>
            {
                address.IsReachable = error is not (PeerFailure.Refused or PeerFailure.Unreachable);
                if (!address.IsReachable)
                {
                    var nextMs = new RetryBackoff(RetryMs, MaxVerifyBackoffMs).GetNextDelayMs(backoffMs);
                    new LoopTimer(context.Loop, () => Verify(brokerId, address, endpoint, nextMs)).Set(backoffMs);
                }
            });
        }
    }

    private void CheckBroker(int brokerId, FollowerLog? lastFetch)
    {
        if (context.Publisher.Image.Brokers.Find(brokerId) is not { } broker || FindAddress(broker) is not { } endpoint)
        {
            return;
        }

        var epoch = Raft.State.Epoch;
        if (voterAddresses.FindInLog(brokerId) is not null)
        {
            // Voters must be able to reach each other's controller listener.
            FenceIfRefused(_controllers, voterAddresses.Find(brokerId)!);
        }
        else if (_addresses.GetValueOrDefault(brokerId) is { IsReachable: true } known && known.Epoch == broker.Epoch)
        {
            FenceIfRefused(_brokers, endpoint);
        }
        else
        {
            // Within this delay, a live broker fetches from this leader, even if it first waits for a controller that hangs.
            new LoopTimer(context.Loop, () => FenceIfRefused(_brokers, endpoint)).Set(2 * peers.FetchTimeoutMs);
        }

        bool IsSilent() => Raft.LeaderEpoch == epoch && ReferenceEquals(FindLastFetch(brokerId), lastFetch);

        void FenceIfRefused(PeerConnectionPool connections, HostAndPort address)
        {
            if (IsSilent())
            {
                Probe(connections, address, 1, error =>
                {
                    if (error == PeerFailure.Refused && IsSilent())
                    {
                        decide(
                            new ControllerOperation<object>(
                                (stateMachine, decision) => BrokerHeartbeats.FenceDead(stateMachine, brokerId, broker.Epoch, decision),
                                (_, _) => { }
                            )
                        );
                    }
                });
            }
        }
    }

    private FollowerLog? FindLastFetch(int brokerId) => Raft.Followers?.Find(new ReplicaKey(brokerId, Uuid.Zero));

    private HostAndPort? FindAddress(BrokerImage broker) =>
        broker.Id != Raft.Settings.Self.Key.Id && !broker.IsFenced && broker.FindEndpoint(peers.InterBrokerListener) is { } endpoint
            ? new HostAndPort(endpoint.Host, endpoint.Port)
            : null;

    private void Probe(PeerConnectionPool connections, HostAndPort endpoint, int attempt, Action<PeerFailure> done)
    {
        if (!Raft.IsLeader)
        {
            return;
        }

        var connection = new PeerConnection(connections, endpoint);
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };
        connection.Send(new PeerCall<ApiVersionsResponse>(request, (_, error) =>
            {
                connection.Close();
                if (error == PeerFailure.Disconnected && attempt < MaxAttempts)
                {
                    new LoopTimer(context.Loop, () => Probe(connections, endpoint, attempt + 1, done)).Set(RetryMs);
                }
                else
                {
                    done(error);
                }
            }), ProbeTimeoutMs);
    }

    /// <summary>Whether this controller has connected to one registration of a broker.</summary>
    private sealed class BrokerAddress(long epoch)
    {
        public long Epoch => epoch;

        public bool IsReachable { get; set; }
    }
}
