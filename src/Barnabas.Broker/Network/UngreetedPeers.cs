using System.Net;

namespace Barnabas.Broker.Network;

/// <summary>
/// Counts failed TLS handshakes, and logs them and security protocol mismatches at most once a minute per address, because misconfigured
/// clients retry forever. Any thread may use it.
/// </summary>
internal sealed class UngreetedPeers(NetworkLog log)
{
    private const long QuietUs = 60_000_000;
    private const int AddressesMax = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _toldUs = [];
    private long _failed, _silent;

    /// <summary>The number of peers that failed after sending data, and the number that sent nothing.</summary>
    public (long Failed, long Silent) Counts => (Volatile.Read(ref _failed), Volatile.Read(ref _silent));

    /// <summary>Records a failed handshake.</summary>
    /// <param name="what">The listener or the outgoing connection.</param>
    /// <param name="address">The peer's address.</param>
    /// <param name="cause">The reason, as a clause; null if the peer sent nothing.</param>
    /// <param name="nowUs">The monotonic time.</param>
    public void Add(string what, IPAddress address, string? cause, long nowUs)
    {
        if (cause is null)
        {
            Interlocked.Increment(ref _silent);
            return;
        }

        Interlocked.Increment(ref _failed);
        Tell(address, $"{what}: TLS handshake with {address} failed: {cause}", nowUs);
    }

    /// <summary>Logs a warning, unless one was logged for this address within the last minute.</summary>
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
                // With this many distinct addresses, a line for each would only flood the log.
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
