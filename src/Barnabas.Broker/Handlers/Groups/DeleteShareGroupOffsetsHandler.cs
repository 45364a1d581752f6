using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Deletes an empty share group's state for some topics.</summary>
internal sealed class DeleteShareGroupOffsetsHandler(GroupCoordinators coordinators)
    : MessageHandler<DeleteShareGroupOffsetsRequest>(ApiKey.DeleteShareGroupOffsets)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteShareGroupOffsetsRequest message)
    {
        if (!coordinators.IsShareProtocolEnabled)
        {
            request.Complete(
                new DeleteShareGroupOffsetsResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = GroupErrorMessages.ShareGroupsDisabled,
                }
            );
            return;
        }

        var call = new CoordinatorCall(request);
        coordinators.Submit(message.GroupId, new DeleteShareOffsetsOperation(message, call.Respond), call.OnSubmitted);
    }
}
