using Barnabas.Base.Seams;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>
/// A disk that fails from the n-th modifying operation on, as if the process had been killed there. It skips syncs, because the writes of a
/// killed process survive in the page cache.
/// </summary>
internal sealed class CrashingDisk(IDisk disk, int operationsUntilCrash = int.MaxValue) : IDisk
{
    private int _remainingOperations = operationsUntilCrash;

    public bool HasCrashed { get; private set; }

    public IDiskFile Open(string path, FileOpen mode)
    {
        if (mode is FileOpen.CreateOrTruncate or FileOpen.OpenOrCreate)
        {
            CountOperation();
        }

        return new CrashingFile(this, disk.Open(path, mode));
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public void CreateDirectory(string path) => RunOperation(() => disk.CreateDirectory(path));

    public IReadOnlyList<DiskEntry> List(string path) => disk.List(path);

    public void Rename(string from, string to) => RunOperation(() => disk.Rename(from, to));

    public void Delete(string path) => RunOperation(() => disk.Delete(path));

    public void DeleteDirectory(string path) => RunOperation(() => disk.DeleteDirectory(path));

    public void SyncDirectory(string path) => CountOperation();

    public void SetReadOnly(string path) => RunOperation(() => disk.SetReadOnly(path));

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    public IDisposable? TryLock(string path) => disk.TryLock(path);

    private void RunOperation(Action action)
    {
        CountOperation();
        action();
    }

    private void CountOperation()
    {
        if (HasCrashed || _remainingOperations-- <= 0)
        {
            HasCrashed = true;
            throw new IOException("the process was killed here");
        }
    }

    private sealed class CrashingFile(CrashingDisk disk, IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long position) => file.Read(buffer, position);

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            TearWriteOnCrash(bytes, position);
            file.Write(bytes, position);
        }

        public unsafe void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            if (pieces.Length > 0)
            {
                TearWriteOnCrash(pieces[0].Span, position);
            }

            file.Write(pieces, position);
        }

        public void Truncate(long length) => disk.RunOperation(() => file.Truncate(length));

        public void Reserve(long length) => file.Reserve(length);

        public void Sync() => disk.CountOperation();

        public void Dispose() => file.Dispose();

        // An interrupted write leaves its first half on disk.
        private void TearWriteOnCrash(ReadOnlySpan<byte> bytes, long position)
        {
            if (disk is { HasCrashed: false, _remainingOperations: 0 })
            {
                file.Write(bytes[..(bytes.Length / 2)], position);
            }

            disk.CountOperation();
        }
    }
}
