using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// The cached files that hold a descriptor. A clock scan closes those that were not used recently, and prefers files that were only read.
/// No system call runs under the lock. Thread-safe.
/// </summary>
internal sealed class OpenFiles
{
    // A file that was just written survives two passes, so the third finds a file unless all are in use.
    private const int MaxPasses = 3;
    private readonly Lock _gate = new();
    private readonly List<CachedFile> _files = [];
    private int _hand;

    /// <summary>The number of open descriptors.</summary>
    public int Count => _files.Count;

    /// <summary>Adds a file with its new descriptor, which is pinned once.</summary>
    public void Add(CachedFile file, IDiskFile open)
    {
        lock (_gate)
        {
            file.Slot = _files.Count;
            _files.Add(file);
            file.SetOpen(open);
        }
    }

    /// <summary>Like <see cref="CachedFile.TryPin"/>, but waits for the outcome of a concurrent attempt to close the file.</summary>
    public IDiskFile? TryPin(CachedFile file)
    {
        lock (_gate)
        {
            return file.TryPin();
        }
    }

    /// <summary>Closes a file's descriptor, if it has one.</summary>
    public void Close(CachedFile file)
    {
        IDiskFile open;
        lock (_gate)
        {
            if (file.Slot < 0)
            {
                return;
            }

            open = file.Take();
            Remove(file);
        }

        open.Dispose();
    }

    /// <summary>
    /// Closes idle files until at most <paramref name="count"/> are open or all are in use, and returns whether it closed any. Blocks if a
    /// file must be synced first. The caller must hold no folder's lock.
    /// </summary>
    public bool TrimTo(int count)
    {
        var hasClosed = false;

        // The attempts are bounded, because another thread may write to a file again between its sync and its closing.
        for (var attempts = 2 * (Count - count); attempts > 0 && FindVictim(count) is var (file, open); attempts--)
        {
            if (open is null)
            {
                file.SyncBeforeClose();
            }
            else
            {
                open.Dispose();
                hasClosed = true;
            }
        }

        return hasClosed;
    }

    // Returns a descriptor to close, or a file without one if it must be synced first. The hand then stays at that file.
    private (CachedFile File, IDiskFile? Open)? FindVictim(int count)
    {
        lock (_gate)
        {
            for (var steps = MaxPasses * _files.Count; steps > 0 && _files.Count > count; steps--, _hand++)
            {
                var file = _files[_hand %= _files.Count];
                if (!file.Age())
                {
                    continue;
                }

                if (file.TryTakeIdle() is { } open)
                {
                    // The newest file takes this slot, and the hand moves past it.
                    Remove(file);
                    _hand++;
                    return (file, open);
                }

                if (file.NeedsSyncBeforeClose)
                {
                    return (file, null);
                }
            }

            return null;
        }
    }

    private void Remove(CachedFile file)
    {
        var last = _files[^1];
        (_files[file.Slot], last.Slot) = (last, file.Slot);
        _files.RemoveAt(_files.Count - 1);
        file.Slot = -1;
    }
}
