using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Peers;

/// <summary>How long links wait: Kafka's keys of the same names.</summary>
/// <param name="ConnectMsMax">For one address to answer and to say what it speaks: socket.connection.setup.timeout.ms.</param>
/// <param name="RestMs">Before it is tried again after the first fault; twice as long after each further one.</param>
/// <param name="RestMsMax">At most.</param>
public sealed record LinkTimes(long ConnectMsMax = 10_000, long RestMs = 50, long RestMsMax = 1_000);

/// <summary>What the links of one loop share. Owned by that loop.</summary>
/// <param name="wire">Carries the bytes.</param>
/// <param name="loop">Owns the links.</param>
/// <param name="randomness">Spreads the attempts of many nodes.</param>
/// <param name="clientId">What this node calls itself.</param>
internal sealed class LinkLoop(IWire wire, Loop loop, Randomness randomness, string clientId)
{
    private readonly Dictionary<HostAndPort, Link> _links = [];

    public IWire Wire => wire;

    public Loop Loop => loop;

    public string ClientId => clientId;

    public LinkTimes Times { get; init; } = new();

    /// <summary>How this node logs in at the peers; null where it need not.</summary>
    public LinkLogin? Login { get; init; }

    /// <summary>Larger answers are refused before they are read.</summary>
    public int AnswerBytesMax { get; init; } = 100 * 1024 * 1024;

    public ReadBlock Block { get; } = new();

    /// <summary>Counts only: what answers may take is bounded by what was asked for.</summary>
    public Admission Admission { get; } = new(long.MaxValue, int.MaxValue);

    /// <summary>The one link to an address, made when it is first asked for.</summary>
    public Link To(HostAndPort peer)
    {
        if (!_links.TryGetValue(peer, out var link))
        {
            _links.Add(peer, link = new Link(this, peer));
        }

        return link;
    }

    /// <summary>Ends every link that <see cref="To"/> has made; what was sent is on its way.</summary>
    public void Close()
    {
        foreach (var link in _links.Values)
        {
            link.Close();
        }
    }

    /// <summary>How long to rest after so many faults in a row, milliseconds.</summary>
    public long RestMs(int faults)
    {
        var restMs = Math.Min(Times.RestMsMax, Times.RestMs << Math.Min(faults, 16));
        return restMs - (restMs / 5) + randomness.Next((int)(restMs / 5 * 2) + 1);
    }
}
