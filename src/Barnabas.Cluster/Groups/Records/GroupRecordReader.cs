using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>Decodes the records of <c>__consumer_offsets</c>. An invalid record of a known type is treated as corruption.</summary>
public static class GroupRecordReader
{
    /// <summary>Decodes one record. Returns null for a record that has an unknown type or no key; it stays in the log.</summary>
    /// <param name="record">A record of a data batch.</param>
    /// <param name="producerId">The producer ID of a transactional batch; otherwise -1.</param>
    /// <exception cref="MalformedException">The bytes do not match the schema of their type and version.</exception>
    public static GroupRecord? Read(in Record record, long producerId)
    {
        var key = new ByteReader(record.Key.Span);
        if (!record.Key.HasValue || key.Remaining < 2)
        {
            return null;
        }

        var type = key.ReadInt16();
        return type switch
        {
            LegacyOffsetCommitKey.RecordType or OffsetCommitKey.RecordType => ReadOffset(ref key, record.Value, producerId),
            GroupMetadataKey.RecordType => ReadGroup(ref key, record.Value),
            _ => (GroupRecord?)ConsumerRecordCodec.Read(type, ref key, record.Value)
                ?? MembershipRecordCodec.Read((MembershipRecordType)type, ref key, record.Value),
        };
    }

    private static OffsetRecord ReadOffset(ref ByteReader key, OptionalBytes value, long producerId)
    {
        // The legacy type 0 has the same fields as type 1.
        var name = MessageCodec.Decode<OffsetCommitKey>(key.ReadSpan(key.Remaining), 0);
        if (!value.HasValue)
        {
            return new OffsetRecord(name.Group, name.Topic, name.Partition, null, producerId);
        }

        var body = new ByteReader(value.Span);
        var version = body.ReadInt16();
        var message = MessageCodec.Decode<OffsetCommitValue>(body.ReadSpan(body.Remaining), version);
        var offset = new CommittedOffset(
            message.Offset,
            message.LeaderEpoch,
            message.Metadata,
            message.CommitTimestamp,
            message.ExpireTimestamp,
            message.TopicId
        );
        return new OffsetRecord(name.Group, name.Topic, name.Partition, offset, producerId);
    }

    private static GroupMetadataRecord ReadGroup(ref ByteReader key, OptionalBytes value)
    {
        var name = MessageCodec.Decode<GroupMetadataKey>(key.ReadSpan(key.Remaining), 0);
        if (!value.HasValue)
        {
            return new GroupMetadataRecord(name.Group, null);
        }

        var body = new ByteReader(value.Span);
        var version = body.ReadInt16();
        return new GroupMetadataRecord(name.Group, MessageCodec.Decode<GroupMetadataValue>(body.ReadSpan(body.Remaining), version));
    }
}
