using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft;

/// <summary>The control records of a snapshot.</summary>
/// <param name="TimestampMs">The timestamp of the last batch that the snapshot covers.</param>
/// <param name="KRaftVersion">The kraft.version. For 0, neither it nor the voters are written.</param>
/// <param name="Voters">The voter set at the snapshot's end offset.</param>
public sealed record SnapshotHead(long TimestampMs, short KRaftVersion, VoterSet Voters);

/// <summary>
/// Writes one snapshot from immutable records. The file gets its final name only when it is complete and durable. Blocks; owned and used
/// once by the metadata I/O thread.
/// </summary>
public sealed class SnapshotWriter : IDisposable
{
    /// <summary>The suffix of a snapshot that is being written.</summary>
    internal const string PartSuffix = ".part";

    /// <summary>Kafka's maximum batch size for snapshots.</summary>
    private const int MaxBatchBytes = 8 << 20;

    private const int MaxRecordsPerBatch = 2000;
    private readonly SnapshotId _id;
    private readonly long _timestampMs;
    private readonly ByteWriter _bytes = new(64 << 10);
    private readonly ByteWriter _value = new();
    private readonly RecordBatchBuilder _batch;
    private long _nextOffset;
    private long _written;
    private bool _open;

    private SnapshotWriter(SnapshotId id, long timestampMs)
    {
        _id = id;
        _timestampMs = timestampMs;
        _batch = new RecordBatchBuilder(_bytes);
    }

    /// <summary>Writes the snapshot <paramref name="id"/> into the directory of the metadata log.</summary>
    public static void Write(IDisk disk, string directory, SnapshotId id, SnapshotHead head, IEnumerable<MetadataRecord> records) =>
        WriteFile(disk, directory, id.FileName, id, head, records);

    /// <summary>Like <see cref="Write"/>, with any file name. <c>bootstrap.checkpoint</c> is also a snapshot.</summary>
    public static void WriteFile(
        IDisk disk,
        string directory,
        string name,
        SnapshotId id,
        SnapshotHead head,
        IEnumerable<MetadataRecord> records
    )
    {
        var part = Path.Join(directory, name + PartSuffix);
        FaultPoint.Here("snapshot.before-write");
        disk.Delete(part);
        try
        {
            using var writer = new SnapshotWriter(id, head.TimestampMs);
            using var file = disk.Open(part, FileOpen.CreateOrTruncate);
            writer.WriteHeader(head);
            foreach (var record in records)
            {
                writer.Add(record, file);
            }

            writer.WriteFooter(file);
            FaultPoint.Here("snapshot.before-sync");
            file.Sync();
        }
        catch (ResourceExhaustedException)
        {
            disk.Delete(part); // frees its space
            throw;
        }

        RenameToFinal(disk, directory, name);
        SyncFinalName(disk, directory);
    }

    /// <summary>Renames a complete, durable partial file to its final name.</summary>
    internal static void RenameToFinal(IDisk disk, string directory, string name)
    {
        var part = Path.Join(directory, name + PartSuffix);
        disk.SetReadOnly(part);
        FaultPoint.Here("snapshot.before-rename");
        disk.Rename(part, Path.Join(directory, name));
    }

    /// <summary>Makes <see cref="RenameToFinal"/> durable.</summary>
    internal static void SyncFinalName(IDisk disk, string directory)
    {
        FaultPoint.Here("snapshot.before-directory-sync");
        disk.SyncDirectory(directory);
        FaultPoint.Here("snapshot.stored");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _batch.Dispose();
        _bytes.Dispose();
        _value.Dispose();
    }

    private void WriteHeader(SnapshotHead head)
    {
        Begin(isControl: true);
        var header = new SnapshotHeaderRecord { LastContainedLogTimestamp = head.TimestampMs };
        ControlRecords.Append(_batch, _timestampMs, ControlRecordType.SnapshotHeader, header, 0);
        if (head.KRaftVersion > 0)
        {
            var version = new KRaftVersionRecord { KRaftVersion = head.KRaftVersion };
            ControlRecords.Append(_batch, _timestampMs, ControlRecordType.KRaftVersion, version, 0);
            ControlRecords.Append(_batch, _timestampMs, ControlRecordType.KRaftVoters, head.Voters.ToRecord(), 0);
        }

        End();
    }

    private void Add(MetadataRecord record, IDiskFile file)
    {
        _value.Reset();
        record.Write(_value);
        if (_open && (_batch.Count == MaxRecordsPerBatch || _batch.SizeBytes + _value.Length > MaxBatchBytes / 2))
        {
            End();
            Flush(file);
        }

        if (!_open)
        {
            Begin(isControl: false);
        }

        _batch.Append(_timestampMs, OptionalBytes.Null, _value.Written);
    }

    private void WriteFooter(IDiskFile file)
    {
        if (_open)
        {
            End();
        }

        Begin(isControl: true);
        ControlRecords.Append(_batch, _timestampMs, ControlRecordType.SnapshotFooter, new SnapshotFooterRecord(), 0);
        End();
        Flush(file);
    }

    private void Begin(bool isControl)
    {
        _batch.Begin(
            new BatchOptions
            {
                BaseOffset = _nextOffset,
                PartitionLeaderEpoch = _id.Epoch,
                IsControl = isControl,
            }
        );
        _open = true;
    }

    private void End()
    {
        _nextOffset = _batch.NextOffset;
        _batch.End();
        _open = false;
    }

    private void Flush(IDiskFile file)
    {
        file.Write(_bytes.Written, _written);
        _written += _bytes.Length;
        _bytes.Reset();
    }
}
