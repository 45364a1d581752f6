using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Handles the heartbeats with which members of share groups join, leave and receive assignments.</summary>
internal sealed class ShareGroupHeartbeatHandler(GroupCoordinators coordinators)
    : MessageHandler<ShareGroupHeartbeatRequest>(ApiKey.ShareGroupHeartbeat)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ShareGroupHeartbeatRequest message)
    {
        if (!coordinators.IsShareProtocolEnabled)
        {
            request.Complete(
                new ShareGroupHeartbeatResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = GroupErrorMessages.ShareGroupsDisabled,
                }
            );
            return;
        }

        request.Connection.LimitThrottleToSession(coordinators.MinShareSessionTimeoutMs);
        var call = new CoordinatorCall(request);
        var operation = new ShareHeartbeatOperation(message, CoordinatorCall.CreateCaller(request), call.Respond)
        {
            Client = request.IdentifyClient(),
        };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }
}
