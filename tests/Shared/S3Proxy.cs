using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Messages;

namespace Barnabas.Shared;

/// <summary>An HTTP request as it was sent. Owned by its connection.</summary>
internal sealed record S3Request(string Head, byte[] Body)
{
    public const int BlockBytes = 64 << 10;

    /// <summary>Returns whether the request has this method, and a URL that contains the text.</summary>
    public bool Is(string method, string text = "") => Head.Split(' ') is var words && words[0] == method && words[1].Contains(text);

    /// <summary>Sends the request to <see cref="S3Server"/>, and returns the bytes of the response.</summary>
    public byte[] Forward()
    {
        using var server = new TcpClient("127.0.0.1", S3Server.Port);
        using var response = new BufferedStream(server.GetStream());
        server
            .GetStream()
            .Write([.. Encoding.ASCII.GetBytes(Head.Replace("Expect: 100-continue\r\n", "")[..^2] + "Connection: close\r\n\r\n"), .. Body]);
        // SeaweedFS sometimes leaves the connection open, so only the response shows where it ends.
        var head = ReadThrough(response, "\r\n\r\n");
        var body =
            Is("HEAD") ? []
            : head.Contains("Transfer-Encoding: chunked") ? Encoding.Latin1.GetBytes(ReadThrough(response, "\r\n0\r\n\r\n"))
            : ReadBody(response, head);
        return [.. Encoding.Latin1.GetBytes(head), .. body];
    }

    public static S3Request Read(Stream stream, Action? onBlock)
    {
        var head = ReadThrough(stream, "\r\n\r\n");
        if (head.Contains("100-continue"))
        {
            stream.Write("HTTP/1.1 100 Continue\r\n\r\n"u8);
        }

        return new(head, ReadBody(stream, head, onBlock));
    }

    private static string ReadThrough(Stream stream, string end)
    {
        var text = new StringBuilder();
        while (text.Length < end.Length || text.ToString(text.Length - end.Length, end.Length) != end)
        {
            text.Append(stream.ReadByte() is >= 0 and var next ? (char)next : throw new EndOfStreamException());
        }

        return text.ToString();
    }

    private static byte[] ReadBody(Stream stream, string head, Action? onBlock = null)
    {
        var body = new byte[head.Split("Content-Length: ") is [_, var rest] ? int.Parse(rest.Split('\r')[0]) : 0];
        for (var position = 0; position < body.Length; position += BlockBytes)
        {
            stream.ReadExactly(body, position, Math.Min(BlockBytes, body.Length - position));
            onBlock?.Invoke();
        }

        return body;
    }
}

/// <summary>Records the requests to <see cref="S3Server"/>, and lets a test alter them and their responses. Thread-safe.</summary>
internal sealed class S3Proxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2? _certificate;

    /// <summary>Starts the proxy, which uses TLS if it has a certificate.</summary>
    public S3Proxy(X509Certificate2? certificate = null)
    {
        _ = S3Server.Port;
        _certificate = certificate;
        _listener.Server.ReceiveBufferSize = 4 * S3Request.BlockBytes;
        _listener.Start();
        Endpoint = $"{(certificate is null ? "http://127.0.0.1" : "https://localhost")}:{((IPEndPoint)_listener.LocalEndpoint).Port}";
        _ = AcceptAsync();
    }

    public string Endpoint { get; }

    public ConcurrentQueue<S3Request> Requests { get; } = [];

    /// <summary>Returns the response, or null for that of the server. After an incomplete response, the connection hangs.</summary>
    public Func<S3Request, byte[]?>? Respond { get; set; }

    /// <summary>Runs after each 64 KiB in either direction, to limit the bandwidth.</summary>
    public Action? OnBlock { get; set; }

    public static byte[] CreateResponse(int status, string body, string headers = "") =>
        Encoding.ASCII.GetBytes($"HTTP/1.1 {status} Status\r\nConnection: close\r\n{headers}Content-Length: {body.Length}\r\n\r\n{body}");

    public void Dispose() => _listener.Dispose();

    // Disposing the listener ends this task.
    private async Task AcceptAsync()
    {
        while (true)
        {
            var socket = await _listener.AcceptSocketAsync().ConfigureAwait(false);
            new Thread(() => Serve(socket)) { IsBackground = true }.Start();
        }
    }

    private void Serve(Socket socket)
    {
        var plain = new NetworkStream(socket, ownsSocket: true);
        using Stream stream = _certificate is null ? plain : new SslStream(plain);
        try
        {
            (stream as SslStream)?.AuthenticateAsServer(_certificate!);
            var request = S3Request.Read(stream, OnBlock);
            Requests.Enqueue(request);
            foreach (var block in (Respond?.Invoke(request) ?? request.Forward()).Chunk(S3Request.BlockBytes))
            {
                stream.Write(block);
                OnBlock?.Invoke();
            }

            stream.CopyTo(Stream.Null);
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException)
        {
            // The client has given up, or the test drops the connection.
        }
    }
}
