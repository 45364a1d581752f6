using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Lets the stream run while a view is open, and keeps a row of the view from following a later change of that row. Such a change waits
/// for a limited time. After that, the change proceeds, and the view loses its table. Owned by a session's gate.
/// </summary>
internal sealed class ViewGuard(PipelineLimits limits)
{
    private const long MaxPatienceMs = 10 * 60_000;

    // The tables that the view may still deliver, each with the last transaction that changed it while the view was opening.
    private readonly Dictionary<TableName, string?> _tables = [];
    private SourcePosition? _position;
    private Table? _current;
    private long? _waitingSinceMs;
    private long _patienceMs = limits.StreamWaitMs;
    private bool _hasLostTable;

    // A view that waits for a lock may never open. Changes therefore wait for an opening only after they have spoiled the previous one.
    private bool _delaysOpening;

    // True from a spoiled opening until a view is read. If a failed opening ended the delay, both could alternate forever.
    private bool _isSpoiled;

    /// <summary>True once the stream has published every transaction of the view.</summary>
    public bool IsReached { get; private set; }

    /// <summary>Starts to guard the tables, before their view is opened.</summary>
    public void Begin(IEnumerable<TableName> tables)
    {
        foreach (var table in tables)
        {
            _tables[table] = null;
        }
    }

    /// <summary>Sets the position of the opened view, and releases the tables whose published changes the view lacks.</summary>
    public void SetView(SourcePosition view, SourcePosition stream)
    {
        _position = view;
        _waitingSinceMs = null;
        var hasDelayed = _delaysOpening;
        foreach (var (table, transaction) in _tables)
        {
            if (transaction is not null && !view.ContainsTransaction(transaction))
            {
                _tables.Remove(table);
                _hasLostTable = hasDelayed;
                _delaysOpening = true;
                _isSpoiled = true;
            }
        }

        Advance(stream);
    }

    /// <summary>Notes the stream's position, and returns true if the stream has thereby reached the view.</summary>
    public bool Advance(SourcePosition stream) => !IsReached && _position is not null && (IsReached = stream.Contains(_position));

    /// <summary>Returns true if the view's rows of a table may still be published.</summary>
    public bool Covers(TableName table) => _tables.ContainsKey(table);

    /// <summary>Notes that the snapshot of a table has begun, after its truncation.</summary>
    public void StartReading(Table table) => _current = table;

    /// <summary>Stops guarding a table, which the view can then no longer deliver.</summary>
    public void Release(TableName table) => _tables.Remove(table);

    /// <summary>Returns how long a change must wait unless the snapshot advances, or 0 if the caller publishes it now.</summary>
    public int GetWaitMs(Change change, string transactionId)
    {
        var name = change.Table.Name;
        if (_tables.Count == 0 || (_position is not null && !IsReached) || !_tables.ContainsKey(name))
        {
            return 0;
        }

        if (_current?.Name == name)
        {
            // The view does not have a row that was inserted later.
            if (change.Kind == ChangeKind.Insert)
            {
                return 0;
            }

            // Without a key, the next view would have to start again at the first row.
            if (_current.Key.Length == 0)
            {
                return int.MaxValue;
            }
        }

        var nowMs = Environment.TickCount64;
        var remainingMs = (_waitingSinceMs ??= nowMs) + _patienceMs - nowMs;
        if (remainingMs > 0 && (_position is not null || _delaysOpening))
        {
            return (int)remainingMs;
        }

        if (_position is null)
        {
            _tables[name] = transactionId;
        }
        else
        {
            _hasLostTable |= _tables.Remove(name);
        }

        return 0;
    }

    /// <summary>Ends the view. If the stream has left it no time for a row, the next view may delay the stream for longer.</summary>
    public void End()
    {
        if (_hasLostTable && _current is null)
        {
            _patienceMs = Math.Min(2 * _patienceMs, MaxPatienceMs);
        }
        else if (!_hasLostTable && _current is not null)
        {
            _patienceMs = limits.StreamWaitMs;
        }

        _isSpoiled &= _current is null;
        _delaysOpening &= _position is not null || _isSpoiled;
        _tables.Clear();
        _position = null;
        _current = null;
        _waitingSinceMs = null;
        _hasLostTable = false;
        IsReached = false;
    }
}
