using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Workloads;

/// <summary>Creates the requests of a transactional producer. Stateless.</summary>
internal static class ExactlyOnceRequests
{
    public static InitProducerIdRequest InitProducerId(string id, int timeoutMs) =>
        new()
        {
            TransactionalId = id,
            ProducerId = -1,
            ProducerEpoch = -1,
            TransactionTimeoutMs = timeoutMs,
        };

    public static AddPartitionsToTxnRequest AddPartition(ProducerIdentity identity, string topic, int partition) =>
        new()
        {
            V3AndBelowTransactionalId = identity.Id,
            V3AndBelowProducerId = identity.ProducerId,
            V3AndBelowProducerEpoch = identity.Epoch,
            V3AndBelowTopics = [new() { Name = topic, Partitions = [partition] }],
        };

    public static AddOffsetsToTxnRequest AddOffsets(ProducerIdentity identity) =>
        new()
        {
            TransactionalId = identity.Id,
            ProducerId = identity.ProducerId,
            ProducerEpoch = identity.Epoch,
            GroupId = TransactionLedger.GetGroupId(identity.Id),
        };

    public static EndTxnRequest EndTxn(string id, long producerId, short epoch, bool isCommit) =>
        new()
        {
            TransactionalId = id,
            ProducerId = producerId,
            ProducerEpoch = epoch,
            Committed = isCommit,
        };

    public static TxnOffsetCommitRequest Commit(ProducerIdentity identity, int partition, long offset) =>
        new()
        {
            TransactionalId = identity.Id,
            GroupId = TransactionLedger.GetGroupId(identity.Id),
            ProducerId = identity.ProducerId,
            ProducerEpoch = identity.Epoch,
            GenerationIdOrMemberEpoch = -1,
            MemberId = "",
            Topics =
            [
                new()
                {
                    Name = GroupPartition.Topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CommittedOffset = offset,
                            CommittedMetadata = "",
                        },
                    ],
                },
            ],
        };

    public static OffsetFetchRequest Fetch(string id, int partition, bool requireStable) =>
        new()
        {
            RequireStable = requireStable,
            Groups =
            [
                new()
                {
                    GroupId = TransactionLedger.GetGroupId(id),
                    Topics = [new() { Name = GroupPartition.Topic, PartitionIndexes = [partition] }],
                },
            ],
        };

    public static ProduceRequest Produce(string id, string topic, int partition, byte[] batch, int timeoutMs) =>
        new()
        {
            TransactionalId = id,
            Acks = -1,
            TimeoutMs = timeoutMs,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = batch }] }],
        };

    /// <summary>Creates a transactional batch.</summary>
    public static byte[] CreateBatch(ProducerIdentity identity, int sequence, long nowMs, string[] values)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = identity.ProducerId,
                ProducerEpoch = identity.Epoch,
                BaseSequence = sequence,
                IsTransactional = true,
            }
        );
        foreach (var value in values)
        {
            builder.Append(nowMs, default, Encoding.UTF8.GetBytes(value));
        }

        builder.End();
        return writer.Written.ToArray();
    }
}
