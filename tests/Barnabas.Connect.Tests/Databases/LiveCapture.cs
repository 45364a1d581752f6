using System.Text.Json.Nodes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Tests.Pipeline;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>The databases that a capture reads.</summary>
public enum Engine
{
    MariaDb,
    MySql,
    PostgreSql,
}

/// <summary>A committed record.</summary>
internal sealed record Message(string Topic, int Partition, string? Key, JsonNode? Value);

/// <summary>
/// A capture of a new real database, and its broker. The database has a further table <c>marker</c>, whose rows show how far the stream
/// has come. Owned by one test.
/// </summary>
internal sealed class LiveCapture : IAsyncDisposable
{
    private const string Marker = "CREATE TABLE marker (id int PRIMARY KEY);";

    private readonly Func<string, string[]> _query;
    private readonly IDisposable? _database;
    private int _markers;

    private LiveCapture(PipelineRig rig, CaptureSettings settings, string schema, Func<string, string[]> query, IDisposable? database)
    {
        Rig = rig;
        Schema = schema;
        _query = query;
        _database = database;
        Settings = settings with { Kafka = rig.Settings.Kafka };
        Select();
        rig.Limits = rig.Limits with { DiscoveryIntervalMs = 100 };
    }

    public static TheoryData<Engine> Engines => [Engine.MariaDb, Engine.MySql, Engine.PostgreSql];

    public static TheoryData<Engine> BinlogEngines => [Engine.MariaDb, Engine.MySql];

    public PipelineRig Rig { get; }

    /// <summary>The database of MySQL and MariaDB, or the schema of PostgreSQL.</summary>
    public string Schema { get; }

    public CaptureSettings Settings
    {
        get => Rig.Settings;
        set => Rig.Settings = value;
    }

    /// <summary>The instance that was started last.</summary>
    public Instance Instance { get; private set; } = null!;

    public string Warnings => string.Join('\n', Instance.Warnings);

    public ISource Source =>
        Settings.Source.Kind == SourceKind.PostgreSql
            ? SourceFactory.Create(Settings)
            : new MySqlSource(Settings) { HeartbeatInterval = Polling.Limit };

    public static Task<LiveCapture> CreateAsync(Engine engine, string setup) =>
        engine == Engine.PostgreSql
            ? CreateAsync(PostgreSql.TestDatabase.SharedServer, setup)
            : CreateAsync(MySqlServer.GetShared(engine == Engine.MariaDb ? MySqlFlavor.MariaDb : MySqlFlavor.MySql), setup);

    public static async Task<LiveCapture> CreateAsync(MySqlServer server, string setup)
    {
        var database = new MySql.Source.TestDatabase(server, Marker + setup);
        return new LiveCapture(await PipelineRig.StartAsync(), database.Settings, database.Name, database.Run, null);
    }

    public static async Task<LiveCapture> CreateAsync(PostgreSqlServer server, string setup)
    {
        var database = new PostgreSql.TestDatabase(Marker + setup, server: server);
        return new LiveCapture(await PipelineRig.StartAsync(), database.Settings, "public", database.Query, database);
    }

    public string[] Query(string sql) => _query(sql);

    public string GetTopic(string table) => $"{Settings.Name}.{Schema}.{table}";

    /// <summary>Sets the filter. Each <c>@</c> stands for the schema.</summary>
    public void Select(string tables = @"@\..*", string? excludedTables = null, string? excludedColumns = null) =>
        Settings = Settings with
        {
            Tables = new TableFilter(
                tables.Replace("@", Schema),
                excludedTables?.Replace("@", Schema),
                excludedColumns?.Replace("@", Schema)
            ),
        };

    public Instance Launch() => Instance = Rig.Run(Source);

    /// <summary>Starts an instance, and waits until it has published the whole database.</summary>
    public async Task StartAsync()
    {
        await Launch().UntilStreaming();
        await SyncAsync();
    }

    /// <summary>Runs statements, and waits until their changes and all pending snapshots are published.</summary>
    public async Task SyncAsync(string sql = "")
    {
        Query(sql);
        await PassMarkerAsync();
        await Instance.UntilStreaming();
    }

    /// <summary>Waits until the stream has published everything that the database has logged.</summary>
    public Task PassMarkerAsync()
    {
        Query($"INSERT INTO marker VALUES ({++_markers})");
        return UntilAsync(messages =>
            messages.Exists(message =>
                $"{(message.Value?["after"] ?? message.Value?["data"]?[0])?["id"]}" == $"{_markers}"
                && (string?)(message.Value!["source"] ?? message.Value)["table"] == "marker"
            )
        );
    }

    public async Task UntilAsync(Func<List<Message>, bool> condition)
    {
        var isMet = false;
        await Polling.Until(
            () => isMet,
            async () =>
            {
                await (Instance.Running.IsFaulted ? Instance.Running : Task.Delay(10));
                isMet = condition(await ReadAsync());
            }
        );
    }

    public Task UntilWarnedAsync(string text) => Instance.Until(_ => Warnings.Contains(text));

    /// <summary>Waits until the tolerated errors of the stored status, as one text, satisfy a condition.</summary>
    public async Task UntilToleratedAsync(Func<string, bool> condition)
    {
        var isMet = false;
        await Polling.Until(
            () => isMet,
            async () =>
            {
                await (Instance.Running.IsFaulted ? Instance.Running : Task.Delay(10));
                var status = (await ControlAsync(control => control.DescribeAsync(default)))!.Status;
                isMet = condition(string.Join('\n', status.ToleratedErrors ?? []));
            }
        );
    }

    public async Task StopAsync()
    {
        await Instance.StopAsync();
        await UntilLeftAsync();
    }

    /// <summary>Starts an instance that must fail, and returns its message.</summary>
    public async Task<string> FailAsync()
    {
        var message = await Launch().UntilFailed();
        await UntilLeftAsync();
        return message;
    }

    public async Task<T> ControlAsync<T>(Func<CaptureControl, Task<T>> call)
    {
        await using var control = new CaptureControl(Settings);
        return await call(control);
    }

    public Task ResetAsync(string to) => ControlAsync(control => control.ResetAsync(Source, to, default));

    public async Task RequestSnapshotAsync(string table)
    {
        await using var control = new CaptureControl(Settings);
        await control.RequestSnapshotAsync([$"{Schema}.{table}"], default);
    }

    /// <summary>Returns the findings of <c>capture check</c>.</summary>
    public async Task<List<Finding>> CheckAsync()
    {
        var check = new CaptureCheck(Settings);
        await check.RunAsync(readsKafka: true, default);
        return check.Findings;
    }

    /// <summary>Removes the parts of the state that the first release did not write.</summary>
    public async Task DowngradeStateAsync()
    {
        await using var producer = new Client.Producer<string, string?>(new Client.ProducerOptions { BootstrapServers = Rig.Bootstrap });
        var clients = new Runtime.KafkaClients(ConnectorKind.Capture, Settings.Name, Settings.Kafka);
        await using var reader = new Runtime.StateReader(clients);
        foreach (var (key, value) in await reader.ReadAllAsync(Rig.Admin, default))
        {
            if (key is "settings" or "source/slot" or "source/primary-keys" || key.StartsWith("tail/", StringComparison.Ordinal))
            {
                await producer.SendAsync(clients.StateTopic, key, null);
            }
            else if (key == "checkpoint" || key.StartsWith("table/", StringComparison.Ordinal))
            {
                var entry = JsonNode.Parse(value)!.AsObject();
                entry.Remove("fingerprint");
                entry.Remove("keyDefinition");
                await producer.SendAsync(clients.StateTopic, key, entry.ToJsonString());
            }
        }
    }

    public Task<List<Message>> ReadAsync() =>
        Rig.ReadAsync(record => new Message(
            record.Topic,
            record.Partition.Partition,
            record.Key,
            record.Value is null ? null : JsonNode.Parse(record.Value)
        ));

    public async Task<List<Message>> ReadAsync(string table) => (await ReadAsync()).FindAll(message => message.Topic == GetTopic(table));

    /// <summary>Returns the operations in a table's topic, such as <c>r c t</c>.</summary>
    public async Task<string> ReadOperationsAsync(string table) =>
        string.Join(' ', (await ReadAsync(table)).Select(message => message.Value?["op"]).OfType<JsonNode>());

    /// <summary>Asserts that a consumer which stores Debezium's envelopes by their keys ends with the rows of a table.</summary>
    public async Task AssertReplayAsync(string table, params string[] columns)
    {
        Dictionary<string, JsonNode> rows = [];
        foreach (var message in await ReadAsync(table))
        {
            if ((string?)message.Value?["op"] == "t")
            {
                rows.Clear();
            }
            else if (message.Value?["after"] is { } row)
            {
                rows[message.Key!] = row;
            }
            else
            {
                rows.Remove(message.Key ?? "");
            }
        }

        Assert.Equal(
            Query($"SELECT {string.Join(", ", columns)} FROM {table}").Order(),
            rows.Values.Select(row => string.Join('|', columns.Select(column => row[column]))).Order()
        );
    }

    public async ValueTask DisposeAsync()
    {
        await Rig.DisposeAsync();
        _database?.Dispose();
    }

    private async Task UntilLeftAsync()
    {
        CaptureReport? report = null;
        await Polling.Until(
            () => report?.Instances == 0,
            async () => report = await ControlAsync(control => control.DescribeAsync(default))
        );
    }
}
