using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Lists the groups of all coordinators on this broker.</summary>
internal sealed class ListGroupsHandler(GroupCoordinators coordinators) : MessageHandler<ListGroupsRequest>(ApiKey.ListGroups)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ListGroupsRequest message)
    {
        var led = coordinators.GetLeaderReplicas();
        if (led.Count == 0)
        {
            request.Complete(new ListGroupsResponse());
            return;
        }

        var results = new ListGroupsResponse[led.Count];
        var call = new CoordinatorCall(request, led.Count, () => Merge(results));
        for (var i = 0; i < led.Count; i++)
        {
            var index = i;
            var operation = new ListGroupsOperation(message, result =>
            {
                results[index] = result;
                call.OnCompleted();
            });
            GroupCoordinators.Submit(led[i], operation, call.OnSubmitted);
        }
    }

    // A coordinator that has just moved away is skipped. A coordinator that is still loading fails the request, because its groups are
    // unknown.
    private static ListGroupsResponse Merge(ListGroupsResponse[] results)
    {
        var merged = new ListGroupsResponse();
        foreach (var result in results)
        {
            if (result.ErrorCode is not ErrorCode.None and not ErrorCode.NotCoordinator)
            {
                return new ListGroupsResponse { ErrorCode = result.ErrorCode };
            }

            merged.Groups.AddRange(result.Groups);
        }

        return merged;
    }
}
