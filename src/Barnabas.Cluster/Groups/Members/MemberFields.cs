namespace Barnabas.Cluster.Groups.Members;

/// <summary>Applies the request fields that the heartbeats of all protocols have in common. Stateless.</summary>
internal static class MemberFields
{
    /// <summary>The rebalance timeout of a request that leaves it unchanged.</summary>
    public const int UnchangedTimeout = -1;

    /// <summary>Returns the member with the fields of a request, in which null means unchanged.</summary>
    public static TMember WithClient<TMember>(
        this TMember member,
        GroupCaller caller,
        string? instanceId,
        string? rackId,
        int rebalanceTimeoutMs = UnchangedTimeout
    )
        where TMember : GroupMember =>
        member with
        {
            ClientId = caller.ClientId,
            ClientHost = caller.ClientHost,
            InstanceId = instanceId ?? member.InstanceId,
            RackId = rackId ?? member.RackId,
            RebalanceTimeoutMs = rebalanceTimeoutMs == UnchangedTimeout ? member.RebalanceTimeoutMs : rebalanceTimeoutMs,
        };
}
