using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>The errors of the requests that change a share group's offsets. Stateless.</summary>
public static class ShareOffsetErrors
{
    internal static (ErrorCode Error, string? Message) UnknownPartition =>
        (ErrorCode.UnknownTopicOrPartition, GetMessage(ErrorCode.UnknownTopicOrPartition));

    /// <summary>Returns the message for an error, or null if clients need none.</summary>
    public static string? GetMessage(ErrorCode error) =>
        error switch
        {
            ErrorCode.UnknownTopicOrPartition => "The topic or the partition does not exist.",
            ErrorCode.InvalidGroupId => "The group ID must not be empty.",
            ErrorCode.NonEmptyGroup => "The group has members. Stop its consumers first.",
            ErrorCode.NotCoordinator => "Another broker coordinates the group.",
            ErrorCode.CoordinatorNotAvailable => "The group has no coordinator at the moment.",
            _ => null,
        };

    /// <summary>Returns an error unless the group is an empty share group whose state is not being changed.</summary>
    internal static GroupError? Validate(GroupCoordinator coordinator, string groupId, Group? group) =>
        group switch
        {
            not ShareGroup => GroupError.NotFound(coordinator, groupId, ShareGroup.TypeName),
            { IsEmpty: false } => new GroupError(ErrorCode.NonEmptyGroup, GetMessage(ErrorCode.NonEmptyGroup)),
            _ when coordinator.ShareState.IsBusy(groupId) => new GroupError(
                ErrorCode.CoordinatorLoadInProgress,
                "Another change to the group's offsets is in progress."
            ),
            _ => null,
        };
}
