using System.Net;

namespace Barnabas.Broker.Network;

/// <summary>Counts a network's connections, in total and per address, against their limits. Any thread may use it.</summary>
internal sealed class ConnectionCounts(NetworkServer server)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, int> _byAddress = [];
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether <c>max.connections</c> is reached.</summary>
    public bool IsFull => Count >= server.Limits.MaxConnections;

    /// <summary>Counts a connection, unless its address has reached its limit.</summary>
    public bool TryAdd(IPAddress address)
    {
        lock (_gate)
        {
            var limits = server.Limits;
            var addressCount = _byAddress.GetValueOrDefault(address);
            if (addressCount >= limits.MaxConnectionsPerIpOverrides.GetValueOrDefault(address, limits.MaxConnectionsPerIp))
            {
                return false;
            }

            _byAddress[address] = addressCount + 1;
            _count++;
            return true;
        }
    }

    public void Remove(IPAddress address)
    {
        lock (_gate)
        {
            _count--;
            if (--_byAddress[address] == 0)
            {
                _byAddress.Remove(address);
            }
        }
    }
}
