using System.Text;
using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>An error code for a consumer group request, with Kafka's error message.</summary>
internal sealed record GroupError(ErrorCode Error, string? Message)
{
    /// <summary>
    /// The error in a form that fits in a response. A message that repeats client input can be too long; Kafka then returns
    /// UNKNOWN_SERVER_ERROR without a message.
    /// </summary>
    public GroupError Encodable => Message is not null && Encoding.UTF8.GetByteCount(Message) > short.MaxValue
        ? new GroupError(ErrorCode.UnknownServerError, null)
        : this;

    public static GroupError Invalid(string message) => new(ErrorCode.InvalidRequest, message);

    public static GroupError UnknownMember(string groupId, string memberId) =>
        new(ErrorCode.UnknownMemberId, $"Member {memberId} is not a member of group {groupId}.");

    public static GroupError UnknownInstance(string instanceId) =>
        new(ErrorCode.UnknownMemberId, $"Instance id {instanceId} is unknown.");

    public static GroupError FencedInstance(string memberId, string instanceId, string by) =>
        new(ErrorCode.FencedInstanceId, $"Static member {memberId} with instance id {instanceId} was fenced by member {by}.");

    public static GroupError Unreleased(string memberId, string instanceId, string owner) => new(
        ErrorCode.UnreleasedInstanceId,
        $"Static member {memberId} with instance id {instanceId} cannot join the group because the instance id is owned by "
        + $"{owner} member.");

    public static GroupError FencedEpoch(string comparison, int received, int known) => new(
        ErrorCode.FencedMemberEpoch,
        $"The consumer group member has a {comparison} member epoch ({received}) than the one known by the group coordinator ({known}). "
        + "The member must abandon all its partitions and rejoin.");
}
