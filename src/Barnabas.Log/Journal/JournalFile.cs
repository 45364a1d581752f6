using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// A file of the shared journal that combines the small writes of topics that do not sync. Its frames reach only the page cache.
/// Thread-safe: shards append concurrently, each at a position that it has reserved.
/// </summary>
public sealed class JournalFile : IDisposable
{
    private readonly IDiskFile _file;
    private readonly ulong _salt;
    private long _sizeBytes = JournalFormat.FileHeaderBytes;

    /// <summary>Writes and syncs the header of an empty file. Blocks, and throws <see cref="IOException"/>.</summary>
    internal JournalFile(IDiskFile file, long generation, ulong salt)
    {
        (_file, Generation, _salt) = (file, generation, salt);
        Span<byte> header = stackalloc byte[JournalFormat.FileHeaderBytes];
        JournalFormat.WriteFileHeader(header, JournalFormat.UnsyncedVersion, salt);
        file.Write(header, 0);
        FaultPoint.Here("journal.before-header-sync");
        file.Sync();
    }

    /// <summary>The number of checkpoints that had begun when the file was created.</summary>
    public long Generation { get; }

    /// <summary>The full path.</summary>
    public string Path => _file.Path;

    /// <summary>The end of the last frame, in bytes.</summary>
    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>Seals a frame and writes it to the page cache. Throws <see cref="IOException"/>.</summary>
    internal void Append(Span<byte> frame)
    {
        JournalFormat.SealFrame(frame, _salt);
        FaultPoint.Here("journal.before-append");
        _file.Write(frame, Interlocked.Add(ref _sizeBytes, frame.Length) - frame.Length);
    }
}
