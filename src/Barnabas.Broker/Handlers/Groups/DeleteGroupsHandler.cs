using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Deletes empty groups and their offsets. A duplicate group ID gets a single result.</summary>
internal sealed class DeleteGroupsHandler(GroupCoordinators coordinators) : MessageHandler<DeleteGroupsRequest>(ApiKey.DeleteGroups)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteGroupsRequest message)
    {
        var groups = message.GroupsNames.Distinct(StringComparer.Ordinal).ToList();
        if (groups.Count == 0)
        {
            request.Complete(new DeleteGroupsResponse());
            return;
        }

        var results = new DeleteGroupsResponse.DeletableGroupResult[groups.Count];
        var call = new CoordinatorCall(request, groups.Count, () => new DeleteGroupsResponse { Results = [.. results] });
        for (var i = 0; i < groups.Count; i++)
        {
            var index = i;
            var operation = new DeleteGroupOperation(groups[i], result =>
            {
                results[index] = result;
                call.OnCompleted();
            });
            coordinators.Submit(groups[i], operation, call.OnSubmitted);
        }
    }
}
