using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Tracks the protocols that a group's members support, and selects one by vote. Owned by the coordinator's loop.</summary>
internal sealed class ProtocolVotes
{
    private readonly Dictionary<string, int> _supporters = [];

    public void Add(ClassicMember member) => Count(member, 1);

    public void Remove(ClassicMember member) => Count(member, -1);

    /// <summary>Whether all members support at least one of the protocols.</summary>
    public bool AllSupportAny(List<JoinGroupRequest.JoinGroupRequestProtocol> protocols, int members)
    {
        foreach (var protocol in protocols)
        {
            if (_supporters.GetValueOrDefault(protocol.Name) == members)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns the protocol that most members prefer among those that all members support. The group leader's preference breaks ties; in
    /// Kafka, hash table order does.
    /// </summary>
    public string Select(IReadOnlyCollection<ClassicMember> members, ClassicMember leader)
    {
        var votes = new Dictionary<string, int>();
        foreach (var member in members)
        {
            var vote = Vote(member, members.Count);
            votes[vote] = votes.GetValueOrDefault(vote) + 1;
        }

        var best = Vote(leader, members.Count);
        foreach (var protocol in leader.Protocols)
        {
            if (votes.GetValueOrDefault(protocol.Name) > votes[best])
            {
                best = protocol.Name;
            }
        }

        return best;
    }

    private string Vote(ClassicMember member, int members)
    {
        foreach (var protocol in member.Protocols)
        {
            if (_supporters.GetValueOrDefault(protocol.Name) == members)
            {
                return protocol.Name;
            }
        }

        // A member is admitted only if it shares a protocol with all other members.
        Barnabas.Base.Check.That(false);
        return "";
    }

    private void Count(ClassicMember member, int by)
    {
        foreach (var name in member.Protocols.Select(protocol => protocol.Name).Distinct())
        {
            _supporters[name] = _supporters.GetValueOrDefault(name) + by;
        }
    }
}
