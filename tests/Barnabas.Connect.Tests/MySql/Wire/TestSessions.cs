using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Wire;

/// <summary>Opens sessions to test servers, with timeouts that a stalled host cannot reach. Stateless.</summary>
internal static class TestSessions
{
    public static MySqlSession OpenSession(
        this MySqlServer server,
        string user = MySqlServer.User,
        string password = MySqlServer.Password,
        SourceTls tls = SourceTls.Off,
        string? caFile = null,
        CancellationToken cancellationToken = default
    ) => Open(server.Port, user, password, tls, caFile, cancellationToken);

    public static MySqlSession Open(
        int port,
        string user = MySqlServer.User,
        string password = MySqlServer.Password,
        SourceTls tls = SourceTls.Off,
        string? caFile = null,
        CancellationToken cancellationToken = default
    ) =>
        MySqlSession.Open(
            new MySqlSessionOptions
            {
                Host = "127.0.0.1",
                Port = port,
                User = user,
                Password = password,
                Tls = tls,
                CaFile = caFile,
                ConnectTimeout = Polling.Limit,
                ReadTimeout = Polling.Limit,
            },
            cancellationToken
        );
}
