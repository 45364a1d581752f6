using System.Net;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// What lies between simulated machines: their names and addresses, and which directions are cut. What is sent into a cut waits there until
/// it is healed, as TCP sends again. Owned by the world.
/// </summary>
internal sealed class SimNetwork
{
    private readonly Dictionary<string, SimWire> _hosts = [];
    private readonly HashSet<(IPAddress From, IPAddress To)> _cuts = [];
    private readonly HashSet<(IPAddress From, IPEndPoint To)> _rejects = [];
    private readonly List<SimCaller> _callers = [];

    /// <summary>Gives a machine its name and its address.</summary>
    public void Join(string host, SimWire wire)
    {
        wire.Address = new IPAddress([10, 0, 0, (byte)(_hosts.Count + 1)]);
        _hosts.Add(host, wire);
    }

    /// <summary>The address of a name; null where nobody has it.</summary>
    public IPAddress? AddressOf(string host) => _hosts.GetValueOrDefault(host)?.Address;

    /// <summary>The machine at an address; null for none.</summary>
    public SimWire? At(IPAddress address) => _hosts.Values.FirstOrDefault(wire => wire.Address.Equals(address));

    public bool IsCut(IPAddress from, IPAddress to) => _cuts.Contains((from, to));

    /// <summary>True if a firewall refuses new connections from the address to the port.</summary>
    public bool IsRejected(IPAddress from, IPEndPoint to) => _rejects.Contains((from, to));

    /// <summary>Adds a firewall rule that refuses new connections from the address to the port.</summary>
    public void Reject(IPAddress from, IPEndPoint to) => _rejects.Add((from, to));

    /// <summary>Nothing arrives in this direction any more.</summary>
    public void Cut(IPAddress from, IPAddress to) => _cuts.Add((from, to));

    /// <summary>All arrives again, and what was held up first.</summary>
    public void Heal()
    {
        _cuts.Clear();
        Resume();
    }

    /// <summary>As the other, in one direction.</summary>
    public void Heal(IPAddress from, IPAddress to)
    {
        _cuts.Remove((from, to));
        Resume();
    }

    internal void Add(SimCaller caller) => _callers.Add(caller);

    internal void Remove(SimCaller caller) => _callers.Remove(caller);

    /// <summary>A process has ended: the system closes what it had connected.</summary>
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
