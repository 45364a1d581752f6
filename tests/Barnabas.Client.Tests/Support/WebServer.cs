using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Client.Tests.Support;

/// <summary>An HTTP request that a <see cref="WebServer"/> has received. Immutable.</summary>
internal sealed record WebRequestSeen(Dictionary<string, string> Headers, string Body, string? ClientCertificate);

/// <summary>An HTTP or HTTPS server on loopback that records its requests, and responds with JSON. Owned by its test.</summary>
internal sealed class WebServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2? _certificate;

    public WebServer(Func<WebRequestSeen, (int Status, string Body)> respond, X509Certificate2? certificate = null)
    {
        (Respond, _certificate) = (respond, certificate);
        _listener.Start();
        _ = Task.Run(AcceptAsync);
    }

    public string Url => $"{(_certificate is null ? "http" : "https")}://{_listener.LocalEndpoint}";

    public Func<WebRequestSeen, (int Status, string Body)> Respond { get; set; }

    public ConcurrentQueue<WebRequestSeen> Requests { get; } = new();

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptTcpClientAsync());
            }
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test has ended.
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using var connection = client;
        try
        {
            await using var stream = _certificate is null ? client.GetStream() : (Stream)new SslStream(client.GetStream());
            if (stream is SslStream tls)
            {
                await tls.AuthenticateAsServerAsync(
                    new SslServerAuthenticationOptions
                    {
                        ServerCertificate = _certificate,
                        ClientCertificateRequired = true,
                        RemoteCertificateValidationCallback = (_, _, _, errors) => errors != SslPolicyErrors.RemoteCertificateNameMismatch,
                    }
                );
            }

            var request = await ReadAsync(stream);
            Requests.Enqueue(request);
            var (status, body) = Respond(request);
            var head = $"HTTP/1.1 {status} Status\r\nContent-Type: application/json\r\nContent-Length: {body.Length}\r\nConnection: close";
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"{head}\r\n\r\n{body}"));
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
            // The client has rejected the certificate, or has stopped waiting.
        }
    }

    private static async Task<WebRequestSeen> ReadAsync(Stream stream)
    {
        using var reader = new StreamReader(stream, Encoding.Latin1, leaveOpen: true);
        _ = await reader.ReadLineAsync() ?? throw new EndOfStreamException();
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        while ((await reader.ReadLineAsync())?.Split(':', 2) is [var name, var value])
        {
            headers[name] = value.Trim();
        }

        var body = new char[int.Parse(headers.GetValueOrDefault("Content-Length", "0"))];
        if (body.Length > 0)
        {
            await reader.ReadBlockAsync(body);
        }

        return new(headers, new string(body), (stream as SslStream)?.RemoteCertificate?.Subject);
    }
}
