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

    /// <summary>The protocols and timeouts together. In a group, change them with <see cref="ClassicGroup.SetOffer"/>.</summary>
    public MemberOffer Offer
    {
        get => new(Protocols, SessionTimeoutMs, RebalanceTimeoutMs);
        set => (Protocols, SessionTimeoutMs, RebalanceTimeoutMs) = value;
    }

    /// <summary>The session, or null until an active coordinator starts it.</summary>
    public ClassicSession? Session { get; set; }

    /// <summary>Estimates the memory of the member, without its assignment.</summary>
    public long Measure() => GroupSizes.MeasureMember(Id, InstanceId, ClientId) + Offer.Measure();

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
