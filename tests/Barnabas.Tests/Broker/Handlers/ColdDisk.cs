using System.Collections.Concurrent;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>
/// A disk whose segments, except the newest, are not in the page cache while <see cref="IsCold"/> is set. It records the threads that would
/// have blocked. Any thread may use it.
/// </summary>
internal sealed class ColdDisk : IDisk
{
    private readonly FileDisk _inner = new();
    private volatile string _newest = "";

    public volatile bool IsCold;

    /// <summary>Makes uncached reads fail.</summary>
    public volatile bool Fails;

    /// <summary>The threads that read a cold segment or opened a file while the disk was cold.</summary>
    public ConcurrentBag<string> BlockedThreads { get; } = [];

    /// <summary>The positions of the segment reads through the page cache.</summary>
    public ConcurrentBag<long> ReadPositions { get; } = [];

    /// <summary>The lengths of the uncached reads.</summary>
    public ConcurrentBag<int> ReadUncached { get; } = [];

    /// <summary>The threads of the uncached reads.</summary>
    public ConcurrentBag<string> UncachedReadThreads { get; } = [];

    /// <summary>The lengths of the ranges that were loaded into the page cache.</summary>
    public ConcurrentBag<int> Prefetched { get; } = [];

    /// <summary>The path of each segment write.</summary>
    public ConcurrentBag<string> Written { get; } = [];

    public IDiskFile Open(string path, FileOpen mode)
    {
        if (mode == FileOpen.OpenOrCreate && path.EndsWith(".log", StringComparison.Ordinal))
        {
            _newest = path;
        }

        RecordAccess(path);
        return path.EndsWith(".log", StringComparison.Ordinal) ? new ColdFile(this, _inner.Open(path, mode)) : _inner.Open(path, mode);
    }

    public bool FileExists(string path) => _inner.FileExists(path);

    public bool DirectoryExists(string path) => _inner.DirectoryExists(path);

    public void CreateDirectory(string path) => _inner.CreateDirectory(path);

    public IReadOnlyList<DiskEntry> List(string path) => _inner.List(path);

    public void Rename(string from, string to) => _inner.Rename(from, to);

    public void Delete(string path) => _inner.Delete(path);

    public void DeleteDirectory(string path) => _inner.DeleteDirectory(path);

    public void SyncDirectory(string path) => _inner.SyncDirectory(path);

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => _inner.GetSpace(path);

    public IDisposable? TryLock(string path) => _inner.TryLock(path);

    private bool WouldBlock(string path) => IsCold && path != _newest;

    private void RecordAccess(string path)
    {
        if (WouldBlock(path))
        {
            BlockedThreads.Add(Thread.CurrentThread.Name ?? "");
        }
    }

    private sealed class ColdFile(ColdDisk disk, IDiskFile inner) : IDiskFile
    {
        public string Path => inner.Path;

        public long Length => inner.Length;

        public int Read(Span<byte> buffer, long position)
        {
            disk.RecordAccess(Path);
            disk.ReadPositions.Add(position);
            return inner.Read(buffer, position);
        }

        int IDiskFile.ReadUncached(Span<byte> buffer, long position)
        {
            disk.RecordAccess(Path);
            disk.UncachedReadThreads.Add(Thread.CurrentThread.Name ?? "");
            disk.ReadUncached.Add(buffer.Length);
            return disk.Fails ? throw new IOException("no such sector") : inner.Read(buffer, position);
        }

        void IDiskFile.Prefetch(long position, int length) => disk.Prefetched.Add(length);

        bool IDiskFile.IsResident(long position, int length) => !disk.WouldBlock(Path);

        public void Write(ReadOnlySpan<byte> bytes, long position) => inner.Write(bytes, position);

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            disk.Written.Add(Path);
            inner.Write(pieces, position);
        }

        public void Truncate(long length) => inner.Truncate(length);

        public void Reserve(long length) => inner.Reserve(length);

        public void Sync() => inner.Sync();

        public void Dispose() => inner.Dispose();
    }
}
