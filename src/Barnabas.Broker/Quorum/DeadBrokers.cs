using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Links;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;

namespace Barnabas.Broker.Quorum;

/// <summary>
/// Tells a broker whose process has died from one that is silent: its host refuses connections to its port. Others lead in its place then, before
/// its session ends. Owned by the metadata loop.
/// </summary>
internal sealed class DeadBrokers(QuorumDriver driver, QuorumPeers peers)
{
    private const long AnswerMsMax = 2_000, AgainMs = 50;

    // A process that is ending may still accept a connection.
    private const int AttemptsMax = 20;
    private readonly LinkLoop _shared = new(
        peers.BrokerWire, driver.Loop, peers.Randomness, $"controller-{driver.Setup.Node.Raft.Self.Key.Id}");

    /// <summary>This controller has begun to lead, and has heard nobody yet.</summary>
    public void LookAtAll()
    {
        foreach (var broker in driver.Publisher.Image.Brokers.Values)
        {
            Look(broker.Id);
        }
    }

    /// <summary>A connection of a broker has ended; nothing where this node does not lead.</summary>
    public void Look(int brokerId)
    {
        if (brokerId != driver.Setup.Node.Raft.Self.Key.Id && driver.Publisher.Image.Brokers.Find(brokerId) is { IsFenced: false } broker
            && broker.Endpoint(peers.BrokerListener) is { } at)
        {
            Look(brokerId, broker.Epoch, new HostAndPort(at.Host, at.Port), 1);
        }
    }

    private void Look(int brokerId, long epoch, HostAndPort at, int attempt)
    {
        if (!driver.Status.IsLeader)
        {
            return;
        }

        var link = new Link(_shared, at);
        var question = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };
        link.Ask(
            new LinkCall<ApiVersionsResponse>(question, (_, fault) =>
            {
                link.Close();
                if (fault == LinkFault.Refused)
                {
                    driver.Decide(new ControllerOperation<object>(
                        (machine, decision) => BrokerHeartbeats.FenceDead(machine, brokerId, epoch, decision), (_, _) => { }));
                }
                else if (fault == LinkFault.Disconnected && attempt < AttemptsMax)
                {
                    new LoopTimer(driver.Loop, () => Look(brokerId, epoch, at, attempt + 1)).Set(AgainMs);
                }
            }),
            AnswerMsMax);
    }
}
