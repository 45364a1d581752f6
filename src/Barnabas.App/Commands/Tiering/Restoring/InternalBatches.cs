using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Topics;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Log.Producers;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Records;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Encodes the first local records of a restored cluster. Immutable.</summary>
internal sealed class InternalBatches(RestorePlan plan, int brokerId, long nowMs)
{
    private readonly Dictionary<Uuid, string> _names = plan.Topics.ToDictionary(topic => topic.Id, topic => topic.Name);

    /// <summary>Returns the state in a partition of an internal topic, or the markers that abort a partition's open transactions.</summary>
    public IEnumerable<byte[]> Get(TopicBackup topic, int index)
    {
        var positions = plan.Positions.GetValueOrDefault((topic.Name, index), []);
        return topic.Name switch
        {
            TopicNames.RemoteLogMetadata => plan
                .Partitions.Values.Where(partition => partition.Name.GetMetadataPartition(topic.Partitions) == index)
                .SelectMany(partition => partition.History.Listed)
                .Select(segment =>
                    RemoteSegmentCodec.CreateBatch([segment with { State = RemoteSegmentState.CopyStarted }, segment], brokerId, nowMs)
                ),
            StateTopics.Schemas when index == 0 && plan.Schemas is not [] => plan.Schemas.Select(record =>
                SchemaRecord.CreateBatch([record], nowMs)
            ),
            TopicNames.ConsumerOffsets => Encode(
                new GroupRecordCodec(),
                positions.Select(CreateOffset).Concat(CreateShareGroups(topic, index))
            ),
            TopicNames.ShareGroupState => Encode(new ShareStateCodec(), positions.Select(CreateShareState)),
            _ => plan.Partitions.GetValueOrDefault((topic.Id, index))?.Prefix.ListOpenTransactions().Select(CreateAbortMarker) ?? [],
        };
    }

    private byte[] CreateAbortMarker(ProducerDescription producer)
    {
        using var bytes = MarkerBatch.CreateAbort(producer, nowMs);
        return bytes.Written.ToArray();
    }

    private GroupRecord CreateOffset(PositionBackup position) =>
        new OffsetRecord(
            position.Group,
            _names[position.TopicId],
            position.Partition,
            new(position.Offset, LeaderEpoch: -1, position.Metadata, nowMs, ExpireTimestampMs: -1, position.TopicId)
        );

    private ShareStateRecord CreateShareState(PositionBackup position) =>
        new(
            new(position.Group, position.TopicId, position.Partition),
            new(StateEpoch: 0, LeaderEpoch: 0, position.Offset, position.Offset < 0 ? -1 : 0, []) { CreatedMs = nowMs, WrittenMs = nowMs }
        );

    // Without these records, the group coordinator would initialize the share partitions again.
    private IEnumerable<GroupRecord> CreateShareGroups(TopicBackup offsets, int index) =>
        plan
            .Positions.Where(each => each.Key.Topic == TopicNames.ShareGroupState)
            .SelectMany(each => each.Value)
            .Where(position => CoordinatorPartition.GetPartition(position.Group, offsets.Partitions) == index)
            .GroupBy(position => position.Group)
            .Select(group => new MembershipRecord(
                MembershipRecordType.SharePartitions,
                group.Key,
                Value: new ShareGroupStatePartitionMetadataValue
                {
                    InitializedTopics =
                    [
                        .. group
                            .GroupBy(position => position.TopicId, position => position.Partition)
                            .Select(topic => new ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo
                            {
                                TopicId = topic.Key,
                                TopicName = _names[topic.Key],
                                Partitions = [.. topic.Order()],
                            }),
                    ],
                }
            ));

    private IEnumerable<byte[]> Encode<T>(RecordCodec<T> codec, IEnumerable<T> records)
        where T : class =>
        records.Select(record =>
        {
            using var bytes = new ByteWriter();
            using var batch = new RecordBatchBuilder(bytes);
            batch.Begin(new BatchOptions());
            codec.Write(record, nowMs, batch);
            batch.End();
            return bytes.Written.ToArray();
        });
}
