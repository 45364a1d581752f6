using System.Net;
using System.Net.Sockets;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks the diagnosis of grants, tables and connections.</summary>
[Collection(TestDatabase.Collection)]
public sealed class CheckTests
{
    [Fact]
    public async Task SQL_of_the_findings_prepares_a_user_without_privileges()
    {
        using var database = new TestDatabase(
            """
            CREATE SCHEMA "S"; CREATE TABLE "S".hidden (id int PRIMARY KEY); INSERT INTO "S".hidden VALUES (1);
            ALTER TABLE "S".hidden ENABLE ROW LEVEL SECURITY;
            CREATE TABLE keyless (id int); CREATE UNLOGGED TABLE unlogged (id int PRIMARY KEY);
            CREATE TABLE nothing (id int PRIMARY KEY); ALTER TABLE nothing REPLICA IDENTITY NOTHING;
            CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parted DEFAULT;
            ALTER TABLE part REPLICA IDENTITY NOTHING;
            CREATE TABLE large (id int PRIMARY KEY, v text); ALTER TABLE large ALTER v SET STORAGE EXTERNAL;
            INSERT INTO large VALUES (1, repeat('x', 9000))
            """
        );
        database.Server.Query("VACUUM large", database.Name);
        database.Settings = database.Settings with { Tables = new TableFilter(".*") };
        database.UseNewUser();

        var findings = await CheckAsync(database);
        Assert.Empty(database.Query("SELECT pubname FROM pg_publication"));
        Assert.All(
            [
                "lacks the REPLICATION",
                "cannot use schema S",
                "cannot read table public.keyless",
                "row-level security",
                "is unlogged",
                "public.keyless has no replica identity",
                "public.nothing has no replica identity",
                "partition public.part does not",
                "does not exist",
                "only the table's owner",
                "public.large has large (TOAST) values",
            ],
            text => Assert.Contains(findings, finding => finding.Problem.Contains(text))
        );
        findings.ForEach(finding => database.Query(finding.Sql!));

        Assert.Empty(await CheckAsync(database));
        await using var stream = await database.StartAsync();
        Assert.Equal(["hidden", "keyless", "large", "nothing", "parted", "unlogged"], await stream.ListAsync());
        Assert.Equal(["Insert parted (1)"], stream.Run("INSERT INTO parted VALUES (1)"));
        await using var view = await stream.OpenViewAsync(new Capture.Rows.TableName("S", "hidden"));
        Assert.Equal(["Read hidden (1)"], await TestStream.ReadAsync(view, new("S", "hidden")));
    }

    [Fact]
    public async Task SQL_of_the_findings_repairs_an_existing_publication()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE PUBLICATION theirs WITH (publish = 'insert')
            """
        );
        database.ChangeSource(source => source with { Publication = "theirs" });

        var findings = await CheckAsync(database);
        findings.ForEach(finding => database.Query(finding.Sql!));

        Assert.Equal(3, findings.Count);
        Assert.Empty(await CheckAsync(database));
    }

    [Fact]
    public async Task Tables_that_no_statement_can_fix_are_rejected()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE computed (a int, id int GENERATED ALWAYS AS (a) STORED PRIMARY KEY);
            CREATE TABLE parted (id int) PARTITION BY LIST (id); ALTER TABLE parted REPLICA IDENTITY FULL
            """
        );

        var findings = await CheckAsync(database);

        Assert.Equal(database.MajorVersion >= 18 ? 1 : 2, findings.Count);
        Assert.All(findings, finding => Assert.True(finding.IsError && finding.Problem.EndsWith("tables.exclude")));
    }

    [Fact]
    public async Task Wrong_password_and_database_stop_the_capture_without_revealing_the_password()
    {
        using var database = new TestDatabase("");
        var source = database.Settings.Source;
        (SourceSettings Source, string Remedy)[] cases =
        [
            (source with { Password = "wrong-password;='\"" }, "source.password"),
            (source with { Password = "" }, "source.password"),
            (source with { Database = "missing" }, "Check the database"),
        ];
        foreach (var (wrong, remedy) in cases)
        {
            database.ChangeSource(_ => wrong);
            var failure = await Assert.ThrowsAsync<ConnectException>(() => database.Source.CheckAsync(default));
            Assert.Contains(remedy, failure.Message);
            Assert.DoesNotContain("-password", failure.ToString());
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Call_to_a_silent_server_ends_when_it_is_cancelled()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var database = new TestDatabase("");
        database.ChangeSource(source => source with { Hosts = [new("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port)] });
        using var stop = new CancellationTokenSource();

        var check = database.Source.CheckAsync(stop.Token);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => check.WaitAsync(Polling.Limit));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_TLS_mode_validates_what_it_names()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY)");
        var authority = new TestCertificateAuthority();
        var trusted = Install("trusted.pem", authority.Pem);
        var untrusted = Install("untrusted.pem", new TestCertificateAuthority("other").Pem);
        Assert.False(await ConnectsAsync(SourceTls.Require, null));

        Serve("nameless.pem", authority.IssueKeystore(new() { Host = null }));
        Assert.True(await ConnectsAsync(SourceTls.Require, null));
        Assert.True(await ConnectsAsync(SourceTls.VerifyCa, trusted));
        Assert.False(await ConnectsAsync(SourceTls.VerifyCa, untrusted));
        Assert.False(await ConnectsAsync(SourceTls.VerifyFull, trusted));

        Serve("named.pem", authority.IssueKeystore());
        Assert.False(await ConnectsAsync(SourceTls.VerifyFull, null));
        Assert.False(await ConnectsAsync(SourceTls.VerifyFull, trusted + ".missing"));
        Assert.True(await ConnectsAsync(SourceTls.VerifyFull, trusted));
        await using var stream = await database.StartAsync();
        Assert.Equal(["Insert t (1)"], stream.Run("INSERT INTO t VALUES (1)"));
        Assert.Equal(
            ["t"],
            database.Query($"SELECT ssl FROM pg_stat_ssl JOIN pg_replication_slots ON active_pid = pid WHERE slot_name = '{database.Slot}'")
        );

        async Task<bool> ConnectsAsync(SourceTls tls, string? caFile)
        {
            database.ChangeSource(source => source with { Hosts = [source.Hosts[0] with { Tls = tls }], CaFile = caFile });
            var failure = await Record.ExceptionAsync(() => database.Source.DescribeTablesAsync(default));
            Assert.True(failure is null || (failure is ConnectException && failure.Message.Contains("source.tls")), failure?.ToString());
            return failure is null;
        }

        // The server writes the file, because it reads a private key only from a file that it owns.
        string Install(string name, string text)
        {
            var path = Path.Join(database.Query("SHOW data_directory")[0], name);
            database.Query($"SELECT lo_from_bytea(1, '{text}'); SELECT lo_export(1, '{path}'), lo_unlink(1)");
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(path, UnixFileMode.UserRead);
            }

            return path;
        }

        void Serve(string name, string keystore)
        {
            var path = Install(name, keystore);
            Array.ForEach(
                [$"ALTER SYSTEM SET ssl_cert_file = '{path}'", $"ALTER SYSTEM SET ssl_key_file = '{path}'", "ALTER SYSTEM SET ssl = on"],
                sql => database.Server.Query(sql)
            );
            database.Query("SELECT pg_reload_conf()");
            Polling.Until(() => database.Query("SHOW ssl_cert_file")[0] == path);
        }
    }

    /// <summary>Returns the findings without the advice on settings of the shared server.</summary>
    private static async Task<List<Finding>> CheckAsync(TestDatabase database) =>
        [
            .. (await database.Source.CheckAsync(default)).Where(finding =>
                !finding.Problem.StartsWith("max_slot_wal_keep_size") && !finding.Problem.StartsWith("PostgreSQL")
            ),
        ];
}
