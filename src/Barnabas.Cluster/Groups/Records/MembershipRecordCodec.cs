using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using static Barnabas.Cluster.Groups.Records.MembershipRecordType;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>
/// Encodes and decodes the records of share groups and streams groups in Kafka's format. Every key consists of the type, the group ID, and
/// for member records the member ID. Stateless.
/// </summary>
internal static class MembershipRecordCodec
{
    /// <summary>Writes the key and value. Returns false for a tombstone, which has no value.</summary>
    public static bool Write(MembershipRecord record, ByteWriter key, ByteWriter value)
    {
        key.WriteInt16((short)record.Type);
        WriteId(key, record.GroupId);
        if (record.MemberId is not null)
        {
            WriteId(key, record.MemberId);
        }

        return RecordValues.Write(value, record.Value);
    }

    /// <summary>Decodes a record whose type was already read from the key. Returns null for other types.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema of their type and version.</exception>
    public static MembershipRecord? Read(MembershipRecordType type, ref ByteReader key, OptionalBytes value)
    {
        if (type is not (>= ShareMember and <= SharePartitions or StreamsEpoch or >= StreamsMember and <= StreamsTopology))
        {
            return null;
        }

        var groupId = ReadId(ref key);
        var memberId = type is ShareMember or ShareTarget or ShareCurrent or StreamsMember or StreamsTarget or StreamsCurrent
            ? ReadId(ref key)
            : null;
        return new MembershipRecord(
            type,
            groupId,
            memberId,
            type switch
            {
                ShareMember => RecordValues.Read<ShareGroupMemberMetadataValue>(value),
                ShareEpoch => RecordValues.Read<ShareGroupMetadataValue>(value),
                ShareTargetEpoch => RecordValues.Read<ShareGroupTargetAssignmentMetadataValue>(value),
                ShareTarget => RecordValues.Read<ShareGroupTargetAssignmentMemberValue>(value),
                ShareCurrent => RecordValues.Read<ShareGroupCurrentMemberAssignmentValue>(value),
                SharePartitions => RecordValues.Read<ShareGroupStatePartitionMetadataValue>(value),
                StreamsEpoch => RecordValues.Read<StreamsGroupMetadataValue>(value),
                StreamsMember => RecordValues.Read<StreamsGroupMemberMetadataValue>(value),
                StreamsTargetEpoch => RecordValues.Read<StreamsGroupTargetAssignmentMetadataValue>(value),
                StreamsTarget => RecordValues.Read<StreamsGroupTargetAssignmentMemberValue>(value),
                StreamsCurrent => RecordValues.Read<StreamsGroupCurrentMemberAssignmentValue>(value),
                _ => RecordValues.Read<StreamsGroupTopologyValue>(value),
            }
        );
    }

    private static void WriteId(ByteWriter key, string id)
    {
        key.WriteInt16((short)Encoding.UTF8.GetByteCount(id));
        key.WriteUtf8(id);
    }

    private static string ReadId(ref ByteReader key)
    {
        var length = key.ReadInt16();
        return length < 0 ? throw new MalformedException("a record key has a null group ID or member ID") : key.ReadUtf8(length);
    }
}
