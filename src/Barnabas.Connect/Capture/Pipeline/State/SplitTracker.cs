using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Pipeline.State;

/// <summary>
/// Counts the changes of the current database transaction by table, so that a restart within the transaction skips the changes that
/// are already published. Owned by a session's gate.
/// </summary>
internal sealed class SplitTracker(Dictionary<string, Dictionary<string, long>>? stored)
{
    private readonly Dictionary<string, Dictionary<string, long>> _published = stored ?? [];
    private readonly Dictionary<TableName, int> _indexes = [];
    private readonly List<Counter> _counters = [];
    private Dictionary<string, long>? _skipped;
    private Table? _lastTable;
    private int _lastIndex;

    /// <summary>The ID of the current transaction, or null between transactions.</summary>
    public string? TransactionId { get; private set; }

    /// <summary>Returns the transactions that are not before the position, but may have published changes.</summary>
    public string[] GetUnfinished() => TransactionId is null ? [.. _published.Keys] : [.. _published.Keys, TransactionId];

    public void Begin(string transactionId)
    {
        TransactionId = transactionId;
        _skipped = _published.Count == 0 ? null : _published.GetValueOrDefault(transactionId);
    }

    /// <summary>Returns true if the next change of a table is already published.</summary>
    public bool IsPublished(Table table)
    {
        if (!ReferenceEquals(table, _lastTable))
        {
            if (!_indexes.TryGetValue(table.Name, out _lastIndex))
            {
                _indexes[table.Name] = _lastIndex = _counters.Count;
                _counters.Add(new Counter(table.Name, 0, _skipped?.GetValueOrDefault(StateRecords.GetKey(table.Name)) ?? 0));
            }

            _lastTable = table;
        }

        return _counters[_lastIndex].Seen < _counters[_lastIndex].Published;
    }

    /// <summary>Counts the change for which <see cref="IsPublished"/> was called, after it was sent or skipped.</summary>
    public void Count() => _counters[_lastIndex] = _counters[_lastIndex] with { Seen = _counters[_lastIndex].Seen + 1 };

    public void End()
    {
        if (_published.Count > 0)
        {
            _published.Remove(TransactionId!);
        }

        _indexes.Clear();
        _counters.Clear();
        TransactionId = null;
        _lastTable = null;
    }

    /// <summary>Returns the counts for <see cref="StoredCheckpoint.Split"/>, or null if no transaction is partly published.</summary>
    public Dictionary<string, Dictionary<string, long>>? GetCounts()
    {
        foreach (var counter in _counters.Where(counter => counter.Seen > counter.Published))
        {
            _published.TryAdd(TransactionId!, []);
            _published[TransactionId!][StateRecords.GetKey(counter.Table)] = counter.Seen;
        }

        return _published.Count == 0 ? null : _published;
    }

    private readonly record struct Counter(TableName Table, long Seen, long Published);
}
