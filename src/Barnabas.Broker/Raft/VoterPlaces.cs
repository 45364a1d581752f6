using Barnabas.Broker.Config;
using Barnabas.Cluster.Raft;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Resolves the addresses of other controllers. An address that a controller announced, or at which it responded, takes precedence over the
/// log: all hosts may have been renamed, and that cannot be recorded until a leader has followers. Owned by the metadata loop.
/// </summary>
internal sealed class VoterPlaces(QuorumContext context)
{
    // Only the addresses that differ from the log.
    private readonly Dictionary<int, HostAndPort> _moved = [];

    /// <summary>Records an address at which a controller was reached.</summary>
    public void Found(int id, HostAndPort at)
    {
        if (InLog(id) == at)
        {
            _moved.Remove(id);
        }
        else
        {
            _moved[id] = at;
        }
    }

    /// <summary>Forgets an address at which a controller no longer responds.</summary>
    public void Lost(int id, HostAndPort at)
    {
        if (_moved.GetValueOrDefault(id) == at)
        {
            _moved.Remove(id);
        }
    }

    /// <summary>Returns a controller's address, or null if it is unknown.</summary>
    /// <param name="id">The controller's node ID.</param>
    /// <param name="told">The address that another node reported from its log.</param>
    public HostAndPort? Of(int id, HostAndPort? told = null) => _moved.GetValueOrDefault(id) ?? told ?? InLog(id);

    /// <summary>Returns a controller's address according to the log, preferring the listener that this node uses.</summary>
    public HostAndPort? InLog(int id) => context.Node.Raft.Voters.Voters.FirstOrDefault(voter => voter.Key.Id == id) is { } voter
        && (voter.Endpoints.FirstOrDefault(at => at.Listener == context.Listener) ?? voter.Endpoints.FirstOrDefault()) is { } at
            ? new HostAndPort(at.Host, at.Port) : null;
}
