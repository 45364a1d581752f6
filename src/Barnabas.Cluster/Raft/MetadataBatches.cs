using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft;

/// <summary>Receives the contents of a snapshot or the log, in order, on the reading thread.</summary>
internal interface IMetadataReader
{
    /// <summary>Called at the start of a batch of metadata records.</summary>
    void Batch(in RecordBatchHeader header);

    void Record(MetadataRecord record, long offset);

    void Voters(VoterSet voters, long offset);

    void KRaftVersion(short version, long offset);

    /// <summary>Called for every control record.</summary>
    void Control(ControlRecordType type) { }

    /// <summary>False to receive only batch headers and control record types.</summary>
    bool WantsRecords => true;
}

/// <summary>Writes metadata log batches, and reads log and snapshot batches. Stateless.</summary>
internal static class MetadataBatches
{
    /// <summary>Writes a batch of metadata records.</summary>
    public static void Write(ByteWriter output, long baseOffset, int epoch, ReadOnlySpan<MetadataRecord> records, long nowMs)
    {
        using var value = new ByteWriter();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions { BaseOffset = baseOffset, PartitionLeaderEpoch = epoch });
        foreach (ref readonly var record in records)
        {
            value.Reset();
            record.Write(value);
            batch.Append(nowMs, OptionalBytes.Null, value.Written);
        }

        batch.End();
    }

    /// <summary>Writes a control batch and returns its record count.</summary>
    public static int WriteControl(ByteWriter output, long baseOffset, int epoch, Action<RecordBatchBuilder> addRecords)
    {
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(
            new BatchOptions
            {
                BaseOffset = baseOffset,
                PartitionLeaderEpoch = epoch,
                IsControl = true,
            }
        );
        addRecords(batch);
        var count = batch.Count;
        batch.End();
        return count;
    }

    /// <summary>
    /// Reads the complete batches at the start of <paramref name="bytes"/>, skipping those below <paramref name="fromOffset"/>, and returns
    /// their total size.
    /// </summary>
    /// <exception cref="MalformedException">A batch is corrupt, compressed, or has unsupported contents.</exception>
    public static int Read(ReadOnlySpan<byte> bytes, long fromOffset, IMetadataReader reader)
    {
        var position = 0;
        while (bytes.Length - position >= RecordBatchHeader.HeaderBytes)
        {
            if (!RecordBatchHeader.TryRead(bytes[position..], out var header))
            {
                throw new MalformedException("the metadata contains bytes that are not a record batch");
            }

            if (header.SizeBytes > bytes.Length - position)
            {
                break;
            }

            var batch = bytes.Slice(position, (int)header.SizeBytes);
            if (header.Crc != BatchStamp.ComputeCrc(batch) || header.Compression != CompressionType.None)
            {
                throw new MalformedException($"the metadata batch at offset {header.BaseOffset} is corrupt or compressed");
            }

            if (header.LastOffset >= fromOffset)
            {
                ReadBatch(batch, header, reader);
            }

            position += batch.Length;
        }

        return position;
    }

    private static void ReadBatch(ReadOnlySpan<byte> batch, in RecordBatchHeader header, IMetadataReader reader)
    {
        var records = new RecordReader(batch, header);
        if (!header.IsControl)
        {
            reader.Batch(header);
        }

        while (records.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (header.IsControl)
            {
                ReadControl(record, offset, reader);
            }
            else if (reader.WantsRecords)
            {
                reader.Record(MetadataRecord.Read(record.Value.Span), offset);
            }
        }
    }

    private static void ReadControl(in Record record, long offset, IMetadataReader reader)
    {
        if (!ControlRecords.TryReadType(record.Key, out var type))
        {
            throw new MalformedException($"the metadata contains a control record without a type at offset {offset}");
        }

        reader.Control(type);
        if (!reader.WantsRecords)
        {
            return;
        }

        switch (type)
        {
            case ControlRecordType.KRaftVoters:
                reader.Voters(VoterSet.From(ControlRecords.Read<VotersRecord>(record.Value)), offset);
                break;
            case ControlRecordType.KRaftVersion:
                reader.KRaftVersion(ControlRecords.Read<KRaftVersionRecord>(record.Value).KRaftVersion, offset);
                break;
            case ControlRecordType.LeaderChange or ControlRecordType.SnapshotHeader or ControlRecordType.SnapshotFooter:
                break;
            default:
                throw new MalformedException($"the metadata contains a control record of unknown type {(short)type}");
        }
    }
}
