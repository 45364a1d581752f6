using System.Net;

namespace Barnabas.Broker.Network;

/// <summary>
/// Counts failed TLS handshakes, and logs them and security protocol mismatches at most once a minute per address, because misconfigured
/// clients retry forever. Any thread may use it.
/// </summary>
internal sealed class HandshakeFailureLog(NetworkLog log)
{
    /// <summary>A cause that is only counted, because a healthy client that exits abandons the connections that it is opening.</summary>
    public const string Disconnected = "the peer disconnected during the handshake";

    private const long QuietUs = 60_000_000;
    private const int MaxAddresses = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _lastLoggedUs = [];
    private long _failed,
        _silent;

    /// <summary>The number of failed handshakes in which the peer sent data, and the number in which it sent nothing.</summary>
    public (long Failed, long Silent) Counts => (Volatile.Read(ref _failed), Volatile.Read(ref _silent));

    /// <summary>Records a failed handshake.</summary>
    /// <param name="source">The listener or the outgoing connection.</param>
    /// <param name="address">The peer's address.</param>
    /// <param name="cause">The reason, as a clause; null if the peer sent nothing.</param>
    /// <param name="nowUs">The monotonic time.</param>
    public void Add(string source, IPAddress address, string? cause, long nowUs)
    {
        if (cause is null)
        {
            Interlocked.Increment(ref _silent);
            return;
        }

        Interlocked.Increment(ref _failed);
        if (cause != Disconnected)
        {
            Warn(address, $"{source}: TLS handshake with {address} failed: {cause}", nowUs);
        }
    }

    /// <summary>Logs a warning, unless one was logged for this address within the last minute.</summary>
    public void Warn(IPAddress address, string message, long nowUs)
    {
        if (ShouldLog(address, nowUs))
        {
            log.Warning?.Invoke(message);
        }
    }

    private bool ShouldLog(IPAddress address, long nowUs)
    {
        lock (_gate)
        {
            if (_lastLoggedUs.TryGetValue(address, out var loggedUs) && nowUs - loggedUs < QuietUs)
            {
                return false;
            }

            if (_lastLoggedUs.Count >= MaxAddresses)
            {
                // Expired entries are evicted. If the table is still full, nothing is logged, because a line for each address would flood
                // the log.
                foreach (var old in _lastLoggedUs.Where(entry => nowUs - entry.Value >= QuietUs).Select(entry => entry.Key).ToList())
                {
                    _lastLoggedUs.Remove(old);
                }

                if (_lastLoggedUs.Count >= MaxAddresses)
                {
                    return false;
                }
            }

            _lastLoggedUs[address] = nowUs;
            return true;
        }
    }
}
