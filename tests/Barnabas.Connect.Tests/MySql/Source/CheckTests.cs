using Barnabas.Connect.Capture.MySql.Checks;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Source;

[Collection(nameof(PrivateServers))]
[Trait("Category", "Slow")]
public sealed class CheckTests(PrivateServers servers)
{
    private const string Table = "CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1);";

    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    [Theory]
    [InlineData(false, "8.0.20", "8.0.22")]
    [InlineData(true, "10.4.34", "10.5.0")]
    public void Server_whose_table_maps_cannot_be_decoded_is_rejected(bool isMariaDb, string rejected, string accepted)
    {
        Assert.True(SettingChecks.CheckVersion(isMariaDb, Version.Parse(rejected))?.IsError);
        Assert.Null(SettingChecks.CheckVersion(isMariaDb, Version.Parse(accepted)));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Each_wrong_setting_is_fixed_by_its_sql(MySqlFlavor flavor)
    {
        var database = new TestDatabase(servers[flavor], Table);
        var start = await database.Source.InitializeAsync(default);
        database.Run("INSERT INTO t VALUES (0)");
        string[] wrong =
        [
            "binlog_format=MIXED",
            "binlog_row_image=MINIMAL",
            "binlog_row_metadata=MINIMAL",
            "binlog_expire_logs_seconds=3600",
            .. flavor == MySqlFlavor.MariaDb
                ? (string[])[]
                :
                [
                    "binlog_order_commits=OFF",
                    "show_gipk_in_create_table_and_information_schema=OFF",
                    "gtid_mode=ON_PERMISSIVE",
                    "gtid_mode=OFF_PERMISSIVE",
                    "gtid_mode=OFF",
                ],
        ];
        database.Run(string.Concat(wrong.Select(setting => $"SET GLOBAL {setting};")) + "SET binlog_format=ROW; INSERT INTO t VALUES (2)");
        var findings = await FixAsync(database);
        Assert.Equal(
            wrong.Select(setting => setting.Split('=')[0]).Distinct().Order(),
            findings.Select(found => found.Problem.Split(' ')[0]).Order()
        );
        Assert.StartsWith("binlog_expire_logs_seconds", Assert.Single(findings, finding => !finding.IsError).Problem);

        // A capture that runs meanwhile stops at the first such transaction.
        var failure = await Assert.ThrowsAsync<ConnectException>(async () =>
        {
            await using var stream = await database.StreamAsync(start);
            stream.Run("INSERT INTO t VALUES (3)");
        });
        Assert.Matches(flavor == MySqlFlavor.MariaDb ? "binlog_row_metadata=FULL" : "(?i)anonymous|gtid_mode", failure.Message);
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Each_missing_privilege_is_fixed_by_its_sql_and_these_suffice(MySqlFlavor flavor)
    {
        var database = new TestDatabase(flavor, Table);
        var user = $"{database.Name}'`";
        var account = $"`{user.Replace("`", "``")}`";
        database.Run($"CREATE USER {account} IDENTIFIED BY 'secret'");
        database.Settings = database.Settings with { Source = database.Settings.Source with { User = user, Password = "secret" } };
        Assert.Contains(await database.Source.CheckAsync(default), finding => finding.Problem.StartsWith("tables matches no table"));

        database.Run($"GRANT INSERT ON t TO {account}");
        var findings = await FixAsync(database);
        Assert.Equal(
            [
                "REPLICATION SLAVE",
                "REPLICATION CLIENT",
                .. flavor == MySqlFlavor.MySql ? ["FLUSH_TABLES", "LOCK TABLES"] : (string[])[],
                "SELECT",
            ],
            findings.Select(finding => finding.Sql!["GRANT ".Length..].Split(" ON ")[0])
        );
        await using var stream = await database.StreamAsync();
        Assert.Equal(["Insert t 2"], stream.Run("INSERT INTO t VALUES (2)"));
        Assert.Equal(2, (await SnapshotTests.ReadAsync(stream, database.GetName("t"))).Rows.Count);
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Risky_tables_cause_warnings(MySqlFlavor flavor)
    {
        var database = new TestDatabase(
            flavor,
            Table
                + """
                CREATE TABLE a (id INT, v TIMESTAMP NULL ON UPDATE CURRENT_TIMESTAMP COMMENT 'ON DELETE CASCADE');
                CREATE TABLE b (id INT PRIMARY KEY) ENGINE=MyISAM;
                CREATE TABLE c (id INT PRIMARY KEY, p INT, CONSTRAINT f FOREIGN KEY (p) REFERENCES t (id) ON DELETE SET NULL ON UPDATE CASCADE)
                """
        );
        var findings = await database.Source.CheckAsync(default);
        Assert.DoesNotContain(findings, finding => finding.IsError);
        Assert.Collection(
            findings,
            finding => Assert.Contains(".a has no primary key", finding.Problem),
            finding => Assert.Contains(".b uses the non-transactional engine MyISAM", finding.Problem),
            finding => Assert.Contains(".c has a foreign key with ON DELETE SET NULL and ON UPDATE CASCADE", finding.Problem)
        );
        database.Run("ALTER TABLE c DROP FOREIGN KEY f");
        await FixAsync(database);
    }

    [Theory]
    [InlineData("--skip-log-bin", "log_bin is OFF")]
    [InlineData("--binlog-do-db=other", "binlog_do_db keeps database")]
    public async Task Option_that_needs_a_restart_is_an_error(string option, string problem)
    {
        using var server = new MySqlServer(MySqlFlavor.MariaDb, option, "--skip-log-slave-updates", "--read-only");
        var database = new TestDatabase(server, Table);
        database.Settings = database.Settings with { Source = database.Settings.Source with { ServerId = (uint)server.Port } };
        var findings = await database.Source.CheckAsync(default);
        Assert.Contains(findings, finding => finding.IsError && finding.Problem.StartsWith(problem));
        Assert.Contains(findings, finding => finding.IsError && finding.Problem.Contains("source.server.id"));
        Assert.Contains(findings, finding => finding.Problem.StartsWith("log_slave_updates is OFF"));
    }

    /// <summary>Runs the SQL of every finding, and asserts that no finding remains.</summary>
    private static async Task<IReadOnlyList<Finding>> FixAsync(TestDatabase database)
    {
        var findings = await database.Source.CheckAsync(default);
        database.Run(string.Concat(findings.Select(finding => finding.Sql + ";")));
        Assert.Empty(await database.Source.CheckAsync(default));
        return findings;
    }
}
