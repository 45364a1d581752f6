using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Wire;

public sealed class HandshakeTests
{
    private static readonly byte[] Hello =
    [
        10,
        .. "8.4.2\0"u8,
        1,
        0,
        0,
        0,
        .. "12345678\0"u8,
        0xFF,
        0xFF,
        45,
        2,
        0,
        0xFF,
        0xFF,
        21,
        .. new byte[10],
        .. "123456789012\0x\0"u8,
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void Certificate_for_another_host_passes_only_without_verify_full()
    {
        var (authority, folder) = (new TestCertificateAuthority(), Directory.CreateTempSubdirectory("barnabas-tls-").FullName);
        try
        {
            var certificate = authority.Issue(new TestCertificateOptions { Host = null, Subject = "CN=elsewhere" });
            File.WriteAllText($"{folder}/ca", authority.Pem);
            File.WriteAllText($"{folder}/cert", certificate.ExportCertificatePem());
            File.WriteAllText($"{folder}/key", certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
            using var server = new MySqlServer(MySqlFlavor.MariaDb, $"--ssl-cert={folder}/cert", $"--ssl-key={folder}/key");
            server.OpenSession(tls: SourceTls.VerifyCa, caFile: $"{folder}/ca").Dispose();
            var error = Assert.Throws<MySqlSetupException>(() => server.OpenSession(tls: SourceTls.VerifyFull, caFile: $"{folder}/ca"));
            Assert.Contains("not for 127.0.0.1", error.Message);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Public_key_is_not_fetched_without_permission()
    {
        var server = MySqlServer.GetShared(MySqlFlavor.MySql);
        server.Query("SET sql_log_bin=0; CREATE USER uncached IDENTIFIED BY 'secret'");
        using var client = new TcpClient("127.0.0.1", server.Port);
        var channel = new PacketChannel(client.GetStream());
        var options = new MySqlSessionOptions
        {
            Host = "db",
            Port = 3306,
            User = "uncached",
            Password = "secret",
        };
        var error = Assert.Throws<MySqlSetupException>(() =>
            new PasswordExchange(channel, options, isEncrypted: false, mayFetchKey: false).Run(
                Greeting.Parse(channel.Read().Span),
                [.. BitConverter.GetBytes((uint)Capabilities.Required), 0, 0, 0, 1, 45, .. new byte[23]]
            )
        );
        Assert.Contains("source.allow.public.key.retrieval=true", error.Message);
    }

    [Fact]
    public void Other_service_on_the_port_is_reported() =>
        Assert.Contains(
            "is not a supported MySQL or MariaDB server",
            Assert.IsType<MySqlSetupException>(Connect([.. "SSH-2.0-OpenSSH_9.2\r\n"u8])).Message
        );

    [Fact]
    public void Error_in_place_of_the_greeting_keeps_its_code() =>
        Assert.True(
            Connect(Frame(0, [0xFF, 0x10, 0x04, .. "Too many connections"u8])) is MySqlServerException { Code: 1040, IsTransient: true }
        );

    [Fact]
    public void Packet_before_the_TLS_handshake_is_rejected() =>
        Assert.EndsWith(
            "unencrypted bytes follow the greeting",
            Connect([.. Frame(0, Hello), .. Frame(3, [0, 0, 0])], SourceTls.Require)?.Message
        );

    [Fact]
    public void Request_for_the_password_in_clear_text_is_rejected() =>
        Assert.Contains(
            "unsupported plug-in mysql_clear_password",
            Connect([.. Frame(0, Hello), .. Frame(2, [0xFE, .. "mysql_clear_password\0"u8])])?.Message
        );

    [Fact]
    public void Packet_out_of_sequence_is_rejected() =>
        Assert.EndsWith("packet 7 arrived in place of packet 2", Connect([.. Frame(0, Hello), .. Frame(7, [0, 0, 0])])?.Message);

    [Fact]
    public void Request_for_a_local_file_is_rejected() =>
        Assert.Contains(
            "sent an invalid response",
            Connect([.. Frame(0, Hello), .. Frame(2, [0, 0, 0]), .. Frame(1, [0xFB, .. "file"u8])])?.Message
        );

    [Fact]
    public void Announced_length_allocates_nothing()
    {
        var channel = new PacketChannel(new MemoryStream([0xFF, 0xFF, 0xFF, 0, 1, 2, 3])) { MaxPacketBytes = MySqlSession.MaxPacketBytes };
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<EndOfStreamException>(() => channel.Read());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_responses_cause_only_the_declared_exceptions()
    {
        byte[] end = [0xFE, 0, 0, 0, 0];
        byte[] valid =
        [
            .. Frame(0, Hello),
            .. Frame(2, [0xFE, .. "caching_sha2_password\0"u8, .. new byte[21]]),
            .. Frame(4, [1, 3]),
            .. Frame(5, [0, 0, 0]),
            .. Frame(1, [1]),
            .. Frame(2, [0, 0, 0, 0, 1, 65]),
            .. Frame(3, end),
            .. Frame(4, [1, 49]),
            .. Frame(5, [0xFB]),
            .. Frame(6, end),
        ];
        Assert.Null(Connect(valid));
        var random = new Random(1);
        for (var i = 0; i < valid.Length; i++)
        {
            var mutated = valid.ToArray();
            mutated[i] = (byte)(random.Next(2) == 0 ? random.Next(0xFB, 0x105) : random.Next(256));
            var error = Connect(mutated);
            Assert.True(error is null or IOException or MySqlServerException or MySqlSetupException, $"byte {i}: {error}");
        }
    }

    private static byte[] Frame(byte sequence, byte[] payload) => [(byte)payload.Length, 0, 0, sequence, .. payload];

    /// <summary>Runs a query against a listener that sends fixed bytes, and returns the exception, if any.</summary>
    private static Exception? Connect(byte[] responses, SourceTls tls = SourceTls.Off)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Socket? accepted = null;
        var sender = new Thread(() =>
            Record.Exception(() =>
            {
                accepted = listener.AcceptSocket();
                accepted.Send(responses);
                accepted.Shutdown(SocketShutdown.Send);
            })
        );
        sender.Start();
        var error = Record.Exception(() =>
        {
            using var session = TestSessions.Open(((IPEndPoint)listener.LocalEndpoint).Port, tls: tls);
            session.Query("SELECT 1");
        });
        sender.Join();
        accepted?.Dispose();
        return error;
    }
}
