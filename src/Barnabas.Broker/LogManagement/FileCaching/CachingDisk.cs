using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;

namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// A disk that limits the descriptors of the files from <see cref="OpenCached"/>, and shares syncs between many files. All renames and
/// deletions of those files must go through it: a cached file follows a rename, and is opened for good before it loses its name.
/// Thread-safe.
/// </summary>
/// <param name="disk">The underlying disk.</param>
/// <param name="capacity">The number of cached files that stay open; at least 1. Files that are in use may exceed it.</param>
/// <param name="minSharedSync">
/// The number of files and directories from which <see cref="SyncAll"/> syncs whole file systems. That also writes all unrelated data, so
/// it pays only for many files.
/// </param>
internal sealed class CachingDisk(IDisk disk, int capacity, int minSharedSync = CachingDisk.DefaultMinSharedSync) : IDisk, IDisposable
{
    public const int DefaultMinSharedSync = 128;
    private const int MinKeptOpen = 64,
        FilesClosedWhenExhausted = 8,
        TooManyOpenFiles = 24;

    // Guards _folders and the folders' lists. It may be taken while a folder's lock is held, but not the other way around.
    private readonly Lock _gate = new();
    private readonly Dictionary<string, CachedFolder> _folders = new(StringComparer.Ordinal);
    private readonly OpenFiles _open = new();
    private readonly FileSystems _fileSystems = new(disk);
    private long _reopened;
    private int _keptOpen;

    /// <summary>Returns whether the process has few descriptors left after opening a file. The cache then gives some back.</summary>
    public Predicate<IDiskFile> LeavesFewDescriptors { get; init; } = static _ => false;

    /// <summary>The number of cached files that stay open.</summary>
    public int Capacity => capacity;

    /// <summary>The number of cached files that are open.</summary>
    public int OpenCount => _open.Count;

    /// <summary>How often a file was opened again after the cache had closed it.</summary>
    public long ReopenCount => Volatile.Read(ref _reopened);

    /// <inheritdoc/>
    public IDiskFile Open(string path, FileOpen mode) => RetryWithFewerFiles(() => disk.Open(path, mode));

    /// <inheritdoc/>
    public IDiskFile OpenCached(string path, FileOpen mode)
    {
        // The metadata log has few segments, and a node cannot postpone reading them.
        if (Path.GetFileName(Path.GetDirectoryName(path.AsSpan())) is MetadataLog.DirectoryName)
        {
            return Open(path, mode);
        }

        var file = Register(path);
        try
        {
            Open(file, mode);
            file.Unpin();
            return file;
        }
        catch (IOException)
        {
            Release(file);
            throw;
        }
    }

    /// <inheritdoc/>
    public void SyncAll(IReadOnlyCollection<IDiskFile> files, IReadOnlyCollection<string> directories)
    {
        var synced = new HashSet<FileSystemSync>();
        var isShared = files.Count + directories.Count >= minSharedSync;
        foreach (var file in files)
        {
            // A cached file, even a wrapped one, then finds that its changes are covered, and makes no system call.
            SyncFileSystemOf(Path.GetDirectoryName(file.Path)!);
            file.Sync();
        }

        foreach (var directory in directories)
        {
            if (!SyncFileSystemOf(directory))
            {
                SyncDirectory(directory);
            }
        }

        bool SyncFileSystemOf(string directory)
        {
            var fileSystem =
                !isShared ? null
                : FindFolder(directory) is { } folder ? folder.FileSystem
                : _fileSystems.Find(directory);
            if (fileSystem is not null && synced.Add(fileSystem))
            {
                fileSystem.Sync(fileSystem.Stamp);
            }

            return fileSystem is not null;
        }
    }

    /// <inheritdoc/>
    public bool TrySyncTogether(IReadOnlyCollection<string> directories)
    {
        // Each directory has at least one file.
        if (2 * directories.Count < minSharedSync)
        {
            return false;
        }

        try
        {
            foreach (var directory in directories.DistinctBy(disk.GetFileSystemId))
            {
                // Linux also reports an error from before the file system was opened, which must not fail the shared syncs for good.
                using var fileSystem = disk.OpenFileSystem(directory);
                if (fileSystem is null)
                {
                    return false;
                }

                fileSystem.Sync();
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public ulong GetFileSystemId(string path) => disk.GetFileSystemId(path);

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        if (FindFolder(GetKey(from)) is { } renamed)
        {
            RenameFolder(renamed, from, to);
        }
        else if (Path.GetDirectoryName(from) != Path.GetDirectoryName(to))
        {
            Unlink(from, () => Unlink(to, () => disk.Rename(from, to)));
        }
        else if (FindFolder(Path.GetDirectoryName(from)!) is { } folder && FindFiles(folder, from) is { Count: > 0 } files)
        {
            lock (folder)
            {
                Unlink(to, () => disk.Rename(from, to));
                files.ForEach(file => file.Path = to);
            }
        }
        else
        {
            Unlink(to, () => disk.Rename(from, to));
        }
    }

    /// <inheritdoc/>
    public void Delete(string path) => Unlink(path, () => disk.Delete(path));

    /// <inheritdoc/>
    public void DeleteDirectory(string path) => Unlink(FindFolder(GetKey(path)), null, () => disk.DeleteDirectory(path));

    /// <inheritdoc/>
    public bool FileExists(string path) => disk.FileExists(path);

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    /// <inheritdoc/>
    public IReadOnlyList<DiskEntry> List(string path) => RetryWithFewerFiles(() => disk.List(path));

    /// <inheritdoc/>
    public void SetReadOnly(string path) => disk.SetReadOnly(path);

    /// <inheritdoc/>
    public bool IsReservedName(string name) => disk.IsReservedName(name);

    /// <inheritdoc/>
    public string RealPath(string path) => disk.RealPath(path);

    /// <inheritdoc/>
    public string GetIdentity(string path) => disk.GetIdentity(path);

    /// <inheritdoc/>
    public void SyncDirectory(string path) =>
        RetryWithFewerFiles(() =>
        {
            disk.SyncDirectory(path);
            return true;
        });

    /// <inheritdoc/>
    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    /// <inheritdoc/>
    public IDisposable? TryLock(string path) => disk.TryLock(path);

    /// <summary>Closes the file systems. The cached files are closed by their owners.</summary>
    public void Dispose() => _fileSystems.Dispose();

    /// <summary>Opens and pins a file that the cache has closed.</summary>
    /// <exception cref="ResourceExhaustedException">No descriptor is available, or none was when the file was deleted.</exception>
    internal IDiskFile Reopen(CachedFile file)
    {
        Interlocked.Increment(ref _reopened);
        return Open(file, FileOpen.ReadWrite);
    }

    /// <summary>Closes and forgets a file.</summary>
    internal void Release(CachedFile file)
    {
        lock (file.Folder)
        {
            if (file.IsKeptOpen)
            {
                file.IsKeptOpen = false;
                Interlocked.Decrement(ref _keptOpen);
            }

            Unregister(file);
            _open.Close(file);
        }
    }

    // The same form as Path.GetDirectoryName returns for the directory's files.
    private static string GetKey(string directory) => Path.GetDirectoryName(Path.Join(directory, "_"))!;

    private IDiskFile Open(CachedFile file, FileOpen mode)
    {
        _open.TrimTo(capacity - 1);
        var open = RetryWithFewerFiles(() =>
        {
            lock (file.Folder)
            {
                return OpenLocked(file, mode);
            }
        });
        if (LeavesFewDescriptors(open))
        {
            CloseSome();
        }

        return open;
    }

    private IDiskFile OpenLocked(CachedFile file, FileOpen mode)
    {
        if (_open.TryPin(file) is { } open)
        {
            return open;
        }

        if (file.HasLostName)
        {
            throw new ResourceExhaustedException($"open {file.Path}: the file was deleted and could not be kept open", TooManyOpenFiles);
        }

        open = disk.Open(file.Path, mode);
        _open.Add(file, open);
        return open;
    }

    // Connections, or other nodes in this process, may hold the descriptors that the capacity assumes.
    private T RetryWithFewerFiles<T>(Func<T> open)
    {
        try
        {
            return open();
        }
        catch (ResourceExhaustedException e) when (e is not DiskFullException)
        {
            if (!CloseSome())
            {
                throw;
            }
        }

        return open();
    }

    private bool CloseSome() => _open.TrimTo(Math.Max(0, OpenCount - FilesClosedWhenExhausted));

    private CachedFile Register(string path)
    {
        var directory = Path.GetDirectoryName(path)!;
        var fileSystem = FindFolder(directory) is { } known ? known.FileSystem : RetryWithFewerFiles(() => _fileSystems.Find(directory));
        lock (_gate)
        {
            if (!_folders.TryGetValue(directory, out var folder))
            {
                _folders[directory] = folder = new CachedFolder(directory, fileSystem);
            }

            var file = new CachedFile(this, folder, path);
            folder.Files.Add(file);
            return file;
        }
    }

    private void Unregister(CachedFile file)
    {
        file.HasLostName = true;
        lock (_gate)
        {
            if (file.Folder.Files.Remove(file) && file.Folder.Files.Count == 0)
            {
                _folders.Remove(file.Folder.Path);
            }
        }
    }

    private CachedFolder? FindFolder(string directory)
    {
        lock (_gate)
        {
            return _folders.GetValueOrDefault(directory);
        }
    }

    // Returns the files with the name of this path, or all files if it is null. A file can be open more than once.
    private List<CachedFile> FindFiles(CachedFolder folder, string? path)
    {
        lock (_gate)
        {
            return folder.Files.FindAll(file => path is null || HaveSameName(file.Path, path));
        }

        static bool HaveSameName(string first, string second) =>
            first[^1] == second[^1] && Path.GetFileName(first.AsSpan()).SequenceEqual(Path.GetFileName(second.AsSpan()));
    }

    private void RenameFolder(CachedFolder folder, string from, string to)
    {
        lock (folder)
        {
            disk.Rename(from, to);
            lock (_gate)
            {
                if (folder.Files.Count > 0)
                {
                    _folders.Remove(folder.Path);
                    _folders[folder.Path = GetKey(to)] = folder;
                    folder.Files.ForEach(file => file.Path = Path.Join(to, Path.GetFileName(file.Path)));
                }
            }
        }
    }

    private void Unlink(string path, Action change) => Unlink(FindFolder(Path.GetDirectoryName(path)!), path, change);

    /// <summary>Runs a change that takes the name of a file, or of all files in the folder, and keeps them open for readers.</summary>
    private void Unlink(CachedFolder? folder, string? path, Action change)
    {
        if (folder is null || FindFiles(folder, path).Count == 0)
        {
            change();
            return;
        }

        lock (folder)
        {
            var files = FindFiles(folder, path);
            files.ForEach(KeepOpen);
            change();
            files.ForEach(Unregister);
        }
    }

    // A mass deletion must neither fail nor use up the descriptors. Beyond the limit, a reader gets a temporary error instead.
    private void KeepOpen(CachedFile file)
    {
        if (file.IsKeptOpen || Volatile.Read(ref _keptOpen) >= Math.Max(MinKeptOpen, capacity / 4))
        {
            return;
        }

        try
        {
            OpenLocked(file, FileOpen.ReadWrite);
            file.IsKeptOpen = true;
            Interlocked.Increment(ref _keptOpen);
        }
        catch (IOException e) when (e is ResourceExhaustedException or FileNotFoundException or DirectoryNotFoundException)
        {
            // The file cannot be read any more, which Reopen reports.
        }
    }
}
