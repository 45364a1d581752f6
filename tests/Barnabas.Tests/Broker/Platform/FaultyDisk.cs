using System.Collections.Concurrent;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>
/// A disk whose calls a test can fail or block, and whose free space it can override. The hooks run on the calling thread. Thread-safe if
/// the hooks are.
/// </summary>
internal class FaultyDisk(IDisk inner) : IDisk
{
    /// <summary>
    /// Called before each operation with its name (write, sync, rename, sync-directory, …) and path. It may throw or block.
    /// </summary>
    public Action<string, string>? Before { get; set; }

    /// <summary>Called with the path before a file is opened. It may throw or block.</summary>
    public Action<string>? BeforeOpen { get; set; }

    /// <summary>Called before each read with the path. It may throw or block.</summary>
    public Action<string>? BeforeRead { get; set; }

    /// <summary>Called with the path before a file's length is read. It may throw or block.</summary>
    public Action<string>? BeforeLength { get; set; }

    /// <summary>The number of bytes that a failing write still writes.</summary>
    public int PartialWriteBytes { get; set; }

    /// <summary>Overrides the reported free space.</summary>
    public Func<string, long>? Free { get; set; }

    /// <summary>Whether the disk offers a sync of the whole file system, which is only recorded as a sync-all call.</summary>
    public bool CanSyncFileSystem { get; init; }

    /// <summary>Whether syncs are intercepted but skipped, for tests that simulate a process crash rather than a power failure.</summary>
    public bool SkipsSyncs { get; init; }

    public ConcurrentQueue<(string Call, string Path)> Calls { get; } = new();

    public IDiskFile Open(string path, FileOpen mode)
    {
        BeforeOpen?.Invoke(path);
        var creates = mode is FileOpen.CreateOrTruncate || (mode is FileOpen.OpenOrCreate && !inner.FileExists(path));
        Intercept(mode == FileOpen.Read ? "open" : "create", path, isChange: creates);
        return new FaultyFile(this, inner.Open(path, mode));
    }

    public bool FileExists(string path) => inner.FileExists(path);

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public void CreateDirectory(string path)
    {
        Intercept("mkdir", path, isChange: !inner.DirectoryExists(path));
        inner.CreateDirectory(path);
    }

    public IReadOnlyList<DiskEntry> List(string path)
    {
        Intercept("list", path, isChange: false);
        return inner.List(path);
    }

    public void Rename(string from, string to)
    {
        Intercept("rename", from);
        inner.Rename(from, to);
    }

    public void SetReadOnly(string path)
    {
        Intercept("read-only", path);
        inner.SetReadOnly(path);
    }

    public string RealPath(string path) => inner.RealPath(path);

    public string GetIdentity(string path) => inner.GetIdentity(path);

    public void Delete(string path)
    {
        Intercept("delete", path, isChange: inner.FileExists(path));
        inner.Delete(path);
    }

    public void DeleteDirectory(string path)
    {
        Intercept("delete", path);
        inner.DeleteDirectory(path);
    }

    public void SyncDirectory(string path)
    {
        Intercept("sync-directory", path);
        if (!SkipsSyncs)
        {
            inner.SyncDirectory(path);
        }
    }

    public (long FreeBytes, long TotalBytes) GetSpace(string path)
    {
        Intercept("space", path, isChange: false);
        var (free, total) = inner.GetSpace(path);
        return (Free?.Invoke(path) ?? free, total);
    }

    public IDisposable? TryLock(string path) => inner.TryLock(path);

    public ulong GetFileSystemId(string path) => 1;

    public IFileSystem? OpenFileSystem(string directory) => CanSyncFileSystem ? new FaultyFileSystem(this, directory) : null;

    protected virtual void Intercept(string call, string path, bool isChange = true)
    {
        Calls.Enqueue((call, path));
        Before?.Invoke(call, path);
    }

    /// <summary>Returns how many of its first bytes a write that has just failed leaves in the file.</summary>
    protected virtual int GetTornLength(int length) => Math.Min(PartialWriteBytes, length);

    private sealed class FaultyFileSystem(FaultyDisk disk, string path) : IFileSystem
    {
        public void Sync() => disk.Intercept("sync-all", path);

        public void Dispose() { }
    }

    private sealed unsafe class FaultyFile(FaultyDisk disk, IDiskFile file) : IDiskFile, IKernelFile
    {
        public string Path => file.Path;

        public long Length
        {
            get
            {
                disk.BeforeLength?.Invoke(Path);
                return file.Length;
            }
        }

        public int Descriptor => ((IKernelFile)file).Descriptor;

        public int Read(Span<byte> buffer, long position)
        {
            disk.BeforeRead?.Invoke(Path);
            return file.Read(buffer, position);
        }

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            fixed (byte* start = bytes)
            {
                Write([new BytePiece(start, bytes.Length)], position);
            }
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            try
            {
                disk.Intercept("write", Path);
            }
            catch (IOException)
            {
                file.Write(pieces[0].Span[..disk.GetTornLength(pieces[0].Length)], position);
                throw;
            }

            file.Write(pieces, position);
        }

        public void Truncate(long length)
        {
            disk.Intercept("cut", Path);
            file.Truncate(length);
        }

        public void Reserve(long length)
        {
            disk.Intercept("reserve", Path, isChange: false);
            file.Reserve(length);
        }

        public void Sync()
        {
            disk.Intercept("sync", Path);
            if (!disk.SkipsSyncs)
            {
                file.Sync();
            }
        }

        public void Dispose() => file.Dispose();
    }
}
