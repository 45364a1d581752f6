using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Admin;

/// <summary>Lists one coordinator's groups, ordered by group ID. Created on any thread, then owned by the coordinator's loop.</summary>
/// <param name="request">Case-insensitive state and type filters. An empty filter matches everything.</param>
/// <param name="reply">Receives this coordinator's part of the response.</param>
public sealed class ListGroupsOperation(ListGroupsRequest request, Action<ListGroupsResponse> reply)
    : GroupRequest<ListGroupsResponse>(reply)
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var response = new ListGroupsResponse();
        foreach (var group in stateMachine.Groups.OrderBy(group => group.Id, StringComparer.Ordinal))
        {
            if (MatchesFilter(group.StateName, request.StatesFilter) && MatchesFilter(group.Type, request.TypesFilter))
            {
                response.Groups.Add(
                    new ListGroupsResponse.ListedGroup
                    {
                        GroupId = group.Id,
                        ProtocolType = group.ProtocolTypeName,
                        GroupState = group.StateName,
                        GroupType = group.Type,
                    }
                );
            }
        }

        Response = response;
    }

    /// <inheritdoc/>
    protected override ListGroupsResponse CreateErrorResponse(ErrorCode error) => new() { ErrorCode = error };

    private static bool MatchesFilter(string name, List<string> filter) =>
        filter.Count == 0 || filter.Contains(name, StringComparer.OrdinalIgnoreCase);
}
