using Barnabas.Base.Seams;

namespace Barnabas.Tests.Log;

/// <summary>A disk that simulates a crash: its nth modification and all later ones fail.</summary>
internal sealed class FailingDisk(IDisk inner) : IDisk
{
    /// <summary>The number of modifications so far: creations, writes, truncations, renames, deletions and syncs.</summary>
    public int Changes { get; private set; }

    /// <summary>The number of the first modification that fails.</summary>
    public int FailAt { get; set; } = int.MaxValue;

    /// <summary>Whether every modification fails with a full disk.</summary>
    public bool IsFull { get; set; }

    /// <summary>Whether half of the failing write reaches the file.</summary>
    public bool TearsWrites { get; set; }

    /// <summary>Whether syncs are counted but skipped, for tests that simulate a process crash rather than a power failure.</summary>
    public bool SkipsSyncs { get; init; }

    /// <summary>Called before each modification, with its kind and path. An exception fails the modification.</summary>
    public Action<string, string>? Before { get; set; }

    /// <summary>Called before each file is opened.</summary>
    public Action<string>? BeforeOpen { get; set; }

    public IDiskFile Open(string path, FileOpen mode)
    {
        BeforeOpen?.Invoke(path);
        if (mode is FileOpen.CreateOrTruncate || (mode is FileOpen.OpenOrCreate && !inner.FileExists(path)))
        {
            Change("open", path);
        }

        return new FailingFile(this, inner.Open(path, mode));
    }

    public bool FileExists(string path) => inner.FileExists(path);

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public void CreateDirectory(string path) => inner.CreateDirectory(path);

    public IReadOnlyList<DiskEntry> List(string path) => inner.List(path);

    public void Rename(string from, string to)
    {
        Change("rename", from);
        inner.Rename(from, to);
    }

    public void Delete(string path)
    {
        if (inner.FileExists(path))
        {
            Change("delete", path);
            inner.Delete(path);
        }
    }

    public void DeleteDirectory(string path)
    {
        Change("delete", path);
        inner.DeleteDirectory(path);
    }

    public void SyncDirectory(string path)
    {
        Change("sync", path);
        if (!SkipsSyncs)
        {
            inner.SyncDirectory(path);
        }
    }

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => inner.GetSpace(path);

    public IDisposable? TryLock(string path) => inner.TryLock(path);

    private void Change(string operation, string path)
    {
        if (IsFull)
        {
            throw new DiskFullException($"{operation} {path}: injected: the disk is full", 28);
        }

        Before?.Invoke(operation, path);
        if (++Changes >= FailAt)
        {
            throw new IOException($"{operation} {path}: injected crash");
        }
    }

    private sealed unsafe class FailingFile(FailingDisk disk, IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long position) => file.Read(buffer, position);

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            if (disk.Changes + 1 == disk.FailAt && disk.TearsWrites)
            {
                file.Write(bytes[..(bytes.Length / 2)], position);
            }

            disk.Change("write", Path);
            file.Write(bytes, position);
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            if (disk.Changes + 1 == disk.FailAt && disk.TearsWrites)
            {
                file.Write(pieces[0].Span[..(pieces[0].Length / 2)], position);
            }

            disk.Change("write", Path);
            file.Write(pieces, position);
        }

        public void Truncate(long length)
        {
            disk.Change("truncate", Path);
            file.Truncate(length);
        }

        public void Reserve(long length) => file.Reserve(length);

        public void Sync()
        {
            disk.Change("sync", Path);
            if (!disk.SkipsSyncs)
            {
                file.Sync();
            }
        }

        public void Dispose() => file.Dispose();
    }
}
