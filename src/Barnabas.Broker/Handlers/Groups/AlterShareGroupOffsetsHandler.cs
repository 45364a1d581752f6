using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Sets the start offsets of an empty share group.</summary>
internal sealed class AlterShareGroupOffsetsHandler(GroupCoordinators coordinators)
    : MessageHandler<AlterShareGroupOffsetsRequest>(ApiKey.AlterShareGroupOffsets)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, AlterShareGroupOffsetsRequest message)
    {
        if (!coordinators.IsShareProtocolEnabled)
        {
            request.Complete(
                new AlterShareGroupOffsetsResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = GroupErrorMessages.ShareGroupsDisabled,
                }
            );
            return;
        }

        var call = new CoordinatorCall(request);
        coordinators.Submit(
            message.GroupId,
            new AlterShareOffsetsOperation(message, call.Respond) { Client = request.IdentifyClient() },
            call.OnSubmitted
        );
    }
}
