using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft;

/// <summary>A completed snapshot file.</summary>
/// <param name="Id">The snapshot's end offset and epoch.</param>
/// <param name="SizeBytes">The file size.</param>
/// <param name="WrittenMs">The modification time, in wall-clock milliseconds.</param>
public sealed record SnapshotFile(SnapshotId Id, long SizeBytes, long WrittenMs);

/// <summary>
/// The snapshots in the metadata log's directory. Blocks, so it is used at startup and on the metadata I/O thread, never concurrently.
/// </summary>
public sealed class SnapshotFiles(IDisk disk, string directory)
{
    private const string DeletedSuffix = ".deleted",
        CorruptSuffix = ".damaged";
    private const int ReadBytes = 1 << 20;

    /// <summary>Deletes partial snapshots left by a crash. Call only at startup, when none is being written.</summary>
    public void RemoveParts()
    {
        foreach (var entry in disk.List(directory))
        {
            if (entry.Name.EndsWith(SnapshotId.Suffix + SnapshotWriter.PartSuffix, StringComparison.Ordinal))
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }
    }

    /// <summary>Returns all completed snapshots, oldest first, and removes the remains of deleted snapshots.</summary>
    public IReadOnlyList<SnapshotFile> List()
    {
        var found = new List<SnapshotFile>();
        foreach (var entry in disk.List(directory))
        {
            if (SnapshotId.TryParse(entry.Name, out var id))
            {
                found.Add(new SnapshotFile(id, entry.Length, entry.ModifiedMs));
            }
            else if (entry.Name.EndsWith(SnapshotId.Suffix + DeletedSuffix, StringComparison.Ordinal))
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }

        return found;
    }

    /// <summary>Whether a snapshot has valid checksums, a header and a footer. Its records are not decoded.</summary>
    public bool IsComplete(SnapshotId id) => IsComplete(id.FileName);

    /// <summary>Like <see cref="IsComplete(SnapshotId)"/>, for a file with any name.</summary>
    internal bool IsComplete(string name)
    {
        var frame = new SnapshotFrame();
        try
        {
            ReadFile(name, frame);
            return frame.IsComplete;
        }
        catch (MalformedException)
        {
            return false;
        }
    }

    /// <summary>Renames a corrupt snapshot to a name that both Kafka and Barnabas ignore.</summary>
    public string Quarantine(SnapshotId id)
    {
        var path = Path.Join(directory, id.FileName);
        var target = path[..^SnapshotId.Suffix.Length] + CorruptSuffix;
        disk.Rename(path, target);
        disk.SyncDirectory(directory);
        return target;
    }

    /// <summary>Opens a snapshot for another node, or returns null if it does not exist. Call on any thread that may block.</summary>
    /// <exception cref="IOException">The disk failed, or the snapshot was just deleted.</exception>
    public IDiskFile? Open(SnapshotId id)
    {
        var path = Path.Join(directory, id.FileName);
        return disk.FileExists(path) ? disk.Open(path, FileOpen.Read) : null;
    }

    /// <summary>Reads a snapshot.</summary>
    /// <exception cref="MalformedException">The snapshot is corrupt or incomplete.</exception>
    internal void Read(SnapshotId id, IMetadataReader reader) => ReadFile(id.FileName, reader);

    /// <summary>Like <see cref="Read"/>, for a file with any name.</summary>
    internal void ReadFile(string name, IMetadataReader reader)
    {
        using var file = disk.Open(Path.Join(directory, name), FileOpen.Read);
        var buffer = new byte[Math.Min(ReadBytes, file.Length)];
        long position = 0;
        while (position < file.Length)
        {
            var bytesRead = file.Read(buffer, position);
            var used = MetadataBatches.Read(buffer.AsSpan(0, bytesRead), 0, reader);
            position += used;
            if (used == 0)
            {
                if (bytesRead < buffer.Length || bytesRead == file.Length - position)
                {
                    throw new MalformedException($"{file.Path} ends in the middle of a batch");
                }

                buffer = new byte[Math.Min(buffer.Length * 2L, file.Length)];
            }
        }
    }

    /// <summary>Deletes a snapshot that a newer snapshot has replaced.</summary>
    public void Delete(SnapshotId id)
    {
        var path = Path.Join(directory, id.FileName);
        FaultPoint.Here("snapshot.before-delete");
        disk.Rename(path, path + DeletedSuffix);
        FaultPoint.Here("snapshot.before-remove");
        disk.Delete(path + DeletedSuffix);
    }

    /// <summary>Checks that a snapshot has a header and a footer. Owned by its reader and used once.</summary>
    private sealed class SnapshotFrame : IMetadataReader
    {
        private bool _hasHeader,
            _hasFooter;

        public bool IsComplete => _hasHeader && _hasFooter;

        public bool WantsRecords => false;

        public void Batch(in RecordBatchHeader header) => _hasFooter = false;

        public void Control(ControlRecordType type)
        {
            _hasHeader |= type == ControlRecordType.SnapshotHeader;
            _hasFooter = type == ControlRecordType.SnapshotFooter;
        }

        public void Record(MetadataRecord record, long offset) { }

        public void Voters(VoterSet voters, long offset) { }

        public void KRaftVersion(short version, long offset) { }
    }
}
