using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// A member of a classic group. Soft state, apart from what the group's last record stores. Owned by the coordinator's loop.
/// </summary>
internal sealed class ClassicMember(string id, string? instanceId, string clientId, string clientHost)
{
    /// <summary>The ID assigned by the coordinator. A static member gets a new ID each time its process starts.</summary>
    public string Id { get; set; } = id;

    /// <summary>The ID that a static member keeps across restarts, or null.</summary>
    public string? InstanceId { get; } = instanceId;

    public string ClientId { get; } = clientId;

    /// <summary>The client's address with a leading slash, as Java formats it.</summary>
    public string ClientHost { get; } = clientHost;

    public int RebalanceTimeoutMs { get; set; }

    public int SessionTimeoutMs { get; set; }

    /// <summary>The supported protocols, in order of preference.</summary>
    public List<JoinGroupRequest.JoinGroupRequestProtocol> Protocols { get; set; } = [];

    public byte[] Assignment { get; set; } = [];

    /// <summary>True until the member's first join phase completes. The client sends no heartbeats before then.</summary>
    public bool IsNew { get; set; }

    /// <summary>The parked JoinGroup request, or null.</summary>
    public JoinGroupOperation? AwaitingJoin { get; set; }

    /// <summary>The parked SyncGroup request, or null.</summary>
    public SyncGroupOperation? AwaitingSync { get; set; }

    /// <summary>The session timeout timer.</summary>
    public LoopTimer? Session { get; set; }

    /// <summary>Whether the protocols are identical in order and metadata.</summary>
    public bool Matches(List<JoinGroupRequest.JoinGroupRequestProtocol> protocols)
    {
        if (protocols.Count != Protocols.Count)
        {
            return false;
        }

        for (var i = 0; i < protocols.Count; i++)
        {
            if (protocols[i].Name != Protocols[i].Name || !protocols[i].Metadata.AsSpan().SequenceEqual(Protocols[i].Metadata))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the member's metadata for a protocol, or an empty array if it does not support the protocol.</summary>
    public byte[] GetMetadata(string? protocol)
    {
        foreach (var offered in Protocols)
        {
            if (offered.Name == protocol)
            {
                return offered.Metadata;
            }
        }

        return [];
    }
}
