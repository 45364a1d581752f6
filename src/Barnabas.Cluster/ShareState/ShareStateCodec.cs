using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.ShareState;

/// <summary>
/// Encodes the records of <c>__share_group_state</c> in Kafka's format. Owned by the journal's loop; reading is thread-safe.
/// </summary>
public sealed class ShareStateCodec : RecordCodec<ShareStateRecord>
{
    private const short Version = 0;

    private readonly ByteWriter _key = new(128);
    private readonly ByteWriter _value = new(128);

    /// <inheritdoc/>
    public override void Write(ShareStateRecord record, long nowMs, RecordBatchBuilder batch)
    {
        // The keys of snapshots and updates differ only in their type.
        _key.Reset();
        _key.WriteInt16(record.IsUpdate ? ShareUpdateKey.RecordType : ShareSnapshotKey.RecordType);
        new ShareSnapshotKey
        {
            GroupId = record.Key.GroupId,
            TopicId = record.Key.TopicId,
            Partition = record.Key.Partition,
        }.Write(_key, 0);
        if (record.Value is not { } state)
        {
            batch.Append(nowMs, _key.Written, OptionalBytes.Null);
            return;
        }

        _value.Reset();
        _value.WriteInt16(Version);
        (record.IsUpdate ? (IMessage)ToUpdate(state) : ToSnapshot(state)).Write(_value, Version);
        batch.Append(nowMs, _key.Written, _value.Written);
    }

    /// <inheritdoc/>
    public override ShareStateRecord? Read(in Record record, in RecordBatchHeader header)
    {
        var keyBytes = new ByteReader(record.Key.Span);
        var type = record.Key.HasValue && keyBytes.Remaining >= 2 ? keyBytes.ReadInt16() : -1;
        var isUpdate = type == ShareUpdateKey.RecordType;
        if (isUpdate ? !record.Value.HasValue : type != ShareSnapshotKey.RecordType)
        {
            return null;
        }

        var decoded = MessageCodec.Decode<ShareSnapshotKey>(keyBytes.ReadSpan(keyBytes.Remaining), 0);
        var key = new SharePartitionKey(decoded.GroupId, decoded.TopicId, decoded.Partition);
        if (!record.Value.HasValue)
        {
            return new ShareStateRecord(key, null);
        }

        var body = new ByteReader(record.Value.Span);
        var version = body.ReadInt16();
        if (version != Version)
        {
            throw new MalformedException($"the state of share partition {key} has the unknown version {version}");
        }

        var bytes = body.ReadSpan(body.Remaining);
        var state = isUpdate
            ? FromUpdate(MessageCodec.Decode<ShareUpdateValue>(bytes, version))
            : FromSnapshot(MessageCodec.Decode<ShareSnapshotValue>(bytes, version));
        return new ShareStateRecord(key, state, isUpdate);
    }

    private static ShareSnapshotValue ToSnapshot(ShareState state) =>
        new()
        {
            SnapshotEpoch = state.SnapshotEpoch,
            StateEpoch = state.StateEpoch,
            LeaderEpoch = state.LeaderEpoch,
            StartOffset = state.StartOffset,
            DeliveryCompleteCount = state.DeliveryCompleteCount,
            CreateTimestamp = state.CreatedMs,
            WriteTimestamp = state.WrittenMs,
            StateBatches =
            [
                .. state.Ranges.Select(range => new ShareSnapshotValue.StateBatch
                {
                    FirstOffset = range.FirstOffset,
                    LastOffset = range.LastOffset,
                    DeliveryState = (sbyte)range.State,
                    DeliveryCount = range.DeliveryCount,
                }),
            ],
        };

    private static ShareUpdateValue ToUpdate(ShareState state) =>
        new()
        {
            SnapshotEpoch = state.SnapshotEpoch,
            LeaderEpoch = state.LeaderEpoch,
            StartOffset = state.StartOffset,
            DeliveryCompleteCount = state.DeliveryCompleteCount,
            StateBatches =
            [
                .. state.Ranges.Select(range => new ShareUpdateValue.StateBatch
                {
                    FirstOffset = range.FirstOffset,
                    LastOffset = range.LastOffset,
                    DeliveryState = (sbyte)range.State,
                    DeliveryCount = range.DeliveryCount,
                }),
            ],
        };

    private static ShareState FromSnapshot(ShareSnapshotValue value) =>
        new(
            value.StateEpoch,
            value.LeaderEpoch,
            value.StartOffset,
            value.DeliveryCompleteCount,
            value.StateBatches.ConvertAll(batch => new StoredRange(
                batch.FirstOffset,
                batch.LastOffset,
                (DeliveryState)batch.DeliveryState,
                batch.DeliveryCount
            ))
        )
        {
            SnapshotEpoch = value.SnapshotEpoch,
            CreatedMs = value.CreateTimestamp,
            WrittenMs = value.WriteTimestamp,
        };

    private static ShareState FromUpdate(ShareUpdateValue value) =>
        new(
            StateEpoch: 0,
            value.LeaderEpoch,
            value.StartOffset,
            value.DeliveryCompleteCount,
            value.StateBatches.ConvertAll(batch => new StoredRange(
                batch.FirstOffset,
                batch.LastOffset,
                (DeliveryState)batch.DeliveryState,
                batch.DeliveryCount
            ))
        )
        {
            SnapshotEpoch = value.SnapshotEpoch,
        };
}
