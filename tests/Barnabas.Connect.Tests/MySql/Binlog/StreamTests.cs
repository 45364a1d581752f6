using System.Text;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Tests.MySql.Source;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

[Collection(nameof(PrivateServers))]
[Trait("Category", "Slow")]
public sealed class StreamTests(PrivateServers servers)
{
    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Stream_resumes_after_a_GTID_set_with_the_offsets_that_the_server_shows(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor);
        database.Execute("CREATE TABLE t (n INT)", "INSERT INTO t VALUES (1)");
        var middle = database.ReadPosition();
        database.Execute("INSERT INTO t VALUES (2)");
        var end = database.ReadPosition();

        using var session = database.Server.OpenSession(tls: Capture.Config.SourceTls.Require);
        using var stream = BinlogStream.Start(session, middle, 999_001, Polling.Limit);
        for (var position = middle.Clone(); !position.Contains(end); )
        {
            if (stream.Next() is { Kind: BinlogEventKind.Gtid } next && GtidEvent.Parse(next).Gtid is var gtid)
            {
                Assert.False(position.Contains(gtid));
                position.Add(gtid);
                var shown = database.Session.Query($"SHOW BINLOG EVENTS IN '{stream.File}' FROM {next.Position} LIMIT 1")[0];
                Assert.Equal(($"{next.ServerId}", $"{next.EndPosition}"), (shown[3], shown[4]));
                Assert.Contains($"{gtid}", shown[5]);
            }
        }
    }

    [Fact]
    public void Tagged_GTIDs_are_decoded_and_can_be_resumed_from()
    {
        using var database = new LoggedDatabase(servers[MySqlFlavor.MySql]);
        const string Source = "ff00807f-0102-fe04-8506-c80aa94295f0",
            Tag = "a_tag_of_the_maximum_length_0032";
        string[] gtids = [$"{Source}:t:1", $"{Source}:{Tag}:300", $"{Source}:t:{long.MaxValue - 1}", $"{Source}:7"];
        database.Execute("CREATE TABLE t (n INT)");
        var positions = new List<GtidSet>();
        foreach (var gtid in gtids)
        {
            positions.Add(database.ReadPosition());
            database.Execute($"SET gtid_next='{gtid}', original_commit_timestamp=1700000000123456", "INSERT INTO t VALUES (1)");
            database.Execute("SET gtid_next=AUTOMATIC");
        }

        for (var i = 0; i < gtids.Length; i++)
        {
            var starts = database.ReadTransactions(positions[i]).Select(events => GtidEvent.Parse(events[0])).Take(gtids.Length - i);
            Assert.Equal(
                gtids[i..].Select(gtid => (gtid, 1700000000123456)),
                starts.Select(start => ($"{start.Gtid}", start.CommitMicros))
            );
        }
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void XA_prepare_has_the_ID_that_the_commit_statement_names(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(servers[flavor]);
        const string Id = "X'ab00ff',X'62',7";
        database.Execute("CREATE TABLE t (n INT)", $"XA START {Id}", "INSERT INTO t VALUES (1)", $"XA END {Id}", $"XA PREPARE {Id}");
        database.Execute($"XA COMMIT {Id}");
        var events = database.ReadEvents();
        Assert.Contains(
            (false, Id),
            events
                .Where(next => next.Kind == BinlogEventKind.XaPrepare)
                .Select(next => XaPrepareEvent.Parse(next))
                .Select(prepare => (prepare.IsOnePhase, $"{prepare.Xa}"))
        );
        Assert.Contains(
            $"XA COMMIT {Id}",
            events.Where(next => next.Kind == BinlogEventKind.Query).Select(next => QueryEvent.Parse(next, database.Collations).Sql)
        );
        Assert.Equal(
            flavor == MySqlFlavor.MariaDb ? [(true, false), (false, true)] : [],
            events
                .Where(next => next.Kind == BinlogEventKind.Gtid)
                .Select(next => GtidEvent.Parse(next))
                .Where(start => $"{start.Xa}" == Id)
                .Select(start => (start.IsXaPrepare, start.IsXaCompletion))
        );
    }

    /// <summary>https://github.com/alibaba/canal/issues/610: DDL from a client with another character set was garbled.</summary>
    [Theory]
    [MemberData(nameof(Flavors))]
    public void Statement_is_decoded_with_the_character_set_of_its_client(MySqlFlavor flavor)
    {
        using var database = new LoggedDatabase(flavor);
        var gbk = CodePagesEncodingProvider.Instance.GetEncoding(936)!;
        database.Execute("SET NAMES gbk", "SET sql_mode='ANSI_QUOTES', auto_increment_increment=2");
        foreach (var sql in new[] { "CREATE TABLE 订单 (名 INT)", "CREATE TABLE 副本 SELECT * FROM 订单", "DROP TABLE 订单" })
        {
            database.Session.SendCommand([3, .. gbk.GetBytes(sql)]);
            database.Session.ReadPacket();
        }

        var statements = database
            .ReadTransactions()
            .SelectMany(events => events)
            .Where(next => next.Kind == BinlogEventKind.Query)
            .Select(next => QueryEvent.Parse(next, database.Collations))
            .Where(query => query.Sql.Contains("TABLE"))
            .ToList();
        Assert.Equal(
            new QueryEvent(database.Name, "CREATE TABLE 订单 (名 INT)", database.Session.ConnectionId, 4, 0) { HasXid = true },
            statements[0]
        );
        Assert.Matches("(?s)^CREATE TABLE .副本.*名", statements[1].Sql);
        Assert.Matches("^DROP TABLE .订单", statements[2].Sql);
    }

    /// <summary>https://github.com/zendesk/maxwell/pull/2254: compressed transactions vanished.</summary>
    [Fact]
    public void Compressed_transaction_gives_all_its_rows()
    {
        using var database = new LoggedDatabase(MySqlFlavor.MySql);
        database.Execute(
            "CREATE TABLE t (n INT PRIMARY KEY, s LONGTEXT)",
            "SET binlog_transaction_compression=ON",
            "INSERT INTO t WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n+1 FROM s WHERE n<900) "
                + "SELECT n, REPEAT(UUID(), IF(n=450, 9000, 9)) FROM s",
            "INSERT INTO t VALUES (901, 'second')"
        );
        var rows = database.ReadRows();
        Assert.Equal(database.Select(rows[0].Layout), rows.Select(row => row.After));
        Assert.Single(database.ReadTransactions()[1].Skip(1).Select(next => next.Position).Distinct());
    }

    [Fact]
    public void Idle_server_sends_heartbeats_and_a_frozen_one_times_out()
    {
        using var server = new MySqlServer(MySqlFlavor.MariaDb, "--skip-ssl");
        Assert.Contains(
            "does not offer TLS",
            Assert.Throws<MySqlSetupException>(() => server.OpenSession(tls: Capture.Config.SourceTls.Require)).Message
        );

        using var database = new LoggedDatabase(server);
        database.Execute("CREATE TABLE t (s LONGBLOB)", "INSERT INTO t VALUES (CONCAT(REPEAT('a', 17000000), 'z'))");
        var (events, row, decoder) = (database.ReadTransactions()[1], new Row(), new RowsDecoder());
        decoder.Open(events[2], database.CreateLayout(TableMap.Parse(events[1])));
        Assert.True(decoder.Next(row, row));
        Assert.Equal(17_000_000, row.GetBytes(0).IndexOf((byte)'z'));

        using var session = server.OpenSession();
        using var stream = BinlogStream.Start(session, database.ReadPosition(), 1, TimeSpan.FromMilliseconds(50));
        Polling.Until(() => stream.Next().Kind == BinlogEventKind.Heartbeat);
        server.Freeze();
        var error = Assert.Throws<IOException>(() => Polling.Until(() => stream.Next().Kind != BinlogEventKind.Heartbeat));
        Assert.EndsWith("did not respond within 0.15 s", error.Message);
    }

    [Fact]
    public void Rows_are_decoded_without_allocation()
    {
        using var database = new LoggedDatabase(MySqlFlavor.MariaDb);
        database.Execute(
            "CREATE TABLE t (id BIGINT PRIMARY KEY, a VARCHAR(40), b VARCHAR(40) CHARSET latin1, m DECIMAL(12,2), d DATETIME(6), n INT)",
            "INSERT INTO t SELECT seq, MD5(seq), 'café', seq/7, NOW(6), seq FROM seq_1_to_20000"
        );
        var (events, row, decoder) = (database.ReadTransactions()[1], new Row(), new RowsDecoder());
        var layout = database.CreateLayout(TableMap.Parse(events[1]));
        var (rows, before) = (0, GC.GetAllocatedBytesForCurrentThread());
        foreach (var next in events.Where(next => next.Kind == BinlogEventKind.Rows))
        {
            for (decoder.Open(next, layout); decoder.Next(row, row); rows++) { }
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, rows);
        Assert.Equal(20_000, rows);
    }
}
