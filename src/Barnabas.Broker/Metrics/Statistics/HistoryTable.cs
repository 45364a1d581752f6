namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// The histories of topics or of groups. A name gets series with its first value other than zero, up to a limit. A name that a client
/// requests always gets series, at the expense of the name that was requested and active least recently. Owned by the statistics loop.
/// </summary>
/// <param name="width">The number of series per name.</param>
/// <param name="maxRecorded">The number of names that may have series.</param>
internal sealed class HistoryTable(int width, int maxRecorded)
{
    private const int MaxWatched = 32;
    private const long UnusedMs = 24 * 3_600_000;

    private readonly Dictionary<string, History> _histories = [];
    private readonly Dictionary<string, History> _recorded = [];
    private readonly Dictionary<string, long> _watchedUntilMs = [];

    /// <summary>The names that get one-second values.</summary>
    public IReadOnlyCollection<string> Watched => _watchedUntilMs.Keys;

    /// <summary>All names, of which the current one may be removed during the enumeration.</summary>
    public IEnumerable<KeyValuePair<string, History>> All => _histories;

    public History? Find(string name) => _histories.GetValueOrDefault(name);

    /// <summary>Returns a name's history. All values of a new history are zero in the given interval.</summary>
    public History GetOrAdd(string name, long zeroFromMs, long zeroToMs) => Find(name) ?? (_histories[name] = new(zeroFromMs, zeroToMs));

    /// <summary>Adds the 10-second values of a name that has a history.</summary>
    public void Add(string name, long fromMs, long toMs, params ReadOnlySpan<double> values)
    {
        var history = _histories[name];
        if (values.ContainsAnyExcept(0.0))
        {
            history.ActiveMs = toMs;
            if (history.Series is null && _recorded.Count < maxRecorded)
            {
                Record(name, history);
            }
        }
        else if (history.Series is not null && Math.Max(history.ActiveMs, history.RequestedMs) < toMs - UnusedMs)
        {
            _recorded.Remove(name);
            _watchedUntilMs.Remove(name);
            history.Release(zeroFromMs: history.ActiveMs, isLimited: false);
        }

        history.Add(fromMs, toMs, values);
    }

    /// <summary>Adds the one-second values of a name, if it is watched.</summary>
    public void AddLive(string name, long fromMs, long toMs, params ReadOnlySpan<double> values)
    {
        for (var i = 0; i < width && _watchedUntilMs.ContainsKey(name); i++)
        {
            _recorded[name].Series![i].AddLive(fromMs, toMs, values[i]);
        }
    }

    /// <summary>Gives a requested name series, and one-second values until a time, if that is in the future.</summary>
    public void OnRequested(string name, long nowMs, long watchedUntilMs)
    {
        var history = _histories[name];
        history.RequestedMs = nowMs;
        if (history.Series is null)
        {
            if (_recorded.Count >= maxRecorded)
            {
                var (evictedName, evicted) = _recorded.MinBy(each => (each.Value.RequestedMs, each.Value.ActiveMs));
                _recorded.Remove(evictedName);
                _watchedUntilMs.Remove(evictedName);
                evicted.Release(zeroFromMs: evicted.SampledMs, isLimited: true);
            }

            Record(name, history);
        }

        if (watchedUntilMs > nowMs && (_watchedUntilMs.Count < MaxWatched || _watchedUntilMs.ContainsKey(name)))
        {
            _watchedUntilMs[name] = watchedUntilMs;
        }
    }

    /// <summary>Releases the one-second values of the names that no page polls.</summary>
    public void ExpireWatches(long nowMs)
    {
        foreach (var (name, untilMs) in _watchedUntilMs)
        {
            if (untilMs <= nowMs)
            {
                _watchedUntilMs.Remove(name);
                Array.ForEach(_recorded[name].Series!, series => series.EndLive());
            }
        }
    }

    /// <summary>Removes the names that were not sampled at a time, except those with series that were sampled within a day.</summary>
    public void RemoveUnsampled(long sampledMs)
    {
        foreach (var (name, history) in _histories)
        {
            if (history.SampledMs < (history.Series is null ? sampledMs : sampledMs - UnusedMs))
            {
                Remove(name);
            }
        }
    }

    public void Remove(string name)
    {
        _histories.Remove(name);
        _recorded.Remove(name);
        _watchedUntilMs.Remove(name);
    }

    private void Record(string name, History history)
    {
        _recorded[name] = history;
        history.Record(width);
    }
}
