using System.Net;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// The network between simulated hosts: names, addresses and blocked directions. Data sent in a blocked direction is delivered after
/// healing, as TCP retransmission would do. Owned by the simulator's thread.
/// </summary>
internal sealed class SimNetwork
{
    private readonly Dictionary<string, SimTransport> _hosts = [];
    private readonly HashSet<(IPAddress From, IPAddress To)> _blocked = [],
        _blockedCalls = [];
    private readonly HashSet<(IPAddress From, IPEndPoint To)> _rejects = [];
    private readonly List<SimClientSocket> _callers = [];

    /// <summary>Registers a host and assigns its address.</summary>
    public void Join(string host, SimTransport wire)
    {
        wire.Address = new IPAddress([10, 0, 0, (byte)(_hosts.Count + 1)]);
        _hosts.Add(host, wire);
    }

    /// <summary>Returns the address of a host name, or null.</summary>
    public IPAddress? Resolve(string host) => _hosts.GetValueOrDefault(host)?.Address;

    /// <summary>Returns the host with the address, or null.</summary>
    public SimTransport? FindHost(IPAddress address) => _hosts.Values.FirstOrDefault(wire => wire.Address.Equals(address));

    public bool IsBlocked(IPAddress from, IPAddress to) => _blocked.Contains((from, to));

    /// <summary>Whether a firewall rejects new connections from the address to the endpoint.</summary>
    public bool IsRejected(IPAddress from, IPEndPoint to) => _rejects.Contains((from, to));

    /// <summary>Adds a firewall rule that rejects new connections from the address to the endpoint.</summary>
    public void Reject(IPAddress from, IPEndPoint to) => _rejects.Add((from, to));

    /// <summary>Blocks traffic in one direction.</summary>
    public void Block(IPAddress from, IPAddress to) => _blocked.Add((from, to));

    /// <summary>Blocks the connections that one host opens to another, as a firewall in front of its listeners does.</summary>
    public void BlockCalls(IPAddress from, IPAddress to) => _blockedCalls.Add((from, to));

    public bool AreCallsBlocked(IPAddress from, IPAddress to) => _blockedCalls.Contains((from, to));

    /// <summary>Unblocks all directions and delivers the delayed data.</summary>
    public void Heal()
    {
        _blocked.Clear();
        _blockedCalls.Clear();
        Resume();
    }

    /// <summary>Unblocks one direction and delivers the delayed data.</summary>
    public void Heal(IPAddress from, IPAddress to)
    {
        _blocked.Remove((from, to));
        Resume();
    }

    internal void Add(SimClientSocket caller) => _callers.Add(caller);

    internal void Remove(SimClientSocket caller) => _callers.Remove(caller);

    /// <summary>Closes the outbound connections of an exited process.</summary>
    internal void CloseConnectionsFrom(SimTransport wire)
    {
        foreach (var caller in _callers.Where(caller => caller.From == wire).ToArray())
        {
            caller.Abort();
        }
    }

    private void Resume()
    {
        foreach (var caller in _callers.ToArray())
        {
            caller.Resume();
        }
    }
}
