using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Tests.Pipeline;

/// <summary>One step of a scripted transaction.</summary>
internal sealed record Step(ChangeKind Kind, string Table, int Id = 0, string Value = "", Action<IChangeSink>? Call = null);

/// <summary>
/// An in-memory database with a log, whose position is the number of committed transactions. Each table has the columns id and value,
/// and a table whose name starts with "log" has no key. Thread-safe.
/// </summary>
internal sealed class ScriptedDatabase : ISource
{
    private readonly Lock _lock = new();
    private volatile Contents _contents = new([], ImmutableDictionary<string, ImmutableSortedDictionary<int, string>>.Empty);
    private int _connects;
    private int _openViews;
    private int _views;

    public ScriptedDatabase(params string[] tables) => Array.ForEach(tables, table => Load(table, 0));

    /// <summary>Runs before the stream delivers a step. It may wait, or throw to break the connection.</summary>
    public Func<Step, CancellationToken, Task>? BeforeStep { get; set; }

    /// <summary>Runs before a snapshot delivers a row.</summary>
    public Func<int, CancellationToken, Task>? BeforeRow { get; set; }

    /// <summary>Runs before a view is opened. If it returns false, the tables are busy.</summary>
    public Func<bool>? BeforeView { get; set; }

    /// <summary>Runs after a view has its contents, and before the pipeline receives it.</summary>
    public Func<Task>? AfterView { get; set; }

    /// <summary>Runs before the server's objects are created or deleted.</summary>
    public Func<Task>? BeforeObjectsChange { get; set; }

    public Exception? ConnectFailure { get; set; }

    public List<Finding> Findings { get; } = [];

    public int End => _contents.Log.Count;

    public int Confirmed { get; private set; }

    public int Connects => Volatile.Read(ref _connects);

    public int Views => Volatile.Read(ref _views);

    public int OpenViews => Volatile.Read(ref _openViews);

    public bool IsDeleted { get; private set; }

    public SourceCheckpoint? LastCheckpoint { get; private set; }

    public static Step Insert(string table, int id, string value = "v") => new(ChangeKind.Insert, table, id, value);

    public static Step[] Inserts(string table, int first, int count) => [.. Enumerable.Range(first, count).Select(id => Insert(table, id))];

    public IReadOnlyDictionary<int, string> this[string table] => _contents.Tables[table];

    /// <summary>Creates or replaces a table without a trace in the log.</summary>
    public void Load(string table, int rows) =>
        Change(contents =>
            contents with
            {
                Tables = contents.Tables.SetItem(table, Enumerable.Range(1, rows).ToImmutableSortedDictionary(id => id, _ => "old")),
            }
        );

    public void Drop(string table) => Change(contents => contents with { Tables = contents.Tables.Remove(table) });

    public void Commit(params Step[] steps) =>
        Change(contents =>
        {
            var tables = contents.Tables;
            foreach (var step in steps.Where(step => step.Call is null))
            {
                var rows = tables.GetValueOrDefault(step.Table) ?? ImmutableSortedDictionary<int, string>.Empty;
                tables = tables.SetItem(
                    step.Table,
                    step.Kind switch
                    {
                        ChangeKind.Delete => rows.Remove(step.Id),
                        ChangeKind.Truncate => rows.Clear(),
                        ChangeKind.Ddl => rows,
                        _ => rows.SetItem(step.Id, step.Value),
                    }
                );
            }

            return new Contents(contents.Log.Add(steps), tables);
        });

    public ISource WithState(IReadOnlyDictionary<string, byte[]> state) => this;

    public Task VerifyAsync(SourceCheckpoint checkpoint, CancellationToken cancellationToken) =>
        ConnectFailure is { } failure ? Task.FromException(failure) : Task.CompletedTask;

    public Task<IReadOnlyList<Finding>> CheckAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<Finding>>(Findings);

    public Task<IReadOnlyList<Table>> DescribeTablesAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<Table>>([.. _contents.Tables.Keys.Select(Describe)]);

    public Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<CatalogObject>>([new CatalogObject(new TableName("db", "a"), ObjectKind.Table)]);

    public SourcePosition ParsePosition(string text, string? fingerprint = null) =>
        new Count(int.Parse(text, CultureInfo.InvariantCulture));

    public Task<SourceCheckpoint> InitializeAsync(CancellationToken cancellationToken) => ResetAsync(null, null, cancellationToken);

    public async Task<SourceCheckpoint> ResetAsync(
        SourcePosition? position,
        IReadOnlyDictionary<string, byte[]>? state,
        CancellationToken cancellationToken
    )
    {
        await (BeforeObjectsChange?.Invoke() ?? Task.CompletedTask);
        return new SourceCheckpoint("scripted", position ?? new Count(End), new Dictionary<string, byte[]>());
    }

    public Task<ISourceSession> ConnectAsync(SourceCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        LastCheckpoint = checkpoint;
        Interlocked.Increment(ref _connects);
        return ConnectFailure is { } failure
            ? Task.FromException<ISourceSession>(failure)
            : Task.FromResult<ISourceSession>(new Session(this, ((Count)checkpoint.Position).Value));
    }

    public async Task<IReadOnlyList<string>> DeleteAsync(
        bool execute,
        IReadOnlyDictionary<string, byte[]>? state,
        CancellationToken cancellationToken
    )
    {
        await (BeforeObjectsChange?.Invoke() ?? Task.CompletedTask);
        IsDeleted |= execute;
        return ["slot"];
    }

    private static Table Describe(string name) =>
        new(
            new TableName("db", name),
            [
                new Column("id", ColumnType.Integer) { Length = 4, TypeText = "int" },
                new Column("value", ColumnType.Text) { TypeText = "text" },
            ],
            name.StartsWith("log", StringComparison.Ordinal) ? [] : [0]
        );

    private static Row CreateRow(int id, string value)
    {
        var row = new Row();
        row.Reset(2);
        row.SetInteger(0, id);
        row.SetBytes(1, Encoding.UTF8.GetBytes(value));
        return row;
    }

    private void Change(Func<Contents, Contents> change)
    {
        lock (_lock)
        {
            _contents = change(_contents);
        }
    }

    private sealed record Contents(ImmutableList<Step[]> Log, ImmutableDictionary<string, ImmutableSortedDictionary<int, string>> Tables);

    private sealed class Count(int value) : SourcePosition
    {
        public int Value => value;

        public override bool Contains(SourcePosition other) => value >= ((Count)other).Value;

        public override bool ContainsTransaction(string transactionId) => value >= int.Parse(transactionId[1..], provider: null);

        public override string ToString() => $"{value}";
    }

    // The stream sends no heartbeat while it is idle, so the pipeline cannot rely on one.
    private sealed class Session(ScriptedDatabase database, int next) : ISourceSession
    {
        public string Server => "memory:0";

        public IReadOnlyList<Finding> Errors => [];

        public Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken) =>
            database.ListObjectsAsync(cancellationToken);

        public Task<IReadOnlyDictionary<TableName, Finding>> FindUnreadableAsync(
            IReadOnlyList<TableName> tables,
            CancellationToken cancellationToken
        ) => Task.FromResult<IReadOnlyDictionary<TableName, Finding>>(ImmutableDictionary<TableName, Finding>.Empty);

        public async Task StreamAsync(IChangeSink sink, CancellationToken cancellationToken)
        {
            for (; ; next++)
            {
                while (next >= database.End)
                {
                    await Task.Delay(2, cancellationToken);
                }

                await sink.BeginAsync($"t{next + 1}");
                foreach (var step in database._contents.Log[next])
                {
                    await (database.BeforeStep?.Invoke(step, cancellationToken) ?? Task.CompletedTask);
                    step.Call?.Invoke(sink);
                    await (step.Call is null ? sink.WriteAsync(ToChange(step)) : default);
                }

                await sink.CommitAsync(new Count(next + 1));
            }
        }

        public void Confirm(SourcePosition position) => database.Confirmed = ((Count)position).Value;

        public Task<IReadOnlyList<TableName>> ListTablesAsync(CancellationToken cancellationToken) =>
            Task.FromResult<IReadOnlyList<TableName>>([.. database._contents.Tables.Keys.Select(name => new TableName("db", name))]);

        public Task<IReadOnlyList<Table>> DescribeAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken) =>
            Task.FromResult<IReadOnlyList<Table>>([.. tables.Select(table => Describe(table.Name))]);

        public async Task<ISnapshotView?> OpenSnapshotAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken)
        {
            if (database.BeforeView?.Invoke() == false)
            {
                return null;
            }

            var view = new View(database, database._contents);
            Interlocked.Increment(ref database._openViews);
            Interlocked.Increment(ref database._views);
            await (database.AfterView?.Invoke() ?? Task.CompletedTask);
            return view;
        }

        public Task<long?> GetRetainedBytesAsync(CancellationToken cancellationToken) =>
            Task.FromResult<long?>(database.End - database.Confirmed);

        public ValueTask DisposeAsync() => default;

        private static Change ToChange(Step step) =>
            new()
            {
                Kind = step.Kind,
                Table = Describe(step.Table),
                TimestampUs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000,
                Before = step.Kind is ChangeKind.Update or ChangeKind.Delete ? CreateRow(step.Id, "before") : null,
                After = step.Kind is ChangeKind.Update or ChangeKind.Insert ? CreateRow(step.Id, step.Value) : null,
                Ddl = DdlKind.CreateTable,
                Sql = step.Kind == ChangeKind.Ddl ? step.Value : null,
                MayHaveExisted = step.Value.Contains("if not exists", StringComparison.Ordinal),
            };
    }

    private sealed class View(ScriptedDatabase database, Contents contents) : ISnapshotView
    {
        public SourcePosition Position { get; } = new Count(contents.Log.Count);

        public Task<ISnapshotReader?> ReadAsync(TableName table, string? afterKey, CancellationToken cancellationToken)
        {
            var after = afterKey is null ? int.MinValue : int.Parse(afterKey, CultureInfo.InvariantCulture);
            return Task.FromResult<ISnapshotReader?>(
                contents.Tables.TryGetValue(table.Name, out var rows)
                    ? new Reader(database, table.Name, rows.Where(row => row.Key > after).GetEnumerator(), rows.Count)
                    : null
            );
        }

        public ValueTask DisposeAsync()
        {
            Interlocked.Decrement(ref database._openViews);
            return default;
        }
    }

    private sealed class Reader(ScriptedDatabase database, string table, IEnumerator<KeyValuePair<int, string>> rows, int count)
        : ISnapshotReader
    {
        public Change Current { get; } = new() { Kind = ChangeKind.Read, Table = Describe(table) };

        public long? EstimatedRows => count;

        public async ValueTask<bool> MoveNextAsync(CancellationToken cancellationToken)
        {
            if (!rows.MoveNext())
            {
                return false;
            }

            await (database.BeforeRow?.Invoke(rows.Current.Key, cancellationToken) ?? Task.CompletedTask);
            Current.After = CreateRow(rows.Current.Key, rows.Current.Value);
            return true;
        }

        public bool TryPrefetch() => database.BeforeRow is null;

        public string GetKey() => $"{rows.Current.Key}";

        public ValueTask DisposeAsync() => default;
    }
}
