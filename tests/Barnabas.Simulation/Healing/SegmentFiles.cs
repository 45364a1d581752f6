using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Healing;

/// <summary>Reads and damages the segments of a partition directory, as another program would. Stateless.</summary>
internal sealed class SegmentFiles(SimDisk disk, string directory)
{
    /// <summary>The position of a byte in the first record of a batch.</summary>
    public const int Payload = RecordBatchHeader.HeaderBytes + 2;

    public List<string> Paths => List(".log");

    /// <summary>The bytes of all segments.</summary>
    public byte[] Bytes => [.. Paths.SelectMany(path => SmallFile.Read(disk, path))];

    public List<string> List(string suffix) =>
        [
            .. disk.List(directory)
                .Where(entry => entry.Name.EndsWith(suffix, StringComparison.Ordinal))
                .Select(entry => Path.Join(directory, entry.Name)),
        ];

    /// <summary>Flips a bit of the batch that contains an offset. The batches before it must have intact headers.</summary>
    public void Flip(long offset, int at = Payload, int bit = 0)
    {
        var (path, position) = Find(offset);
        Flip(path, position + at, bit);
    }

    public void Flip(string path, int position, int bit = 0)
    {
        var flipped = (byte)(SmallFile.Read(disk, path)[position] ^ (1 << bit));
        Change(path, file => file.Write([flipped], position));
    }

    /// <summary>Cuts the segment inside the batch that contains an offset.</summary>
    public void Shorten(long offset)
    {
        var (path, position) = Find(offset);
        Change(path, file => file.Truncate(position + Payload));
    }

    /// <summary>Deletes all files that are named after the segment that contains an offset.</summary>
    public void Delete(long offset)
    {
        var prefix = Path.ChangeExtension(Find(offset).Path, "");
        List("").FindAll(path => path.StartsWith(prefix, StringComparison.Ordinal)).ForEach(disk.Delete);
        disk.SyncDirectory(directory);
    }

    private void Change(string path, Action<IDiskFile> change)
    {
        using var file = disk.Open(path, FileOpen.ReadWrite);
        change(file);
        file.Sync();
    }

    private (string Path, int Position) Find(long offset)
    {
        var path = Paths.FindLast(each => long.Parse(Path.GetFileNameWithoutExtension(each)) <= offset)!;
        var (bytes, position) = (SmallFile.Read(disk, path), 0);
        while (RecordBatchHeader.TryRead(bytes.AsSpan(position), out var header) && header.LastOffset < offset)
        {
            position += (int)header.SizeBytes;
        }

        return (path, position);
    }
}
