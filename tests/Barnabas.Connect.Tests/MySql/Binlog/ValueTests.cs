using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

[Trait("Category", "Slow")]
public sealed class ValueTests
{
    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Every_type_has_the_value_that_the_server_returns(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor) { Adjust = TypeSamples.Adjust };
        var samples = TypeSamples.GetAll(database.Server.IsMariaDb);
        var hasVectors = flavor == MySqlFlavor.MySql && database.Session.Version.Major >= 9;
        database.Execute(TypeSamples.CreateTable(hasVectors ? samples.Prepend(("VECTOR(2)", ["TO_VECTOR('[1.5, -2]')"])) : samples));
        AssertBinlogEqualsTable(database);
    }

    [Fact]
    public void Old_time_formats_compressed_events_and_files_without_checksums_are_decoded()
    {
        using var server = new MySqlServer(
            MySqlFlavor.MariaDb,
            "--skip-mysql56-temporal-format",
            "--log-bin-compress",
            "--log-bin-compress-min-len=10",
            "--column-compression-zlib-wrap",
            "--binlog-alter-two-phase"
        );
        using var database = new LoggedDatabase(server) { Adjust = TypeSamples.Adjust };
        var statements = TypeSamples.CreateTable(TypeSamples.GetAll(isMariaDb: true));
        database.Execute(statements[0], "SET GLOBAL binlog_checksum=NONE", statements[1], "SET GLOBAL binlog_checksum=CRC32");
        var layout = AssertBinlogEqualsTable(database);
        Assert.Superset(
            new HashSet<FieldType> { FieldType.OldTime, FieldType.OldDateTime, FieldType.OldTimestamp },
            layout.Columns.Select(column => column.Stored.Type).ToHashSet()
        );

        database.Execute(
            "UPDATE t SET id=99 WHERE id=1",
            "DELETE FROM t WHERE id=99",
            "ALTER TABLE t ADD n INT",
            "SET GLOBAL binlog_checksum=NONE"
        );
        Assert.Equal(
            [EventType.CompressedWriteRowsV1, EventType.CompressedUpdateRowsV1, EventType.CompressedDeleteRowsV1],
            database.ReadRows().Select(row => row.Type).Distinct()
        );
        var transactions = database.ReadTransactions();
        Assert.Equal(
            (EventType.CompressedQuery, statements[0]),
            (transactions[0][1].Type, QueryEvent.Parse(transactions[0][1], database.Collations).Sql)
        );
        Assert.Equal([true, false], transactions[^3..^1].Select(events => GtidEvent.Parse(events[0]).IsUncommittedAlter));
    }

    /// <summary>
    /// https://github.com/osheroff/mysql-binlog-connector-java/issues/29 (unsigned comes out negative) and /154 (negative TIME);
    /// https://github.com/zendesk/maxwell/issues/681 (DATETIME in a DST gap), /1650 (TIMESTAMP eight hours off) and /928 (zero timestamp).
    /// </summary>
    [Theory]
    [MemberData(nameof(Flavors))]
    public void Unsigned_negative_and_zero_values_are_exact_in_any_time_zone(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor);
        database.Execute(
            "CREATE TABLE t (y YEAR, s TINYINT, u TINYINT UNSIGNED, b BIGINT UNSIGNED, t TIME(1), d DATETIME, z TIMESTAMP NULL, "
                + "e TIMESTAMP NULL, m DECIMAL(6,2), p BINARY(3))",
            "SET time_zone='+08:00'",
            "INSERT INTO t VALUES (2024, -1, 255, ~0, '-00:00:01.5', '2024-03-10 02:30:00', 0, '2024-01-01 07:00:00', -12.5, 'a')"
        );
        Assert.Equal(
            "2024|-1|255|18446744073709551615|-1500000|2024-3-10+9000000000|0-0-0+0|2023-12-31+82800000000|-12.50|610000",
            Assert.Single(database.ReadRows()).After
        );
    }

    /// <summary>https://github.com/alibaba/canal/issues/1008: the labels of an ENUM are needed, not only its index.</summary>
    [Theory]
    [MemberData(nameof(Flavors))]
    public void Table_map_gives_names_types_labels_and_the_key(MySqlFlavor flavor)
    {
        string[] types =
        [
            "varchar(16)",
            "bigint unsigned",
            "decimal(10,2)",
            "char(200)",
            "binary(3)",
            "mediumtext",
            "tinyblob",
            "datetime(3)",
            "bit(9)",
            "point",
            "year",
            "enum('é','it''s')",
            "set('x','订')",
        ];
        using var database = new LoggedDatabase(flavor);
        database.Execute(
            $"CREATE TABLE t ({string.Join(',', types.Select((type, i) => $"`列{i}` {type}"))}, l ENUM('ÿ') CHARSET latin1, "
                + "w SET('a','é') CHARSET utf16, PRIMARY KEY (`列1`, `列0`(4)))",
            "INSERT INTO t () VALUES ()"
        );
        var table = Assert.Single(database.ReadRows()).Layout.Table;
        Assert.Equal([.. types, "enum('ÿ')", "set('a','é')"], table.Columns.Select(column => column.TypeText));
        Assert.Equal([1, 0], table.Key);
        Assert.Equal(["列0", "列1"], table.Columns.Where(column => !column.IsNullable).Select(column => column.Name));
        Assert.Equal(["é", "it's"], table.Columns[11].Labels);
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Updates_and_deletes_have_old_rows_and_minimal_images_are_reported(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor);
        database.Execute(
            "CREATE TABLE t (id INT PRIMARY KEY, a TEXT, b INT) PARTITION BY HASH (id) PARTITIONS 2",
            "INSERT INTO t VALUES (1, 'x', NULL)",
            "UPDATE t SET a=NULL, b=2",
            "SET binlog_row_image=MINIMAL",
            "UPDATE t SET b=3",
            "SET binlog_row_image=FULL",
            "DELETE FROM t"
        );
        Assert.Equal(
            [
                (null, "1|x|Null", true),
                ("1|x|Null", "1|Null|2", true),
                ("1|Absent|Absent", "Absent|Absent|3", false),
                ("1|Null|3", null, true),
            ],
            database.ReadRows().Select(row => (row.Before, row.After, row.HasAllColumns))
        );
    }

    [Fact]
    public void Random_JSON_numbers_have_the_text_that_the_server_prints()
    {
        var random = new Random(1);
        var numbers = Enumerable
            .Range(0, 3000)
            .Select(i =>
                i % 3 == 0
                    ? BitConverter.Int64BitsToDouble(random.NextInt64(0x7FF0_0000_0000_0000))
                    : Math.Round(random.NextDouble() - 0.5, 1 + (i % 15)) * Math.Pow(10, random.Next(-20, 21))
            );
        using var database = new LoggedDatabase(MySqlFlavor.MySql);
        database.Execute(TypeSamples.CreateTable([("JSON", [.. numbers.Select(number => $"JSON_ARRAY({number:E16})")])]));
        AssertBinlogEqualsTable(database);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(70_000)]
    public void Partial_JSON_updates_give_the_whole_new_document(int padding)
    {
        using var database = new LoggedDatabase(MySqlFlavor.MySql);
        database.Execute(
            "SET binlog_row_value_options=PARTIAL_JSON",
            "CREATE TABLE t (id INT PRIMARY KEY, n JSON, j JSON, k JSON)",
            $"INSERT INTO t VALUES (1, NULL, JSON_SET({JsonSamples.Original}, '$.more', REPEAT('m', {padding})), '[1]')",
            "INSERT INTO t SELECT 2, j, j, k FROM t"
        );
        var expected = new List<string>();
        foreach (var update in JsonSamples.Updates)
        {
            database.Execute($"UPDATE t SET id=id+2, j={update}, n=JSON_SET(n, '$.a', id)");
            expected.AddRange(
                database.Session.Query("SELECT * FROM t").Select(row => string.Join('|', row.Select(value => value ?? "Null")))
            );
        }

        var rows = database.ReadRows()[2..];
        Assert.Equal(expected, rows.Select(row => row.After));
        Assert.All(rows, row => Assert.Equal(EventType.PartialUpdateRows, row.Type));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Unsupported_character_set_stops_unless_its_column_is_excluded(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor);
        database.Execute(
            "CREATE TABLE t (old VARCHAR(5) CHARSET dec8, olde ENUM('a') CHARSET hp8, n INT)",
            "INSERT INTO t VALUES ('a', 'a', 7)"
        );
        Assert.Equal(
            $"column old of {database.Name}.t has the unsupported character set dec8; convert the column to utf8mb4, or add it to "
                + "columns.exclude",
            Assert.Throws<BinlogException>(database.ReadRows).Message
        );
        database.Adjust = column => column with { IsExcluded = column.Name != "n" };
        Assert.Equal("Absent|1|7", Assert.Single(database.ReadRows()).After);

        // https://github.com/alibaba/canal/issues/1713: an unknown collation must not be decoded as another one.
        var map = TableMap.Parse(
            database.ReadTransactions().SelectMany(events => events).First(next => next.Kind == BinlogEventKind.TableMap)
        );
        var stored = map.ReadColumns(new Collations(new Dictionary<int, string>()), database.Server.IsMariaDb);
        var table = new Table(default, [.. stored.Select(column => column.ToColumn())], []);
        Assert.Contains("unsupported collation 3;", Assert.Throws<BinlogException>(() => new RowLayout(stored, table)).Message);
    }

    private static RowLayout AssertBinlogEqualsTable(LoggedDatabase database)
    {
        var rows = database.ReadRows();
        var (layout, selected) = (rows[0].Layout, database.Select(rows[0].Layout));
        Assert.Equal(selected.Count, rows.Count);
        var differences =
            from pair in selected.Zip(rows)
            from value in pair.First.Split('|').Zip(pair.Second.After!.Split('|'), layout.Table.Columns)
            where value.First != value.Second
            select $"{value.Third.Name}: the server returns {value.First}, but the binlog gives {value.Second}";
        Assert.True(!differences.Any(), string.Join('\n', differences));
        return layout;
    }
}
