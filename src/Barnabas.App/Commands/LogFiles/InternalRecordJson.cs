using System.Buffers.Binary;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Messages.Schemas;
using Barnabas.Protocol.Records;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>Decodes the records of internal topics as JSON, with Kafka's field names. Stateless.</summary>
internal static class InternalRecordJson
{
    private static readonly Dictionary<short, (MessageSchema Key, MessageSchema Value)> Groups = new()
    {
        [LegacyOffsetCommitKey.RecordType] = (LegacyOffsetCommitKey.Schema, LegacyOffsetCommitValue.Schema),
        [OffsetCommitKey.RecordType] = (OffsetCommitKey.Schema, OffsetCommitValue.Schema),
        [GroupMetadataKey.RecordType] = (GroupMetadataKey.Schema, GroupMetadataValue.Schema),
        [ConsumerGroupMetadataKey.RecordType] = (ConsumerGroupMetadataKey.Schema, ConsumerGroupMetadataValue.Schema),
        [ConsumerGroupPartitionMetadataKey.RecordType] = (
            ConsumerGroupPartitionMetadataKey.Schema,
            ConsumerGroupPartitionMetadataValue.Schema
        ),
        [ConsumerGroupMemberMetadataKey.RecordType] = (ConsumerGroupMemberMetadataKey.Schema, ConsumerGroupMemberMetadataValue.Schema),
        [ConsumerGroupTargetAssignmentMetadataKey.RecordType] = (
            ConsumerGroupTargetAssignmentMetadataKey.Schema,
            ConsumerGroupTargetAssignmentMetadataValue.Schema
        ),
        [ConsumerGroupTargetAssignmentMemberKey.RecordType] = (
            ConsumerGroupTargetAssignmentMemberKey.Schema,
            ConsumerGroupTargetAssignmentMemberValue.Schema
        ),
        [ConsumerGroupCurrentMemberAssignmentKey.RecordType] = (
            ConsumerGroupCurrentMemberAssignmentKey.Schema,
            ConsumerGroupCurrentMemberAssignmentValue.Schema
        ),
        [ConsumerGroupRegularExpressionKey.RecordType] = (
            ConsumerGroupRegularExpressionKey.Schema,
            ConsumerGroupRegularExpressionValue.Schema
        ),
        [ShareGroupMemberMetadataKey.RecordType] = (ShareGroupMemberMetadataKey.Schema, ShareGroupMemberMetadataValue.Schema),
        [ShareGroupMetadataKey.RecordType] = (ShareGroupMetadataKey.Schema, ShareGroupMetadataValue.Schema),
        [ShareGroupTargetAssignmentMetadataKey.RecordType] = (
            ShareGroupTargetAssignmentMetadataKey.Schema,
            ShareGroupTargetAssignmentMetadataValue.Schema
        ),
        [ShareGroupTargetAssignmentMemberKey.RecordType] = (
            ShareGroupTargetAssignmentMemberKey.Schema,
            ShareGroupTargetAssignmentMemberValue.Schema
        ),
        [ShareGroupCurrentMemberAssignmentKey.RecordType] = (
            ShareGroupCurrentMemberAssignmentKey.Schema,
            ShareGroupCurrentMemberAssignmentValue.Schema
        ),
        [ShareGroupStatePartitionMetadataKey.RecordType] = (
            ShareGroupStatePartitionMetadataKey.Schema,
            ShareGroupStatePartitionMetadataValue.Schema
        ),
        [StreamsGroupMetadataKey.RecordType] = (StreamsGroupMetadataKey.Schema, StreamsGroupMetadataValue.Schema),
        [StreamsGroupMemberMetadataKey.RecordType] = (StreamsGroupMemberMetadataKey.Schema, StreamsGroupMemberMetadataValue.Schema),
        [StreamsGroupTargetAssignmentMetadataKey.RecordType] = (
            StreamsGroupTargetAssignmentMetadataKey.Schema,
            StreamsGroupTargetAssignmentMetadataValue.Schema
        ),
        [StreamsGroupTargetAssignmentMemberKey.RecordType] = (
            StreamsGroupTargetAssignmentMemberKey.Schema,
            StreamsGroupTargetAssignmentMemberValue.Schema
        ),
        [StreamsGroupCurrentMemberAssignmentKey.RecordType] = (
            StreamsGroupCurrentMemberAssignmentKey.Schema,
            StreamsGroupCurrentMemberAssignmentValue.Schema
        ),
        [StreamsGroupTopologyKey.RecordType] = (StreamsGroupTopologyKey.Schema, StreamsGroupTopologyValue.Schema),
    };

    private static readonly Dictionary<short, (MessageSchema Key, MessageSchema Value)> Transactions = new()
    {
        [TransactionLogKey.RecordType] = (TransactionLogKey.Schema, TransactionLogValue.Schema),
    };

    private static readonly Dictionary<short, (MessageSchema Key, MessageSchema Value)> ShareStates = new()
    {
        [ShareSnapshotKey.RecordType] = (ShareSnapshotKey.Schema, ShareSnapshotValue.Schema),
        [ShareUpdateKey.RecordType] = (ShareUpdateKey.Schema, ShareUpdateValue.Schema),
    };

    /// <summary>Returns the schemas of a record's key and value; null for a user record or an unknown record type.</summary>
    public static (MessageSchema Key, MessageSchema Value)? FindSchemas(string? topic, in Record record)
    {
        var kinds = FindRecordTypes(topic);
        return
            kinds is not null
            && record.Key.Length >= sizeof(short)
            && kinds.TryGetValue(BinaryPrimitives.ReadInt16BigEndian(record.Key.Span), out var kind)
            ? kind
            : null;
    }

    private static Dictionary<short, (MessageSchema Key, MessageSchema Value)>? FindRecordTypes(string? topic)
    {
        if (topic == InternalTopics.ConsumerOffsets.Name)
        {
            return Groups;
        }

        if (topic == InternalTopics.TransactionState.Name)
        {
            return Transactions;
        }

        if (topic == InternalTopics.ShareGroupState.Name)
        {
            return ShareStates;
        }

        return null;
    }

    /// <summary>Writes the type, key and value of a record of an internal topic.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema.</exception>
    public static void Write(Utf8JsonWriter json, (MessageSchema Key, MessageSchema Value) kind, in Record record)
    {
        json.WriteString("type", kind.Key.Name[..^"Key".Length]);
        json.WritePropertyName("key");
        MessageJson.Write(json, kind.Key, record.Key.Span[sizeof(short)..], 0);
        json.WritePropertyName("value");
        if (record.Value.HasValue)
        {
            var value = new ByteReader(record.Value.Span);
            MessageJson.Write(json, kind.Value, ref value, value.ReadInt16());
        }
        else
        {
            json.WriteNullValue();
        }
    }

    /// <summary>Writes the type and value of a metadata record.</summary>
    /// <exception cref="MalformedException">The record type is unknown.</exception>
    public static void WriteMetadata(Utf8JsonWriter json, in Record record)
    {
        var change = MetadataRecord.Read(record.Value.Span);
        json.WriteString("type", change.Message.Schema.Name);
        json.WritePropertyName("value");
        MessageJson.Write(json, change.Message, change.Version);
    }

    /// <summary>Writes a control record: a transaction marker or a KRaft control record.</summary>
    /// <exception cref="MalformedException">The record is invalid.</exception>
    public static void WriteControl(Utf8JsonWriter json, in Record record)
    {
        if (!ControlRecords.TryReadType(record.Key, out var type))
        {
            throw new MalformedException("a control record has no type");
        }

        json.WriteString("type", $"{type}");
        if (FindControlSchema(type) is { } schema && record.Value.Length >= sizeof(short))
        {
            json.WritePropertyName("value");
            MessageJson.Write(json, schema, record.Value.Span, BinaryPrimitives.ReadInt16BigEndian(record.Value.Span));
        }
        else if (ControlRecords.TryReadMarker(record.Value, out var coordinatorEpoch))
        {
            json.WriteNumber("coordinatorEpoch", coordinatorEpoch);
        }
    }

    private static MessageSchema? FindControlSchema(ControlRecordType type) =>
        type switch
        {
            ControlRecordType.LeaderChange => LeaderChangeMessage.Schema,
            ControlRecordType.SnapshotHeader => SnapshotHeaderRecord.Schema,
            ControlRecordType.SnapshotFooter => SnapshotFooterRecord.Schema,
            ControlRecordType.KRaftVersion => KRaftVersionRecord.Schema,
            ControlRecordType.KRaftVoters => VotersRecord.Schema,
            _ => null,
        };
}
