using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>Opens sessions to one host, and converts their failures into the two kinds that the pipeline handles. Immutable.</summary>
internal sealed class ServerConnector(SourceSettings settings, SourceHost host)
{
    /// <summary>How long the server waits for an idle or slow session. This limits how long a dead capture's view blocks DDL.</summary>
    public const int IdleTimeoutSeconds = 600;

    public SourceHost Host { get; } = host;

    /// <summary>Opens a session that does not depend on the server's defaults. Cancellation closes it, also later.</summary>
    public MySqlSession Open(CancellationToken cancellationToken)
    {
        var options = new MySqlSessionOptions
        {
            Host = Host.Host,
            Port = Host.Port,
            Tls = Host.Tls,
            User = settings.User,
            Password = settings.Password,
            CaFile = settings.CaFile,
            AllowPublicKeyRetrieval = settings.AllowPublicKeyRetrieval,
        };
        var session = MySqlSession.Open(options, cancellationToken);
        try
        {
            if (session.IsMariaDb != (settings.Kind == SourceKind.MariaDb))
            {
                var (product, scheme) = session.IsMariaDb ? ("MariaDB", "mariadb") : ("MySQL", "mysql");
                throw new ConnectException($"{Host} runs {product}; start the value of source with {scheme}://");
            }

            var limits = session.IsMariaDb
                ? "max_statement_time=0, idle_transaction_timeout=0, idle_readonly_transaction_timeout=0"
                : "max_execution_time=0";
            session.Execute(
                "SET SESSION sql_mode='ALLOW_INVALID_DATES', time_zone='+00:00', autocommit=1, completion_type=0, sql_big_selects=1, "
                    + $"sql_select_limit={ulong.MaxValue}, sql_quote_show_create=1, character_set_results=binary, lock_wait_timeout=30, "
                    + $"character_set_client=utf8mb4, collation_connection=utf8mb4_general_ci, wait_timeout={IdleTimeoutSeconds}, "
                    + $"net_write_timeout={IdleTimeoutSeconds}, {limits}"
            );
            return session;
        }
        catch
        {
            session.Dispose();
            throw;
        }
    }

    /// <summary>Returns true for the exceptions that <see cref="Convert"/> accepts.</summary>
    public static bool IsServerFailure(Exception error) =>
        error is IOException or MySqlServerException or MySqlSetupException or BinlogException;

    public Exception Convert(Exception error) =>
        error switch
        {
            IOException => new SourceUnavailableException(error.Message, error),
            MySqlServerException { IsTransient: true } => new SourceUnavailableException($"{Host}: {error.Message}", error),
            MySqlServerException { Code: ErrorCodes.AccessDenied } => new ConnectException(
                $"{Host}: {error.Message}; check the user in source and source.password",
                error
            ),
            MySqlServerException => new ConnectException($"{Host}: {error.Message}; run 'barnabas capture check' for the remedy", error),
            _ => new ConnectException(error.Message, error),
        };

    /// <summary>Runs blocking calls of sessions on a dedicated thread, and converts their failures.</summary>
    public Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(
            () =>
            {
                try
                {
                    return work();
                }
                catch (Exception error) when (IsServerFailure(error))
                {
                    throw Convert(error);
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    /// <summary>Runs blocking calls of an existing session. Cancellation closes the session.</summary>
    public Task<T> RunAsync<T>(MySqlSession session, Func<T> work, CancellationToken cancellationToken) =>
        RunAsync(() =>
        {
            using var registration = cancellationToken.Register(session.Dispose);
            try
            {
                return work();
            }
            catch (IOException) when (cancellationToken.IsCancellationRequested)
            {
                throw new OperationCanceledException(cancellationToken);
            }
        });
}
