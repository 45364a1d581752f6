using Barnabas.Base;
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
    public void ReadSource(
        SyncContext context,
        HostAndPort coordinator,
        IEnumerable<string> groups,
        Action<IEnumerable<GroupPositions>> done
    )
    {
        var request = new OffsetFetchRequest { Groups = [.. groups.Select(name => new RequestGroup { GroupId = name, Topics = null })] };
        context.Source.Send<OffsetFetchResponse>(
            coordinator,
            request,
            local.Loop,
            (response, error) =>
            {
                context.Result.AddError(error);
                done(response?.Groups.Select(Convert) ?? []);
            },
            FirstBatchedFetchVersion,
            LastFetchVersionWithNames
        );
    }

    /// <inheritdoc/>
    public void Read(string group, Action<GroupPositions> done)
    {
        var request = new OffsetFetchRequest { Groups = [new RequestGroup { GroupId = group, Topics = null }] };
        local.SendToCoordinator<OffsetFetchResponse>(
            group,
            request,
            reply =>
                local.Groups.Submit(
                    group,
                    new FetchOffsetsOperation(request.Groups[0], requireStable: false, found => reply(new() { Groups = [found] }))
                ),
            response => done(response?.Groups is [var found] ? Convert(found) : new(group, ErrorCode.CoordinatorNotAvailable)),
            LastFetchVersionWithNames
        );
    }

    /// <inheritdoc/>
    public void Write(string group, IReadOnlyDictionary<TopicPartition, GroupPosition> positions, Action<ErrorCode> done)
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
        local.SendToCoordinator<OffsetCommitResponse>(
            group,
            request,
            reply => local.Groups.Submit(group, new CommitOffsetsOperation(request, caller, reply)),
            response =>
                done(
                    response is null
                        ? ErrorCode.CoordinatorNotAvailable
                        : SyncResult.FindError(response.Topics.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode))
                )
        );
    }

    /// <inheritdoc/>
    public void Delete(string group, IReadOnlyList<TopicPartition> partitions, Action<ErrorCode> done)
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
        local.SendToCoordinator<OffsetDeleteResponse>(
            group,
            request,
            reply => local.Groups.Submit(group, new DeleteOffsetsOperation(request, reply)),
            response =>
                done(
                    response is null
                        ? ErrorCode.CoordinatorNotAvailable
                        : SyncResult.FindError(
                            response.Topics.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode).Prepend(response.ErrorCode)
                        )
                )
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
