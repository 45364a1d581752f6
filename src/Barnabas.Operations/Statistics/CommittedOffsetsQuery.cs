using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>
/// Reads the committed offsets of many groups with one FindCoordinator request, and one OffsetFetch request per coordinator. Immutable.
/// </summary>
/// <param name="calls">Sends the requests.</param>
/// <param name="deadline">The time after which the remaining groups are unknown.</param>
/// <param name="onFailure">Receives a broker's ID, or -1, and the failure of a request to it. Returns the reason to report.</param>
internal sealed class CommittedOffsetsQuery(AdminCalls calls, Deadline deadline, Func<int, BarnabasException, UnknownReason> onFailure)
{
    private const short FirstBatchedOffsetFetch = 8,
        LastOffsetFetchWithTopicNames = 9;
    private const int MaxGroupsPerRequest = 1000;

    /// <summary>Returns one result per group, whose partitions have only their committed offsets.</summary>
    public async Task<GroupBacklog[]> RunAsync(string[] groups)
    {
        if (groups.Length == 0)
        {
            return [];
        }

        FindCoordinatorResponse found;
        try
        {
            found = await calls
                .SendAsync<FindCoordinatorResponse>(
                    RequestTarget.Any,
                    version => FindCoordinatorMessages.CreateRequest(CoordinatorKind.Group, groups, version),
                    groups[0],
                    _ => (ErrorCode.None, null),
                    deadline
                )
                .ConfigureAwait(false);
        }
        catch (BarnabasException error)
        {
            var reason = onFailure(-1, error);
            return Array.ConvertAll(groups, group => new GroupBacklog(group, [], reason));
        }

        // Groups without a batched result, because of a transient error or a broker before Kafka 3.0, are looked up one by one.
        var coordinators = found
            .Coordinators.Where(each => each.ErrorCode == ErrorCode.None)
            .DistinctBy(each => each.Key)
            .ToDictionary(each => each.Key, each => each.NodeId);
        var results = await Task.WhenAll(
                groups
                    .GroupBy(group => coordinators.GetValueOrDefault(group, -1))
                    .Select(batch => batch.Key < 0 ? Task.WhenAll(batch.Select(FetchOneAsync)) : FetchBatchAsync(batch.Key, [.. batch]))
            )
            .ConfigureAwait(false);
        return [.. results.SelectMany(batch => batch)];
    }

    /// <summary>Lists the groups that a broker coordinates, and returns their committed offsets.</summary>
    /// <exception cref="BarnabasException">The broker did not list its groups.</exception>
    public async Task<IEnumerable<GroupBacklog>> RunForAllAsync(int coordinator)
    {
        var listed = await calls
            .SendAsync<ListGroupsResponse>(
                new RequestTarget.Node(coordinator),
                new ListGroupsRequest(),
                $"broker {coordinator}",
                each => (each.ErrorCode, null),
                deadline
            )
            .ConfigureAwait(false);

        // Share groups have no committed offsets.
        var groups = listed.Groups.Where(group => StateNames.Parse<GroupKind>(group.GroupType) != GroupKind.Share);
        var batches = groups.Select(group => group.GroupId).Chunk(MaxGroupsPerRequest).Select(batch => FetchBatchAsync(coordinator, batch));
        return (await Task.WhenAll(batches).ConfigureAwait(false)).SelectMany(batch => batch);
    }

    private static OffsetFetchRequest CreateRequest(string[] groups, short version) =>
        version >= FirstBatchedOffsetFetch
            ? new() { Groups = [.. groups.Select(id => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = id, Topics = null })] }
            : new() { GroupId = groups[0], Topics = null };

    private static GroupBacklog ToBacklog(OffsetFetchResponse.OffsetFetchResponseGroup group) =>
        ToBacklog(
            group.GroupId,
            group.ErrorCode,
            group.Topics.SelectMany(topic => topic.Partitions.Select(each => (topic.Name, each.PartitionIndex, each.CommittedOffset)))
        );

    private static GroupBacklog ToBacklog(string id, ErrorCode error, IEnumerable<(string Topic, int Index, long Offset)> offsets) =>
        new(
            id,
            [
                .. offsets
                    .Where(each => each.Offset >= 0)
                    .Select(each => new PartitionBacklog(new(each.Topic, each.Index), each.Offset))
                    .OrderBy(each => each.Partition),
            ],
            Coverage.GetReason(error)
        );

    private async Task<GroupBacklog[]> FetchBatchAsync(int coordinator, string[] groups)
    {
        try
        {
            var response = await calls
                .SendAsync<OffsetFetchResponse>(
                    new RequestTarget.Node(coordinator),
                    version => CreateRequest(groups, version),
                    $"broker {coordinator}",
                    _ => (ErrorCode.None, null),
                    deadline,
                    LastOffsetFetchWithTopicNames
                )
                .ConfigureAwait(false);
            var settled = response.Groups.Where(group => !group.ErrorCode.IsRetriable()).ToLookup(group => group.GroupId);
            return await Task.WhenAll(
                    groups.Select(group =>
                        settled[group].FirstOrDefault() is { } found ? Task.FromResult(ToBacklog(found)) : FetchOneAsync(group)
                    )
                )
                .ConfigureAwait(false);
        }
        catch (BarnabasException error)
        {
            var reason = onFailure(coordinator, error);
            return Array.ConvertAll(groups, group => new GroupBacklog(group, [], reason));
        }
    }

    private async Task<GroupBacklog> FetchOneAsync(string group)
    {
        try
        {
            var response = await calls
                .SendAsync<OffsetFetchResponse>(
                    new RequestTarget.Coordinator(CoordinatorKind.Group, group),
                    version => CreateRequest([group], version),
                    group,
                    each => (each.Groups is [var first, ..] ? first.ErrorCode : each.ErrorCode, null),
                    deadline,
                    LastOffsetFetchWithTopicNames
                )
                .ConfigureAwait(false);
            return response.Groups is [var found, ..]
                ? ToBacklog(found) with
                {
                    Id = group,
                }
                : ToBacklog(
                    group,
                    ErrorCode.None,
                    response.Topics.SelectMany(topic =>
                        topic.Partitions.Select(each => (topic.Name, each.PartitionIndex, each.CommittedOffset))
                    )
                );
        }
        catch (BarnabasException error)
        {
            return new GroupBacklog(group, [], onFailure(-1, error));
        }
    }
}
