using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Schedules;

/// <summary>The type of a progress record, which is the first byte of its progress header. A changed layout needs a new type.</summary>
public enum ProgressRecordType : byte
{
    /// <summary>The value is not a progress record that this version can read.</summary>
    Unknown = 0,

    /// <summary>A <see cref="ScheduleRelease"/> is about to be sent.</summary>
    Release = 1,

    /// <summary>The open release has ended with a <see cref="ReleaseOutcome"/>.</summary>
    Done = 2,

    /// <summary>The record is a copy that supersedes an earlier record, as described by a <see cref="CarriedRecord"/>.</summary>
    Carry = 3,
}

/// <summary>How a release ended. Progress records store the values.</summary>
public enum ReleaseOutcome : byte
{
    /// <summary>The destination acknowledged the batch.</summary>
    Sent = 0,

    /// <summary>The destination rejected the batch permanently. Its records are parked.</summary>
    Rejected = 1,

    /// <summary>The records were deleted, or a check has failed. The check topic may have stored the check nevertheless.</summary>
    Abandoned = 2,
}

/// <summary>The state of a record at the time when it was copied to the end of the log.</summary>
/// <param name="OriginalOffset">The offset at which the record was produced.</param>
/// <param name="AppendMs">The original append time, from which a delay is counted.</param>
/// <param name="NotBeforeMs">The time of the record's commit, if that was after its due time; otherwise the append time.</param>
/// <param name="NextCheckMs">The time of the next check of a held record; otherwise 0.</param>
/// <param name="Attempts">The number of acknowledged checks.</param>
/// <param name="Traits">The record's state.</param>
public readonly record struct CarriedRecord(
    long OriginalOffset,
    long AppendMs,
    long NotBeforeMs,
    long NextCheckMs,
    short Attempts,
    ScheduleTraits Traits
);

/// <summary>
/// Encodes and decodes the value of the <c>barnabas.journal</c> header; <c>docs/internals/schedules.md</c> has the layout. Decoding accepts
/// any bytes, because a Kafka leader stores whatever a client sends. Stateless.
/// </summary>
public static class ProgressRecords
{
    public static ProgressRecordType ReadType(ReadOnlySpan<byte> progress) =>
        progress is [var type and <= (byte)ProgressRecordType.Carry, ..] ? (ProgressRecordType)type : ProgressRecordType.Unknown;

    public static void WriteDone(ByteWriter output, ReleaseOutcome outcome)
    {
        output.WriteUInt8((byte)ProgressRecordType.Done);
        output.WriteUInt8((byte)outcome);
    }

    public static bool TryReadDone(ReadOnlySpan<byte> progress, out ReleaseOutcome outcome)
    {
        var isValid = progress is [(byte)ProgressRecordType.Done, <= (byte)ReleaseOutcome.Abandoned];
        outcome = isValid ? (ReleaseOutcome)progress[1] : default;
        return isValid;
    }

    public static void WriteCarry(ByteWriter output, in CarriedRecord carried)
    {
        output.WriteUInt8((byte)ProgressRecordType.Carry);
        output.WriteVarLong(carried.OriginalOffset);
        output.WriteVarLong(carried.AppendMs);
        output.WriteVarLong(carried.NotBeforeMs - carried.AppendMs);
        output.WriteVarLong(carried.NextCheckMs);
        output.WriteVarInt(carried.Attempts);
        output.WriteUInt8((byte)carried.Traits);
    }

    public static bool TryReadCarry(ReadOnlySpan<byte> progress, out CarriedRecord carried)
    {
        carried = default;
        if (ReadType(progress) != ProgressRecordType.Carry)
        {
            return false;
        }

        try
        {
            var reader = new ByteReader(progress[1..]);
            var originalOffset = reader.ReadVarLong();
            var appendMs = reader.ReadVarLong();
            carried = new CarriedRecord(
                originalOffset,
                appendMs,
                appendMs + reader.ReadVarLong(),
                reader.ReadVarLong(),
                (short)reader.ReadVarInt(),
                (ScheduleTraits)reader.ReadUInt8()
            );
            return reader.Remaining == 0 && originalOffset >= 0;
        }
        catch (MalformedException)
        {
            return false;
        }
    }
}
