using Barnabas.Broker.Config;
using Barnabas.Cluster.Raft;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Where other controllers listen. What one has said of itself, or where it was found, goes before what the log says: all hosts may have been
/// renamed, and nobody can write that before there is a leader who is followed. Owned by the metadata loop.
/// </summary>
internal sealed class VoterPlaces(QuorumContext context)
{
    // Only what the log does not say.
    private readonly Dictionary<int, HostAndPort> _moved = [];

    /// <summary>A controller is here.</summary>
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

    /// <summary>It is not, or does not answer any more.</summary>
    public void Lost(int id, HostAndPort at)
    {
        if (_moved.GetValueOrDefault(id) == at)
        {
            _moved.Remove(id);
        }
    }

    /// <summary>Where to ask it; null where nobody knows.</summary>
    /// <param name="id">The controller.</param>
    /// <param name="told">What another node says, which has it from its own log.</param>
    public HostAndPort? Of(int id, HostAndPort? told = null) => _moved.GetValueOrDefault(id) ?? told ?? InLog(id);

    /// <summary>Where the log says that it listens: on this node's own listener, if it has that too.</summary>
    public HostAndPort? InLog(int id) => context.Node.Raft.Voters.Voters.FirstOrDefault(voter => voter.Key.Id == id) is { } voter
        && (voter.Endpoints.FirstOrDefault(at => at.Listener == context.Listener) ?? voter.Endpoints.FirstOrDefault()) is { } at
            ? new HostAndPort(at.Host, at.Port) : null;
}
