using System.Net;
using System.Net.Sockets;

namespace Barnabas.WebConsole.Visitors;

/// <summary>
/// Limits the failed sign-ins of each address. An attempt counts from its beginning, so that concurrent attempts are limited too.
/// Thread-safe.
/// </summary>
internal sealed class SignInThrottle(TimeProvider time)
{
    public const int MaxFailures = 10;

    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private const int MaxAddresses = 4096;

    private readonly Dictionary<IPAddress, (long Start, int Count)> _attempts = [];

    /// <summary>Counts an attempt, or returns false if the address must wait.</summary>
    public bool TryBegin(IPAddress address)
    {
        lock (_attempts)
        {
            foreach (var (expired, _) in _attempts.Where(each => time.GetElapsedTime(each.Value.Start) >= Window))
            {
                _attempts.Remove(expired);
            }

            var (start, count) = _attempts.GetValueOrDefault(GetNetwork(address), (time.GetTimestamp(), 0));
            var isAllowed = count < MaxFailures && (count > 0 || _attempts.Count < MaxAddresses);
            if (isAllowed)
            {
                _attempts[GetNetwork(address)] = (start, count + 1);
            }

            return isAllowed;
        }
    }

    /// <summary>
    /// Takes back an attempt that has succeeded. Earlier failures remain, or one valid account would allow endless guesses.
    /// </summary>
    public void OnSuccess(IPAddress address)
    {
        lock (_attempts)
        {
            if (_attempts.TryGetValue(GetNetwork(address), out var attempts) && attempts.Count > 0)
            {
                _attempts[GetNetwork(address)] = (attempts.Start, attempts.Count - 1);
            }
        }
    }

    // One IPv6 host can use a whole /64 network.
    private static IPAddress GetNetwork(IPAddress address) =>
        address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
        : address.AddressFamily == AddressFamily.InterNetworkV6 ? new IPAddress([.. address.GetAddressBytes()[..8], .. new byte[8]])
        : address;
}
