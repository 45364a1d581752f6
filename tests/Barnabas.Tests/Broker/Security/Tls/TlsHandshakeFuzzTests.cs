using System.Text;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Tls;
using Barnabas.Protocol.Certificates;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// Fuzzes TLS handshakes, from the ClientHello to the certificates. Both sides must finish, and neither may get a wrong identity.
/// </summary>
[Trait("Category", "Slow")]
public sealed class TlsHandshakeFuzzTests
{
    [Theory]
    [InlineData("TLSv1.2", true)]
    [InlineData("TLSv1.2", false)]
    [InlineData("TLSv1.3", true)]
    [InlineData("TLSv1.3", false)]
    public void Mutated_handshake_never_yields_a_wrong_identity(string version, bool mutatesClient)
    {
        var fuzzer = new InputFuzzer();
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"), ("ssl.enabled.protocols", version));
        var keystore = CertificateStore.Read(
            Encoding.UTF8.GetBytes(authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=alice" })),
            null
        );
        var trusted = CertificateStore.Read(Encoding.UTF8.GetBytes(authority.Pem), null);
        using var clientContext = TlsContext.ForClient(new TlsSettings(null, null, version, ""), keystore, trusted);
        var outcomes = new Dictionary<(TlsStep Client, TlsStep Server), int>();
        List<byte[]> seen =
        [
            [0x16, 3, 1],
        ];
        for (var round = 0; round < InputFuzzer.Rounds(400); round++)
        {
            // Each side sends two or three flights.
            var flightsUntilMutation = round == 0 ? int.MaxValue : fuzzer.Random.Next(3);
            var (toServer, toClient) = (new Queue<byte>(), new Queue<byte>());
            var client = new TlsSession(clientContext, new MemorySocket(toClient, toServer, mutatesClient ? Mutate : null), "localhost");
            var server = new TlsSession(files.Source.Context, new MemorySocket(toServer, toClient, mutatesClient ? null : Mutate), null);
            var (clientStep, serverStep) = (TlsStep.Pending, TlsStep.Pending);
            for (var turns = 0; turns < 10; turns++)
            {
                clientStep = clientStep == TlsStep.Pending ? client.Handshake() : clientStep;
                serverStep = serverStep == TlsStep.Pending ? server.Handshake() : serverStep;
            }

            Assert.True(
                round > 0 || (clientStep, serverStep) == (TlsStep.Done, TlsStep.Done),
                $"{client.FailureReason} {server.FailureReason}"
            );
            Assert.True(
                serverStep != TlsStep.Done
                    || files.Listener.GetPrincipal(SubjectName.FromCertificate(server.PeerCertificate()!)).Name == "CN=alice"
            );
            Assert.True(clientStep != TlsStep.Done || SubjectName.FromCertificate(client.PeerCertificate()!) == "CN=node");
            outcomes[(clientStep, serverStep)] = outcomes.GetValueOrDefault((clientStep, serverStep)) + 1;
            client.Close(sendCloseNotify: false);
            server.Close(sendCloseNotify: false);

            byte[] Mutate(byte[] flight)
            {
                seen.Add(flight);
                return flightsUntilMutation-- == 0 ? fuzzer.Mutate(flight, fuzzer.Pick(seen)) : flight;
            }
        }

        // At least one side detects many of the mutations.
        var failed = outcomes
            .Where(outcome => outcome.Key.Client == TlsStep.Failed || outcome.Key.Server == TlsStep.Failed)
            .Sum(outcome => outcome.Value);
        Assert.True(failed > InputFuzzer.Rounds(400) / 4, string.Join(", ", outcomes));
    }
}
