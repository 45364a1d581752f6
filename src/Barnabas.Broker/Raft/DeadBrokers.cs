using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Fences a broker whose process has died, before its session expires. The host of a dead process refuses connections, but so does a
/// firewall, and Kafka does not require that controllers can reach brokers. A refused connection therefore counts only if the broker has
/// stopped fetching metadata, and it counts immediately only at an address that this controller has reached before. Owned by the metadata
/// loop.
/// </summary>
internal sealed class DeadBrokers(
    QuorumContext context, QuorumPeers peers, VoterPlaces places, Action<Operation<ControllerMachine, MetadataRecord>> decide)
{
    private const long AnswerMsMax = 2_000, AgainMs = 50, VerifyMsMax = 60_000;

    // A process that is exiting may still accept a connection.
    private const int AttemptsMax = 20;

    private readonly LinkLoop _brokers = new(peers.BrokerWire, context.Loop, peers.Randomness, GetClientId(context));
    private readonly LinkLoop _controllers = new(peers.Wire, context.Loop, peers.Randomness, GetClientId(context));

    // By broker ID, since this controller became the leader.
    private readonly Dictionary<int, BrokerAddress> _addresses = [];
    private object? _verifiedBrokers;

    private RaftNode Raft => context.Node.Raft;

    /// <summary>Checks all brokers when this controller becomes the leader, before any has contacted it.</summary>
    public void LookAtAll()
    {
        _addresses.Clear();
        _verifiedBrokers = null;
        foreach (var broker in context.Publisher.Image.Brokers.Values)
        {
            Look(broker.Id, lastFetch: null);
        }
    }

    /// <summary>Checks a broker whose connection has closed. Does nothing unless this node is the leader.</summary>
    public void Look(int brokerId) => Look(brokerId, FindLastFetch(brokerId));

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
            if (_addresses.GetValueOrDefault(broker.Id)?.Epoch != broker.Epoch && places.InLog(broker.Id) is null
                && FindAddress(broker) is { } at)
            {
                Verify(broker.Id, _addresses[broker.Id] = new BrokerAddress(broker.Epoch), at, AgainMs);
            }
        }
    }

    private static string GetClientId(QuorumContext context) => $"controller-{context.Setup.Raft.Self.Key.Id}";

    // The listener opens shortly after the broker is unfenced, so a refused connection is retried.
    private void Verify(int brokerId, BrokerAddress address, HostAndPort at, long backoffMs)
    {
        if (_addresses.GetValueOrDefault(brokerId) == address && context.Publisher.Image.Brokers.Find(brokerId)?.Epoch == address.Epoch)
        {
            Probe(_brokers, at, AttemptsMax, fault =>
            {
                address.IsOpen = fault is not (LinkFault.Refused or LinkFault.Unreachable);
                if (!address.IsOpen)
                {
                    new LoopTimer(context.Loop, () => Verify(brokerId, address, at, Math.Min(2 * backoffMs, VerifyMsMax))).Set(backoffMs);
                }
            });
        }
    }

    private void Look(int brokerId, FollowerLog? lastFetch)
    {
        if (context.Publisher.Image.Brokers.Find(brokerId) is not { } broker || FindAddress(broker) is not { } at)
        {
            return;
        }

        var epoch = Raft.State.Epoch;
        if (places.InLog(brokerId) is not null)
        {
            // Voters must be able to reach each other's controller listener.
            FenceIfRefused(_controllers, places.Of(brokerId)!);
        }
        else if (_addresses.GetValueOrDefault(brokerId) is { IsOpen: true } known && known.Epoch == broker.Epoch)
        {
            FenceIfRefused(_brokers, at);
        }
        else
        {
            // A live broker finds the leader within this time, even if it first waits for a controller that hangs.
            new LoopTimer(context.Loop, () => FenceIfRefused(_brokers, at)).Set(2 * peers.FetchTimeoutMs);
        }

        bool IsSilent() => Raft.LeaderEpoch == epoch && ReferenceEquals(FindLastFetch(brokerId), lastFetch);

        void FenceIfRefused(LinkLoop links, HostAndPort address)
        {
            if (IsSilent())
            {
                Probe(links, address, 1, fault =>
                {
                    if (fault == LinkFault.Refused && IsSilent())
                    {
                        decide(new ControllerOperation<object>(
                            (machine, decision) => BrokerHeartbeats.FenceDead(machine, brokerId, broker.Epoch, decision), (_, _) => { }));
                    }
                });
            }
        }
    }

    private FollowerLog? FindLastFetch(int brokerId) => Raft.Followers?.Find(new ReplicaKey(brokerId, Uuid.Zero));

    private HostAndPort? FindAddress(BrokerImage broker) =>
        broker.Id != Raft.Setup.Self.Key.Id && !broker.IsFenced && broker.Endpoint(peers.BrokerListener) is { } at
            ? new HostAndPort(at.Host, at.Port) : null;

    private void Probe(LinkLoop links, HostAndPort at, int attempt, Action<LinkFault> done)
    {
        if (!Raft.IsLeader)
        {
            return;
        }

        var link = new Link(links, at);
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };
        link.Ask(
            new LinkCall<ApiVersionsResponse>(request, (_, fault) =>
            {
                link.Close();
                if (fault == LinkFault.Disconnected && attempt < AttemptsMax)
                {
                    new LoopTimer(context.Loop, () => Probe(links, at, attempt + 1, done)).Set(AgainMs);
                }
                else
                {
                    done(fault);
                }
            }),
            AnswerMsMax);
    }

    /// <summary>Whether this controller has connected to one registration of a broker.</summary>
    private sealed class BrokerAddress(long epoch)
    {
        public long Epoch => epoch;

        public bool IsOpen { get; set; }
    }
}
