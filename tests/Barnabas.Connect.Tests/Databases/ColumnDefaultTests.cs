using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Tests.PostgreSql;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>The expected defaults are those of Debezium 3.3, except that it does not decode the escapes in a string.</summary>
[Trait("Category", "Slow")]
[Collection(TestDatabase.Collection)]
public sealed class ColumnDefaultTests
{
    private const string Epoch = "1970/1/1+0";

    [PeerFact(Need.PostgreSql)]
    public async Task PostgreSql_describes_defaults_alike_in_stream_snapshot_and_catalog()
    {
        (string Sql, string Expected)[] columns =
        [
            ("serial PRIMARY KEY", "required 0"),
            ("int GENERATED ALWAYS AS IDENTITY", "required none"),
            ("int NOT NULL DEFAULT -5", "required -5"),
            ("int DEFAULT 1 + 2", "none"),
            ("int DEFAULT 1.6", "none"),
            ("bool DEFAULT true", "1"),
            ("float4 DEFAULT 1.1", "1.1"),
            ("numeric(10,2) DEFAULT 1.5", "'1.50'"),
            ("numeric(10) DEFAULT 10", "'10'"),
            ("numeric(10,2) DEFAULT 1.555", "none"),
            ("numeric(10,2) DEFAULT 'NaN'", "none"),
            ("numeric DEFAULT 1", "none"),
            ("text DEFAULT 'it''s::a(b)'", "'it's::a(b)'"),
            ("varchar(9) DEFAULT NULL", "none"),
            ("text DEFAULT gen_random_uuid()::text", "''"),
            ("uuid DEFAULT gen_random_uuid()", $"'{Guid.Empty}'"),
            ("jsonb DEFAULT jsonb_build_array()", "'{}'"),
            ("date DEFAULT current_date", Epoch),
            ("time DEFAULT localtime", "0"),
            ("timestamp DEFAULT (now() AT TIME ZONE 'utc')", Epoch),
            ("timestamptz DEFAULT '2020-01-02 02:00:01+02'", "2020/1/2+1000000"),
            ("interval DEFAULT make_interval(1)", "0m0d0"),
            ("bit(3) DEFAULT b'101'", "'101'"),
            ("mood DEFAULT 'ok'", "'ok' sad ok"),
            ("mood[] DEFAULT '{ok}'", "none sad ok"),
            ("amount DEFAULT 3", "required none"),
            ("inet DEFAULT '127.0.0.1'", "none"),
        ];
        using var database = new TestDatabase(
            $"CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN amount AS int NOT NULL; {Create(columns)}"
        );
        database.Settings = Output.OutputLines.WithOutput(database.Settings, Output.OutputLines.WithSchemas);
        await using var stream = await database.StartAsync();
        stream.Run("INSERT INTO t DEFAULT VALUES");
        await AssertAsync(columns, stream.Table!, stream.Session);

        stream.Run("ALTER TYPE mood ADD VALUE 'new'; ALTER TABLE t ADD x mood NOT NULL DEFAULT 'sad'; INSERT INTO t DEFAULT VALUES");
        Assert.Equal("required 'sad' sad ok new", Describe(stream.Table!.Columns[^1]));
        stream.Run("ALTER TABLE t ADD y int; INSERT INTO t DEFAULT VALUES; DROP TABLE t");
        Assert.Equal("required 0", Describe(stream.Table!.Columns[0]));
    }

    [Theory]
    [InlineData(Output.OutputLines.WithSchemas, "int DEFAULT 5", "5")]
    [InlineData("", "mood[]", "none ok")]
    public async Task Stream_waits_until_the_catalog_shows_the_transaction_that_added_a_column(string output, string type, string expected)
    {
        using var server = new PostgreSqlServer("wal_level=logical", "synchronous_standby_names=absent", "synchronous_commit=local");
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY)", server: server);
        database.Settings = Output.OutputLines.WithOutput(database.Settings, output);
        await using var stream = await database.StartAsync();
        await stream.RunWithDelayedVisibilityAsync(
            $"CREATE TYPE mood AS ENUM ('ok'); ALTER TABLE t ADD x {type}; INSERT INTO t VALUES (1)"
        );
        stream.Run();
        Assert.Equal(expected, Describe(stream.Table!.Columns[1]));
    }

    [PeerTheory]
    [InlineData(MySqlFlavor.MariaDb)]
    [InlineData(MySqlFlavor.MySql)]
    public async Task MySql_describes_defaults_alike_in_stream_snapshot_and_catalog(MySqlFlavor flavor)
    {
        (string Sql, string Expected)[] columns =
        [
            ("int AUTO_INCREMENT PRIMARY KEY", "required none"),
            ("int NOT NULL DEFAULT -5", "required -5"),
            ("int DEFAULT (1 + 2)", "none"),
            ("int COMMENT ' DEFAULT 1 '", "none"),
            ("decimal(10,2) ZEROFILL DEFAULT 1.5", "'1.50'"),
            ("float DEFAULT 1.1", "1.1"),
            (@"varchar(9) DEFAULT 'é''s\\\n'", "'é's\\\n'"),
            ("varchar(9) DEFAULT ''", "''"),
            ("varchar(9) DEFAULT 'uuid()'", "'uuid()'"),
            ("varchar(40) DEFAULT (upper('a'))", "none"),
            ("binary(3) DEFAULT 'a'", "0x610000"),
            ("varbinary(3) DEFAULT x'ff01'", flavor == MySqlFlavor.MySql ? "0xFF01" : "none"),
            ("bit(10) DEFAULT 5", "5"),
            ("enum('a','b') DEFAULT 'b'", "2 a b"),
            ("set('a','b') DEFAULT 'a,b'", "3 a b"),
            ("year DEFAULT 2020", "2020"),
            ("time DEFAULT '-00:00:01'", "-1000000"),
            ("date DEFAULT 0", "none"),
            ("date NOT NULL DEFAULT 0", $"required {Epoch}"),
            ("datetime(6) DEFAULT now(6) ON UPDATE now(6)", Epoch),
            ("timestamp NULL DEFAULT now()", "none"),
            ("timestamp NOT NULL DEFAULT now()", $"required {Epoch}"),
            ("timestamp NULL DEFAULT '2020-01-02 02:00:01'", "2020/1/2+1000000"),
        ];
        var database = new MySql.Source.TestDatabase(flavor, $"SET sql_mode = '', time_zone = '+02:00'; {Create(columns)}");
        await using var stream = await database.StreamAsync();
        stream.Run("SET sql_mode = ''; INSERT INTO t VALUES ()");
        await AssertAsync(columns, stream.Changes[^1].Table, stream.Session);

        stream.Run("SET sql_mode = ''; ALTER TABLE t ALTER c1 SET DEFAULT 6; INSERT INTO t VALUES ()");
        Assert.Equal("required 6", Describe(stream.Changes[^1].Table.Columns[1]));
    }

    [PeerFact(Need.MariaDb)]
    public async Task Stored_columns_of_the_first_release_keep_their_types_and_gain_defaults()
    {
        var database = new MySql.Source.TestDatabase(MySqlFlavor.MariaDb, "CREATE TABLE t (a int(3) DEFAULT 5, b int(4))");
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Run("INSERT INTO t VALUES (); ALTER TABLE t MODIFY b int(9)");
        string[] fields = [database.Name, "t", "", "a", "int(3)", "binary", "", "b", "int(4)", "binary", ""];
        var state = checkpoint.State.ToDictionary();
        state[$"columns:`{database.Name}`.`t`"] = [1, .. fields.SelectMany(field => $"{(char)field.Length}{field}", (_, c) => (byte)c)];

        await using var stream = await database.StreamAsync(checkpoint with { State = state });
        stream.CatchUp();
        Assert.Equal(
            ["int(3) 5", "int(4) none"],
            stream.Changes[0].Table.Columns.Select(column => $"{column.TypeText} {Describe(column)}")
        );
    }

    private static string Create((string Sql, string Expected)[] columns) =>
        $"CREATE TABLE t ({string.Join(", ", columns.Select((column, i) => $"c{i} {column.Sql}"))})";

    private static string Describe(Column column) =>
        (column.IsNullable ? "" : "required ")
        + string.Join(
            ' ',
            (column.Element ?? column).Labels.Prepend(column.Default is { } row ? RowText.Describe(row, 0, column) : "none")
        );

    private static async Task AssertAsync((string Sql, string Expected)[] columns, Table streamed, ISourceSession session)
    {
        ISnapshotView? opened = null;
        await Polling.Until(() => opened is not null, async () => opened = await session.OpenSnapshotAsync([streamed.Name], default));
        await using var view = opened!;
        await using var reader = (await view.ReadAsync(streamed.Name, null, default))!;
        Assert.True(await reader.MoveNextAsync(default));
        Table[] tables = [streamed, reader.Current.Table, (await session.DescribeAsync([streamed.Name], default))[0]];
        Assert.All(tables, table => Assert.Equal(columns.Select(column => column.Expected), table.Columns.Select(Describe)));
    }
}
