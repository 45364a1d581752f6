using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Messages;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// Downloads a snapshot from the leader in chunks. The file gets its final name only when it is complete and durable. Blocks; owned by the
/// metadata I/O thread.
/// </summary>
public sealed class SnapshotDownload : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _directory,
        _part;
    private readonly IDiskFile _file;
    private long _sizeBytes;
    private bool _isRenamed;

    /// <summary>Starts a download into the metadata log's directory.</summary>
    public SnapshotDownload(IDisk disk, string directory, SnapshotId id)
    {
        _disk = disk;
        _directory = directory;
        Id = id;
        _part = Path.Join(directory, id.FileName + SnapshotWriter.PartSuffix);
        disk.Delete(_part);
        _file = disk.Open(_part, FileOpen.CreateOrTruncate);
    }

    public SnapshotId Id { get; }

    /// <summary>The file position of the next chunk to request.</summary>
    public long Position { get; private set; }

    /// <summary>Whether the snapshot has its final name.</summary>
    public bool IsDone { get; private set; }

    /// <summary>
    /// Returns the reason that the snapshot's image must not replace the local metadata, or null to accept it. Runs before the file gets
    /// its final name, because the next startup loads any snapshot that has its final name.
    /// </summary>
    public Func<MetadataImage, string?>? Validate { get; init; }

    /// <summary>The reason that <see cref="Validate"/> rejected the complete snapshot, or null if it has not rejected it.</summary>
    public string? Conflict { get; private set; }

    /// <summary>
    /// Appends the chunk that the leader returned for <see cref="Position"/> to the file, and finishes the download after the last chunk.
    /// </summary>
    /// <exception cref="MalformedException">The chunk does not continue the file, or the result is not a valid snapshot. Restart the
    /// download.</exception>
    /// <exception cref="ResourceExhaustedException">The call must be repeated, or the download disposed.</exception>
    public void WriteChunk(FetchSnapshotResponse.PartitionSnapshot chunk)
    {
        Check.That(!IsDone);
        var bytes = chunk.UnalignedRecords ?? [];
        if (
            chunk.SnapshotId.EndOffset != Id.EndOffset
            || chunk.SnapshotId.Epoch != Id.Epoch
            || chunk.Position != Position
            || (Position > 0 && chunk.Size != _sizeBytes)
            || bytes.Length == 0
            || bytes.Length > chunk.Size - Position
        )
        {
            throw new MalformedException($"the leader's response does not continue the snapshot {Id.FileName} at byte {Position}");
        }

        if (!_isRenamed)
        {
            _file.Write(bytes, Position);
            _isRenamed = Position + bytes.Length == chunk.Size && TryRenameToFinal();
        }

        if (_isRenamed)
        {
            SnapshotWriter.SyncFinalName(_disk, _directory);
            IsDone = true;
        }

        _sizeBytes = chunk.Size;
        Position += bytes.Length;
    }

    /// <summary>Deletes an incomplete download.</summary>
    public void Dispose()
    {
        _file.Dispose();
        if (!IsDone)
        {
            _disk.Delete(_part);
        }
    }

    private MetadataImage ReadImage()
    {
        var images = new ImageHistory(new MetadataPublisher());
        try
        {
            new MetadataImageReader(images).Read(new SnapshotFiles(_disk, _directory), Id, Path.GetFileName(_part));
        }
        catch (MalformedException e)
        {
            // The checksums are correct, so downloading the snapshot again would yield the same invalid records. Treat the error as fatal.
            throw new IOException(e.Message, e);
        }

        return images.Latest with
        {
            EndOffset = Id.EndOffset,
            Epoch = Id.Epoch,
        };
    }

    // Returns false if the snapshot has a conflict.
    private bool TryRenameToFinal()
    {
        if (!new SnapshotFiles(_disk, _directory).IsComplete(Path.GetFileName(_part)))
        {
            throw new MalformedException($"the snapshot {Id.FileName} received from the leader is corrupt");
        }

        Conflict = Validate?.Invoke(ReadImage());
        if (Conflict is not null)
        {
            return false;
        }

        _file.Sync();
        SnapshotWriter.RenameToFinal(_disk, _directory, Id.FileName);
        return true;
    }
}
