using System.IO.Hashing;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Lets the changes of a table without a key pass its snapshot, which cannot continue in a later view. It counts the rows that consumers
/// have. If a change needs a row that they lack, the change's old row is published first as a snapshot record, and the view's copy of that
/// row is omitted later. Owned by a session's gate.
/// </summary>
/// <param name="first">The first row of the snapshot, whose table and source fields are copied.</param>
internal sealed class KeylessRows(Change first) : IDisposable
{
    private const int MaxEarlyRows = 1 << 21;

    private readonly Change _read = first.Copy();
    private readonly Table _table = first.Table;
    private readonly HashCounts _published = new();
    private readonly Dictionary<ulong, long> _early = [];
    private readonly XxHash3 _hash = new();
    private bool _hasFailed;

    public TableName Name => _table.Name;

    /// <summary>True if the view has yet to deliver a row that was published early.</summary>
    public bool HasEarlyRows => _early.Count > 0;

    /// <summary>Applies a row of the view, and returns false if it has been published early.</summary>
    public bool Read(Row row)
    {
        var hash = GetHash(row);
        if (_early.Count == 0 || !_early.Remove(hash, out var count))
        {
            Add(hash, 1);
            return true;
        }

        if (count > 1)
        {
            _early[hash] = count - 1;
        }

        return false;
    }

    /// <summary>Applies a streamed change of the table. Returns false if the change must wait for the end of the snapshot.</summary>
    /// <param name="change">The change.</param>
    /// <param name="early">The snapshot record that must precede the change, or null.</param>
    public bool TryApply(Change change, out Change? early)
    {
        early = null;
        if (change.Kind == ChangeKind.Insert)
        {
            _hasFailed |= !IsComplete(change.Table, change.After);
        }
        else if (
            _early.Count >= MaxEarlyRows
            || !IsComplete(change.Table, change.Before)
            || (change.After is not null && !IsComplete(change.Table, change.After))
            || !TryRemove(change, out early)
        )
        {
            return false;
        }

        if (change.After is { } after && !_hasFailed)
        {
            Add(GetHash(after), 1);
        }

        return true;
    }

    public void Dispose() => _published.Dispose();

    private bool TryRemove(Change change, out Change? early)
    {
        early = null;
        var hash = GetHash(change.Before!);
        try
        {
            if (!_hasFailed && _published.Get(hash) <= 0)
            {
                _early[hash] = _early.GetValueOrDefault(hash) + 1;
                _read.Table = change.Table;
                _read.After = change.Before;
                early = _read;
                return true;
            }
        }
        catch (IOException)
        {
            _hasFailed = true;
        }

        var isCounted = !_hasFailed;
        Add(hash, -1);
        return isCounted;
    }

    // Without a usable temporary directory, the snapshot continues and the changes wait.
    private void Add(ulong hash, long count)
    {
        try
        {
            if (!_hasFailed)
            {
                _published.Add(hash, count);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _hasFailed = true;
        }
    }

    private bool IsComplete(Table table, Row? row) =>
        row is not null
        && table.Columns.Length == _table.Columns.Length
        && Enumerable
            .Range(0, table.Columns.Length)
            .All(slot => _table.Columns[slot].IsExcluded || row.GetKind(slot) is not (ValueKind.Absent or ValueKind.Unavailable));

    private ulong GetHash(Row row)
    {
        _hash.Reset();
        for (var slot = 0; slot < _table.Columns.Length; slot++)
        {
            if (!_table.Columns[slot].IsExcluded)
            {
                row.AppendTo(_hash, slot);
            }
        }

        return _hash.GetCurrentHashAsUInt64();
    }
}
