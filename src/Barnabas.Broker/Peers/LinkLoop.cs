using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Peers;

/// <summary>The timeouts and backoff of peer connections.</summary>
/// <param name="ConnectMsMax"><c>socket.connection.setup.timeout.ms</c>: the time for one address to connect and complete the
/// handshake.</param>
/// <param name="RestMs">The backoff after the first failure, which doubles with each further failure.</param>
/// <param name="RestMsMax">The maximum backoff.</param>
public sealed record LinkTimes(long ConnectMsMax = 10_000, long RestMs = 50, long RestMsMax = 1_000);

/// <summary>The state that the peer connections of one loop share. Owned by that loop.</summary>
/// <param name="wire">The transport.</param>
/// <param name="loop">The loop that owns the connections.</param>
/// <param name="randomness">The source of backoff jitter.</param>
/// <param name="clientId">This node's client ID.</param>
internal sealed class LinkLoop(IWire wire, Loop loop, Randomness randomness, string clientId)
{
    private readonly Dictionary<HostAndPort, Link> _links = [];

    public IWire Wire => wire;

    public Loop Loop => loop;

    public string ClientId => clientId;

    public LinkTimes Times { get; init; } = new();

    /// <summary>The SASL settings, or null if authentication is not required.</summary>
    public LinkLogin? Login { get; init; }

    /// <summary>The maximum response size. Larger responses are rejected before they are read.</summary>
    public int AnswerBytesMax { get; init; } = 100 * 1024 * 1024;

    public ReadBlock Block { get; } = new();

    /// <summary>This imposes no limit, because the requests already bound the size of the responses.</summary>
    public Admission Admission { get; } = new(long.MaxValue, int.MaxValue);

    /// <summary>Returns the shared connection to an address, and creates it on first use.</summary>
    public Link To(HostAndPort peer)
    {
        if (!_links.TryGetValue(peer, out var link))
        {
            _links.Add(peer, link = new Link(this, peer));
        }

        return link;
    }

    /// <summary>Closes every connection that <see cref="To"/> created. Bytes already written to a socket are still delivered.</summary>
    public void Close()
    {
        foreach (var link in _links.Values)
        {
            link.Close();
        }
    }

    /// <summary>Returns the backoff, with jitter, after a number of consecutive failures.</summary>
    public long RestMs(int faults)
    {
        var restMs = Math.Min(Times.RestMsMax, Times.RestMs << Math.Min(faults, 16));
        return restMs - (restMs / 5) + randomness.Next((int)(restMs / 5 * 2) + 1);
    }
}
