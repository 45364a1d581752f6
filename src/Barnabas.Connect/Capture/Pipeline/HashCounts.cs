using System.Runtime.InteropServices;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Counts hashes in constant memory. Older counts are in sorted runs in a temporary file. Owned by one caller.</summary>
/// <param name="runLength">The number of hashes that stay in memory.</param>
internal sealed class HashCounts(int runLength = 1 << 19) : IDisposable
{
    private const int EntryBytes = 16;

    private readonly Dictionary<ulong, long> _recent = [];
    private FileStream? _file;
    private long _runs;

    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public void Add(ulong hash, long count)
    {
        CollectionsMarshal.GetValueRefOrAddDefault(_recent, hash, out _) += count;
        if (_recent.Count == runLength)
        {
            ulong[] hashes = [.. _recent.Keys];
            Entry[] entries = [.. _recent.Select(entry => new Entry(entry.Key, entry.Value))];
            Array.Sort(hashes, entries);
            _file ??= CreateFile();
            RandomAccess.Write(_file.SafeFileHandle, MemoryMarshal.AsBytes(entries.AsSpan()), _runs++ * runLength * EntryBytes);
            _recent.Clear();
        }
    }

    /// <exception cref="IOException">The temporary file cannot be read.</exception>
    public long Get(ulong hash)
    {
        var count = _recent.GetValueOrDefault(hash);
        for (long run = 0; run < _runs; run++)
        {
            count += Search(run * runLength, hash);
        }

        return count;
    }

    public void Dispose() => _file?.Dispose();

    // Without a name, the file also disappears when the process is killed.
    private static FileStream CreateFile()
    {
        var path = Path.GetTempFileName();
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
        File.Delete(path);
        return file;
    }

    private long Search(long low, ulong hash)
    {
        Span<byte> bytes = stackalloc byte[EntryBytes];
        for (var high = low + runLength - 1; low <= high; )
        {
            var middle = (low + high) / 2;
            var entry =
                RandomAccess.Read(_file!.SafeFileHandle, bytes, middle * EntryBytes) == EntryBytes
                    ? MemoryMarshal.Read<Entry>(bytes)
                    : throw new EndOfStreamException();
            if (entry.Hash == hash)
            {
                return entry.Count;
            }

            (low, high) = entry.Hash < hash ? (middle + 1, high) : (low, middle - 1);
        }

        return 0;
    }

    private readonly record struct Entry(ulong Hash, long Count);
}
