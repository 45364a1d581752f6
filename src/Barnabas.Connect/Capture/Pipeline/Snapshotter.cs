using Barnabas.Base.Text;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Reads pending tables at the point of the stream that a view shows, so that no row of a snapshot is stale. The same procedure serves
/// the first start, a resumption and an added table. Owned by a session's gate.
/// </summary>
internal sealed class Snapshotter(
    Activation activation, ISourceSession source, SemaphoreSlim sourceTurn, SnapshotLedger tables, Publisher publisher, Committer committer)
    : IAsyncDisposable
{
    private const int TablesPerView = 32;

    private readonly PipelineLimits _limits = activation.Limits;
    private ISnapshotView? _view;
    private TableName[] _viewTables = [];
    private long _openedMs;
    private long _closesMs;
    private long _retriesMs;
    private bool _hasWarned;

    /// <summary>True while rows may have been sent that the table's entry does not cover. A commit would then repeat them.</summary>
    public bool IsReading { get; private set; }

    public bool HasWork => _view is not null || (tables.Pending.Count > 0 && Environment.TickCount64 >= _retriesMs);

    /// <summary>Opens a view, or reads it if the stream has reached it. Call it between two database transactions.</summary>
    /// <returns>True if a view was read, and so another view may follow immediately.</returns>
    public async ValueTask<bool> AdvanceAsync(CancellationToken cancellationToken)
    {
        if (_view is null && !await TryOpenAsync(cancellationToken))
        {
            return false;
        }

        if (!committer.Position.Contains(_view!.Position))
        {
            await CloseIfExpiredAsync();
            return false;
        }

        // A view that the stream reached late still gets enough time to make progress.
        _closesMs = Math.Max(_openedMs + _limits.ViewLifetimeMs, Environment.TickCount64 + (_limits.ViewLifetimeMs / 3));
        foreach (var name in _viewTables.Where(name => tables[name].Stage == TableStage.Pending))
        {
            if (!await ReadAsync(tables[name], cancellationToken) || Environment.TickCount64 >= _closesMs)
            {
                break;
            }
        }

        await DisposeAsync();
        if (committer.HasWork)
        {
            await committer.CommitAsync();
        }

        return true;
    }

    /// <summary>Closes a view that a lagging stream has not reached in time, because the view blocks DDL.</summary>
    public ValueTask CloseIfExpiredAsync() => Environment.TickCount64 - _openedMs >= _limits.ViewWaitMs ? DisposeAsync() : default;

    public async ValueTask DisposeAsync()
    {
        if (_view is { } view)
        {
            _view = null;
            await view.DisposeAsync();
            sourceTurn.Release();
        }
    }

    private async Task<bool> TryOpenAsync(CancellationToken cancellationToken)
    {
        // Opening may wait for the database's transactions, and must not hold back finished changes meanwhile.
        if (committer.HasWork)
        {
            await committer.CommitAsync();
        }

        await sourceTurn.WaitAsync(cancellationToken);
        _viewTables = [.. tables.Pending.Take(TablesPerView)];
        _view = await source.OpenSnapshotAsync(_viewTables, cancellationToken);
        _openedMs = Environment.TickCount64;
        if (_view is null)
        {
            sourceTurn.Release();
            _retriesMs = Environment.TickCount64 + _limits.MaxBackoffMs;
            if (!_hasWarned)
            {
                activation.Log.Warning(
                    $"The snapshot of {_viewTables[0]} waits for a long transaction or a lock. The capture streams meanwhile.");
            }
        }

        _hasWarned = _view is null;
        return _view is not null;
    }

    /// <summary>Returns false if the view's time ended before the table.</summary>
    private async Task<bool> ReadAsync(StoredTable table, CancellationToken cancellationToken)
    {
        await using var reader = await _view!.ReadAsync(table.Name, table.TruncatesFirst ? null : table.AfterKey, cancellationToken);
        if (reader is null)
        {
            tables.SetStage(table.Name, TableStage.Gone);
            return true;
        }

        IsReading = true;
        tables.Estimate = (table.Name, reader.EstimatedRows);
        var hasKey = reader.Current.Table.Key.Length > 0;
        var rows = table.Rows;
        if (table.TruncatesFirst || (!hasKey && rows > 0))
        {
            await publisher.PublishAsync(reader.Current.ToTruncation());
            rows = 0;
        }

        while (await reader.MoveNextAsync(cancellationToken))
        {
            await publisher.PublishAsync(reader.Current);
            rows++;
            if (committer.DelayMs > 0 && publisher.Bytes < _limits.SplitAfterBytes)
            {
                continue;
            }

            // A table without a key cannot be resumed: it is read in one view, and starts again after an interruption.
            tables.Set(table with { TruncatesFirst = !hasKey, AfterKey = hasKey ? reader.GetKey() : null, Rows = rows });
            await committer.CommitAsync();
            cancellationToken.ThrowIfCancellationRequested();
            if (hasKey && Environment.TickCount64 >= _closesMs)
            {
                return IsReading = false;
            }
        }

        tables.SetStage(table.Name, TableStage.Done);
        IsReading = false;
        activation.Log.Information($"The snapshot of {table.Name} is complete, with {Plural.Format(rows, "row")}.");
        if (committer.IsDue)
        {
            await committer.CommitAsync();
        }

        return true;
    }
}
