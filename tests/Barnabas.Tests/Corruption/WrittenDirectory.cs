using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Tests.Corruption;

/// <summary>A batch as it was originally written.</summary>
/// <param name="File">The segment file.</param>
/// <param name="Position">The byte position in the file.</param>
/// <param name="Bytes">The complete batch.</param>
internal sealed record WrittenBatch(string File, int Position, long BaseOffset, long LastOffset, byte[] Bytes)
{
    /// <summary>Compares all bytes except the leader epoch, which the CRC does not cover.</summary>
    public bool IsSameAs(ReadOnlySpan<byte> other) =>
        Bytes.AsSpan(0, 12).SequenceEqual(other[..12]) && Bytes.AsSpan(16).SequenceEqual(other[16..]);
}

/// <summary>
/// The contents of an intact data directory, read directly from its files. Corrupted copies are compared with it. Immutable.
/// </summary>
internal sealed class WrittenDirectory
{
    private readonly List<WrittenBatch> _all = [];

    public WrittenDirectory(MemoryDisk disk)
    {
        Disk = disk;
        Files = [.. disk.Files];
        var kinds = Files.GroupBy(DirectoryMutation.GetKind).OrderBy(kind => kind.Key, StringComparer.Ordinal);
        Kinds = [.. kinds.Select(kind => kind.ToArray())];
        foreach (var path in Files)
        {
            Read(path);
        }

        ByOffset = _all.ToLookup(batch => batch.BaseOffset);
    }

    public MemoryDisk Disk { get; }

    /// <summary>The paths of all files, sorted.</summary>
    public string[] Files { get; }

    /// <summary>The paths of all files, grouped by kind.</summary>
    public string[][] Kinds { get; }

    /// <summary>The batches of each partition directory, in order.</summary>
    public Dictionary<string, List<WrittenBatch>> Batches { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The batches of all files by base offset. After a swap, a partition may contain batches that were written to another file.
    /// </summary>
    public ILookup<long, WrittenBatch> ByOffset { get; }

    /// <summary>The log start offset and aborted transactions of each intact partition. The test fills this in.</summary>
    public Dictionary<string, (long Start, IReadOnlyList<AbortedTransaction> Aborted)> IntactState { get; } = new(StringComparer.Ordinal);

    /// <summary>Reads the batches of a file. Auxiliary files and directories that await deletion do not count toward a partition.</summary>
    private void Read(string path)
    {
        var folder = Path.GetDirectoryName(path)!;
        var isData = path.EndsWith(SegmentNames.Data, StringComparison.Ordinal) && TopicPartition.TryParse(Path.GetFileName(folder), out _);
        if (isData)
        {
            Batches.TryAdd(folder, []);
        }

        var bytes = Disk.Get(path);
        for (var at = 0; StoredBatch.TryRead(bytes.AsSpan(at), out var frame) && frame.SizeBytes <= bytes.Length - at; )
        {
            var batch = new WrittenBatch(path, at, frame.BaseOffset, frame.LastOffset, bytes[at..(at + (int)frame.SizeBytes)]);
            _all.Add(batch);
            if (isData)
            {
                Batches[folder].Add(batch);
            }

            at += batch.Bytes.Length;
        }
    }
}
