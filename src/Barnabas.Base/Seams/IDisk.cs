namespace Barnabas.Base.Seams;

/// <summary>The access and creation mode for <see cref="IDisk.Open"/>.</summary>
public enum FileOpen
{
    /// <summary>Opens an existing file for reading.</summary>
    Read,

    /// <summary>Opens an existing file for reading and writing.</summary>
    ReadWrite,

    /// <summary>Opens a file for reading and writing, and creates it if it is missing.</summary>
    OpenOrCreate,

    /// <summary>Creates or empties a file, and opens it for reading and writing.</summary>
    CreateOrTruncate,
}

/// <summary>One entry of a directory listing.</summary>
/// <param name="Name">The name, without its path.</param>
/// <param name="IsDirectory">Whether the entry is a directory.</param>
/// <param name="Length">The size in bytes, or 0 for a directory.</param>
/// <param name="ModifiedMs">The wall-clock time of the last modification, or 0 for a directory.</param>
public sealed record DiskEntry(string Name, bool IsDirectory, long Length, long ModifiedMs);

/// <summary>
/// The disk seam: <c>FileDisk</c> in production, and <c>SimDisk</c> in the simulator, where a crash can lose unsynced bytes. Every member
/// reports failure with an <see cref="IOException"/>, which only the owner of the log directory catches. Calls may block, so the only call
/// allowed on an I/O loop is an append, which goes to the page cache.
/// </summary>
public interface IDisk
{
    IDiskFile Open(string path, FileOpen mode);

    /// <summary>
    /// Opens a file for writing that may be one of very many. The disk may close its descriptor between calls, so any call can also fail as
    /// <see cref="Open"/> does. The result always refers to the same file, even after this disk has renamed, replaced or deleted it.
    /// </summary>
    IDiskFile OpenCached(string path, FileOpen mode) => Open(path, mode);

    /// <summary>Returns whether the file exists.</summary>
    /// <exception cref="IOException">The disk failed, so the result is unknown.</exception>
    bool FileExists(string path);

    /// <summary>Returns whether the directory exists.</summary>
    /// <exception cref="IOException">The disk failed, so the result is unknown.</exception>
    bool DirectoryExists(string path);

    /// <summary>Creates the directory and its parents if they are missing.</summary>
    void CreateDirectory(string path);

    /// <summary>Returns the entries in ordinal name order. Throws <see cref="IOException"/> if the directory is missing.</summary>
    IReadOnlyList<DiskEntry> List(string path);

    /// <summary>Like <see cref="List(string)"/>, for the matching names. A real disk does not read the sizes of the other files.</summary>
    IReadOnlyList<DiskEntry> List(string path, Predicate<ReadOnlySpan<char>> isRelevant) =>
        [.. List(path).Where(entry => isRelevant(entry.Name))];

    /// <summary>
    /// Renames a file or directory atomically within a file system, replacing an existing file. The rename is durable only after
    /// <see cref="SyncDirectory"/>.
    /// </summary>
    /// <exception cref="CrossDeviceException">The directory can only be moved file by file.</exception>
    void Rename(string from, string to);

    /// <summary>Makes the file read-only and readable only by its owner, if the file system supports such permissions.</summary>
    void SetReadOnly(string path) { }

    /// <summary>Resolves the symbolic links in a path. Components that do not exist yet are kept as written.</summary>
    string RealPath(string path) => path;

    /// <summary>Returns an opaque key that is equal for all paths to the same location, whether through links or mounts.</summary>
    string GetIdentity(string path) => RealPath(path);

    /// <summary>Returns whether the system reserves a name for a device, so that no file or directory can have it. Never blocks.</summary>
    bool IsReservedName(string name) => false;

    /// <summary>Deletes a file if it exists.</summary>
    void Delete(string path);

    /// <summary>Deletes a directory recursively if it exists.</summary>
    void DeleteDirectory(string path);

    /// <summary>
    /// Makes creations, renames and deletions in the directory durable. Never retry after a failure: the directory must go offline.
    /// </summary>
    void SyncDirectory(string path);

    /// <summary>
    /// Syncs files and directories, in no particular order. Many directories and files from <see cref="OpenCached"/> may share one sync.
    /// Only a <see cref="ResourceExhaustedException"/> permits a retry; after any other failure, the directory must go offline.
    /// </summary>
    void SyncAll(IReadOnlyCollection<IDiskFile> files, IReadOnlyCollection<string> directories)
    {
        foreach (var file in files)
        {
            file.Sync();
        }

        foreach (var directory in directories)
        {
            SyncDirectory(directory);
        }
    }

    /// <summary>
    /// Syncs many directories and all their files by syncing their file systems. Returns false if that is impossible, is not worth it for
    /// so few, or reports an error, which may be an old one of any file. The caller then syncs each file.
    /// </summary>
    bool TrySyncTogether(IReadOnlyCollection<string> directories) => false;

    /// <summary>Returns a number that is equal only for paths on the same file system, or 0 if it is unknown.</summary>
    ulong GetFileSystemId(string path) => 0;

    /// <summary>Opens the file system of a directory. Returns null unless it can be synced as a whole with all errors reported.</summary>
    IFileSystem? OpenFileSystem(string directory) => null;

    /// <summary>Returns the free and total bytes of the file system that contains <paramref name="path"/>.</summary>
    (long FreeBytes, long TotalBytes) GetSpace(string path);

    /// <summary>
    /// Locks a file exclusively until the result is disposed, creating the file if necessary. Returns null if this or another process
    /// already holds the lock. The lock is compatible with Apache Kafka's.
    /// </summary>
    IDisposable? TryLock(string path);
}

/// <summary>A file system that can be synced as a whole.</summary>
public interface IFileSystem : IDisposable
{
    /// <summary>
    /// Makes all files and directories durable. Throws <see cref="IOException"/> once for any write-back error since it was opened, even
    /// one of a closed file. Calls must not overlap.
    /// </summary>
    void Sync();
}

/// <summary>A file that holds a descriptor only while it is pinned. Thread-safe.</summary>
public interface IPinnableFile
{
    /// <summary>Returns the open file, for direct system calls that only read it. It stays open until <see cref="Unpin"/>.</summary>
    /// <exception cref="IOException">The file cannot be opened. It is then not pinned.</exception>
    IDiskFile Pin();

    /// <summary>Ends one <see cref="Pin"/>.</summary>
    void Unpin();
}

/// <summary>Immutable bytes that can be read by position: a file, or data that was read from one.</summary>
public interface IByteSource
{
    /// <summary>Fills the buffer, or reads fewer bytes at the end of the source. Thread-safe.</summary>
    int Read(Span<byte> buffer, long position);

    /// <summary>All bytes if they are already in memory; otherwise empty. Thread-safe.</summary>
    ReadOnlySpan<byte> InMemory => default;

    /// <summary>The bytes of this source that a connection may send before the other connections get their turn. Thread-safe.</summary>
    int MaxBytesPerTurn => int.MaxValue;
}

/// <summary>
/// Thrown when the system temporarily runs out of file descriptors, memory or disk space (<see cref="DiskFullException"/>). Existing data
/// is intact, although a write may be partial, and the call may be retried. A failed sync never throws this exception, because the file's
/// contents cannot be trusted afterwards.
/// </summary>
/// <param name="message">The call, the path and the system's error text.</param>
/// <param name="errno">The system's error number.</param>
public class ResourceExhaustedException(string message, int errno) : IOException(message, errno);

/// <summary>Thrown when a call fails because the disk is full.</summary>
public sealed class DiskFullException : ResourceExhaustedException
{
    /// <summary>Creates the exception from the system's error number and a message with the call, the path and the error text.</summary>
    public DiskFullException(string message, int errno)
        : base(message, errno) { }
}

/// <summary>
/// Thrown when access is denied by file ownership or permissions, a security module, or a file server. The disk is healthy.
/// </summary>
public sealed class DiskAccessException : IOException
{
    /// <summary>Creates the exception from a message with the call, the path and the system's error text.</summary>
    public DiskAccessException(string message, Exception? cause = null)
        : base(message, cause) => HResult = 13; // EACCES. The error number selects the advice for the operator.
}

/// <summary>
/// Thrown when a directory cannot be renamed although its files can, as with a directory from a container image on an overlay file system.
/// The failed call has changed nothing.
/// </summary>
public sealed class CrossDeviceException : IOException
{
    /// <summary>Creates the exception from a message with the path and the system's error text.</summary>
    public CrossDeviceException(string message, Exception? cause = null)
        : base(message, cause) { }
}

/// <summary>An open file. Reads and writes take explicit positions, so many threads can read while the owner appends.</summary>
public interface IDiskFile : IByteSource, IDisposable
{
    /// <summary>The largest unit, in bytes, that a disk is assumed to rewrite as a whole.</summary>
    const int BlockBytes = 4096;

    string Path { get; }

    long Length { get; }

    /// <summary>
    /// Like <see cref="IByteSource.Read"/>, for data that is unlikely to be read again soon. If the system supports it, uncached data is
    /// not added to the page cache. Blocks.
    /// </summary>
    int ReadUncached(Span<byte> buffer, long position) => Read(buffer, position);

    /// <summary>
    /// Starts loading a range into the page cache, if the system supports that. Unlike a read, it loads nothing beyond the range, and a
    /// later read of the range does not either. May block. Thread-safe.
    /// </summary>
    void Prefetch(long position, int length) { }

    /// <summary>
    /// Removes the file's clean pages from the page cache, if the system supports that. On Linux, they include the pages of a failed
    /// write-back, so only after a sync and this call do reads return what is on disk.
    /// </summary>
    void DropCachedPages() { }

    /// <summary>
    /// Returns whether the range can be read without waiting for the disk, or true if the system cannot report that cheaply. Thread-safe.
    /// </summary>
    bool IsResident(long position, int length) => true;

    /// <summary>Writes all the bytes or throws. Owner only.</summary>
    void Write(ReadOnlySpan<byte> bytes, long position);

    /// <summary>Writes all the buffers consecutively, with few system calls. Owner only.</summary>
    void Write(ReadOnlySpan<BytePiece> pieces, long position);

    /// <summary>Shrinks the file, or extends it with zeros.</summary>
    void Truncate(long length);

    /// <summary>
    /// Preallocates space so that writes below <paramref name="length"/> cannot fail on a full disk. The file length is unchanged.
    /// </summary>
    void Reserve(long length);

    /// <summary>
    /// Starts writing the changed bytes to the disk without waiting for them, if the system supports that. <see cref="Sync"/> reports any
    /// failure. May block. Thread-safe.
    /// </summary>
    void StartWriteOut() { }

    /// <summary>
    /// Makes later writes go straight to the disk, if the system supports that. They still need <see cref="Sync"/>. Their buffers,
    /// positions and lengths must be multiples of <see cref="BlockBytes"/>, and the file must not be read. Owner only.
    /// </summary>
    void BypassCache() { }

    /// <summary>Calls fdatasync. Never retry after a failure: the file cannot be trusted, and the directory must go offline.</summary>
    void Sync();
}

/// <summary>Bytes at a fixed address, valid while a reference to their lease is held.</summary>
public readonly unsafe struct BytePiece(byte* pointer, int length)
{
    public byte* Pointer { get; } = pointer;

    public int Length { get; } = length;

    public Span<byte> Span => new(Pointer, Length);
}
