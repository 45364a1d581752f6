using Barnabas.Base;
using Barnabas.Base.Loops;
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
    public async Procedure<IEnumerable<GroupPositions>> ReadSourceAsync(
        SyncContext context,
        HostAndPort coordinator,
        IEnumerable<string> groups
    )
    {
        // A local share group is also looked up in a source that has no share groups.
        var response = await context.SendAsync<DescribeShareGroupOffsetsResponse>(coordinator, CreateRequest(groups), isOptional: true);
        return response?.Groups.Where(group => group.ErrorCode != ErrorCode.UnsupportedVersion).Select(Convert) ?? [];
    }

    /// <inheritdoc/>
    public async Procedure<GroupPositions> ReadAsync(string group)
    {
        var response = await local.SendToCoordinatorAsync<DescribeShareGroupOffsetsResponse>(group, CreateRequest([group]), reply =>
            _ = ReadStartOffsetsAsync(group, reply)
        );
        return response?.Groups is [var found] ? Convert(found) : new(group, ErrorCode.CoordinatorNotAvailable);
    }

    /// <inheritdoc/>
    public async Procedure<ErrorCode> WriteAsync(string group, IReadOnlyDictionary<TopicPartition, GroupPosition> positions)
    {
        if (!local.Groups.IsShareProtocolEnabled)
        {
            return ErrorCode.UnsupportedVersion;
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
        var response = await local.SendToCoordinatorAsync<AlterShareGroupOffsetsResponse>(group, request, reply =>
            local.Groups.Submit(group, new AlterShareOffsetsOperation(request, reply))
        );
        return response is null
            ? ErrorCode.CoordinatorNotAvailable
            : SyncResult.FindError(
                response.Responses.SelectMany(topic => topic.Partitions, (_, each) => each.ErrorCode).Prepend(response.ErrorCode)
            );
    }

    /// <inheritdoc/>
    public Procedure<ErrorCode> DeleteAsync(string group, IReadOnlyList<TopicPartition> partitions) =>
        WriteAsync(group, partitions.ToDictionary(partition => partition, _ => new GroupPosition(NoStartOffset)));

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

    private async Procedure ReadStartOffsetsAsync(string group, Action<DescribeShareGroupOffsetsResponse> reply)
    {
        var listed = await Procedure.FromCallback<InitializedPartitions>(local.Loop, done =>
            local.Groups.Submit(group, new ListSharePartitionsOperation(group, done))
        );
        var found = new ResponseGroup { GroupId = group, ErrorCode = listed.Error };
        await Procedure.ForEach(listed.Partitions, async partition =>
        {
            var request = ShareStateRequest.ReadSummary(new SharePartitionKey(group, partition.TopicId, partition.Partition));
            var state = await Procedure.FromCallback<ShareStateResult>(local.Loop, done => local.Groups.ShareState(request, done));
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
        });
        reply(new() { Groups = [found] });
    }
}
