using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Shared;
using Npgsql;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>A new database, and the settings of a capture with the same name. Owned by its test.</summary>
internal sealed class TestDatabase : IDisposable
{
    /// <summary>
    /// The collection of the tests that use <see cref="SharedServer"/>. They run one after another, because a slot's creation waits
    /// for the open transactions of all databases.
    /// </summary>
    public const string Collection = "PostgreSQL";

    private static readonly Lazy<PostgreSqlServer> Shared = new(() =>
        new PostgreSqlServer(
            "wal_level=logical",
            "max_replication_slots=40",
            "max_wal_senders=40",
            "max_prepared_transactions=2",
            "autovacuum=off"
        )
    );

    private static int _count;

    private readonly string _connectionString;

    /// <summary>Creates a database.</summary>
    /// <param name="sql">The statements that prepare it.</param>
    /// <param name="options">The options of CREATE DATABASE.</param>
    /// <param name="server">The server, or null for the shared one.</param>
    public TestDatabase(string sql, string options = "", PostgreSqlServer? server = null)
    {
        Server = server ?? SharedServer;
        _connectionString =
            $"Host=127.0.0.1;Port={Server.Port};Username={PostgreSqlServer.User};Password={PostgreSqlServer.Password};"
            + $"Timeout={Polling.Limit.TotalSeconds};Command Timeout=0;Pooling=false;GSS Encryption Mode=Disable;SSL Mode=Disable;"
            + $"Server Compatibility Mode=NoTypeLoading;Database={Name}";
        Server.Query($"CREATE DATABASE {Name} {options}");
        Settings = new CaptureSettings
        {
            Name = Name,
            Tables = new TableFilter(@"public\..*"),
            Source = new SourceSettings
            {
                Kind = SourceKind.PostgreSql,
                Hosts = [new SourceHost("127.0.0.1", Server.Port)],
                User = PostgreSqlServer.User,
                Password = PostgreSqlServer.Password,
                Database = Name,
            },
        };
        Query(sql);
    }

    /// <summary>The server of this test run. It stops when the process exits.</summary>
    public static PostgreSqlServer SharedServer => Shared.Value;

    public PostgreSqlServer Server { get; }

    public string Name { get; } = $"db{Interlocked.Increment(ref _count)}";

    /// <summary>The name of the capture's slot and publication.</summary>
    public string Slot => $"barnabas_{Name}";

    public CaptureSettings Settings { get; set; }

    public PostgreSqlSource Source => new(Settings);

    public int MajorVersion => int.Parse(Query("SHOW server_version_num")[0]) / 10_000;

    /// <summary>Runs statements as the superuser, and returns the rows with a <c>|</c> between columns.</summary>
    public string[] Query(string sql)
    {
        using var connection = new NpgsqlConnection(_connectionString);
        connection.Open();
        using var command = new NpgsqlCommand(sql == "" ? "SELECT WHERE false" : sql, connection) { AllResultTypesAreUnknown = true };
        using var reader = command.ExecuteReader();
        List<string> rows = [];
        do
        {
            while (reader.Read())
            {
                rows.Add(
                    string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(i => reader.IsDBNull(i) ? "" : reader.GetString(i)))
                );
            }
        } while (reader.NextResult());
        return [.. rows];
    }

    /// <summary>Runs statements in a transaction that stays open.</summary>
    public OpenTransaction Begin(string sql) => new(_connectionString, sql);

    public void ChangeSource(Func<SourceSettings, SourceSettings> change) => Settings = Settings with { Source = change(Settings.Source) };

    /// <summary>Creates a user without privileges, which has the database's name, and captures as that user.</summary>
    public void UseNewUser(string attributes = "")
    {
        Query($"CREATE ROLE {Name} LOGIN {attributes} PASSWORD '{PostgreSqlServer.Password}'");
        ChangeSource(source => source with { User = Name });
    }

    /// <summary>Prepares the server as a first start does, and starts to stream.</summary>
    public async Task<TestStream> StartAsync() =>
        await TestStream.StartAsync(this, await TestStream.RetryAsync(() => Source.InitializeAsync(default)));

    /// <summary>Drops the slots, which would hold back the other tests' WAL.</summary>
    public void Dispose() =>
        Query(
            $"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = '{Name}' AND NOT active "
                + "AND NOT temporary AND NOT pg_is_in_recovery()"
        );

    /// <summary>A transaction that is rolled back unless it is committed. Owned by its test.</summary>
    internal sealed class OpenTransaction : IDisposable
    {
        private readonly NpgsqlConnection _connection;

        public OpenTransaction(string connectionString, string sql)
        {
            _connection = new NpgsqlConnection(connectionString);
            _connection.Open();
            Run($"BEGIN; {sql}");
        }

        public void Run(string sql)
        {
            using var command = new NpgsqlCommand(sql, _connection);
            command.ExecuteNonQuery();
        }

        public void Dispose() => _connection.Dispose();
    }
}
