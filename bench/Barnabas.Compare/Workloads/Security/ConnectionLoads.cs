using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Compare.Workloads.Security;

/// <summary>Measures what connections cost a broker before they authenticate. Stateless.</summary>
internal static class ConnectionLoads
{
    private const int Connections = 10_000,
        HandshakeClients = 4,
        ProbesPerSecond = 200,
        TimeoutMs = 60_000;

    // A longer phase would outlast the time that a connection has to authenticate.
    private const double MaxPhaseSeconds = 4;

    // With the default backlog of 50, many concurrent connections would wait for a second or more.
    private static readonly BrokerSetup Setup = new("connections")
    {
        Listeners = "SASL:SASL_PLAINTEXT EC:SSL RSA:SSL",
        Settings =
            "socket.listen.backlog.size=4096 listener.name.sasl.sasl.enabled.mechanisms=SCRAM-SHA-512 "
            + @"listener.name.sasl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule\u0020required; "
            + $"listener.name.rsa.ssl.keystore.type=PEM listener.name.rsa.ssl.keystore.location={Certificates.RsaKeyStore}",
    };

    private static readonly byte[] ApiVersionsFrame = [0, 0, 0, 14, 0, 18, 0, 0, 0, 0, 0, 1, 0, 4, .. "test"u8];

    public static Workload[] Workloads { get; } =
    [
        Held("sasl-idle", "10,000 idle SASL connections", "SASL", () => []),
        Held("sasl-partial", "10,000 SASL connections with half a request", "SASL", () => ApiVersionsFrame),
        Held("tls-idle", "10,000 idle TLS connections", "EC", () => []),
        Held("tls-partial", "10,000 TLS connections with half a ClientHello", "EC", CreateClientHello),
        new Scenario("handshake-rsa", "A TLS handshake with RSA-2048, and a request", Setup, contender => Handshake(contender, "RSA")),
        new Scenario("handshake-ec", "A TLS handshake with EC P-256, and a request", Setup, contender => Handshake(contender, "EC")),
    ];

    private static Scenario Held(string name, string title, string listener, Func<byte[]> createMessage) =>
        new(name, title, Setup, contender => Hold(contender, listener, createMessage())) { IsOnePass = true };

    private static (Metric, double)[] Hold(Contender contender, string listener, byte[] message)
    {
        var topic = new TopicSet("probe", Topics: 1, PartitionsPerTopic: 1);
        topic.Create(contender.Port);
        double Probe() =>
            ProduceProbe.MeasureP99(contender.Port, topic, ProbesPerSecond, 1, () =>
                Wait.For(Math.Min(contender.Seconds, MaxPhaseSeconds))
            );
        Socket Open(int _)
        {
            var socket = Connect(contender.Broker.GetPort(listener));
            socket.Send(message.AsSpan(0, message.Length / 2));
            return socket;
        }

        var aloneMs = Probe();
        return Loads.WithClients<Socket, (Metric, double)[]>(contender.Scaled(Connections), Open, sockets =>
            [
                (Metric.P99Before, aloneMs),
                (Metric.P99Meanwhile, Probe()),
                .. contender.MeasureMemory(),
                (Metric.OpenConnections, sockets.Count(socket => !socket.Poll(0, SelectMode.SelectRead))),
            ]
        );
    }

    private static (Metric, double)[] Handshake(Contender contender, string listener)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(Path.Combine(contender.Broker.Folder, Certificates.TrustStore));
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            AllowTlsResume = false,
            CertificateChainPolicy = policy,
        };
        var usage = Loads.Repeat(contender, HandshakeClients, _ =>
        {
            using var stream = new SslStream(new NetworkStream(Connect(contender.Broker.GetPort(listener)), ownsSocket: true));
            stream.AuthenticateAsClient(options);
            stream.Write(ApiVersionsFrame);
            stream.ReadAtLeast(new byte[4096], 1);
            return 1;
        });
        return [(Metric.CpuEach, usage.CpuMicrosecondsEach)];
    }

    private static Socket Connect(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            ReceiveTimeout = TimeoutMs,
        };
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private static byte[] CreateClientHello()
    {
        using var written = new MemoryStream();
        using var stream = new SslStream(written);
        try
        {
            stream.AuthenticateAsClient("broker");
        }
        catch (IOException)
        {
            // The stream ends where the server's response would begin.
        }

        return written.ToArray();
    }
}
