using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Returns the state and members of classic groups.</summary>
internal sealed class DescribeGroupsHandler(GroupCoordinators coordinators) : MessageHandler<DescribeGroupsRequest>(ApiKey.DescribeGroups)
{
    /// <summary>The authorized operations on a group when no authorizer is configured.</summary>
    internal static readonly int AllOperations = ResourceKinds.GetOperations(ResourceKind.Group);

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeGroupsRequest message)
    {
        var groups = message.Groups;
        if (groups.Count == 0)
        {
            request.Complete(new DescribeGroupsResponse());
            return;
        }

        var results = new DescribeGroupsResponse.DescribedGroup[groups.Count];
        var call = new CoordinatorCall(request, groups.Count, () => new DescribeGroupsResponse { Groups = [.. results] });
        var caller = CoordinatorCall.CreateCaller(request);
        for (var i = 0; i < groups.Count; i++)
        {
            var index = i;
            var operation = new DescribeGroupOperation(groups[i], caller, result =>
            {
                if (message.IncludeAuthorizedOperations && result.ErrorCode == ErrorCode.None)
                {
                    result.AuthorizedOperations = AllOperations;
                }

                results[index] = result;
                call.OnCompleted();
            });
            coordinators.Submit(groups[i], operation, call.OnSubmitted);
        }
    }
}
