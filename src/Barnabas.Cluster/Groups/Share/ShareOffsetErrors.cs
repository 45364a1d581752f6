using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>The errors of the requests that change a share group's offsets, with Kafka's messages. Stateless.</summary>
public static class ShareOffsetErrors
{
    internal static (ErrorCode Error, string? Message) UnknownPartition =>
        (ErrorCode.UnknownTopicOrPartition, GetMessage(ErrorCode.UnknownTopicOrPartition));

    /// <summary>Returns Kafka's message for an error, or null if clients need none.</summary>
    public static string? GetMessage(ErrorCode error) => error switch
    {
        ErrorCode.UnknownTopicOrPartition => "This server does not host this topic-partition.",
        ErrorCode.InvalidGroupId => "The group id is invalid.",
        ErrorCode.NonEmptyGroup => "The group is not empty.",
        ErrorCode.NotCoordinator => "This is not the correct coordinator.",
        ErrorCode.CoordinatorNotAvailable => "The coordinator is not available.",
        _ => null,
    };

    /// <summary>Returns an error unless the group is an empty share group whose state is not being changed.</summary>
    internal static GroupError? Validate(GroupCoordinator coordinator, string groupId, Group? group) => group switch
    {
        not ShareGroup => GroupError.NotFound(coordinator, groupId, ShareGroup.TypeName),
        { IsEmpty: false } => new GroupError(ErrorCode.NonEmptyGroup, GetMessage(ErrorCode.NonEmptyGroup)),
        _ when coordinator.ShareState.IsBusy(groupId) =>
            new GroupError(ErrorCode.CoordinatorLoadInProgress, "Another change to the group's offsets is in progress."),
        _ => null,
    };
}
