using System.Collections.Concurrent;
using System.Diagnostics;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Runs a session of the real source, and records what the pipeline would receive. Owned by its test.</summary>
internal sealed class TestStream : IChangeSink, IAsyncDisposable
{
    private readonly TestDatabase _database;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _events = new();
    private readonly ConcurrentDictionary<string, byte[]> _state;
    private volatile SourceCheckpoint _checkpoint;
    private int _heartbeats;

    private TestStream(TestDatabase database, SourceCheckpoint checkpoint, ISourceSession session)
    {
        (_database, _checkpoint, Session) = (database, checkpoint, session);
        _state = new(checkpoint.State);
        Running = Task.Run(() => session.StreamAsync(this, _stop.Token));
    }

    public ISourceSession Session { get; }

    public Task Running { get; }

    public SourceCheckpoint Checkpoint => _checkpoint;

    public ConcurrentQueue<string> Warnings { get; } = new();

    /// <summary>The definition of the last change's table.</summary>
    public Table? Table { get; private set; }

    /// <summary>Replaces the recording of changes. The stream waits for the result.</summary>
    public Func<Change, ValueTask>? OnChange { get; set; }

    public static async Task<TestStream> StartAsync(TestDatabase database, SourceCheckpoint checkpoint) =>
        new(database, checkpoint, await RetryAsync(() => database.Source.ConnectAsync(checkpoint, default)));

    /// <summary>Starts as the pipeline does, whose first listing precedes the pending changes.</summary>
    public static async Task<TestStream> StartAfterListingAsync(TestDatabase database, SourceCheckpoint checkpoint)
    {
        var session = await RetryAsync(() => database.Source.ConnectAsync(checkpoint, default));
        try
        {
            await session.ListTablesAsync(default);
            return new(database, checkpoint, session);
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    /// <summary>Retries as the pipeline does, because a slow server may not yet have released the slot of a closed connection.</summary>
    public static async Task<T> RetryAsync<T>(Func<Task<T>> call)
    {
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(20))
        {
            try
            {
                return await call();
            }
            catch (SourceUnavailableException) when (watch.Elapsed < Polling.Limit) { }
        }
    }

    /// <summary>Runs SQL, waits until the stream has passed it, and returns the events since the last call.</summary>
    public string[] Run(string sql = "")
    {
        _database.Query(sql);
        var end = LsnPosition.Parse(_database.Query("SELECT pg_current_wal_flush_lsn()")[0]);
        WaitUntil(() => Checkpoint.Position.Contains(end));
        return [.. Enumerable.Range(0, _events.Count).Select(_ => _events.TryDequeue(out var text) ? text : "")];
    }

    /// <summary>
    /// Commits SQL, which stays invisible to other sessions until the stream has waited for it or has read its first change. The server
    /// must have a synchronous standby that is absent.
    /// </summary>
    public async Task RunWithDelayedVisibilityAsync(string sql)
    {
        using var transaction = _database.Begin($"SET synchronous_commit = on; {sql}");
        var commit = Task.Run(() => transaction.Run("COMMIT"));
        WaitUntil(() =>
            Table is not null || _database.Query("SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT true FROM pg_%'") is [_]
        );

        WaitUntil(() => _database.Query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") is [_]);
        await commit;
    }

    /// <summary>Lists the tables as the pipeline does, and waits until the stream has reacted.</summary>
    public async Task<string[]> ListAsync()
    {
        var tables = await Session.ListTablesAsync(default);
        var heartbeats = Volatile.Read(ref _heartbeats);
        WaitUntil(() => Volatile.Read(ref _heartbeats) >= heartbeats + 2);
        return [.. tables.Select(table => table.Name)];
    }

    /// <summary>Opens a view, and retries as the pipeline does.</summary>
    public async Task<ISnapshotView> OpenViewAsync(params TableName[] tables)
    {
        using var timeout = new CancellationTokenSource(Polling.Limit);
        while (true)
        {
            if (await Session.OpenSnapshotAsync(tables, timeout.Token) is { } view)
            {
                return view;
            }
        }
    }

    /// <summary>Reads a table of the schema <c>public</c> in a new view.</summary>
    public async Task<string[]> SnapshotAsync(string table)
    {
        await using var view = await OpenViewAsync(new TableName("public", table));
        return await ReadAsync(view, new TableName("public", table));
    }

    public static async Task<string[]> ReadAsync(ISnapshotView view, TableName table, string? afterKey = null)
    {
        await using var reader = (await view.ReadAsync(table, afterKey, default))!;
        List<string> rows = [];
        while (await reader.MoveNextAsync(default))
        {
            rows.Add(RowText.Describe(reader.Current));
        }

        return [.. rows];
    }

    /// <summary>Polls for a condition, and fails early with the stream's exception.</summary>
    public void WaitUntil(Func<bool> condition) =>
        Polling.Until(() =>
        {
            if (Running.IsCompleted)
            {
                Running.GetAwaiter().GetResult();
            }

            return condition();
        });

    public async ValueTask DisposeAsync()
    {
        if (!_stop.IsCancellationRequested)
        {
            await _stop.CancelAsync();
            await Running.WaitAsync(Polling.Limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.True(Running.IsCompleted);
            await Session.DisposeAsync();
        }
    }

    ValueTask IChangeSink.BeginAsync(string transactionId) => default;

    ValueTask IChangeSink.WriteAsync(Change change)
    {
        if (OnChange is { } handler)
        {
            return handler(change);
        }

        Table = change.Table;
        _events.Enqueue(RowText.Describe(change));
        return default;
    }

    void IChangeSink.SetState(string key, byte[]? value)
    {
        _state.TryRemove(key, out _);
        if (value is not null)
        {
            _state[key] = value;
        }
    }

    void IChangeSink.RequestSnapshot(TableName table, SnapshotCause cause) => _events.Enqueue($"Snapshot {table.Name}");

    ValueTask IChangeSink.CommitAsync(SourcePosition position) => Advance(position);

    ValueTask IChangeSink.HeartbeatAsync(SourcePosition position)
    {
        var result = Advance(position);
        Interlocked.Increment(ref _heartbeats);
        return result;
    }

    void IChangeSink.Warn(string message) => Warnings.Enqueue(message);

    private ValueTask Advance(SourcePosition position)
    {
        Assert.True(position.Contains(Checkpoint.Position), $"the position moved back from {Checkpoint.Position} to {position}");
        _checkpoint = Checkpoint with { Position = position, State = new Dictionary<string, byte[]>(_state) };
        return default;
    }
}
