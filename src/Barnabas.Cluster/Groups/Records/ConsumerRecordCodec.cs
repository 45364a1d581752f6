using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>Encodes and decodes consumer group records in Kafka 4.3's format, all in version 0. Stateless.</summary>
internal static class ConsumerRecordCodec
{
    /// <summary>Writes the key and value. Returns false for a tombstone, which has no value.</summary>
    public static bool Write(ConsumerGroupRecord record, ByteWriter key, ByteWriter value)
    {
        switch (record)
        {
            case ConsumerEpochRecord epoch:
                Key(key, ConsumerGroupMetadataKey.RecordType, new ConsumerGroupMetadataKey { GroupId = epoch.GroupId });
                return RecordValues.Write(value, epoch.Value);
            case ConsumerTopicsRecord topics:
                Check.That(topics.IsTombstone);
                Key(key, ConsumerGroupPartitionMetadataKey.RecordType, new ConsumerGroupPartitionMetadataKey { GroupId = topics.GroupId });
                return false;
            case ConsumerMemberRecord member:
                Key(
                    key,
                    ConsumerGroupMemberMetadataKey.RecordType,
                    new ConsumerGroupMemberMetadataKey { GroupId = member.GroupId, MemberId = member.MemberId }
                );
                return RecordValues.Write(value, member.Value);
            case ConsumerTargetEpochRecord target:
                Key(
                    key,
                    ConsumerGroupTargetAssignmentMetadataKey.RecordType,
                    new ConsumerGroupTargetAssignmentMetadataKey { GroupId = target.GroupId }
                );
                return RecordValues.Write(value, target.Value);
            case ConsumerTargetRecord target:
                Key(
                    key,
                    ConsumerGroupTargetAssignmentMemberKey.RecordType,
                    new ConsumerGroupTargetAssignmentMemberKey { GroupId = target.GroupId, MemberId = target.MemberId }
                );
                return RecordValues.Write(value, target.Value);
            case ConsumerCurrentRecord current:
                Key(
                    key,
                    ConsumerGroupCurrentMemberAssignmentKey.RecordType,
                    new ConsumerGroupCurrentMemberAssignmentKey { GroupId = current.GroupId, MemberId = current.MemberId }
                );
                return RecordValues.Write(value, current.Value);
            case ConsumerPatternRecord pattern:
                Key(
                    key,
                    ConsumerGroupRegularExpressionKey.RecordType,
                    new ConsumerGroupRegularExpressionKey { GroupId = pattern.GroupId, RegularExpression = pattern.Pattern }
                );
                return RecordValues.Write(value, pattern.Value);
            default:
                throw new ArgumentException($"{record.GetType().Name} cannot be encoded", nameof(record));
        }
    }

    /// <summary>Decodes a consumer group record whose type was already read from the key. Returns null for other types.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema of their type and version.</exception>
    public static ConsumerGroupRecord? Read(short type, ref ByteReader key, OptionalBytes value)
    {
        switch (type)
        {
            case ConsumerGroupMetadataKey.RecordType:
                return new ConsumerEpochRecord(
                    ReadKey<ConsumerGroupMetadataKey>(ref key).GroupId,
                    RecordValues.Read<ConsumerGroupMetadataValue>(value)
                );
            case ConsumerGroupPartitionMetadataKey.RecordType:
                return new ConsumerTopicsRecord(ReadKey<ConsumerGroupPartitionMetadataKey>(ref key).GroupId, !value.HasValue);
            case ConsumerGroupMemberMetadataKey.RecordType:
                var member = ReadKey<ConsumerGroupMemberMetadataKey>(ref key);
                return new ConsumerMemberRecord(
                    member.GroupId,
                    member.MemberId,
                    RecordValues.Read<ConsumerGroupMemberMetadataValue>(value)
                );
            case ConsumerGroupTargetAssignmentMetadataKey.RecordType:
                return new ConsumerTargetEpochRecord(
                    ReadKey<ConsumerGroupTargetAssignmentMetadataKey>(ref key).GroupId,
                    RecordValues.Read<ConsumerGroupTargetAssignmentMetadataValue>(value)
                );
            case ConsumerGroupTargetAssignmentMemberKey.RecordType:
                var target = ReadKey<ConsumerGroupTargetAssignmentMemberKey>(ref key);
                return new ConsumerTargetRecord(
                    target.GroupId,
                    target.MemberId,
                    RecordValues.Read<ConsumerGroupTargetAssignmentMemberValue>(value)
                );
            case ConsumerGroupCurrentMemberAssignmentKey.RecordType:
                var current = ReadKey<ConsumerGroupCurrentMemberAssignmentKey>(ref key);
                return new ConsumerCurrentRecord(
                    current.GroupId,
                    current.MemberId,
                    RecordValues.Read<ConsumerGroupCurrentMemberAssignmentValue>(value)
                );
            case ConsumerGroupRegularExpressionKey.RecordType:
                var pattern = ReadKey<ConsumerGroupRegularExpressionKey>(ref key);
                return new ConsumerPatternRecord(
                    pattern.GroupId,
                    pattern.RegularExpression,
                    RecordValues.Read<ConsumerGroupRegularExpressionValue>(value)
                );
            default:
                return null;
        }
    }

    private static void Key(ByteWriter writer, short type, IMessage key)
    {
        writer.WriteInt16(type);
        key.Write(writer, RecordValues.Version);
    }

    private static T ReadKey<T>(ref ByteReader key)
        where T : class, IMessage<T> => MessageCodec.Decode<T>(key.ReadSpan(key.Remaining), RecordValues.Version);
}
