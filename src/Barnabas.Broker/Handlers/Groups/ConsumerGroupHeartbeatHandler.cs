using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Handles the heartbeats with which members of KIP-848 consumer groups join, leave and receive assignments.</summary>
internal sealed class ConsumerGroupHeartbeatHandler(GroupCoordinators coordinators)
    : MessageHandler<ConsumerGroupHeartbeatRequest>(ApiKey.ConsumerGroupHeartbeat)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ConsumerGroupHeartbeatRequest message)
    {
        if (!coordinators.IsConsumerProtocolEnabled)
        {
            request.Complete(
                new ConsumerGroupHeartbeatResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = GroupErrorMessages.ConsumerGroupsDisabled,
                }
            );
            return;
        }

        request.Connection.LimitThrottleToSession(coordinators.MinConsumerSessionTimeoutMs);
        var call = new CoordinatorCall(request);
        var operation = new ConsumerHeartbeatOperation(message, CoordinatorCall.CreateCaller(request), call.Respond)
        {
            Client = request.IdentifyClient(),
        };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }
}
