using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// An in-memory disk. Writes are visible immediately and survive a process crash. A power loss discards unsynced data as the seed picks: a
/// file's last writes are missing or torn, or any of its sectors with <see cref="ReordersWrites"/>, and a directory's last changes are
/// undone. Owned by the world, and outlives the simulated process.
/// </summary>
internal sealed class SimDisk(SimClock clock, Randomness random, bool isWindows = false) : IDisk
{
    public const long AmpleBytes = 1L << 40;

    private readonly HashSet<string> _locks = new(StringComparer.Ordinal);
    private readonly SimFolder _root = new();
    private long _epoch;

    /// <summary>The rules for the running process's open files, or null on Unix. With them, the disk also ignores letter case.</summary>
    public WindowsRules? Windows { get; private set; } = isWindows ? new() : null;

    /// <summary>The number of operations so far.</summary>
    public long Operations { get; private set; }

    /// <summary>
    /// The number of the operation at which the process crashes, or <see cref="long.MaxValue"/>. A write is then applied partially.
    /// </summary>
    public long CrashAtOperation { get; set; } = long.MaxValue;

    /// <summary>True from a crash until <see cref="Restart"/>.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>True while a checker reads the disk. Such reads are not counted and never fail.</summary>
    public bool IsInspected { get; set; }

    /// <summary>Called with the name and path of every operation. A non-null result fails the operation with that message.</summary>
    public Func<string, string, string?> Fault { get; set; } = (_, _) => null;

    /// <summary>Whether a power loss can keep an unsynced sector and lose an earlier one.</summary>
    public bool ReordersWrites { get; set; }

    /// <summary>
    /// Selects the files with dirty pages whose sync fails as on Linux: pages stay readable, also for the next process, but are never
    /// written, and later syncs succeed. After a <see cref="Fault"/>, in contrast, the next sync writes them.
    /// </summary>
    public Func<string, bool> FailsWriteBack { get; set; } = _ => false;

    /// <summary>Whether a write-back has failed since the process started.</summary>
    public bool HasFailedWriteBack { get; private set; }

    /// <summary>A planted bug: whether <see cref="IDiskFile.DropCachedPages"/> has no effect.</summary>
    public bool KeepsCachedPages { get; set; }

    /// <summary>The current lack of space or descriptors, or null. It does not affect a checker.</summary>
    public DiskShortage? Shortage
    {
        get => IsInspected ? null : field;
        set;
    }

    /// <summary>Returns the duration of an operation in microseconds.</summary>
    public Func<string, int> GetLatencyUs { get; set; } = _ => 0;

    /// <summary>Called with the path of every read that bypasses the page cache.</summary>
    public Action<string> OnUncachedRead { get; set; } = _ => { };

    /// <summary>A planted bug: selects the paths whose syncs succeed without effect.</summary>
    public Func<string, bool> SkipsSync { get; set; } = _ => false;

    /// <summary>A planted bug: selects the paths whose writes are delayed until <see cref="FinishWrites"/>.</summary>
    public Func<string, bool> DelaysWrite { get; set; } = _ => false;

    /// <summary>A planted bug: replaces the bytes written to a path.</summary>
    public Func<string, byte[], byte[]> Rewrites { get; set; } = (_, bytes) => bytes;

    /// <summary>A planted bug: replaces the length to which a file is truncated.</summary>
    public Func<string, long, long> TruncatesTo { get; set; } = (_, length) => length;

    /// <summary>Whether the file system can be synced as a whole. Otherwise, the node syncs each file.</summary>
    public bool CanSyncFileSystem { get; set; }

    private List<Action> DelayedWrites { get; } = [];

    /// <summary>Starts a shortage that ends within a time.</summary>
    public void BeginShortage(DiskShortage shortage, SimEvents events, int maxMs)
    {
        Shortage = shortage;
        events.After(random.Next(maxMs * 1000), () => Shortage = Shortage == shortage ? null : Shortage);
    }

    /// <summary>The free space that the disk reports outside a shortage. No write fails because of it.</summary>
    public long FreeBytes { get; set; } = AmpleBytes;

    /// <summary>Makes everything durable.</summary>
    public void SyncAll() => _root.SyncAll();

    /// <summary>Evicts the clean pages of all files from the page cache, and makes the others look evicted.</summary>
    public void EvictAll() => Evict(_root);

    /// <summary>Applies the writes that a planted bug delayed.</summary>
    public void FinishWrites()
    {
        DelayedWrites.ForEach(write => write());
        DelayedWrites.Clear();
    }

    /// <summary>Releases the locks and files of an exited process.</summary>
    /// <param name="isPowerLoss">Whether to discard unsynced data too.</param>
    public void Restart(bool isPowerLoss)
    {
        _locks.Clear();
        Windows = Windows is null ? null : new();
        _epoch++;
        DelayedWrites.Clear();
        HasCrashed = false;
        HasFailedWriteBack = false;
        CrashAtOperation = long.MaxValue;
        if (isPowerLoss)
        {
            _root.LosePower(random, ReordersWrites);
        }
    }

    /// <summary>Crashes the process between two operations.</summary>
    public void Crash(string location)
    {
        HasCrashed = true;
        throw new SimCrashException(location);
    }

    /// <inheritdoc/>
    public IDiskFile Open(string path, FileOpen mode)
    {
        Begin("open", path);
        Shortage?.OnOpening("open", path);
        var (folder, name) = GetParent(path);
        var node = folder.Find(name);
        if (node is SimFolder)
        {
            throw new IOException($"open {path}: is a directory");
        }

        if (node is null && mode is FileOpen.Read or FileOpen.ReadWrite)
        {
            throw new FileNotFoundException($"open {path}: no such file", path);
        }

        if (node is not SimInode file)
        {
            Shortage?.OnCreating("open", path);
            file = new SimInode { ModifiedMs = clock.WallMs };
            folder.Set(name, file);
        }
        else if (mode == FileOpen.CreateOrTruncate && file.Length > 0)
        {
            file.Truncate(0, Operations);
        }

        Windows?.OnOpened(file);
        return new SimFile(this, file, path, _epoch);
    }

    /// <inheritdoc/>
    public bool FileExists(string path) => Find(path) is SimInode;

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => Find(path) is SimFolder;

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        Begin("mkdir", path);
        var folder = _root;
        foreach (var name in SplitPath(path))
        {
            var next = folder.Find(GetStoredName(folder, name));
            if (next is null)
            {
                Shortage?.OnCreating("mkdir", path);
                next = new SimFolder();
                folder.Set(name, next);
            }

            folder = next as SimFolder ?? throw new IOException($"mkdir {path}: {name} is a file");
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<DiskEntry> List(string path)
    {
        Begin("readdir", path);
        Shortage?.OnOpening("readdir", path);
        return
        [
            .. GetFolder(path)
                .Entries.Select(entry =>
                    entry.Value is SimInode file
                        ? new DiskEntry(entry.Key, false, file.Length, file.ModifiedMs)
                        : new DiskEntry(entry.Key, true, 0, 0)
                ),
        ];
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        Begin("rename", from);
        Shortage?.OnCreating("rename", to);
        var (folder, name) = GetParent(from);
        var (target, newName) = GetParent(to);
        if (folder.Find(name) is not { } node)
        {
            throw new FileNotFoundException($"rename {from}: no such file or directory", from);
        }

        Windows?.VerifyClosed(node as SimFolder, from);
        Windows?.VerifyClosed(target.Find(newName), to);
        if (Windows is not null && target.Find(newName) is SimFolder)
        {
            throw new IOException($"rename {from}: {to} already exists");
        }

        if (ReferenceEquals(folder, target))
        {
            folder.Rename(name, newName);
        }
        else
        {
            target.Set(newName, node);
            folder.Set(name, null);
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        Begin("unlink", path);
        if (Find(path) is SimInode file)
        {
            var (folder, name) = GetParent(path);
            Windows?.OnDeleted(folder, name, file);
            folder.Set(name, null);
        }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        Begin("rmdir", path);
        if (Find(path) is SimFolder folder)
        {
            if (folder.Entries.Any())
            {
                Shortage?.OnOpening("rmdir", path);
            }

            Windows?.VerifyClosed(folder, path);
            foreach (var (name, _) in folder.Entries.ToList())
            {
                folder.Set(name, null);
            }

            var (parent, directoryName) = GetParent(path);
            parent.Set(directoryName, null);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        Begin("fsync", path);
        Shortage?.OnOpening("open", path);
        var folder = GetFolder(path);
        if (!SkipsSync(path))
        {
            folder.Sync();
        }
    }

    /// <inheritdoc/>
    public ulong GetFileSystemId(string path) => 1;

    /// <inheritdoc/>
    public IFileSystem? OpenFileSystem(string directory) => CanSyncFileSystem ? new FileSystem(this, directory, _epoch) : null;

    /// <inheritdoc/>
    public (long FreeBytes, long TotalBytes) GetSpace(string path) => (Shortage?.ReportedFreeBytes ?? FreeBytes, 2 * AmpleBytes);

    /// <inheritdoc/>
    public IDisposable? TryLock(string path)
    {
        Begin("lock", path);
        if (!_locks.Add(path))
        {
            return null;
        }

        if (Find(path) is null)
        {
            var (folder, name) = GetParent(path);
            folder.Set(name, new SimInode());
        }

        return new FileLock(this, path);
    }

    /// <summary>Counts an operation, and injects a crash or an error if one is due.</summary>
    /// <param name="operation">The operation's name.</param>
    /// <param name="path">The path that it acts on.</param>
    /// <param name="onCrash">Applies the part of the operation that takes effect if the process crashes during it.</param>
    internal void Begin(string operation, string path, Action<Randomness>? onCrash = null)
    {
        if (IsInspected)
        {
            return;
        }

        if (HasCrashed)
        {
            throw new SimCrashException("an earlier operation");
        }

        Operations++;
        clock.MoveTo(clock.MonotonicUs + GetLatencyUs(operation));
        if (Operations >= CrashAtOperation)
        {
            HasCrashed = true;
            onCrash?.Invoke(random);
            throw new SimCrashException($"{operation} {path}");
        }

        if (Fault(operation, path) is { } error)
        {
            throw new IOException($"{operation} {path}: {error}");
        }
    }

    /// <summary>Throws if a file is used after its process has exited.</summary>
    internal void CheckEpoch(long epoch)
    {
        if (epoch != _epoch)
        {
            throw new SimCrashException("a previous run");
        }
    }

    /// <summary>Syncs a file or a directory. Returns false if the write-back fails.</summary>
    internal bool TrySync(SimEntry entry, string path)
    {
        if (entry is SimInode { IsDirty: true } file && FailsWriteBack(path))
        {
            HasFailedWriteBack = true;
            file.FailSync(random, Operations);
            return false;
        }

        if (!SkipsSync(path))
        {
            entry.Sync();
        }

        return true;
    }

    internal static IOException CreateSyncException(string path) => new($"fsync {path}: EIO (Input/output error)", 5);

    internal void DelayWrite(Action write) => DelayedWrites.Add(write);

    internal long NowMs => clock.WallMs;

    private static string[] SplitPath(string path) => path.Split('/', StringSplitOptions.RemoveEmptyEntries);

    private static void Evict(SimFolder folder)
    {
        foreach (var (_, entry) in folder.Entries)
        {
            if (entry is SimInode file)
            {
                file.DropCleanPages();
                file.Pages.Evict(file.Length);
            }
            else
            {
                Evict((SimFolder)entry);
            }
        }
    }

    private SimEntry? Find(string path)
    {
        SimEntry? node = _root;
        foreach (var name in SplitPath(path))
        {
            node = node is SimFolder folder ? folder.Find(name) ?? folder.Find(GetStoredName(folder, name)) : null;
        }

        return node;
    }

    private SimFolder GetFolder(string path) =>
        Find(path) as SimFolder ?? throw new DirectoryNotFoundException($"{path}: no such directory");

    private (SimFolder Folder, string Name) GetParent(string path)
    {
        var at = path.TrimEnd('/').LastIndexOf('/');
        var (folder, name) = (GetFolder(path[..Math.Max(0, at)]), path[(at + 1)..]);
        Windows?.VerifyName(folder, name, path);
        return (folder, GetStoredName(folder, name));
    }

    private string GetStoredName(SimFolder folder, string name) =>
        Windows is null
            ? name
            : folder.Entries.FirstOrDefault(entry => entry.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Key ?? name;

    private bool TrySyncTree(SimEntry entry, string path)
    {
        var isSynced = true;
        if (entry is SimFolder folder)
        {
            foreach (var (name, child) in folder.Entries)
            {
                isSynced &= TrySyncTree(child, $"{path}/{name}");
            }
        }

        return TrySync(entry, path) && isSynced;
    }

    /// <summary>The whole disk. Valid until the process that opened it exits.</summary>
    private sealed class FileSystem(SimDisk disk, string path, long epoch) : IFileSystem
    {
        public void Sync()
        {
            disk.CheckEpoch(epoch);
            disk.Begin("fsync", path);
            if (!disk.TrySyncTree(disk._root, ""))
            {
                throw CreateSyncException(path);
            }
        }

        public void Dispose() { }
    }

    /// <summary>A lock that lasts until it is disposed or its process exits.</summary>
    private sealed class FileLock(SimDisk random, string path) : IDisposable
    {
        private readonly long _taken = random._epoch;

        public void Dispose()
        {
            if (_taken == random._epoch)
            {
                random._locks.Remove(path);
            }
        }
    }
}
