using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Barnabas.Client.TopicPartition, Barnabas.Client.Administering.GroupOffset>;

namespace Barnabas.Client.Administering;

/// <summary>Reads the offsets and the lag of groups, with a number of requests that does not depend on theirs. Immutable.</summary>
internal sealed class GroupOffsetReader(AdminCalls calls, ShareGroupAdmin shares, Deadline deadline)
{
    /// <summary>The last version of OffsetFetch that identifies topics by name, and the first that takes a list of groups.</summary>
    private const short LastVersionWithTopicNames = 9,
        FirstVersionWithGroupList = 8;

    /// <summary>Returns the start offsets of a share group as committed offsets.</summary>
    public static Dictionary<TopicPartition, GroupOffset> ToGroupOffsets(IReadOnlyDictionary<TopicPartition, ShareGroupOffset> offsets) =>
        offsets
            .Where(each => each.Value.StartOffset is not null)
            .ToDictionary(each => each.Key, each => new GroupOffset(each.Value.StartOffset!.Value));

    /// <summary>Returns the committed offsets of groups.</summary>
    public Task<Dictionary<string, ItemResult<Offsets>>> ReadCommittedAsync(IEnumerable<string> groups) =>
        new BatchedRequest<string, OffsetFetchResponse, Offsets>(calls, deadline, CreateRequest, Read)
        {
            HighestVersion = LastVersionWithTopicNames,
        }.SendAsync(groups, BatchRouting.ToCoordinators(calls));

    /// <summary>Returns the lag of groups for each committed or assigned partition, sorted by topic and partition.</summary>
    /// <exception cref="BarnabasException">The leaders of the partitions do not respond.</exception>
    public async Task<Dictionary<string, ItemResult<IReadOnlyList<GroupLag>>>> ReadLagsAsync(IReadOnlyCollection<GroupInfo> groups)
    {
        var ids = groups.ToLookup(group => group.Kind == GroupKind.Share, group => group.Id);
        var committed = await ReadCommittedAsync(ids[false]).ConfigureAwait(false);
        var shared = await shares.TryGetOffsetsAsync(ids[true], deadline).ConfigureAwait(false);
        BarnabasException? FindFailure(GroupInfo group) =>
            group.Kind == GroupKind.Share ? shared[group.Id].Failure : committed[group.Id].Failure;
        var partitions = groups
            .Where(group => FindFailure(group) is null)
            .ToDictionary(
                group => group.Id,
                group =>
                    (group.Kind == GroupKind.Share ? shared[group.Id].Value!.Keys : committed[group.Id].Value!.Keys)
                        .Union(group.Members.SelectMany(member => member.Partitions))
                        .Order()
                        .ToList()
            );
        var leaders = await calls.TryFindLeadersAsync([.. partitions.Values.SelectMany(each => each)], deadline).ConfigureAwait(false);
        Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> FindAsync(IEnumerable<string> of, long time, bool readsCommitted) =>
            calls.FindOffsetsAsync(
                of.SelectMany(id => partitions.GetValueOrDefault(id, []))
                    .Where(each => leaders[each].Value >= 0)
                    .Distinct()
                    .ToDictionary(each => each, _ => time),
                deadline,
                readsCommitted
            );
        var found = await Task.WhenAll(
                FindAsync(partitions.Keys, OffsetLookup.Earliest, readsCommitted: false),
                FindAsync(ids[false], OffsetLookup.Latest, readsCommitted: true),
                FindAsync(ids[true], OffsetLookup.Latest, readsCommitted: false)
            )
            .ConfigureAwait(false);
        return groups.ToDictionary(
            group => group.Id,
            group => new ItemResult<IReadOnlyList<GroupLag>>(FindFailure(group) is null ? GetLags(group) : null, FindFailure(group))
        );

        List<GroupLag> GetLags(GroupInfo group)
        {
            var progress = shared.GetValueOrDefault(group.Id).Value;
            var offsets = progress is null ? committed[group.Id].Value! : ToGroupOffsets(progress);
            var starts = found[0];
            var ends = found[progress is null ? 1 : 2];
            var owners = group
                .Members.SelectMany(member => member.Partitions, (member, partition) => (member, partition))
                .ToLookup(each => each.partition, each => each.member);
            return partitions[group.Id]
                .ConvertAll(partition => new GroupLag(
                    partition,
                    offsets.GetValueOrDefault(partition)?.Offset,
                    ends.TryGetValue(partition, out var end) ? end.Offset : null,
                    owners[partition].FirstOrDefault()
                )
                {
                    Start = starts.GetValueOrDefault(partition).Offset,
                    ShareLag = progress?.GetValueOrDefault(partition)?.Lag,
                    ShareMembers = progress is null ? null : [.. owners[partition]],
                });
        }
    }

    private static OffsetFetchRequest CreateRequest(string[] groups, short version) =>
        version < FirstVersionWithGroupList
            ? new() { GroupId = groups[0], Topics = null }
            : new()
            {
                Groups =
                [
                    .. groups.Select(id => new OffsetFetchRequest.OffsetFetchRequestGroup
                    {
                        GroupId = id,
                        MemberEpoch = -1,
                        Topics = null,
                    }),
                ],
            };

    private static IEnumerable<(string, ItemResult<Offsets>)> Read(OffsetFetchResponse response, string[] groups)
    {
        if (response.Groups.Count == 0)
        {
            return
            [
                Read(
                    groups[0],
                    response.ErrorCode,
                    response.Topics.SelectMany(
                        topic => topic.Partitions,
                        (topic, each) =>
                            (
                                topic.Name,
                                each.PartitionIndex,
                                each.ErrorCode,
                                each.CommittedOffset,
                                each.CommittedLeaderEpoch,
                                each.Metadata
                            )
                    )
                ),
            ];
        }

        return response.Groups.Select(group =>
            Read(
                group.GroupId,
                group.ErrorCode,
                group.Topics.SelectMany(
                    topic => topic.Partitions,
                    (topic, each) =>
                        (topic.Name, each.PartitionIndex, each.ErrorCode, each.CommittedOffset, each.CommittedLeaderEpoch, each.Metadata)
                )
            )
        );
    }

    private static (string, ItemResult<Offsets>) Read(
        string group,
        ErrorCode groupError,
        IEnumerable<(string, int, ErrorCode, long, int, string?)> partitions
    )
    {
        var failures = new AdminFailureCollector();
        failures.Check(group, groupError);
        var offsets = new Dictionary<TopicPartition, GroupOffset>();
        foreach (var (topic, index, error, offset, leaderEpoch, metadata) in partitions)
        {
            var partition = new TopicPartition(topic, index);
            if (failures.Check($"{partition}", error) && offset >= 0)
            {
                offsets[partition] = new GroupOffset(offset, metadata ?? "") { LeaderEpoch = leaderEpoch < 0 ? null : leaderEpoch };
            }
        }

        return (group, new(offsets, failures.ToException()));
    }
}
