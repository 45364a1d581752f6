using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Returns a classic group member's assignment. The request parks until the group leader has sent the assignments.</summary>
internal sealed class SyncGroupHandler(GroupCoordinators coordinators) : MessageHandler<SyncGroupRequest>(ApiKey.SyncGroup)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, SyncGroupRequest message)
    {
        var call = new CoordinatorCall(request);
        var operation = new SyncGroupOperation(message, CoordinatorCall.CreateCaller(request), call.Respond)
        {
            Client = request.IdentifyClient(),
        };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }
}
