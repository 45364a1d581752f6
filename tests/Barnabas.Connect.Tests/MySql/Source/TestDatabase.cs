using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Source;

/// <summary>A new database on a test server, and the settings that capture it. Owned by one test.</summary>
internal sealed class TestDatabase
{
    public TestDatabase(MySqlFlavor flavor, string setup = "")
        : this(MySqlServer.GetShared(flavor), setup) { }

    public TestDatabase(MySqlServer server, string setup = "")
    {
        (Server, Name) = (server, server.CreateDatabase());
        Settings = new CaptureSettings
        {
            Name = Name,

            // Tables whose names start with "other" are not captured.
            Tables = new TableFilter($@"{Name}\..*", $@"{Name}\.other.*", $@"{Name}\..*\.secret"),
            Source = new SourceSettings
            {
                Kind = server.IsMariaDb ? SourceKind.MariaDb : SourceKind.MySql,
                Hosts = [new SourceHost("127.0.0.1", server.Port)],
                User = MySqlServer.User,
                Password = MySqlServer.Password,
            },
        };
        Run(setup);
    }

    public MySqlServer Server { get; }

    public string Name { get; }

    public CaptureSettings Settings { get; set; }

    /// <summary>A source whose heartbeat timeout a stalled host cannot reach.</summary>
    public MySqlSource Source => new(Settings) { HeartbeatInterval = Polling.Limit };

    /// <summary>Returns the canonical values of a row as text.</summary>
    public static string Show(Table table, Row row) =>
        string.Join(
            ',',
            table.Columns.Select(
                (column, i) =>
                    row.GetKind(i) switch
                    {
                        _ when column.IsExcluded => "excluded",
                        ValueKind.Integer => column.IsUnsigned ? $"{(ulong)row.GetInteger(i)}" : $"{row.GetInteger(i)}",
                        ValueKind.Double => $"{row.GetDouble(i):R}",
                        ValueKind.Bytes when column.Type is ColumnType.Binary or ColumnType.Geometry => Convert.ToHexString(
                            row.GetBytes(i)
                        ),
                        ValueKind.Bytes => Encoding.UTF8.GetString(row.GetBytes(i)),
                        ValueKind.CivilTime when row.GetCivilTime(i) is var time =>
                            $"{time.Year}-{time.Month}-{time.Day}+{time.Microseconds}",
                        var kind => $"{kind}",
                    }
            )
        );

    public string[] Run(string sql) => sql == "" ? [] : Server.Query(sql, Name);

    public TableName GetName(string table) => new(Name, table);

    public SourcePosition GetEnd(MySqlServer? server = null) =>
        Source.ParsePosition(
            string.Concat((server ?? Server).Query(Server.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@gtid_executed"))
        );

    /// <summary>Starts to stream from a checkpoint, or from the end of the binlog.</summary>
    public async Task<RecordedStream> StreamAsync(SourceCheckpoint? checkpoint = null)
    {
        checkpoint ??= await Source.InitializeAsync(default);
        return new RecordedStream(this, await Source.ConnectAsync(checkpoint, default), checkpoint);
    }

    /// <summary>Runs statements, and returns the changes that they cause.</summary>
    public async Task<List<string>> CaptureAsync(string sql)
    {
        await using var stream = await StreamAsync();
        return stream.Run(sql);
    }
}
