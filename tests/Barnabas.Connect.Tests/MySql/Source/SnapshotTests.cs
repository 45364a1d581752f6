using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Source;

[Trait("Category", "Slow")]
public sealed class SnapshotTests
{
    // Each column has a type and its values. A shorter list is padded with NULL.
    private static readonly string[] CommonColumns =
    [
        "TINYINT(1)|2|-128",
        "TINYINT UNSIGNED|255|0",
        "SMALLINT|-32768|32767",
        "MEDIUMINT|-8388608",
        "MEDIUMINT UNSIGNED|16777215",
        "INT(5) ZEROFILL|4|4294967295",
        "BIGINT|-9223372036854775808|9223372036854775807",
        "BIGINT UNSIGNED|18446744073709551615",
        $"DECIMAL(65,30)|-{new string('9', 35)}.{new string('9', 30)}|0|0.000000000000000000000000000001",
        "DECIMAL(8,2) ZEROFILL|1.5|0",
        "DECIMAL(4,4)|-0.5|0",
        "DECIMAL(10)|0|-12",
        "FLOAT|1.2345678|-3.402823e38|1e-45|1.1",
        "FLOAT(7,3)|1.234|-0.001",
        "DOUBLE|1.7976931348623157e308|5e-324|0.1|-0e0",
        "DOUBLE(10,2) UNSIGNED|12.35",
        "BIT(1)|1|0",
        "BIT(10)|513",
        "BIT(64)|18446744073709551615",
        "YEAR|0|1901|2155",
        "DATE|'0000-00-00'|'9999-12-31'|'2020-02-31'|'2020-00-00'",
        "TIME|'-838:59:59'|'838:59:59'",
        "TIME(1)|'-00:00:01.5'",
        "TIME(3)|'-00:00:00.001'",
        "TIME(6)|'-838:59:58.999999'|'00:00:00.000001'",
        "DATETIME|'2021-03-14 02:30:00'|0",
        "DATETIME(3)|'0001-01-01 00:00:00.12'",
        "DATETIME(6)|'9999-12-31 23:59:59.999999'",
        "TIMESTAMP NULL|0|'1970-01-01 08:00:01'",
        "TIMESTAMP(6) NULL|'2038-01-19 11:14:07.999999'",
        "CHAR(5)|'a '|''|'😀'",
        "CHAR(255)|REPEAT('😀', 255)",
        "VARCHAR(300)|'a '|'\\0\\''",
        "TINYTEXT|'é'",
        "TEXT|''",
        "MEDIUMTEXT|REPEAT('x', 70000)",
        "LONGTEXT|'订单'",
        "VARCHAR(9) CHARSET latin1|'€é'|X'81'",
        "CHAR(4) CHARSET gbk|'订单'",
        "TEXT CHARSET gb2312|'订单'",
        "VARCHAR(4) CHARSET big5|'訂單'",
        "VARCHAR(4) CHARSET sjis|'表ｱ'",
        "VARCHAR(4) CHARSET euckr|'한'",
        "CHAR(4) CHARSET utf16|'😀 '|'Ġ'",
        "CHAR(4) CHARSET utf32|'😀'",
        "CHAR(4) CHARSET ucs2|'é'",
        "VARCHAR(4) CHARSET cp1251|'Ж'",
        "VARCHAR(4) CHARSET utf8mb3|'é'",
        "BINARY(16)|X'0100'|''|'a '",
        "VARBINARY(4)|X'FF00'",
        "BLOB|X'00'|''",
        "LONGBLOB|X'FE'",
        @"ENUM('a','b''c','x\\y,z','订','','\n')|'b''c'|3|'invalid'|5",
        "ENUM('é') CHARSET latin1|1",
        $"SET({string.Join(',', Enumerable.Range(0, 64).Select(i => $"'m{i}'"))})|'m0,m63'|''",
        """JSON|'{"b":1.0,"aa":[1e20,-1,null,true,18446744073709551615],"c":"\\u0001é/😀"}'|'null'|JSON_OBJECT('d',1.50,'t',DATE'2020-01-02')""",
        "GEOMETRY|ST_GeomFromText('POINT(1 2)', 4326)",
        "GEOMETRYCOLLECTION|ST_GeomFromText('GEOMETRYCOLLECTION(POINT(1 2))')",
        "INT INVISIBLE|7",
    ];

    private static readonly string[] MariaDbColumns =
    [
        "UUID|'123e4567-e89b-12d3-a456-426655440000'|'00000000-0000-0000-0000-000000000000'|'01890a5d-ac96-774b-bcce-b302099a8057'",
        "INET6|'::ffff:1.2.3.4'|'2001:db8::'|'::'",
        "INET4|'10.0.0.0'",
        "TEXT COMPRESSED|REPEAT('é', 500)|''",
        "VARCHAR(200) COMPRESSED|REPEAT('a', 200)",
        "YEAR(2)|69|1970",
    ];

    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    /// <summary>Fills a table with every type in a session that is not in UTC, and compares its snapshot with its stream.</summary>
    internal static async Task CompareEveryTypeAsync(MySqlServer server)
    {
        string[][] columns = [.. CommonColumns.Concat(server.IsMariaDb ? MariaDbColumns : []).Select(column => column.Split('|'))];
        var names = string.Join(',', columns.Select((_, i) => $"c{i}"));
        var database = new TestDatabase(
            server,
            $"""
            CREATE TABLE t (id INT PRIMARY KEY, {string.Join(',', columns.Select((column, i) => $"c{i} {column[0]}"))},
                computed INT AS (id + 1) VIRTUAL, kept INT AS (id + 2) STORED {(server.IsMariaDb ? "" : ", KEY ((id + 3))")})
            """
        );
        var rows = Enumerable.Range(1, 5).Select(i => $"({i},{string.Join(',', columns.Select(c => c.ElementAtOrDefault(i) ?? "NULL"))})");
        await using var stream = await database.StreamAsync();
        var streamed = stream.Run(
            $"SET sql_mode='ALLOW_INVALID_DATES', time_zone='+08:00'; INSERT INTO t (id,{names}) VALUES {string.Join(',', rows)}"
        );
        var (table, read) = await ReadAsync(stream, database.GetName("t"));
        static string Describe(Column column) => $"{column with { Labels = [] }} {string.Join('|', column.Labels)}";

        Assert.Equal(5, read.Count);
        Assert.Equal(table.Columns.Select(Describe), stream.Changes[0].Table.Columns.Select(Describe));
        Assert.All(read.Zip(streamed), pair => Assert.Equal($"Insert t {pair.First.Row}", pair.Second));

        // https://github.com/zendesk/maxwell/issues/681, https://github.com/zendesk/maxwell/issues/1650
        Assert.Contains(",2021-3-14+9000000000,", read[0].Row);
        Assert.Contains(",1970-1-1+1000000,", read[1].Row);
        Assert.Equal(
            streamed.Select(line => "Delete" + line["Insert".Length..]),
            stream.Run("SET sql_mode='ALLOW_INVALID_DATES'; DELETE FROM t")
        );
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public Task Every_type_is_the_same_in_snapshot_and_stream(MySqlFlavor flavor) => CompareEveryTypeAsync(MySqlServer.GetShared(flavor));

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Labels_outside_the_basic_plane_are_read_from_the_rows(MySqlFlavor flavor)
    {
        var database = new TestDatabase(flavor, "CREATE TABLE t (e ENUM('?','😀'), s SET('a','😀','😎') COLLATE utf8mb4_bin)");
        await using var stream = await database.StreamAsync();
        stream.Run("INSERT INTO t VALUES (2, 5), (1, 2)");
        var (table, _) = await ReadAsync(stream, database.GetName("t"));
        Assert.Equal(["enum('?','😀')", "set('a','😀','😎')"], table.Columns.Select(column => column.TypeText));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Snapshot_resumes_after_any_key(MySqlFlavor flavor)
    {
        string[] keys =
        [
            "BIGINT UNSIGNED|0|9223372036854775808|18446744073709551614|18446744073709551615",
            "INT ZEROFILL|8|10",
            @"VARCHAR(9) COLLATE utf8mb4_unicode_ci|''|'a'|'B'|'ç'|'\''|'\\'|'😀'",
            "VARCHAR(9) COLLATE latin1_german2_ci|'ad'|'ä'|'af'|'Z'",
            "CHAR(3) CHARSET utf16|'a'|'B'",
            "VARBINARY(4)|''|X'00'|X'0000'|X'FF'",
            "FLOAT|1.1|1.1000001|-1e-30",
            "DOUBLE|0.1|1e300",
            "DECIMAL(30,20)|-1|1.00000000000000000001|1.00000000000000000002",
            "ENUM('z','a','m')|'a'|'z'|'m'",
            "SET('z','a')|''|'a'|'z'",
            "BIT(64)|1|18446744073709551615|18446744073709551614",
            "TIME(1)|'-10:00:00.5'|'-9:00:00'|'100:00:00'",
            "YEAR|0|1999",
            "DATE|0|'2020-00-00'|'2020-02-31'|'2020-03-01'",
            "TIMESTAMP(6)|0|'2020-01-01 00:00:00.000001'|'2020-01-01 00:00:00'",
            .. flavor == MySqlFlavor.MySql ? [] : MariaDbColumns[..2],
        ];
        var definitions = keys.Select(key => key.Split('|')).ToList();
        var database = new TestDatabase(
            flavor,
            "SET sql_mode='ALLOW_INVALID_DATES';"
                + string.Concat(
                    definitions.Select(
                        (key, i) =>
                            $"""
                                CREATE TABLE `t{i}``; --.'` (`b``` INT NOT NULL, `select` {key[0]} NOT NULL, secret INT,
                                    {(i % 2 == 0 ? "PRIMARY KEY (`select`, `b```)" : "UNIQUE (`select`, `b``` DESC)")});
                                INSERT INTO `t{i}``; --.'` VALUES {string.Join(
                                    ',',
                                    key[1..].Select(value => $"(1, {value}, 0), (2, {value}, 0)")
                                )};
                                """
                    )
                )
        );
        await using var stream = await database.StreamAsync();
        var names = await stream.Session.ListTablesAsync(default);
        await using var view = await OpenAsync(stream, [.. names]);
        foreach (var (i, definition) in definitions.Index())
        {
            var name = database.GetName($"t{i}`; --.'");
            var (table, all) = await ReadAsync(view, name);
            Assert.Equal([1, 0], table.Key);
            Assert.Equal(2 * (definition.Length - 1), all.Count);
            foreach (var (position, row) in all.Index())
            {
                Assert.Equal(
                    $"{definition[0]}: {string.Join(' ', all[(position + 1)..])}",
                    $"{definition[0]}: {string.Join(' ', (await ReadAsync(view, name, row.Key)).Rows)}"
                );
            }
        }
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Snapshot_starts_again_if_the_key_has_changed(MySqlFlavor flavor)
    {
        var database = new TestDatabase(flavor, "CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL); INSERT INTO t VALUES (5, 2), (6, 1)");
        await using var stream = await database.StreamAsync();
        var key = (await ReadAsync(stream, database.GetName("t"))).Rows[0].Key;
        database.Run("ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (b)");
        await using var view = await OpenAsync(stream, database.GetName("t"), database.GetName("absent"));
        Assert.Equal(["6,1", "5,2"], (await ReadAsync(view, database.GetName("t"), key)).Rows.Select(row => row.Row));
        Assert.Null(await view.ReadAsync(database.GetName("absent"), null, default));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public Task View_shows_exactly_the_transactions_before_its_position(MySqlFlavor flavor) =>
        CompareViewsAsync(MySqlServer.GetShared(flavor), "UPDATE t SET n=n+1 WHERE id=?");

    /// <summary>Compares views with the stream while two sessions repeat statements that add 1 to the row with their ID.</summary>
    internal static async Task CompareViewsAsync(MySqlServer server, params string[] statements)
    {
        var database = new TestDatabase(server, "CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0), (2, 0)");
        await using var stream = await database.StreamAsync();
        using var stop = new CancellationTokenSource();
        var writers = Enumerable
            .Range(1, 2)
            .Select(id =>
                Task.Factory.StartNew(
                    () =>
                    {
                        using var session = database.Server.OpenSession();
                        session.Execute($"USE {database.Name}");
                        while (!stop.IsCancellationRequested)
                        {
                            Array.ForEach(statements, sql => session.Execute(sql.Replace("?", $"{id}")));
                        }
                    },
                    TaskCreationOptions.LongRunning
                )
            )
            .ToList();
        var views = new List<(SourcePosition Position, int Updates)>();
        try
        {
            while (views.DistinctBy(view => view.Updates).Count() < 12 && !writers.Exists(writer => writer.IsCompleted))
            {
                await using var view = await OpenAsync(stream, database.GetName("t"));
                views.Add((view.Position, (await ReadAsync(view, database.GetName("t"))).Rows.Sum(row => int.Parse(row.Row[2..]))));
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(writers);
        }

        // The pipeline reads a view at the first position of the stream that contains the view's.
        stream.CatchUp();
        Assert.All(views, view => Assert.Equal(view.Updates, stream.Changes.Count(change => !change.After.Contains(view.Position))));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task View_blocks_ddl_but_not_writes_and_yields_to_a_locked_table(MySqlFlavor flavor)
    {
        var database = new TestDatabase(flavor, "CREATE TABLE t (id INT PRIMARY KEY)");
        await using var stream = await database.StreamAsync();
        await using (var view = await OpenAsync(stream, database.GetName("t")))
        {
            database.Run("INSERT INTO t VALUES (1)");
            var blocked = Assert.Throws<InvalidOperationException>(() => database.Run("SET lock_wait_timeout=0; RENAME TABLE t TO u"));
            Assert.Contains("Lock wait timeout", blocked.Message);
            Assert.Empty((await ReadAsync(view, database.GetName("t"))).Rows);
        }

        if (flavor == MySqlFlavor.MySql)
        {
            using var writer = database.Server.OpenSession();
            writer.Execute("BEGIN");
            writer.Execute($"INSERT INTO {database.Name}.t VALUES (2)");
            Assert.Null(await stream.Session.OpenSnapshotAsync([database.GetName("t")], default));
        }
    }

    // https://github.com/alibaba/canal/issues/1713
    [Fact]
    public async Task Unsupported_character_set_stops_snapshot_and_stream_unless_the_column_is_excluded()
    {
        var database = new TestDatabase(MySqlFlavor.MariaDb, "CREATE TABLE t (id INT PRIMARY KEY, v CHAR(1) CHARSET keybcs2)");
        Assert.Contains(await database.Source.CheckAsync(default), finding => finding.IsError && finding.Problem.Contains("keybcs2"));
        var start = await database.Source.InitializeAsync(default);
        database.Run("INSERT INTO t VALUES (1, 'a')");
        await using (var stream = await database.StreamAsync(start))
        {
            Assert.Contains("keybcs2", await stream.WaitForFailureAsync<ConnectException>());
            Assert.Contains(
                "keybcs2",
                (await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(stream, database.GetName("t")))).Message
            );
        }

        database.Settings = database.Settings with { Tables = new TableFilter($"{database.Name}.t", null, $"{database.Name}.t.v") };
        await using var excluding = await database.StreamAsync(start);
        Assert.Equal(["Insert t 1,excluded"], excluding.CatchUp());
        Assert.Equal("1,excluded", (await ReadAsync(excluding, database.GetName("t"))).Rows[0].Row);
    }

    internal static async Task<(Table Table, List<(string Row, string? Key)> Rows)> ReadAsync(RecordedStream stream, TableName table)
    {
        await using var view = await OpenAsync(stream, table);
        return await ReadAsync(view, table);
    }

    private static async Task<ISnapshotView> OpenAsync(RecordedStream stream, params TableName[] tables)
    {
        ISnapshotView? view = null;
        await Polling.Until(() => view is not null, async () => view = await stream.Session.OpenSnapshotAsync(tables, default));
        return view!;
    }

    private static async Task<(Table Table, List<(string Row, string? Key)> Rows)> ReadAsync(
        ISnapshotView view,
        TableName table,
        string? afterKey = null
    )
    {
        await using var reader = (await view.ReadAsync(table, afterKey, default))!;
        var rows = new List<(string, string?)>();
        while (await reader.MoveNextAsync(default))
        {
            rows.Add((TestDatabase.Show(reader.Current.Table, reader.Current.After!), reader.GetKey()));
        }

        return (reader.Current.Table, rows);
    }
}
