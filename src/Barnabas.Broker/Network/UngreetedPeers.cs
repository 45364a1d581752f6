using System.Net;

namespace Barnabas.Broker.Network;

/// <summary>
/// Counts the peers whose TLS handshake came to nothing, and tells of them and of others who speak otherwise than a listener wants, once a minute for
/// each address: clients that are set up wrongly try for ever.
/// Safe from any thread.
/// </summary>
internal sealed class UngreetedPeers(NetworkLog log)
{
    private const long QuietUs = 60_000_000;
    private const int AddressesMax = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _toldUs = [];
    private long _failed, _silent;

    /// <summary>How many said something, and how many did not.</summary>
    public (long Failed, long Silent) Counts => (Volatile.Read(ref _failed), Volatile.Read(ref _silent));

    /// <summary>One more.</summary>
    /// <param name="what">The listener or link.</param>
    /// <param name="address">The peer's.</param>
    /// <param name="cause">What is wrong, as half a sentence; null where he said nothing.</param>
    /// <param name="nowUs">Monotonic.</param>
    public void Add(string what, IPAddress address, string? cause, long nowUs)
    {
        if (cause is null)
        {
            Interlocked.Increment(ref _silent);
            return;
        }

        Interlocked.Increment(ref _failed);
        Tell(address, $"{what} has no TLS with {address}: {cause}", nowUs);
    }

    /// <summary>Tells of a peer, unless one of its address was told of just now.</summary>
    public void Tell(IPAddress address, string text, long nowUs)
    {
        if (IsNews(address, nowUs))
        {
            log.Warning?.Invoke(text);
        }
    }

    private bool IsNews(IPAddress address, long nowUs)
    {
        lock (_gate)
        {
            if (_toldUs.TryGetValue(address, out var toldUs) && nowUs - toldUs < QuietUs)
            {
                return false;
            }

            if (_toldUs.Count >= AddressesMax)
            {
                // Many strangers at once: nobody reads a line for each of them.
                foreach (var old in _toldUs.Where(told => nowUs - told.Value >= QuietUs).Select(told => told.Key).ToList())
                {
                    _toldUs.Remove(old);
                }

                if (_toldUs.Count >= AddressesMax)
                {
                    return false;
                }
            }

            _toldUs[address] = nowUs;
            return true;
        }
    }
}
