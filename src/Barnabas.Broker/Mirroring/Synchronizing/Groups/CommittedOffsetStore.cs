using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

using DeletedPartition = OffsetDeleteRequest.OffsetDeleteRequestPartition;
using RequestGroup = OffsetFetchRequest.OffsetFetchRequestGroup;

/// <summary>
/// The committed offsets of classic, consumer and streams groups. A copy has no leader epoch, because the source's epochs mean nothing
/// here. Immutable.
/// </summary>
internal sealed class CommittedOffsetStore(TargetCluster local) : IOffsetStore
{
    /// <summary>These versions address several groups, and topics by name.</summary>
    private const short FirstBatchedFetchVersion = 8,
        LastFetchVersionWithNames = 9;

    /// <inheritdoc/>
    public bool Contains(ListGroupsResponse.ListedGroup group) => group.ProtocolType != ShareOffsetStore.ProtocolType;

    /// <inheritdoc/>
    public async Procedure<IEnumerable<GroupPositions>> ReadSourceAsync(
        SyncContext context,
        HostAndPort coordinator,
        IEnumerable<string> groups
    )
    {
        var request = new OffsetFetchRequest { Groups = [.. groups.Select(name => new RequestGroup { GroupId = name, Topics = null })] };
        var response = await context.SendAsync<OffsetFetchResponse>(
            coordinator,
            request,
            FirstBatchedFetchVersion,
            LastFetchVersionWithNames
        );
        return response?.Groups.Select(Convert) ?? [];
    }

    /// <inheritdoc/>
    public async Procedure<GroupPositions> ReadAsync(string group)
    {
        var request = new OffsetFetchRequest { Groups = [new RequestGroup { GroupId = group, Topics = null }] };
        var response = await local.SendToCoordinatorAsync<OffsetFetchResponse>(
            group,
            request,
            reply =>
                local.Groups.Submit(
                    group,
                    new FetchOffsetsOperation(request.Groups[0], requireStable: false, found => reply(new() { Groups = [found] }))
                ),
            LastFetchVersionWithNames
        );
        return response?.Groups is [var only] ? Convert(only) : new(group, ErrorCode.CoordinatorNotAvailable);
    }

    /// <inheritdoc/>
    public async Procedure<ErrorCode> WriteAsync(string group, IReadOnlyDictionary<TopicPartition, GroupPosition> positions)
    {
        var request = new OffsetCommitRequest { GroupId = group };
        request.Topics.AddRange(
            positions
                .GroupBy(each => each.Key.Topic)
                .Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
                {
                    Name = topic.Key,
                    TopicId = local.Image.Topics.Find(topic.Key)?.Id ?? Uuid.Zero,
                    Partitions =
                    [
                        .. topic.Select(each => new OffsetCommitRequest.OffsetCommitRequestPartition
                        {
                            PartitionIndex = each.Key.Partition,
                            CommittedOffset = each.Value.Offset,
                            CommittedMetadata = each.Value.Metadata,
                        }),
                    ],
                })
        );
        var caller = new GroupCaller("barnabas-mirror", "", OffsetCommitRequest.HighestVersion);
        var response = await local.SendToCoordinatorAsync<OffsetCommitResponse>(group, request, reply =>
            local.Groups.Submit(group, new CommitOffsetsOperation(request, caller, reply))
        );
        return response is null
            ? ErrorCode.CoordinatorNotAvailable
            : SyncResult.FindError(response.Topics.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode));
    }

    /// <inheritdoc/>
    public async Procedure<ErrorCode> DeleteAsync(string group, IReadOnlyList<TopicPartition> partitions)
    {
        var request = new OffsetDeleteRequest { GroupId = group };
        request.Topics.AddRange(
            partitions
                .GroupBy(each => each.Topic)
                .Select(topic => new OffsetDeleteRequest.OffsetDeleteRequestTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(each => new DeletedPartition { PartitionIndex = each.Partition })],
                })
        );
        var response = await local.SendToCoordinatorAsync<OffsetDeleteResponse>(group, request, reply =>
            local.Groups.Submit(group, new DeleteOffsetsOperation(request, reply))
        );
        return response is null
            ? ErrorCode.CoordinatorNotAvailable
            : SyncResult.FindError(
                response.Topics.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode).Prepend(response.ErrorCode)
            );
    }

    private static GroupPositions Convert(OffsetFetchResponse.OffsetFetchResponseGroup group)
    {
        var positions = new Dictionary<TopicPartition, GroupPosition>();
        var error = group.ErrorCode;
        foreach (var (topic, each) in group.Topics.SelectMany(topic => topic.Partitions, (topic, each) => (topic.Name, each)))
        {
            error = error == ErrorCode.None ? each.ErrorCode : error;
            if (each.CommittedOffset >= 0)
            {
                positions[new(topic, each.PartitionIndex)] = new(each.CommittedOffset, each.Metadata ?? "", each.CommittedLeaderEpoch >= 0);
            }
        }

        return new GroupPositions(group.GroupId, error, positions);
    }
}
