using System.Numerics;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Checks;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Snapshots;

/// <summary>Streams the rows of one table of a view. Owned by the pipeline.</summary>
internal sealed class SnapshotReader : ISnapshotReader
{
    private readonly ServerConnector _connector;
    private readonly MySqlSession _session;
    private readonly KeyRange _range;
    private readonly ResultReader _result;
    private readonly Row _row = new();
    private readonly CharacterSet?[] _characterSets;
    private readonly bool[] _isRead;

    // The catalog shows a label's characters outside the BMP as question marks, so the text of these columns is selected too.
    private readonly int[] _unclearLabels;

    /// <summary>Starts the query. Blocks. The change has the source fields of the view.</summary>
    public SnapshotReader(
        ServerConnector connector,
        MySqlSession session,
        TableDefinition definition,
        TableFilter filter,
        string? afterKey,
        Change change
    )
    {
        if (TableChecks.FindObstacles(definition, filter).FirstOrDefault() is { } obstacle)
        {
            throw new ConnectException(obstacle);
        }

        var table = definition.ToTable(filter);
        _connector = connector;
        _session = session;
        _range = new KeyRange(definition);
        Current = change;
        change.Table = table;
        change.After = _row;
        _isRead = [.. table.Columns.Select((column, i) => !column.IsExcluded || table.Key.Contains(i))];
        _characterSets = [.. definition.Columns.Select(column => column.CharacterSet is { } name ? CharacterSet.Get(name) : null)];
        _unclearLabels =
        [
            .. Enumerable.Range(0, _isRead.Length).Where(i => _isRead[i] && table.Columns[i].Labels.Any(label => label.Contains('?'))),
        ];
        var expressions = table
            .Columns.Select(
                (column, i) => _isRead[i] ? TextValueDecoder.GetExpression(SqlText.QuoteName(column.Name), column.Type) : "NULL"
            )
            .Concat(_unclearLabels.Select(i => SqlText.QuoteName(table.Columns[i].Name)));
        EstimatedRows = Catalog.EstimateRows(session, table.Name);
        _result = session.Read($"SELECT {string.Join(", ", expressions)} FROM {Catalog.Quote(table.Name)}{_range.CreateClauses(afterKey)}");
    }

    public Change Current { get; }

    public long? EstimatedRows { get; }

    public ValueTask<bool> MoveNextAsync(CancellationToken cancellationToken)
    {
        // Most rows are already buffered. Only a read that waits for the network leaves the caller's thread.
        return _session.HasPacket ? new ValueTask<bool>(MoveNext()) : new ValueTask<bool>(WaitForRowAsync(cancellationToken));
    }

    public bool TryPrefetch() => _session.HasPacket;

    public string GetKey() => _range.Format(_result);

    public ValueTask DisposeAsync()
    {
        _result.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<bool> WaitForRowAsync(CancellationToken cancellationToken)
    {
        await using var registration = cancellationToken.Register(_session.Dispose);
        try
        {
            return await Task.Run(MoveNext, cancellationToken);
        }
        catch (SourceUnavailableException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
    }

    private bool MoveNext()
    {
        try
        {
            if (!_result.Next())
            {
                return false;
            }

            DecodeRow();
            return true;
        }
        catch (Exception error) when (ServerConnector.IsServerFailure(error))
        {
            throw _connector.Convert(error);
        }
        catch (Exception error) when (error is FormatException or InvalidDataException)
        {
            throw new ConnectException($"cannot read a row of {Current.Table.Name}: {error.Message}; repair or exclude the table", error);
        }
    }

    private void DecodeRow()
    {
        var columns = Current.Table.Columns;
        _row.Reset(columns.Length);
        for (var i = 0; i < columns.Length; i++)
        {
            if (!_result.IsNull(i))
            {
                TextValueDecoder.Set(_row, i, columns[i], _characterSets[i], _result[i]);
            }
            else if (_isRead[i])
            {
                _row.SetNull(i);
            }
        }

        for (var i = 0; i < _unclearLabels.Length; i++)
        {
            if (
                _row.GetKind(_unclearLabels[i]) == ValueKind.Integer
                && _result[columns.Length + i].ContainsAnyExceptInRange((byte)1, (byte)127)
            )
            {
                CorrectLabels(_unclearLabels[i], _result[columns.Length + i]);
            }
        }
    }

    private void CorrectLabels(int ordinal, ReadOnlySpan<byte> bytes)
    {
        var table = Current.Table;
        var value = (ulong)_row.GetInteger(ordinal);
        var column = table.Columns[ordinal];
        var text = (_characterSets[ordinal] ?? CharacterSet.Utf8Mb4).GetString(bytes);
        var labels = column.Labels.ToArray();
        if (column.Type == ColumnType.Enum)
        {
            labels[value - 1] = text;
        }
        else
        {
            var members = new Queue<string>(text.Split(',', StringSplitOptions.RemoveEmptyEntries));
            for (; value != 0; value &= value - 1)
            {
                ref var label = ref labels[BitOperations.TrailingZeroCount(value)];
                label = label == "" ? label : members.Dequeue();
            }
        }

        if (!labels.SequenceEqual(column.Labels))
        {
            Column[] columns = [.. table.Columns];
            columns[ordinal] = ColumnDefinition.WithLabels(column, labels);
            Current.Table = new Table(table.Name, columns, table.Key);
        }
    }
}
