using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// The destination and producer sequence of a release. A resend repeats them, so that the destination detects a duplicate.
/// </summary>
/// <param name="IsCheck">Whether the batch goes to the check topic rather than the target.</param>
/// <param name="Partition">The destination's partition.</param>
/// <param name="ProducerId">The producer ID. Its epoch is always 0.</param>
/// <param name="BaseSequence">The sequence number of the first record.</param>
public readonly record struct ReleaseIdentity(bool IsCheck, int Partition, long ProducerId, int BaseSequence);

/// <summary>
/// A progress record that lists the records of one batch to the target or the check topic. It has everything that is needed to build that
/// batch again, because a replay may no longer have the records in its index. Immutable.
/// </summary>
public sealed class ScheduleRelease
{
    /// <summary>The maximum number of records in a release.</summary>
    public const int MaxRecords = 4096;

    private readonly byte[] _entries;

    private ScheduleRelease(byte[] entries) => _entries = entries;

    /// <summary>The offset of the progress record.</summary>
    public long Offset { get; private init; }

    public ReleaseIdentity Identity { get; private init; }

    /// <summary>The lowest key that was still waiting after this release.</summary>
    public ScheduleKey FirstWaitingKey { get; private init; }

    /// <summary>The topic's default delay at the time. <see cref="FirstWaitingKey"/> is valid only with the same default.</summary>
    public long DefaultDelayMs { get; private init; }

    /// <summary>The number of records.</summary>
    public int Count { get; private set; }

    /// <summary>The due time of the first record.</summary>
    public long FirstDueMs { get; private set; }

    /// <summary>Writes the value of the progress header.</summary>
    public static void Write(
        ByteWriter output,
        in ReleaseIdentity identity,
        ScheduleKey firstWaitingKey,
        long defaultDelayMs,
        ReadOnlySpan<ScheduleEntry> entries
    )
    {
        output.WriteUInt8((byte)ProgressRecordType.Release);
        output.WriteBool(identity.IsCheck);
        output.WriteVarInt(identity.Partition);
        output.WriteVarLong(identity.ProducerId);
        output.WriteVarInt(identity.BaseSequence);
        output.WriteVarLong(firstWaitingKey.TimeMs);
        output.WriteVarLong(firstWaitingKey.OriginalOffset);
        output.WriteVarLong(defaultDelayMs);
        var previous = default(ScheduleEntry);
        foreach (ref readonly var entry in entries)
        {
            output.WriteVarLong(entry.OriginalOffset - previous.OriginalOffset);
            output.WriteVarLong(entry.DueMs - previous.DueMs);
            output.WriteVarLong(entry.Location.Offset - entry.OriginalOffset);
            output.WriteVarInt(entry.Location.Position);
            output.WriteUInt32(entry.Location.Crc);
            output.WriteVarInt(entry.Attempts);
            previous = entry;
        }
    }

    /// <summary>Decodes the progress header of the record at an offset, or returns null if it is not a valid release.</summary>
    public static ScheduleRelease? TryRead(ReadOnlySpan<byte> progress, long offset)
    {
        if (ProgressRecords.ReadType(progress) != ProgressRecordType.Release)
        {
            return null;
        }

        try
        {
            var reader = new ByteReader(progress[1..]);
            var identity = new ReleaseIdentity(reader.ReadBool(), reader.ReadVarInt(), reader.ReadVarLong(), reader.ReadVarInt());
            var firstWaitingKey = new ScheduleKey(reader.ReadVarLong(), reader.ReadVarLong());
            var defaultDelayMs = reader.ReadVarLong();
            var release = new ScheduleRelease(reader.ReadSpan(reader.Remaining).ToArray())
            {
                Offset = offset,
                Identity = identity,
                FirstWaitingKey = firstWaitingKey,
                DefaultDelayMs = defaultDelayMs,
            };
            foreach (var entry in release)
            {
                release.FirstDueMs = release.Count++ == 0 ? entry.DueMs : release.FirstDueMs;
                if (entry.Location.Offset >= offset || entry.Location.Position < 0 || release.Count > MaxRecords)
                {
                    return null;
                }
            }

            return release.Count > 0 && identity is { Partition: >= 0, ProducerId: >= 0, BaseSequence: >= 0 } ? release : null;
        }
        catch (MalformedException)
        {
            return null;
        }
    }

    /// <summary>Enumerates the records in order. Each entry has only its original offset, due time, location and attempts.</summary>
    public Enumerator GetEnumerator() => new(_entries);

    /// <summary>A cursor over the records of a release. Owned by the caller.</summary>
    public ref struct Enumerator(ReadOnlySpan<byte> entries)
    {
        private ByteReader _reader = new(entries);

        public ScheduleEntry Current { get; private set; }

        public bool MoveNext()
        {
            if (_reader.Remaining == 0)
            {
                return false;
            }

            var originalOffset = Current.OriginalOffset + _reader.ReadVarLong();
            Current = new ScheduleEntry
            {
                OriginalOffset = originalOffset,
                DueMs = Current.DueMs + _reader.ReadVarLong(),
                Location = new RecordLocation(originalOffset + _reader.ReadVarLong(), _reader.ReadVarInt(), _reader.ReadUInt32()),
                Attempts = (short)_reader.ReadVarInt(),
            };
            return true;
        }
    }
}
