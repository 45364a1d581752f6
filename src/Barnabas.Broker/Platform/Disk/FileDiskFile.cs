using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// An open file of <see cref="FileDisk"/> on Linux. Any thread may read. Only the owner writes, truncates and closes it, and the segment's
/// lease ensures that no reader remains by then.
/// </summary>
public sealed unsafe class FileDiskFile : IDiskFile, IKernelFile
{
    /// <summary>
    /// The maximum size of one write call. Larger writes make ext4 allocate larger folios, which costs up to eight times the CPU of the
    /// write once memory is fragmented. One extra call per 128 KiB has no measurable cost.
    /// </summary>
    private const int MaxWriteBytes = 128 << 10;

    private int _descriptor;
    private bool _bypassesCache;

    internal FileDiskFile(string path, int descriptor)
    {
        Path = path;
        _descriptor = descriptor;
    }

    /// <inheritdoc/>
    public int Descriptor => _descriptor;

    /// <inheritdoc/>
    public string Path { get; }

    /// <inheritdoc/>
    public long Length => FileDiskNative.GetLength(_descriptor, Path);

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position) => FileDiskNative.ReadAt(_descriptor, buffer, position, Path);

    /// <inheritdoc/>
    public int ReadUncached(Span<byte> buffer, long position)
    {
        // An append waits for the direct reads of its file. If the last page is not cached, the file has had no recent append, and the
        // next one usually has to read that page from the disk anyway.
        var done = DirectRead.Suits(buffer, position) && !IsResident(Length - 1, 1) ? DirectRead.Read(_descriptor, buffer, position) : 0;
        return done + PageCache.ReadUncached(_descriptor, buffer[done..], position + done, Path);
    }

    /// <inheritdoc/>
    public void Prefetch(long position, int length) => PageCache.Prefetch(_descriptor, position, length);

    /// <inheritdoc/>
    public void DropCachedPages() => PageCache.Drop(_descriptor);

    /// <inheritdoc/>
    public bool IsResident(long position, int length) =>
        PageCache.IsResident(_descriptor, position, length) || !PageCache.ReportsResidency(System.IO.Path.GetDirectoryName(Path)!);

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        fixed (byte* start = bytes)
        {
            if (!_bypassesCache || !TryWriteDirectly(start, bytes.Length, position))
            {
                Write([new BytePiece(start, bytes.Length)], position);
            }
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        Span<FileDiskNative.IoVector> vector = stackalloc FileDiskNative.IoVector[Math.Min(pieces.Length, FileDiskNative.MaxIoVectors)];
        var piece = 0;
        var offset = 0;
        while (piece < pieces.Length)
        {
            // Each write of a large buffer ends at a file position that is a multiple of MaxWriteBytes, so that it fills one large folio
            // instead of several small ones.
            var maxBytes = MaxWriteBytes - (pieces[piece].Length > MaxWriteBytes ? (int)(position % MaxWriteBytes) : 0);
            var count = 0;
            var bytes = 0;
            while (piece < pieces.Length && count < vector.Length && bytes < maxBytes)
            {
                var length = Math.Min(pieces[piece].Length - offset, maxBytes - bytes);
                vector[count++] = new FileDiskNative.IoVector { Start = pieces[piece].Pointer + offset, Length = (nuint)length };
                bytes += length;
                offset += length;
                if (offset == pieces[piece].Length)
                {
                    piece++;
                    offset = 0;
                }
            }

            FileDiskNative.WriteAt(_descriptor, vector[..count], position, Path);
            position += bytes;
        }
    }

    /// <inheritdoc/>
    public void Truncate(long length) => FileDiskNative.Truncate(_descriptor, length, Path);

    /// <inheritdoc/>
    public void Reserve(long length) => FileDiskNative.Reserve(_descriptor, length, Path);

    /// <inheritdoc/>
    public void StartWriteOut() => FileDiskNative.StartWriteOut(_descriptor);

    /// <inheritdoc/>
    public void BypassCache() => _bypassesCache = FileDiskNative.TrySetDirect(_descriptor, isDirect: true);

    /// <inheritdoc/>
    public void Sync() => FileDiskNative.SyncData(_descriptor, Path);

    /// <inheritdoc/>
    public void Dispose()
    {
        var descriptor = Interlocked.Exchange(ref _descriptor, -1);
        if (descriptor >= 0)
        {
            FileDiskNative.Close(descriptor);
        }
    }

    // Each call waits for the disk, so the bytes are not split. A device with larger sectors rejects the alignment.
    private bool TryWriteDirectly(byte* start, int length, long position)
    {
        try
        {
            FileDiskNative.WriteAt(_descriptor, start, length, position, Path);
            return true;
        }
        catch (IOException e) when (e.HResult == FileDiskNative.InvalidArgument)
        {
            _bypassesCache = !FileDiskNative.TrySetDirect(_descriptor, isDirect: false);
            return false;
        }
    }
}
