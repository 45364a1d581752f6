using System.Text;
using Barnabas.Broker.Security.Tls;
using Barnabas.Protocol.Certificates;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// Fuzzes TLS handshakes, from the ClientHello to the certificates. Both sides must finish, and neither may get a wrong identity.
/// </summary>
[Trait("Category", "Slow")]
public sealed class HostileHandshakeTests
{
    [Theory]
    [InlineData("TLSv1.2", true)]
    [InlineData("TLSv1.2", false)]
    [InlineData("TLSv1.3", true)]
    [InlineData("TLSv1.3", false)]
    public void Mutated_handshake_never_yields_a_wrong_identity(string version, bool isClientSpoiled)
    {
        var hostile = new Hostile();
        var authority = new TestAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"), ("ssl.enabled.protocols", version));
        var own = CertificateStore.Read(Encoding.UTF8.GetBytes(authority.Store(new TestCertificate { Subject = "CN=alice" })), null);
        var trusted = CertificateStore.Read(Encoding.UTF8.GetBytes(authority.Pem), null);
        using var links = TlsContext.ForClient(new TlsSettings(null, null, version, ""), own, trusted);
        var outcomes = new Dictionary<(TlsStep Client, TlsStep Server), int>();
        List<byte[]> seen = [[0x16, 3, 1]];
        for (var round = 0; round < Hostile.Rounds(400); round++)
        {
            // Each side sends two or three flights.
            var untilSpoiled = round == 0 ? int.MaxValue : hostile.Random.Next(3);
            var (toServer, toClient) = (new Queue<byte>(), new Queue<byte>());
            var client = new TlsSession(links, new MemorySocket(toClient, toServer, isClientSpoiled ? Spoil : null), "localhost");
            var server = new TlsSession(files.Source.Context, new MemorySocket(toServer, toClient, isClientSpoiled ? null : Spoil), null);
            var (clients, servers) = (TlsStep.Waits, TlsStep.Waits);
            for (var turns = 0; turns < 10; turns++)
            {
                clients = clients == TlsStep.Waits ? client.Handshake() : clients;
                servers = servers == TlsStep.Waits ? server.Handshake() : servers;
            }

            Assert.True(round > 0 || (clients, servers) == (TlsStep.Done, TlsStep.Done), $"{client.Fault} {server.Fault}");
            Assert.True(servers != TlsStep.Done || files.Listener.PrincipalOf(SubjectName.Of(server.PeerCertificate()!)).Name == "CN=alice");
            Assert.True(clients != TlsStep.Done || SubjectName.Of(client.PeerCertificate()!) == "CN=node");
            outcomes[(clients, servers)] = outcomes.GetValueOrDefault((clients, servers)) + 1;
            client.Close(saysGoodbye: false);
            server.Close(saysGoodbye: false);

            byte[] Spoil(byte[] flight)
            {
                seen.Add(flight);
                return untilSpoiled-- == 0 ? hostile.Spoil(flight, hostile.One(seen)) : flight;
            }
        }

        // At least one side detects many of the mutations.
        var failed = outcomes.Where(outcome => outcome.Key.Client == TlsStep.Failed || outcome.Key.Server == TlsStep.Failed).Sum(outcome => outcome.Value);
        Assert.True(failed > Hostile.Rounds(400) / 4, string.Join(", ", outcomes));
    }
}
