using Barnabas.Base;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Admin;

using DescribedGroup = DescribeGroupsResponse.DescribedGroup;

/// <summary>Describes one classic group. Created on any thread, then owned by the coordinator's loop.</summary>
public sealed class DescribeGroupOperation(string groupId, GroupCaller caller, Action<DescribedGroup> reply)
    : GroupRequest<DescribedGroup>(reply)
{
    private const short FirstVersionWithNotFound = 6;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs) =>
        Response = stateMachine.Find(groupId) switch
        {
            ClassicGroup group => Describe(group),
            null => NotFound($"Group {groupId} not found."),
            _ => NotFound($"DescribeGroups covers only classic groups, and {groupId} has another type."),
        };

    /// <inheritdoc/>
    protected override DescribedGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    private DescribedGroup NotFound(string message)
    {
        var error =
            caller.Version >= FirstVersionWithNotFound
                ? new GroupError(ErrorCode.GroupIdNotFound, message).Encodable
                : new GroupError(ErrorCode.None, null);
        return new DescribedGroup
        {
            GroupId = groupId,
            GroupState = error.Error == ErrorCode.UnknownServerError ? "" : "Dead",
            ErrorCode = error.Error,
            ErrorMessage = error.Message,
        };
    }

    // During a rebalance there is no selected protocol, so member metadata is omitted.
    private static DescribedGroup Describe(ClassicGroup group)
    {
        var isStable = group.State == ClassicState.Stable;
        var described = new DescribedGroup
        {
            GroupId = group.Id,
            GroupState = group.StateName,
            ProtocolType = group.ProtocolTypeName,
            ProtocolData = isStable ? group.ProtocolName ?? "" : "",
        };
        foreach (var member in group.Members)
        {
            described.Members.Add(
                new DescribeGroupsResponse.DescribedGroupMember
                {
                    MemberId = member.Id,
                    GroupInstanceId = member.InstanceId,
                    ClientId = member.ClientId,
                    ClientHost = member.ClientHost,
                    MemberMetadata = isStable ? member.GetMetadata(group.ProtocolName) : [],
                    MemberAssignment = member.Assignment,
                }
            );
        }

        return described;
    }
}
