using System.Security.Authentication;
using System.Security.Cryptography;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Sources;
using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql.Connections;

/// <summary>One server, the settings for connections to it, and the meaning of their failures. Immutable.</summary>
internal sealed class Endpoint(SourceSettings source, SourceHost host, string application)
{
    /// <summary>How long a statement waits for a lock. It is short, because the application's statements queue after it.</summary>
    public static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a silent server is waited for.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    // These settings fix the text of values, whatever the defaults of the server, the database and the role are.
    // With row_security=off, a query that a policy would filter fails instead.
    private const string SessionOptions =
        "-c DateStyle=ISO,YMD -c IntervalStyle=iso_8601 -c bytea_output=hex -c extra_float_digits=3 "
        + "-c search_path=pg_catalog -c quote_all_identifiers=off -c standard_conforming_strings=on -c row_security=off "
        + "-c statement_timeout=0 -c idle_in_transaction_session_timeout=0 -c default_transaction_read_only=off "
        + @"-c default_transaction_isolation=read\ committed -c jit=off";

    /// <summary>Returns a connection string, which contains the password.</summary>
    public string GetConnectionString(TimeSpan lockTimeout) =>
        new NpgsqlConnectionStringBuilder
        {
            Host = host.Host,
            Port = host.Port,
            Username = source.User,
            Password = source.Password,
            Database = source.Database,
            ApplicationName = application,
            SslMode = host.Tls switch
            {
                SourceTls.Off => SslMode.Disable,
                SourceTls.Require => SslMode.Require,
                SourceTls.VerifyCa => SslMode.VerifyCA,
                _ => SslMode.VerifyFull,
            },
            RootCertificate = host.Tls is SourceTls.VerifyCa or SourceTls.VerifyFull ? source.CaFile : null,
            GssEncryptionMode = GssEncryptionMode.Disable,
            Pooling = false,
            Enlist = false,
            TcpKeepAlive = true,
            CommandTimeout = (int)(ResponseTimeout + lockTimeout).TotalSeconds,
            ReadBufferSize = 64 * 1024,
            ClientEncoding = "UTF8",
            Timezone = "UTC",
            Options = $"{SessionOptions} -c lock_timeout={(long)lockTimeout.TotalMilliseconds}",

            // All values are read as text. A replication connection accepts this setting only in the connection string.
            ["Server Compatibility Mode"] = "NoTypeLoading",
        }.ConnectionString;

    /// <summary>Returns the exception that makes the pipeline retry or stop, or null if the failure is not the server's.</summary>
    public Exception? Translate(Exception failure, bool isConnecting) =>
        failure switch
        {
            PostgresException error when IsTransient(error.SqlState) => new SourceUnavailableException(Describe(error), error),
            PostgresException error => new ConnectException(Describe(error) + GetRemedy(error.SqlState), error),
            NpgsqlException { InnerException: AuthenticationException or CryptographicException or FileNotFoundException } =>
                new ConnectException(
                    $"The TLS handshake with PostgreSQL at {host} failed: {failure.InnerException.Message.TrimEnd('.')}. "
                        + "Check source.tls.ca and the host names in the server's certificate.",
                    failure
                ),
            NpgsqlException { InnerException: null } when isConnecting => new ConnectException(
                $"Cannot connect to PostgreSQL at {host}: {failure.Message.TrimEnd('.')}. Check source.tls and source.password.",
                failure
            ),

            // Npgsql describes the regular end of a replication stream as its own bug.
            NpgsqlException when failure.Message.Contains("CommandComplete", StringComparison.Ordinal) => new SourceUnavailableException(
                $"PostgreSQL at {host} ended the stream, as it does when it shuts down.",
                failure
            ),
            NpgsqlException or IOException or TimeoutException or System.Net.Sockets.SocketException => new SourceUnavailableException(
                $"The connection to PostgreSQL at {host} failed: {failure.GetBaseException().Message.TrimEnd('.')}.",
                failure
            ),
            _ => null,
        };

    public override string ToString() => host.ToString();

    /// <summary>Connection failures, deadlocks, exhausted resources, shutdowns, and objects that are locked or in use.</summary>
    private static bool IsTransient(string state) =>
        state[..2] is "08" or "40" or "53" or "57" || state is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.ObjectInUse;

    private static string GetRemedy(string state) =>
        state switch
        {
            PostgresErrorCodes.InvalidPassword => " Check the user in source, and source.password.",
            PostgresErrorCodes.InvalidAuthorizationSpecification => " Check the user in source, source.tls and the server's pg_hba.conf.",
            PostgresErrorCodes.InvalidCatalogName => " Check the database in source.",
            PostgresErrorCodes.CharacterNotInRepertoire or PostgresErrorCodes.UntranslatableCharacter =>
                " A stored value cannot be converted to UTF-8. Correct the value, "
                    + "and then run 'barnabas capture reset FILE --to snapshot'.",
            _ => " Run 'barnabas capture check FILE'.",
        };

    private string Describe(PostgresException error) =>
        $"PostgreSQL at {host} reported error {error.SqlState}: {error.MessageText}{(error.Where is null ? "" : $" ({error.Where})")}.";
}
