using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// A file whose descriptor may be closed between calls. Each call pins the descriptor, which takes no lock while the file is open.
/// Thread-safe as <see cref="IDiskFile"/> specifies.
/// </summary>
internal sealed class CachedFile(CachingDisk disk, CachedFolder folder, string path) : IDiskFile, IPinnableFile
{
    private const int Closed = int.MinValue / 2,
        CleanPasses = 1,
        DirtyPasses = 2;
    private IDiskFile? _open;
    private int _pins = Closed;
    private int _passesLeft;
    private int _changePeriod;
    private long _changes,
        _syncedChanges;

    // The file may have unsynced data from an earlier process, so it starts as changed.
    private long _changeStamp = folder.FileSystem?.Stamp ?? 0;

    // The stamp of the last change that was unsynced when the descriptor was closed, or -1.
    private long _unwatchedStamp = -1;
    private IOException? _syncFailure;

    /// <summary>The current path, which follows renames. Changed under the folder's lock.</summary>
    public string Path { get; set; } = path;

    public CachedFolder Folder => folder;

    /// <summary>Whether the file was deleted, replaced or disposed, and cannot be reopened. Changed under the folder's lock.</summary>
    public bool HasLostName { get; set; }

    /// <summary>Whether the file is pinned until it is disposed. Changed under the folder's lock.</summary>
    public bool IsKeptOpen { get; set; }

    /// <summary>The index in <see cref="OpenFiles"/>, or -1 while the descriptor is closed.</summary>
    public int Slot { get; set; } = -1;

    /// <inheritdoc/>
    public long Length
    {
        get
        {
            using var pinned = new Pinned(this);
            return pinned.File.Length;
        }
    }

    /// <summary>
    /// Whether closing the descriptor could lose a write-back error, because no file system sync would report it.
    /// </summary>
    public bool NeedsSyncBeforeClose => folder.FileSystem is null && IsDirty;

    private bool IsDirty =>
        Volatile.Read(ref _changes) != Volatile.Read(ref _syncedChanges) && !HasLostName && _syncFailure is null && !IsCovered;

    private bool IsCovered => folder.FileSystem?.Covers(Volatile.Read(ref _changeStamp)) == true;

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        using var pinned = new Pinned(this);
        return pinned.File.Read(buffer, position);
    }

    /// <inheritdoc/>
    public int ReadUncached(Span<byte> buffer, long position)
    {
        using var pinned = new Pinned(this);
        return pinned.File.ReadUncached(buffer, position);
    }

    /// <inheritdoc/>
    public void Prefetch(long position, int length)
    {
        using var pinned = new Pinned(this);
        pinned.File.Prefetch(position, length);
    }

    /// <inheritdoc/>
    public void DropCachedPages()
    {
        using var pinned = new Pinned(this);
        pinned.File.DropCachedPages();
    }

    /// <summary>Returns false for a closed file, because opening it may wait for the disk.</summary>
    public bool IsResident(long position, int length)
    {
        if (TryPin() is not { } file)
        {
            return false;
        }

        try
        {
            return file.IsResident(position, length);
        }
        finally
        {
            Unpin();
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        using var pinned = new Pinned(this, isChange: true);
        pinned.File.Write(bytes, position);
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        using var pinned = new Pinned(this, isChange: true);
        pinned.File.Write(pieces, position);
    }

    /// <inheritdoc/>
    public void Truncate(long length)
    {
        using var pinned = new Pinned(this, isChange: true);
        pinned.File.Truncate(length);
    }

    /// <inheritdoc/>
    public void Reserve(long length)
    {
        using var pinned = new Pinned(this);
        pinned.File.Reserve(length);
    }

    /// <summary>Does nothing for a closed file, which is not worth a descriptor.</summary>
    public void StartWriteOut()
    {
        if (TryPin() is { } file)
        {
            file.StartWriteOut();
            Unpin();
        }
    }

    /// <inheritdoc/>
    public void Sync()
    {
        ThrowIfSyncFailed();
        if ((HasLostName && !IsKeptOpen) || IsCovered)
        {
            return;
        }

        if (!NeedsFileSystemSync())
        {
            using var pinned = new Pinned(this);

            // The descriptor may have been closed since the first check.
            if (!NeedsFileSystemSync())
            {
                SyncPinned(pinned.File);
                ThrowIfSyncFailed();
                return;
            }
        }

        // Without a descriptor, the kernel may drop the inode together with its write-back error. The file system still records it.
        folder.FileSystem!.Sync(Volatile.Read(ref _changeStamp));
    }

    /// <inheritdoc/>
    public IDiskFile Pin() => TryPin() ?? disk.Reopen(this);

    /// <inheritdoc/>
    public void Unpin() => Interlocked.Decrement(ref _pins);

    /// <inheritdoc/>
    public void Dispose() => disk.Release(this);

    /// <summary>Pins and returns the open file, or returns null if it is closed.</summary>
    public IDiskFile? TryPin()
    {
        for (var pins = Volatile.Read(ref _pins); pins >= 0; pins = Volatile.Read(ref _pins))
        {
            if (Interlocked.CompareExchange(ref _pins, pins + 1, pins) == pins)
            {
                _passesLeft = Math.Max(_passesLeft, CleanPasses);
                return _open;
            }
        }

        return null;
    }

    /// <summary>Publishes a new descriptor with one pin. Call under the lock of <see cref="OpenFiles"/>.</summary>
    public void SetOpen(IDiskFile open)
    {
        _open = open;
        ChangedObjects.Add(ref _changePeriod);
        _passesLeft = 0;
        Volatile.Write(ref _pins, 1);
    }

    /// <summary>Counts one pass of the eviction scan, and returns whether the file was unused for long enough.</summary>
    public bool Age()
    {
        var passesLeft = _passesLeft;
        _passesLeft = Math.Max(0, passesLeft - 1);
        return passesLeft == 0 && Volatile.Read(ref _pins) == 0;
    }

    /// <summary>
    /// Takes the descriptor for closing, or returns null if it is pinned or must be synced first. Call under the lock of
    /// <see cref="OpenFiles"/>.
    /// </summary>
    public IDiskFile? TryTakeIdle()
    {
        if (Interlocked.CompareExchange(ref _pins, Closed, 0) != 0)
        {
            return null;
        }

        if (NeedsSyncBeforeClose)
        {
            Volatile.Write(ref _pins, 0);
            return null;
        }

        if (IsDirty)
        {
            Volatile.Write(ref _unwatchedStamp, _changeStamp);
        }

        return Take();
    }

    /// <summary>Takes the descriptor for closing, even if it is pinned. Call under the lock of <see cref="OpenFiles"/>.</summary>
    public IDiskFile Take()
    {
        Volatile.Write(ref _pins, Closed);
        return Interlocked.Exchange(ref _open, null)!;
    }

    /// <summary>
    /// Syncs the file for another file's caller, so that it can be closed. A failure is thrown by this file's next change or sync. Blocks.
    /// </summary>
    public void SyncBeforeClose()
    {
        // The folder's lock keeps the file from being disposed meanwhile.
        lock (folder)
        {
            if (TryPin() is { } file)
            {
                SyncPinned(file);
                _passesLeft = 0;
                Unpin();
            }
        }
    }

    private bool NeedsFileSystemSync() => Volatile.Read(ref _unwatchedStamp) is >= 0 and var stamp && !folder.FileSystem!.Covers(stamp);

    // The system reports an error to only one of two concurrent syncs, so they take turns and the error is remembered.
    private void SyncPinned(IDiskFile file)
    {
        lock (file)
        {
            try
            {
                var changes = Volatile.Read(ref _changes);
                file.Sync();
                Volatile.Write(ref _syncedChanges, changes);
            }
            catch (IOException e)
            {
                Volatile.Write(ref _syncFailure, e);
            }
        }
    }

    private void ThrowIfSyncFailed()
    {
        if (Volatile.Read(ref _syncFailure) is { } failure)
        {
            // The type decides whether the replica or its whole log directory goes offline. A failed sync is never retriable.
            throw failure is DiskAccessException
                ? new DiskAccessException(failure.Message, failure)
                : new IOException(failure.Message, failure.HResult);
        }
    }

    /// <summary>Pins the descriptor for one call. A change is recorded even if the call fails, because it may be partial.</summary>
    private readonly ref struct Pinned
    {
        private readonly CachedFile _owner;
        private readonly bool _isChange;

        public Pinned(CachedFile owner, bool isChange = false)
        {
            if (isChange)
            {
                owner.ThrowIfSyncFailed();
            }

            _owner = owner;
            _isChange = isChange;
            File = owner.Pin();
        }

        public IDiskFile File { get; }

        public void Dispose()
        {
            if (_isChange)
            {
                Volatile.Write(ref _owner._changeStamp, _owner.Folder.FileSystem?.Stamp ?? 0);
                Volatile.Write(ref _owner._changes, _owner._changes + 1);
                _owner._passesLeft = DirtyPasses;
            }

            _owner.Unpin();
        }
    }
}
