namespace Barnabas.WebConsole.Visitors;

/// <summary>
/// Shares the reads of one principal among its pages. A read continues after its page has stopped waiting, and the next refresh receives
/// its result. A slow cluster therefore gets each request once, however often pages refresh. Thread-safe.
/// </summary>
internal sealed class ReadCache(TimeProvider time)
{
    private const int MaxEntries = 256;

    /// <summary>How long a result waits for a page that has not received it yet.</summary>
    private static readonly TimeSpan MaxUndeliveredAge = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, Entry> _entries = [];

    /// <summary>Returns a result that is recent enough, or waits for a read.</summary>
    /// <exception cref="TimeoutException">The read is still in progress.</exception>
    public async Task<T> GetAsync<T>(string key, TimeSpan maxAge, Func<Task<T>> read, TimeSpan timeout, CancellationToken cancellationToken)
        where T : class
    {
        Entry? entry;
        lock (_entries)
        {
            RemoveExpired();
            if (!_entries.TryGetValue(key, out entry))
            {
                entry = new Entry(time, maxAge, async () => await read());
                if (_entries.Count < MaxEntries)
                {
                    _entries[key] = entry;
                }
            }
        }

        try
        {
            return (T)await entry.Result.WaitAsync(timeout, cancellationToken);
        }
        finally
        {
            entry.IsDelivered = entry.Result.IsCompleted;
        }
    }

    /// <summary>Discards all results, after a change.</summary>
    public void Clear()
    {
        lock (_entries)
        {
            _entries.Clear();
        }
    }

    /// <summary>Frees the results that no page may receive any more.</summary>
    public void RemoveExpired()
    {
        lock (_entries)
        {
            foreach (var (key, _) in _entries.Where(each => each.Value.IsExpired))
            {
                _entries.Remove(key);
            }
        }
    }

    private sealed class Entry
    {
        private readonly TimeProvider _time;
        private readonly TimeSpan _maxAge;
        private long _completedTimestamp;

        public Entry(TimeProvider time, TimeSpan maxAge, Func<Task<object>> read)
        {
            _time = time;
            _maxAge = maxAge;
            Result = Task.Run(async () =>
            {
                try
                {
                    return await read();
                }
                finally
                {
                    _completedTimestamp = time.GetTimestamp();
                }
            });
        }

        public Task<object> Result { get; }

        public bool IsDelivered { get; set; }

        public bool IsExpired =>
            Result.IsCompleted
            && _time.GetElapsedTime(_completedTimestamp)
                >= (
                    !IsDelivered ? MaxUndeliveredAge
                    : Result.IsCompletedSuccessfully ? _maxAge
                    : TimeSpan.Zero
                );
    }
}
