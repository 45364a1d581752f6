using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Fetches documents from a local server that sends one scripted response.</summary>
public sealed class WebDocumentTests : IDisposable
{
    private readonly TcpListener _server = new(IPAddress.Loopback, 0),
        _elsewhere = new(IPAddress.Loopback, 0);

    public WebDocumentTests()
    {
        _server.Start();
        _elsewhere.Start();
    }

    [Fact]
    public async Task Fetch_returns_the_response_body() => Assert.Equal(("keys", null), await Fetch("200 OK", "Content-Length: 4", "keys"));

    /// <summary>Following a redirect would let whichever server responds choose where the broker connects.</summary>
    [Fact]
    public async Task Redirects_are_not_followed()
    {
        var (document, error) = await Fetch("302 Found", $"Location: http://{_elsewhere.LocalEndpoint}/keys\r\nContent-Length: 0", "");
        Assert.Null(document);
        Assert.EndsWith("returned HTTP 302", error);
        Assert.False(_elsewhere.Pending());
    }

    [Fact]
    public async Task Document_over_one_mebibyte_is_rejected()
    {
        var (document, error) = await Fetch("200 OK", "Connection: close", new string('x', (1 << 20) + 1));
        Assert.Null(document);
        Assert.NotNull(error);
    }

    /// <summary>Internal identity providers use certificates from a private CA.</summary>
    [Fact]
    public async Task Server_certificate_must_be_issued_by_the_configured_CA()
    {
        using var folder = new TempFolder();
        var (authority, other) = (new TestCertificateAuthority(), new TestCertificateAuthority("other"));
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        var request = new WebDocumentRequest(new Uri($"https://{_server.LocalEndpoint}/keys"))
        {
            TrustedCas = new TruststoreFile(folder.At("authority.pem"), null),
        };
        Assert.Equal(("keys", null), await Fetch("200 OK", "Content-Length: 4", "keys", request, authority.Issue()));
        var (document, error) = await Fetch("200 OK", "Content-Length: 4", "keys", request, other.Issue());
        Assert.Null(document);
        Assert.Contains("certificate", error);
        File.WriteAllText(folder.At("authority.pem"), "nothing");
        var done = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        WebDocument.Fetch(request, (_, error) => done.SetResult(error));
        Assert.Contains("authority.pem", await done.Task.WaitAsync(Polling.Limit));
    }

    [Theory]
    [InlineData("intermediate", true), InlineData("server", true), InlineData("sibling", false), InlineData("same name", false)]
    [InlineData("expired", false), InlineData("other host", false), InlineData("client only", false)]
    public async Task Any_certificate_of_the_truststore_anchors_a_chain_that_is_otherwise_valid(string kind, bool isAccepted)
    {
        using var folder = new TempFolder();
        var root = new TestCertificateAuthority("root");
        var intermediate = new TestCertificateAuthority("intermediate", root);
        var certificate = kind switch
        {
            "sibling" => new TestCertificateAuthority("sibling", root).Issue(),
            "same name" => new TestCertificateAuthority("intermediate", root).Issue(),
            "expired" => intermediate.Issue(new TestCertificateOptions { Validity = TimeSpan.FromDays(-1) }),
            "other host" => intermediate.Issue(new TestCertificateOptions { Host = null }),
            "client only" => intermediate.Issue(new TestCertificateOptions { Usages = ["1.3.6.1.5.5.7.3.2"] }),
            _ => intermediate.Issue(),
        };
        File.WriteAllText(folder.At("trusted.pem"), kind == "server" ? certificate.ExportCertificatePem() : intermediate.Pem);
        var request = new WebDocumentRequest(new Uri($"https://{_server.LocalEndpoint}/keys"))
        {
            TrustedCas = new TruststoreFile(folder.At("trusted.pem"), null),
        };
        var (document, error) = await Fetch("200 OK", "Content-Length: 4", "keys", request, certificate);
        Assert.True(isAccepted ? document == "keys" : error?.Contains("certificate") == true, error);
    }

    /// <summary>Only the OAuth error code of a response is quoted.</summary>
    [Theory]
    [
        InlineData("""{"error":"invalid_client","error_description":"x"}""", "returned HTTP 401: invalid_client"),
        InlineData("""{"error":"a\nb"}""", "returned HTTP 401")
    ]
    [InlineData("<html>", "returned HTTP 401")]
    public async Task Error_includes_only_a_valid_OAuth_error_code(string body, string end) =>
        Assert.EndsWith(end, (await Fetch("401 Unauthorized", $"Content-Length: {body.Length}", body)).Error);

    public void Dispose()
    {
        _server.Dispose();
        _elsewhere.Dispose();
    }

    private async Task<(string? Document, string? Error)> Fetch(
        string status,
        string headers,
        string body,
        WebDocumentRequest? customRequest = null,
        X509Certificate2? certificate = null
    )
    {
        var fetched = new TaskCompletionSource<(string?, string?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        WebDocument.Fetch(customRequest ?? new WebDocumentRequest(new Uri($"http://{_server.LocalEndpoint}/keys")), (bytes, error) =>
            fetched.SetResult((bytes is null ? null : Encoding.ASCII.GetString(bytes), error))
        );
        using var connection = await _server.AcceptTcpClientAsync();
        await using Stream stream = certificate is null ? connection.GetStream() : new SslStream(connection.GetStream());
        var request = new byte[4096];
        try
        {
            if (stream is SslStream secure)
            {
                await secure.AuthenticateAsServerAsync(certificate!);
            }

            for (var (length, read) = (0, 1); read > 0 && !request.AsSpan(0, length).EndsWith("\r\n\r\n"u8); length += read)
            {
                read = await stream.ReadAsync(request.AsMemory(length));
            }

            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\n{headers}\r\n\r\n{body}"));
        }
        catch (Exception exception) when (exception is IOException or AuthenticationException)
        {
            // The client closed the connection early.
        }

        connection.Close();
        return await fetched.Task.WaitAsync(TimeSpan.FromSeconds(60));
    }
}
