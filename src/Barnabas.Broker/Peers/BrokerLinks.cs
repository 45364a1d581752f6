using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>
/// Asks other brokers what coordinators want to know or have done, each over a link that is made with the first question. Owned by its loop;
/// any thread may ask.
/// </summary>
/// <param name="shared">For the links.</param>
/// <param name="addressOf">Where a broker listens for others; null while it is not known.</param>
internal sealed class BrokerLinks(LinkLoop shared, Func<int, HostAndPort?> addressOf)
{
    private readonly Dictionary<int, Link> _links = [];

    /// <summary>Asks a broker; <paramref name="done"/> runs on the links' loop, with null where there is no answer in time.</summary>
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

    /// <summary>Ends every link, and what was asked over it.</summary>
    public void Close() => shared.Loop.Post(new ActionTask(() =>
    {
        foreach (var link in _links.Values)
        {
            link.Close();
        }
    }));
}
