using System.Net;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// The network between simulated hosts: names, addresses and blocked directions. Data sent in a blocked direction is delivered after
/// healing, as TCP retransmission would do. Owned by the world.
/// </summary>
internal sealed class SimNetwork
{
    private readonly Dictionary<string, SimWire> _hosts = [];
    private readonly HashSet<(IPAddress From, IPAddress To)> _cuts = [];
    private readonly HashSet<(IPAddress From, IPEndPoint To)> _rejects = [];
    private readonly List<SimCaller> _callers = [];

    /// <summary>Registers a host and assigns its address.</summary>
    public void Join(string host, SimWire wire)
    {
        wire.Address = new IPAddress([10, 0, 0, (byte)(_hosts.Count + 1)]);
        _hosts.Add(host, wire);
    }

    /// <summary>Returns the address of a host name, or null.</summary>
    public IPAddress? AddressOf(string host) => _hosts.GetValueOrDefault(host)?.Address;

    /// <summary>Returns the host with the address, or null.</summary>
    public SimWire? At(IPAddress address) => _hosts.Values.FirstOrDefault(wire => wire.Address.Equals(address));

    public bool IsCut(IPAddress from, IPAddress to) => _cuts.Contains((from, to));

    /// <summary>Whether a firewall rejects new connections from the address to the endpoint.</summary>
    public bool IsRejected(IPAddress from, IPEndPoint to) => _rejects.Contains((from, to));

    /// <summary>Adds a firewall rule that rejects new connections from the address to the endpoint.</summary>
    public void Reject(IPAddress from, IPEndPoint to) => _rejects.Add((from, to));

    /// <summary>Blocks traffic in one direction.</summary>
    public void Cut(IPAddress from, IPAddress to) => _cuts.Add((from, to));

    /// <summary>Unblocks all directions and delivers the delayed data.</summary>
    public void Heal()
    {
        _cuts.Clear();
        Resume();
    }

    /// <summary>Unblocks one direction and delivers the delayed data.</summary>
    public void Heal(IPAddress from, IPAddress to)
    {
        _cuts.Remove((from, to));
        Resume();
    }

    internal void Add(SimCaller caller) => _callers.Add(caller);

    internal void Remove(SimCaller caller) => _callers.Remove(caller);

    /// <summary>Closes the outbound connections of an exited process.</summary>
    internal void CloseAllOf(SimWire wire)
    {
        foreach (var caller in _callers.Where(caller => caller.From == wire).ToArray())
        {
            caller.Die();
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
