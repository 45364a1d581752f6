using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// A snapshot on its way from the leader, piece by piece; it appears under its name once it is whole and durable, or not at all. Blocks: owned
/// by a thread beside the metadata loop.
/// </summary>
public sealed class SnapshotDownload : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _directory, _part;
    private readonly IDiskFile _file;
    private long _sizeBytes;

    /// <summary>Begins a download into the directory of the metadata log.</summary>
    public SnapshotDownload(IDisk disk, string directory, SnapshotId id)
    {
        (_disk, _directory, Id) = (disk, directory, id);
        _part = Path.Join(directory, id.FileName + SnapshotWriter.PartSuffix);
        disk.Delete(_part);
        _file = disk.Open(_part, FileOpen.CreateOrTruncate);
    }

    /// <summary>Which snapshot it is.</summary>
    public SnapshotId Id { get; }

    /// <summary>Where the piece begins that is to be asked for.</summary>
    public long Position { get; private set; }

    /// <summary>True once the snapshot has its name.</summary>
    public bool IsDone { get; private set; }

    /// <summary>
    /// Returns why the snapshot's image must not replace the local metadata, or null. It runs before the file gets its name, because the
    /// next start loads any named snapshot.
    /// </summary>
    public Func<MetadataImage, string?>? Validate { get; init; }

    /// <summary>Why <see cref="Validate"/> rejected the complete snapshot; null otherwise.</summary>
    public string? Conflict { get; private set; }

    /// <summary>Takes the leader's answer, which has no error, to a request for <see cref="Position"/>.</summary>
    /// <exception cref="MalformedException">It does not go on with what is there, or the whole is no snapshot: begin anew.</exception>
    /// <exception cref="ShortageException">There is no room for it: nothing has changed, and it may be taken again.</exception>
    public void Take(FetchSnapshotResponse.PartitionSnapshot piece)
    {
        Check.That(!IsDone);
        var bytes = piece.UnalignedRecords ?? [];
        if (piece.SnapshotId.EndOffset != Id.EndOffset || piece.SnapshotId.Epoch != Id.Epoch || piece.Position != Position
            || (Position > 0 && piece.Size != _sizeBytes) || bytes.Length == 0 || bytes.Length > piece.Size - Position)
        {
            throw new MalformedException($"the leader's answer does not go on with the snapshot {Id.FileName} at byte {Position}");
        }

        _file.Write(bytes, Position);
        if (Position + bytes.Length == piece.Size)
        {
            Finish();
        }

        _sizeBytes = piece.Size;
        Position += bytes.Length;
    }

    /// <summary>Removes what is not whole.</summary>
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
            new MetadataReading(images).Read(new SnapshotFiles(_disk, _directory), Id, Path.GetFileName(_part));
        }
        catch (MalformedException e)
        {
            // The checksums are correct, so another download would have the same records.
            throw new IOException(e.Message, e);
        }

        return images.Latest with { EndOffset = Id.EndOffset, Epoch = Id.Epoch };
    }

    private void Finish()
    {
        if (!new SnapshotFiles(_disk, _directory).IsWhole(Path.GetFileName(_part)))
        {
            throw new MalformedException($"the snapshot {Id.FileName} came damaged from the leader");
        }

        Conflict = Validate?.Invoke(ReadImage());
        if (Conflict is not null)
        {
            return;
        }

        _file.Sync();
        SnapshotWriter.Name(_disk, _directory, Id.FileName);
        IsDone = true;
    }
}
