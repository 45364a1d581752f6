using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Source;

/// <summary>Runs a session's stream, and records each change as a line such as <c>Update t 1,a>1,b</c>. Thread-safe.</summary>
internal sealed class RecordedStream : IChangeSink, IAsyncDisposable
{
    private readonly TestDatabase _database;
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, byte[]> _state;
    private readonly List<string> _lines = [];
    private readonly Task _running;
    private volatile SourceCheckpoint _checkpoint;
    private bool _isInTransaction;

    public RecordedStream(TestDatabase database, ISourceSession session, SourceCheckpoint checkpoint)
    {
        (_database, Session, _checkpoint, _state) = (database, session, checkpoint, checkpoint.State.ToDictionary());
        _running = session.StreamAsync(this, _stop.Token);
    }

    public ISourceSession Session { get; }

    public SourceCheckpoint Checkpoint => _checkpoint;

    /// <summary>The details of each change. Read them after <see cref="CatchUp"/>.</summary>
    public List<(Table Table, string Transaction, string? Sql, SourcePosition After)> Changes { get; } = [];

    public List<string> Warnings { get; } = [];

    public bool HasEnded => _running.IsCompleted;

    private string Transaction { get; set; } = "";

    /// <summary>Runs statements, and returns the changes since the previous call.</summary>
    public List<string> Run(string sql)
    {
        _database.Run(sql);
        return CatchUp();
    }

    /// <summary>Waits until the stream has reached the end of the binlog, and returns the changes since the previous call.</summary>
    public List<string> CatchUp(MySqlServer? server = null)
    {
        var end = _database.GetEnd(server);
        Polling.Until(() => _checkpoint.Position.Contains(end) || _running.IsCompleted);
        if (_running.IsCompleted)
        {
            _running.GetAwaiter().GetResult();
        }

        return TakeLines();
    }

    public List<string> TakeLines()
    {
        lock (_lines)
        {
            List<string> lines = [.. _lines];
            _lines.Clear();
            return lines;
        }
    }

    /// <summary>Waits until the stream fails, and returns the message.</summary>
    public async Task<string> WaitForFailureAsync<T>()
        where T : Exception => (await Assert.ThrowsAsync<T>(() => _running.WaitAsync(Polling.Limit))).Message;

    public ValueTask BeginAsync(string transactionId)
    {
        Assert.False(_isInTransaction);
        (_isInTransaction, Transaction) = (true, transactionId);
        return default;
    }

    public ValueTask WriteAsync(Change change)
    {
        Assert.True(_isInTransaction);
        var rows = new[] { change.Before, change.After }.OfType<Row>().Select(row => TestDatabase.Show(change.Table, row));
        Changes.Add((change.Table, Transaction, change.Sql, _checkpoint.Position));
        Add($"{(change.Kind == ChangeKind.Ddl ? change.Ddl : change.Kind)} {change.Table.Name.Name} {string.Join('>', rows)}".TrimEnd());
        return default;
    }

    public void SetState(string key, byte[]? value)
    {
        Assert.InRange(value?.Length ?? 0, 0, IChangeSink.MaxStateValueBytes);
        _state.Remove(key);
        if (value is not null)
        {
            _state[key] = value;
        }
    }

    public void RequestSnapshot(TableName table, SnapshotCause cause) => Add($"Snapshot {table.Name}");

    public ValueTask CommitAsync(SourcePosition position)
    {
        Assert.True(_isInTransaction);
        _isInTransaction = false;
        return HeartbeatAsync(position);
    }

    public ValueTask HeartbeatAsync(SourcePosition position)
    {
        Assert.False(_isInTransaction);
        _checkpoint = _checkpoint with { Position = position, State = _state.ToDictionary() };
        return default;
    }

    public void Warn(string message) => Warnings.Add(message);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Session.DisposeAsync();
    }

    private void Add(string line)
    {
        lock (_lines)
        {
            _lines.Add(line);
        }
    }
}
