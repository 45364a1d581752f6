using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Adds a member to a classic group. The request parks until all members have joined.</summary>
internal sealed class JoinGroupHandler(GroupCoordinators coordinators) : MessageHandler<JoinGroupRequest>(ApiKey.JoinGroup)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, JoinGroupRequest message)
    {
        request.Connection.LimitThrottleToSession(message.SessionTimeoutMs);
        var call = new CoordinatorCall(request);
        var operation = new JoinGroupOperation(message, CoordinatorCall.CreateCaller(request), call.Respond)
        {
            Client = request.IdentifyClient(),
        };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }
}
