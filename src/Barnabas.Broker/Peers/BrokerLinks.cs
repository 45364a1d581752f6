using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>
/// Sends the coordinators' requests to other brokers, and connects to each on first use. Owned by its loop; any thread may send.
/// </summary>
/// <param name="shared">The state that the connections share.</param>
/// <param name="addressOf">Returns a broker's inter-broker address, or null if it is unknown.</param>
internal sealed class BrokerLinks(LinkLoop shared, Func<int, HostAndPort?> addressOf)
{
    private readonly Dictionary<int, Link> _links = [];

    /// <summary>
    /// Sends a request to a broker. <paramref name="done"/> runs on the connections' loop, with null if the request fails or times out.
    /// </summary>
    public void Ask<TResponse>(int brokerId, IMessage request, long timeoutMs, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse> => shared.Loop.Post(new ActionTask(() =>
    {
        if (addressOf(brokerId) is not { } address)
        {
            done(null);
            return;
        }

        if (!_links.TryGetValue(brokerId, out var link) || link.Peer != address)
        {
            link?.Close();
            _links[brokerId] = link = new Link(shared, address);
        }

        link.Ask(new LinkCall<TResponse>(request, (response, _) => done(response)), timeoutMs);
    }));

    /// <summary>Closes all connections and fails their pending requests.</summary>
    public void Close() => shared.Loop.Post(new ActionTask(() =>
    {
        foreach (var link in _links.Values)
        {
            link.Close();
        }
    }));
}
