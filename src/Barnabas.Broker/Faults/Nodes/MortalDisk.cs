using Barnabas.Base.Seams;

namespace Barnabas.Broker.Faults.Nodes;

/// <summary>
/// A disk that rejects changes after its node is killed. Earlier writes are kept, as the page cache keeps those of a dead process.
/// Stateless, with the thread safety of <see cref="IDisk"/>.
/// </summary>
internal sealed class MortalDisk(IDisk disk, NodeLife life) : IDisk
{
    public IDiskFile Open(string path, FileOpen mode)
    {
        life.CheckAlive();
        return new MortalFile(disk.Open(path, mode), life);
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public void CreateDirectory(string path) => Change(() => disk.CreateDirectory(path));

    public IReadOnlyList<DiskEntry> List(string path) => disk.List(path);

    public void Rename(string from, string to) => Change(() => disk.Rename(from, to));

    public void SetReadOnly(string path) => Change(() => disk.SetReadOnly(path));

    public string RealPath(string path) => disk.RealPath(path);

    public string IdentityOf(string path) => disk.IdentityOf(path);

    public void Delete(string path) => Change(() => disk.Delete(path));

    public void DeleteDirectory(string path) => Change(() => disk.DeleteDirectory(path));

    public void SyncDirectory(string path) => Change(() => disk.SyncDirectory(path));

    public (long FreeBytes, long TotalBytes) Space(string path) => disk.Space(path);

    public IDisposable? TryLock(string path) => disk.TryLock(path);

    private void Change(Action change)
    {
        life.CheckAlive();
        change();
    }

    /// <summary>An open file that writes nothing when it is closed. Owned by the owner of the wrapped file.</summary>
    private sealed class MortalFile(IDiskFile file, NodeLife life) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long position) => file.Read(buffer, position);

        public int ReadUncached(Span<byte> buffer, long position) => file.ReadUncached(buffer, position);

        public bool IsResident(long position, int length) => file.IsResident(position, length);

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            life.CheckAlive();
            file.Write(bytes, position);
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            life.CheckAlive();
            file.Write(pieces, position);
        }

        public void Truncate(long length)
        {
            life.CheckAlive();
            file.Truncate(length);
        }

        public void Reserve(long length)
        {
            life.CheckAlive();
            file.Reserve(length);
        }

        public void Sync()
        {
            life.CheckAlive();
            file.Sync();
        }

        public void Dispose() => file.Dispose();
    }
}
