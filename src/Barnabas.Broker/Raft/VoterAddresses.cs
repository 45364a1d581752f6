using Barnabas.Broker.Config;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Resolves the addresses of other controllers. An address that a controller announced, or at which it responded, takes precedence over the
/// address in the log: all hosts may have been renamed, and the new names cannot be committed until the controllers have reached each
/// other. Owned by the metadata loop.
/// </summary>
internal sealed class VoterAddresses(QuorumContext context)
{
    // Only the addresses that differ from the log.
    private readonly Dictionary<int, HostAndPort> _moved = [];

    /// <summary>Records an address at which a controller was reached.</summary>
    public void Record(int id, HostAndPort address)
    {
        if (FindInLog(id) == address)
        {
            _moved.Remove(id);
        }
        else
        {
            _moved[id] = address;
        }
    }

    /// <summary>Forgets an address at which a controller no longer responds.</summary>
    public void Forget(int id, HostAndPort address)
    {
        if (_moved.GetValueOrDefault(id) == address)
        {
            _moved.Remove(id);
        }
    }

    /// <summary>Returns a controller's address, or null if it is unknown.</summary>
    /// <param name="id">The controller's node ID.</param>
    /// <param name="reported">The address that another node reported from its log.</param>
    public HostAndPort? Find(int id, HostAndPort? reported = null) => _moved.GetValueOrDefault(id) ?? reported ?? FindInLog(id);

    /// <summary>Returns a controller's address according to the log, preferring the listener that this node uses.</summary>
    public HostAndPort? FindInLog(int id) =>
        context.Node.Raft.Voters.Voters.FirstOrDefault(voter => voter.Key.Id == id) is { } voter
        && (voter.Endpoints.FirstOrDefault(address => address.Listener == context.Listener) ?? voter.Endpoints.FirstOrDefault())
            is { } address
            ? new HostAndPort(address.Host, address.Port)
            : null;
}
