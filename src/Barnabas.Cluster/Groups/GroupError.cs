using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups;

/// <summary>An error code for a group request, with its message.</summary>
internal sealed record GroupError(ErrorCode Error, string? Message)
{
    /// <summary>
    /// The error in a form that fits in a response. A message that repeats client input can be too long; Kafka then returns
    /// UNKNOWN_SERVER_ERROR without a message.
    /// </summary>
    public GroupError Encodable =>
        Message is not null && Encoding.UTF8.GetByteCount(Message) > short.MaxValue
            ? new GroupError(ErrorCode.UnknownServerError, null)
            : this;

    public static GroupError Invalid(string message) => new(ErrorCode.InvalidRequest, message);

    public static GroupError UnknownMember(string groupId, string memberId) =>
        new(ErrorCode.UnknownMemberId, $"Group {groupId} does not know member {memberId}. Join the group again.");

    public static GroupError UnknownInstance(string instanceId) => new(ErrorCode.UnknownMemberId, $"Instance id {instanceId} is unknown.");

    public static GroupError FencedInstance(string memberId, string instanceId, string by) =>
        new(ErrorCode.FencedInstanceId, $"Member {by} replaced {memberId} as '{instanceId}'. Use a unique group.instance.id.");

    public static GroupError Unreleased(string memberId, string instanceId, string owner) =>
        new(
            ErrorCode.UnreleasedInstanceId,
            $"Member {owner} still holds group.instance.id '{instanceId}'. Stop that member, or give {memberId} another ID."
        );

    /// <summary>The error for a member epoch that is neither the current one nor an acceptable previous one.</summary>
    public static GroupError FencedEpoch(string kind, int received, GroupMember member) =>
        new(
            ErrorCode.FencedMemberEpoch,
            $"The request has epoch {received}, but this {kind} group member is at epoch {member.Epoch}. "
                + "Release the assignment and join again with epoch 0."
        );

    public static GroupError Full(string kind, int maxSize) =>
        new(ErrorCode.GroupMaxSizeReached, $"The {kind} group is full (limit: {maxSize}). Remove a member, or raise the limit.");

    /// <summary>The error for a group that does not exist or has another protocol.</summary>
    /// <param name="coordinator">The group's coordinator.</param>
    /// <param name="groupId">The group ID.</param>
    /// <param name="kind">The expected group type.</param>
    /// <param name="subject">The first words of the message for a group that does not exist.</param>
    public static GroupError NotFound(GroupCoordinator coordinator, string groupId, string kind, string subject = "Group") =>
        new GroupError(
            ErrorCode.GroupIdNotFound,
            coordinator.Contains(groupId) ? $"Group {groupId} is not a {kind} group." : $"{subject} {groupId} not found."
        ).Encodable;
}
