using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Wire;

[Trait("Category", "Slow")]
public sealed class SessionTests
{
    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Query_returns_names_text_and_nulls(MySqlFlavor flavor)
    {
        using var session = MySqlServer.GetShared(flavor).OpenSession();
        Assert.Equal(flavor == MySqlFlavor.MariaDb, session.IsMariaDb);
        Assert.Equal(session.QueryValue("SELECT VERSION()"), session.VersionText);
        Assert.True(session.Version.Major >= 8);
        Assert.Equal($"{session.ConnectionId}", session.QueryValue("SELECT CONNECTION_ID()"));
        Assert.Null(session.QueryValue("SELECT 1 FROM DUAL WHERE 0"));

        using var result = session.Read("SELECT '订单😀' AS `名`, NULL AS b, '' AS c");
        Assert.Equal(["名", "b", "c"], result.ColumnNames);
        Assert.True(result.Next());
        Assert.Equal(["订单😀", null, ""], Enumerable.Range(0, 3).Select(result.GetString));
        Assert.False(result.Next());
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Server_error_has_its_code_and_leaves_the_session_usable(MySqlFlavor flavor)
    {
        using var session = MySqlServer.GetShared(flavor).OpenSession();
        var error = Assert.Throws<MySqlServerException>(() => session.Execute("SELEKT"));
        Assert.Equal((1064, "42000", false), (error.Code, error.SqlState, error.IsTransient));

        // The subquery fails only for the second row, after the server has sent the columns.
        const string Rows = "(SELECT 1 AS n UNION ALL SELECT 2)";
        error = Assert.Throws<MySqlServerException>(() =>
            session.Query($"SELECT (SELECT b.n FROM {Rows} b WHERE b.n <= a.n) FROM {Rows} a")
        );
        Assert.Equal(1242, error.Code);
        Assert.Equal("1", session.QueryValue("SELECT 1"));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Quoted_names_and_strings_keep_their_text_in_every_sql_mode(MySqlFlavor flavor)
    {
        using var session = MySqlServer.GetShared(flavor).OpenSession();
        foreach (var mode in new[] { "", "NO_BACKSLASH_ESCAPES,ANSI_QUOTES" })
        {
            session.Execute($"SET sql_mode='{mode}'");
            foreach (var text in new[] { "a'b\"c", "a\\", "a\\'; --", "a`b``", "订单" })
            {
                using var result = session.Read($"SELECT {SqlText.QuoteString(text)} AS {SqlText.QuoteName(text)}");
                Assert.True(result.Next());
                Assert.Equal((text, text), (result.ColumnNames[0], result.GetString(0)));
                Assert.False(result.Next());
            }
        }
    }

    /// <summary>A packet of exactly 16 MiB less one byte is followed by an empty frame.</summary>
    [Theory]
    [MemberData(nameof(Flavors))]
    public void Packets_around_16_MiB_are_split_and_joined(MySqlFlavor flavor)
    {
        const int Frame = 0xFF_FFFF;
        using var session = MySqlServer.GetShared(flavor).OpenSession();
        foreach (var length in new[] { Frame - 4, Frame + 1 })
        {
            using var result = session.Read($"SELECT CONCAT(REPEAT('a', {length - 1}), 'z')");
            Assert.True(result.Next());
            Assert.Equal((length, length - 1), (result[0].Length, result[0].IndexOfAnyExcept((byte)'a')));
            Assert.False(result.Next());
        }

        var text = new string('a', Frame - 1 - "SELECT LENGTH('') n".Length);
        Assert.Equal($"{text.Length}", session.QueryValue($"SELECT LENGTH('{text}') n"));
    }

    [Fact]
    public void Rows_are_streamed_without_allocation()
    {
        using var session = MySqlServer.GetShared(MySqlFlavor.MariaDb).OpenSession();
        using var result = session.Read("SELECT seq, 'text', NULL FROM mysql.seq_1_to_100000");
        var (rows, before) = (0, GC.GetAllocatedBytesForCurrentThread());
        while (result.Next())
        {
            rows++;
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, rows);
        Assert.Equal(100_000, rows);
    }

    [Fact]
    public void Abandoned_result_closes_the_session_instead_of_mixing_responses()
    {
        using var session = MySqlServer.GetShared(MySqlFlavor.MariaDb).OpenSession();
        var result = session.Read("SELECT 1");
        Assert.Throws<InvalidOperationException>(() => session.Execute("SELECT 2"));
        result.Dispose();
        Assert.EndsWith("is closed", Assert.Throws<IOException>(() => session.Execute("SELECT 2")).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Blocked_read_ends_by_timeout_or_cancellation(bool useTls)
    {
        var (server, tls) = (MySqlServer.GetShared(MySqlFlavor.MariaDb), useTls ? SourceTls.Require : SourceTls.Off);
        using var holder = server.OpenSession();
        var wait = $"SELECT GET_LOCK('blocked-{useTls}', 3600)";
        holder.Execute(wait);

        using var impatient = server.OpenSession(tls: tls);
        impatient.ReadTimeout = TimeSpan.FromMilliseconds(50);
        Assert.Equal(
            $"127.0.0.1:{server.Port} did not respond within 0.05 s",
            Assert.Throws<IOException>(() => impatient.Execute(wait)).Message
        );

        using var cancellation = new CancellationTokenSource();
        using var cancelled = server.OpenSession(tls: tls, cancellationToken: cancellation.Token);
        cancelled.ReadTimeout = TimeSpan.FromHours(1);
        cancellation.CancelAfter(50);
        Assert.Throws<OperationCanceledException>(() => cancelled.Execute(wait));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Killed_connection_is_a_transient_failure(MySqlFlavor flavor)
    {
        var server = MySqlServer.GetShared(flavor);
        using var session = server.OpenSession();
        server.Query($"KILL {session.ConnectionId}");
        var error = Assert.ThrowsAny<Exception>(() => session.Execute("SELECT SLEEP(3600)"));
        Assert.True(error is IOException or MySqlServerException { IsTransient: true }, error.ToString());
    }

    [Theory]
    [InlineData(MySqlFlavor.MariaDb, "VIA mysql_native_password USING PASSWORD('{0}')", "pä'ss😀")]
    [InlineData(MySqlFlavor.MySql, "WITH mysql_native_password BY '{0}'", "pä'ss😀")]
    [InlineData(MySqlFlavor.MySql, "WITH caching_sha2_password BY '{0}'", "a pässword that is longer than the nonce")]
    [InlineData(MySqlFlavor.MySql, "WITH caching_sha2_password BY '{0}'", "")]
    [InlineData(MySqlFlavor.MySql, "WITH mysql_native_password BY '{0}'", "")]
    public void Password_is_accepted_at_first_and_from_the_cache_and_a_wrong_one_is_denied(
        MySqlFlavor flavor,
        string clause,
        string password
    )
    {
        var server = MySqlServer.GetShared(flavor);
        foreach (var tls in new[] { SourceTls.Off, SourceTls.Require })
        {
            var user = $"ü{Guid.NewGuid():N}"[..20];
            server.Query($"SET sql_log_bin=0; CREATE USER '{user}' IDENTIFIED {string.Format(clause, password.Replace("'", "''"))}");
            for (var attempt = 0; attempt < 2; attempt++)
            {
                var error = Assert.Throws<MySqlServerException>(() => server.OpenSession(user, "wrong-secret", tls));
                Assert.Equal((1045, false), (error.Code, error.IsTransient));
                Assert.DoesNotContain("wrong-secret", error.ToString());
                using var session = server.OpenSession(user, password, tls);
                Assert.Equal($"{user}@%", session.QueryValue("SELECT CURRENT_USER()"));
            }
        }
    }

    [Fact]
    public void Unsupported_plugin_is_named()
    {
        var server = MySqlServer.GetShared(MySqlFlavor.MySql);
        server.Query("SET sql_log_bin=0; CREATE USER old_sha IDENTIFIED WITH sha256_password BY 'x'");
        Assert.Contains("plug-in sha256_password", Assert.Throws<MySqlSetupException>(() => server.OpenSession("old_sha", "x")).Message);
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public void Tls_modes_encrypt_and_verify_the_CA(MySqlFlavor flavor)
    {
        var server = MySqlServer.GetShared(flavor);
        var otherCa = server.CaFile + ".other";
        File.WriteAllText(otherCa, new TestCertificateAuthority("other").Pem);
        foreach (var tls in Enum.GetValues<SourceTls>())
        {
            using var session = server.OpenSession(tls: tls, caFile: tls == SourceTls.Require ? null : server.CaFile);
            Assert.Equal(tls == SourceTls.Off, session.Query("SHOW STATUS LIKE 'Ssl_cipher'")[0][1] == "");
        }

        foreach (
            var (tls, caFile) in new[] { (SourceTls.VerifyCa, otherCa), (SourceTls.VerifyFull, otherCa), (SourceTls.VerifyFull, null) }
        )
        {
            var error = Assert.Throws<MySqlSetupException>(() => server.OpenSession(tls: tls, caFile: caFile));
            Assert.Contains("the server's certificate is not signed by a trusted CA; set source.tls.ca", error.Message);
        }

        MySqlSession
            .Open(
                new MySqlSessionOptions
                {
                    Host = "localhost",
                    Port = server.Port,
                    User = MySqlServer.User,
                    Password = MySqlServer.Password,
                    CaFile = server.CaFile,
                    ConnectTimeout = Polling.Limit,
                },
                CancellationToken.None
            )
            .Dispose();
        var missing = Assert.Throws<MySqlSetupException>(() => server.OpenSession(tls: SourceTls.VerifyCa, caFile: otherCa + ".missing"));
        Assert.StartsWith("cannot load source.tls.ca", missing.Message);
    }
}
