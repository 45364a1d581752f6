using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Downloads;
using Barnabas.Log.Indexes;
using Barnabas.Log.Tiering;

namespace Barnabas.Broker.Tiering.Caches;

/// <summary>
/// Keeps chunks, indexes and search results of remote segments in memory. When it is full, new readers wait instead of displacing what
/// others are about to read. Thread-safe.
/// </summary>
/// <param name="maxBytes">The limit, which includes running downloads and the chunks of responses that are being sent.</param>
/// <param name="workers">Runs the downloads.</param>
/// <param name="loop">Wakes the readers that wait for memory.</param>
/// <param name="clock">The broker's clock.</param>
internal sealed class RemoteCache(long maxBytes, ITierWorkers workers, Loop loop, IClock clock) : IRemoteCache
{
    private const long ProtectedUs = 1_000_000,
        RetryUs = 500_000,
        StalledUs = 5_000_000,
        OverdueUs = 30_000_000,
        IdleUs = 30_000_000,
        MemoryWaitMs = 20;
    private const int MaxEntries = 8192,
        AbortedTransactionBytes = 32;

    private readonly Dictionary<RemoteItemKey, Entry> _entries = [];

    // Both lists start with the least recently used entry.
    private readonly LinkedList<Entry> _consumed = [],
        _awaited = [];
    private readonly HashSet<TieredReplica> _waitingForMemory = [];
    private long _usedBytes,
        _chunkBytes;
    private long _lastStartUs;
    private int _loadingCount,
        _runningCount;
    private bool _isClosed;

    private long MinEntryBytes => maxBytes / MaxEntries;

    /// <inheritdoc/>
    public ReadResult Get(TieredReplica replica, in RemoteItem item, out object? value, bool mayRequest = true)
    {
        lock (_entries)
        {
            value = null;
            var entry = _entries.GetValueOrDefault(item.Key);
            if (entry is null && !mayRequest)
            {
                return ReadResult.NotRequested;
            }

            if (entry is null || (entry is { IsLoading: false } && clock.MonotonicUs - entry.FailedUs >= RetryUs))
            {
                if (!TryMakeRoom(item, isReadAhead: false))
                {
                    WaitForMemory(replica);
                    return ReadResult.PendingRemote;
                }

                entry = Load(replica, item);
            }

            Use(entry, _awaited);
            if (entry.IsLoaded)
            {
                value = entry.Value;
                (value as RemoteChunk)?.Memory.Retain();
                return ReadResult.Completed;
            }

            entry.Waiter = replica;

            // A queued download is overdue if those before it hang, but not if it only waits for the quota.
            var startedUs = entry.StartedUs ?? (_runningCount > 0 ? _lastStartUs : entry.UsedUs);
            return entry.FailedUs is not null || entry.UsedUs - startedUs > OverdueUs ? ReadResult.RemoteFailure : ReadResult.PendingRemote;
        }
    }

    /// <inheritdoc/>
    public void ReadAhead(TieredReplica replica, in RemoteItem item)
    {
        lock (_entries)
        {
            if (!_entries.ContainsKey(item.Key) && TryMakeRoom(item, isReadAhead: true))
            {
                Load(replica, item);
            }
        }
    }

    /// <inheritdoc/>
    public void OnConsumed(in RemoteItemKey key)
    {
        lock (_entries)
        {
            if (_entries.TryGetValue(key, out var entry))
            {
                Use(entry, _consumed);
            }
        }
    }

    /// <summary>Frees the entries that have been unused for 30 seconds, and returns whether none remains.</summary>
    public bool Expire()
    {
        lock (_entries)
        {
            Evict(_consumed, 0, IdleUs);
            Evict(_awaited, 0, IdleUs);
            return _entries.Count == 0;
        }
    }

    /// <summary>Frees the memory, as soon as no response uses it.</summary>
    public void Close()
    {
        lock (_entries)
        {
            _isClosed = true;
            _entries.Values.ToList().ForEach(Remove);
        }
    }

    private bool TryMakeRoom(in RemoteItem item, bool isReadAhead)
    {
        var targetBytes = (isReadAhead ? maxBytes * 3 / 4 : maxBytes) - Math.Max(item.SizeBytes, MinEntryBytes);
        Evict(_consumed, Math.Min(targetBytes, maxBytes / 2), minIdleUs: 0);
        Evict(_awaited, targetBytes, isReadAhead ? IdleUs : ProtectedUs);

        // A read needs a chunk and its indexes together, so neither kind may exclude the other. A chunk can also exceed the whole cache.
        var mayExceed = item.Key.Kind == RemoteItemKind.Chunk ? _chunkBytes <= maxBytes / 2 : _loadingCount < MaxEntries;
        return !_isClosed && (_usedBytes <= targetBytes || (mayExceed && !isReadAhead));
    }

    private Entry Load(TieredReplica replica, RemoteItem item)
    {
        var entry = _entries[item.Key] = _entries.GetValueOrDefault(item.Key) ?? new Entry(item.Key);
        Resize(entry, Math.Max(item.SizeBytes, MinEntryBytes));
        Use(entry, _awaited);
        entry.IsLoading = true;
        entry.StartedUs = null;
        _loadingCount++;
        workers.Run(
            TierWork.Read,
            item.SizeBytes,
            () => Download(entry, item),
            error =>
            {
                lock (_entries)
                {
                    entry.IsLoading = false;
                    _loadingCount--;
                    _runningCount--;
                    Resize(entry, error is null ? entry.Bytes : MinEntryBytes);

                    entry.FailedUs = error is null ? null : clock.MonotonicUs;
                    entry.Waiter?.WakeReaders();
                    entry.Waiter = null;
                }

                replica.OnDownloadEnded(item, error);
            }
        );
        return entry;
    }

    private void Download(Entry entry, RemoteItem item)
    {
        lock (_entries)
        {
            entry.StartedUs = _lastStartUs = clock.MonotonicUs;
            _runningCount++;
        }

        var value = item.Load();
        lock (_entries)
        {
            if (_isClosed)
            {
                (value as RemoteChunk)?.Memory.Release();
                return;
            }

            Resize(entry, Math.Max(entry.Bytes, value is AbortedTransaction[] aborted ? aborted.LongLength * AbortedTransactionBytes : 0));
            entry.Value = value;
            entry.IsLoaded = true;
            Use(entry, _awaited);
        }
    }

    private void WaitForMemory(TieredReplica replica)
    {
        if (!_isClosed && _waitingForMemory.Add(replica) && _waitingForMemory.Count == 1)
        {
            loop.Post(new ActionTask(() => new LoopTimer(loop, WakeWaiting).Set(MemoryWaitMs)));
        }
    }

    private void WakeWaiting()
    {
        lock (_entries)
        {
            foreach (var replica in _waitingForMemory)
            {
                replica.WakeReaders();
            }

            _waitingForMemory.Clear();
        }
    }

    private void Resize(Entry entry, long bytes)
    {
        _usedBytes += bytes - entry.Bytes;
        _chunkBytes += entry.Key.Kind == RemoteItemKind.Chunk ? bytes - entry.Bytes : 0;
        entry.Bytes = bytes;
    }

    private void Use(Entry entry, LinkedList<Entry> list)
    {
        entry.UsedUs = clock.MonotonicUs;
        entry.Node.List?.Remove(entry.Node);
        list.AddLast(entry.Node);
    }

    private void Evict(LinkedList<Entry> list, long targetBytes, long minIdleUs)
    {
        var usedBeforeUs = clock.MonotonicUs - minIdleUs;
        for (var node = list.First; _usedBytes > targetBytes && node?.Value is { } entry && entry.UsedUs <= usedBeforeUs; )
        {
            node = node.Next;

            // A client that has stopped reading its response keeps the chunk, but must not keep other readers waiting.
            var isBeingSent = entry.Value is RemoteChunk { Memory.IsExclusive: false } && clock.MonotonicUs - entry.UsedUs < StalledUs;
            if (!entry.IsLoading && !isBeingSent)
            {
                Remove(entry);
            }
        }
    }

    private void Remove(Entry entry)
    {
        _entries.Remove(entry.Key);
        entry.Node.List!.Remove(entry.Node);
        Resize(entry, 0);
        (entry.Value as RemoteChunk)?.Memory.Release();
    }

    /// <summary>Owned by the holder of the cache's lock.</summary>
    private sealed class Entry(RemoteItemKey key)
    {
        public RemoteItemKey Key => key;

        public LinkedListNode<Entry> Node => field ??= new(this);

        public long Bytes { get; set; }

        public long UsedUs { get; set; }

        /// <summary>When the last attempt began, or null while it is queued.</summary>
        public long? StartedUs { get; set; }

        /// <summary>When the last attempt has failed, or null if it has not.</summary>
        public long? FailedUs { get; set; }

        public bool IsLoading { get; set; }

        public bool IsLoaded { get; set; }

        public object? Value { get; set; }

        public TieredReplica? Waiter { get; set; }
    }
}
