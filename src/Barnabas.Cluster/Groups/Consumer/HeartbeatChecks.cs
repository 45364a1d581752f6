using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Validates a ConsumerGroupHeartbeat request without the coordinator's state. Stateless.</summary>
internal static class HeartbeatChecks
{
    private const short FirstVersionWithClientGeneratedId = 1;

    /// <summary>Returns the first error, in Kafka's order, or null.</summary>
    public static GroupError? Validate(ConsumerGroupHeartbeatRequest request, short version, ConsumerGroupConfig config)
    {
        if ((version >= FirstVersionWithClientGeneratedId || request.MemberEpoch != 0) && request.MemberId.Length == 0)
        {
            return request.GroupId.Length == 0 ? NoGroup() : GroupError.Invalid("MemberId can't be empty.");
        }

        if (request.GroupId.Length == 0)
        {
            return NoGroup();
        }

        if (request.InstanceId is { Length: 0 })
        {
            return GroupError.Invalid("InstanceId can't be empty.");
        }

        if (request.RackId is { Length: 0 })
        {
            return GroupError.Invalid("RackId can't be empty.");
        }

        var epoch = request.MemberEpoch switch
        {
            0 => ValidateJoin(request),
            GroupMember.StaticLeaveEpoch when request.InstanceId is null => GroupError.Invalid("InstanceId can't be null."),
            < GroupMember.StaticLeaveEpoch => GroupError.Invalid("MemberEpoch is invalid."),
            _ => null,
        };
        if (epoch is not null)
        {
            return epoch;
        }

        return request.ServerAssignor is { } assignor && !config.Assignors.Contains(assignor)
            ? new GroupError(
                ErrorCode.UnsupportedAssignor,
                $"The broker has no assignor '{assignor}'. Choose from {string.Join(", ", config.Assignors)}."
            )
            : null;
    }

    private static GroupError NoGroup() => GroupError.Invalid("GroupId can't be empty.");

    private static GroupError? ValidateJoin(ConsumerGroupHeartbeatRequest request)
    {
        if (request.RebalanceTimeoutMs == -1)
        {
            return GroupError.Invalid("The joining member has no rebalance timeout. Set RebalanceTimeoutMs.");
        }

        if (request.TopicPartitions is not { Count: 0 })
        {
            return GroupError.Invalid("A joining member owns no partitions. Send an empty TopicPartitions list.");
        }

        // An empty regular expression counts as present.
        return request.SubscribedTopicNames is null && request.SubscribedTopicRegex is null
            ? GroupError.Invalid("The joining member has no subscription. Send topic names or a regular expression.")
            : null;
    }
}
