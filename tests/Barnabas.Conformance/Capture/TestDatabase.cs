using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Capture;

/// <summary>A private server of any supported kind, with the empty database or schema <c>shop</c>. Any thread may query it.</summary>
internal sealed class TestDatabase : IDisposable
{
    public const string MariaDb = "mariadb",
        MySql = "mysql",
        PostgreSql = "postgresql";

    private readonly MySqlServer? _mySql;
    private readonly PostgreSqlServer? _postgreSql;

    public TestDatabase(string kind)
    {
        if (kind == PostgreSql)
        {
            _postgreSql = new PostgreSqlServer("wal_level=logical");
        }
        else
        {
            _mySql = new MySqlServer(kind == MariaDb ? MySqlFlavor.MariaDb : MySqlFlavor.MySql);
        }

        Query("CREATE SCHEMA shop");
    }

    public bool IsPostgreSql => _postgreSql is not null;

    /// <summary>The lines of a capture's file that select this server.</summary>
    public string[] Settings =>
        _mySql is not null
            ? [$"source={_mySql.Url}", $"source.password={MySqlServer.Password}", $"source.tls.ca={_mySql.CaFile}"]
            :
            [
                $"source=postgresql://{PostgreSqlServer.User}@127.0.0.1:{_postgreSql!.Port}/postgres",
                $"source.password={PostgreSqlServer.Password}",
            ];

    /// <summary>Runs statements, and returns the rows of the result, with a <c>|</c> between columns.</summary>
    /// <exception cref="InvalidOperationException">A statement failed, or the server is down.</exception>
    public string[] Query(string sql) => _mySql?.Query(sql) ?? _postgreSql!.Query(sql);

    /// <summary>Ends the server without a shutdown, and waits until it has recovered.</summary>
    public void Crash()
    {
        _postgreSql?.Restart();
        _mySql?.Kill();
        _mySql?.Start();
    }

    /// <summary>Suspends the server for a while. Its connections stay open.</summary>
    public void Freeze(TimeSpan duration)
    {
        // A session can end before the signal, so the exit code of kill is ignored.
        var sessions = _postgreSql?.Query("SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND datname IS NOT NULL") ?? [];
        Signal("STOP");
        _mySql?.Freeze();
        Thread.Sleep(duration);
        _mySql?.Thaw();
        Signal("CONT");

        void Signal(string name) => Command.Run("sh", ["-c", $"for id; do kill -{name} $id; done", "sh", .. sessions]);
    }

    public void Dispose()
    {
        _mySql?.Dispose();
        _postgreSql?.Dispose();
    }
}
