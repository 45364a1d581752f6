using System.Text;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Tls;
using Barnabas.Protocol.Certificates;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// A resumed session skips certificate validation, although the certificate may no longer be valid. Session resumption is therefore
/// disabled.
/// </summary>
public sealed class TlsResumptionTests
{
    private const int Handshake = 22,
        SessionIdAt = 43,
        Ticket = 4;

    [Theory]
    [InlineData("TLSv1.2")]
    [InlineData("TLSv1.3")]
    public void Clients_with_certificates_get_no_session_ID_or_ticket(string version)
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"), ("ssl.enabled.protocols", version));
        var (keystore, trusted) = (
            CertificateStore.Read(Encoding.UTF8.GetBytes(authority.IssueKeystore()), null),
            CertificateStore.Read(Encoding.UTF8.GetBytes(authority.Pem), null)
        );
        using var clientContext = TlsContext.ForClient(new TlsSettings(null, null, version, ""), keystore, trusted);
        var (toServer, toClient, sent) = (new Queue<byte>(), new Queue<byte>(), new List<byte>());
        var client = new TlsSession(clientContext, new MemorySocket(toClient, toServer, null), "localhost");
        var server = new TlsSession(files.Source.Context, new MemorySocket(toServer, toClient, bytes =>
            {
                sent.AddRange(bytes);
                return bytes;
            }), null);
        for (var turns = 0; client.Handshake() != TlsStep.Done; turns++)
        {
            Assert.True(turns < 10 && server.Handshake() != TlsStep.Failed, server.FailureReason);
        }

        // In TLS 1.3, anything that the server sends from here on would be an encrypted session ticket.
        var sentDuringHandshake = sent.Count;
        Assert.Equal(TlsStep.Done, server.Handshake());
        Assert.True(
            version != "TLSv1.3" || sent.Count == sentDuringHandshake,
            $"{sent.Count - sentDuringHandshake} bytes after the handshake"
        );
        if (version == "TLSv1.2")
        {
            Assert.Equal(0, sent[SessionIdAt]);
            for (var at = 0; at < sent.Count; at += 5 + (sent[at + 3] * 256) + sent[at + 4])
            {
                Assert.False(sent[at] == Handshake && sent[at + 5] == Ticket, "the server sent a session ticket");
            }
        }

        client.Close(sendCloseNotify: false);
        server.Close(sendCloseNotify: false);
    }
}
