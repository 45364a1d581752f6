using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>Deletes empty groups and their offsets. A duplicate group ID gets a single result.</summary>
internal sealed class DeleteGroupsHandler(GroupCoordinators coordinators) : MessageHandler<DeleteGroupsRequest>(ApiKey.DeleteGroups)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteGroupsRequest message) =>
        CoordinatorCall.SubmitEach<DeleteGroupsResponse.DeletableGroupResult>(
            request,
            coordinators,
            [.. message.GroupsNames.Distinct(StringComparer.Ordinal)],
            (id, reply) => new DeleteGroupOperation(id, reply),
            results => new DeleteGroupsResponse { Results = results }
        );
}
