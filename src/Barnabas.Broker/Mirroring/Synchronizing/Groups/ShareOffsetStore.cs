using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.ShareState;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

using AlteredPartition = AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition;
using AlteredTopic = AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic;
using RequestGroup = DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup;
using ResponseGroup = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup;

/// <summary>
/// The start offsets of share groups. The state of the records after a start offset is available only to the source's brokers, so those
/// records are delivered again. Immutable.
/// </summary>
internal sealed class ShareOffsetStore(TargetCluster local) : IOffsetStore
{
    /// <summary>The protocol type of a share group.</summary>
    public const string ProtocolType = "share";

    private const long NoStartOffset = -1;

    /// <inheritdoc/>
    public bool Contains(ListGroupsResponse.ListedGroup group) => group.ProtocolType == ProtocolType;

    /// <inheritdoc/>
    public void ReadSource(
        SyncContext context,
        HostAndPort coordinator,
        IEnumerable<string> groups,
        Action<IEnumerable<GroupPositions>> done
    ) =>
        context.Source.Send<DescribeShareGroupOffsetsResponse>(
            coordinator,
            CreateRequest(groups),
            local.Loop,
            (response, error) =>
            {
                // A local share group is also looked up in a source that has no share groups.
                context.Result.AddError(error);
                done(response?.Groups.Where(group => group.ErrorCode != ErrorCode.UnsupportedVersion).Select(Convert) ?? []);
            },
            isOptional: true
        );

    /// <inheritdoc/>
    public void Read(string group, Action<GroupPositions> done) =>
        local.SendToCoordinator<DescribeShareGroupOffsetsResponse>(
            group,
            CreateRequest([group]),
            reply =>
                local.Groups.Submit(
                    group,
                    new ListSharePartitionsOperation(group, listed =>
                        local.Post(() => ReadStartOffsets(group, listed, found => reply(new() { Groups = [found] })))
                    )
                ),
            response => done(response?.Groups is [var found] ? Convert(found) : new(group, ErrorCode.CoordinatorNotAvailable))
        );

    /// <inheritdoc/>
    public void Write(string group, IReadOnlyDictionary<TopicPartition, GroupPosition> positions, Action<ErrorCode> done)
    {
        if (!local.Groups.IsShareProtocolEnabled)
        {
            done(ErrorCode.UnsupportedVersion);
            return;
        }

        var request = new AlterShareGroupOffsetsRequest { GroupId = group };
        request.Topics.AddRange(
            positions
                .GroupBy(each => each.Key.Topic)
                .Select(topic => new AlteredTopic
                {
                    TopicName = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(each => new AlteredPartition
                        {
                            PartitionIndex = each.Key.Partition,
                            StartOffset = each.Value.Offset,
                        }),
                    ],
                })
        );
        local.SendToCoordinator<AlterShareGroupOffsetsResponse>(
            group,
            request,
            reply => local.Groups.Submit(group, new AlterShareOffsetsOperation(request, reply)),
            response =>
                done(
                    response is null
                        ? ErrorCode.CoordinatorNotAvailable
                        : SyncResult.FindError(
                            response
                                .Responses.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode)
                                .Prepend(response.ErrorCode)
                        )
                )
        );
    }

    /// <inheritdoc/>
    public void Delete(string group, IReadOnlyList<TopicPartition> partitions, Action<ErrorCode> done) =>
        Write(group, partitions.ToDictionary(partition => partition, _ => new GroupPosition(NoStartOffset)), done);

    private static DescribeShareGroupOffsetsRequest CreateRequest(IEnumerable<string> groups) =>
        new() { Groups = [.. groups.Select(name => new RequestGroup { GroupId = name, Topics = null })] };

    private static GroupPositions Convert(ResponseGroup group)
    {
        var positions = new Dictionary<TopicPartition, GroupPosition>();
        var error = group.ErrorCode;
        foreach (var (topic, each) in group.Topics.SelectMany(topic => topic.Partitions, (topic, each) => (topic.TopicName, each)))
        {
            error = error == ErrorCode.None ? each.ErrorCode : error;
            positions[new(topic, each.PartitionIndex)] = new(Math.Max(NoStartOffset, each.StartOffset));
        }

        return new GroupPositions(group.GroupId, error, positions);
    }

    private void ReadStartOffsets(string group, InitializedPartitions listed, Action<ResponseGroup> done)
    {
        var found = new ResponseGroup { GroupId = group, ErrorCode = listed.Error };
        SyncContext.ForEach(
            listed.Partitions,
            (partition, next) =>
                local.Groups.ShareState(
                    ShareStateRequest.ReadSummary(new SharePartitionKey(group, partition.TopicId, partition.Partition)),
                    state =>
                        local.Post(() =>
                        {
                            if (local.Image.Topics.Find(partition.TopicId) is { } topic)
                            {
                                found.Topics.Add(
                                    new()
                                    {
                                        TopicName = topic.Name,
                                        Partitions =
                                        [
                                            new()
                                            {
                                                PartitionIndex = partition.Partition,
                                                StartOffset = state.StartOffset,
                                                ErrorCode = state.Error,
                                            },
                                        ],
                                    }
                                );
                            }

                            next();
                        })
                ),
            () => done(found)
        );
    }
}
