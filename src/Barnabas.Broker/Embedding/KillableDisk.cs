using Barnabas.Base.Seams;

namespace Barnabas.Broker.Embedding;

/// <summary>
/// A disk that rejects changes after its node is killed. Earlier writes are kept, as the page cache keeps those of a dead process.
/// Stateless, with the thread safety of <see cref="IDisk"/>.
/// </summary>
internal sealed class KillableDisk(IDisk disk, NodeLifetime lifetime) : IDisk
{
    public IDiskFile Open(string path, FileOpen mode)
    {
        lifetime.ThrowIfKilled();
        return new KillableFile(disk.Open(path, mode), lifetime);
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public void CreateDirectory(string path) => Mutate(() => disk.CreateDirectory(path));

    public IReadOnlyList<DiskEntry> List(string path) => disk.List(path);

    public IReadOnlyList<DiskEntry> List(string path, Predicate<ReadOnlySpan<char>> isRelevant) => disk.List(path, isRelevant);

    public void Rename(string from, string to) => Mutate(() => disk.Rename(from, to));

    public void SetReadOnly(string path) => Mutate(() => disk.SetReadOnly(path));

    public string RealPath(string path) => disk.RealPath(path);

    public string GetIdentity(string path) => disk.GetIdentity(path);

    public void Delete(string path) => Mutate(() => disk.Delete(path));

    public void DeleteDirectory(string path) => Mutate(() => disk.DeleteDirectory(path));

    public void SyncDirectory(string path) => Mutate(() => disk.SyncDirectory(path));

    public ulong GetFileSystemId(string path) => disk.GetFileSystemId(path);

    public IFileSystem? OpenFileSystem(string directory) => disk.OpenFileSystem(directory);

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    public IDisposable? TryLock(string path) => disk.TryLock(path);

    private void Mutate(Action change)
    {
        lifetime.ThrowIfKilled();
        change();
    }

    /// <summary>An open file that rejects changes after its node is killed. Owned by the owner of the wrapped file.</summary>
    private sealed class KillableFile(IDiskFile file, NodeLifetime lifetime) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long position) => file.Read(buffer, position);

        public int ReadUncached(Span<byte> buffer, long position) => file.ReadUncached(buffer, position);

        public void Prefetch(long position, int length) => file.Prefetch(position, length);

        public void DropCachedPages() => file.DropCachedPages();

        public bool IsResident(long position, int length) => file.IsResident(position, length);

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            lifetime.ThrowIfKilled();
            file.Write(bytes, position);
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            lifetime.ThrowIfKilled();
            file.Write(pieces, position);
        }

        public void Truncate(long length)
        {
            lifetime.ThrowIfKilled();
            file.Truncate(length);
        }

        public void Reserve(long length)
        {
            lifetime.ThrowIfKilled();
            file.Reserve(length);
        }

        public void Sync()
        {
            lifetime.ThrowIfKilled();
            file.Sync();
        }

        public void Dispose() => file.Dispose();
    }
}
