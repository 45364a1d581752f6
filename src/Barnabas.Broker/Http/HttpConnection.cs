using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Barnabas.Broker.Http;

/// <summary>
/// Serves the requests of one HTTP connection in order. A slow, idle or invalid client is disconnected. A connection buffers at most
/// <see cref="MaxHeadBytes"/> bytes of a request and one chunk of a response. Owned by its task.
/// </summary>
/// <param name="socket">The socket, which is closed at the end.</param>
/// <param name="route">Returns the response for a path, or null if the path is unknown.</param>
/// <param name="onError">Logs an exception from generating a response.</param>
/// <param name="stoppingToken">Canceled when the server stops.</param>
internal sealed class HttpConnection(
    Socket socket,
    Func<string, Task<HttpReply?>> route,
    Action<string, Exception> onError,
    CancellationToken stoppingToken
)
{
    private const int MaxHeadBytes = 8 * 1024,
        MaxDrainBytes = 1 << 20;

    /// <summary>Longer than the usual scrape interval of one minute, so that scrapes reuse their connection.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan HeadTimeout = TimeSpan.FromSeconds(10),
        SendTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly byte[] _head = new byte[MaxHeadBytes];
    private int _headBytes;
    private long _lastActivity = Stopwatch.GetTimestamp();
    private volatile bool _isResponding;

    /// <summary>The timestamp at which the connection was accepted, or a response last began or ended. Any thread reads it.</summary>
    public long LastActivity => Volatile.Read(ref _lastActivity);

    /// <summary>Whether a response is being generated or sent. Any thread may read it.</summary>
    public bool IsResponding => _isResponding;

    /// <summary>Whether <see cref="Abort"/> was called. Only the server's accept task uses it.</summary>
    public bool IsAborted { get; private set; }

    /// <summary>Closes the socket, which ends the task of the connection. Called by the server's accept task.</summary>
    public void Abort()
    {
        IsAborted = true;
        socket.Dispose();
    }

    /// <summary>Serves the client until the connection ends. Never throws.</summary>
    public async Task RunAsync()
    {
        using (socket)
        {
            try
            {
                socket.NoDelay = true;
                while (await ServeAsync().ConfigureAwait(false)) { }

                await DrainAsync().ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is SocketException or OperationCanceledException or ObjectDisposedException)
            {
                // The client disconnected or timed out, or the server is stopping.
            }
            catch (Exception failure)
            {
                // Closing the connection shows the client that the response is incomplete.
                onError("failed to generate an HTTP response", failure);
            }
        }
    }

    // Returns whether another request may follow.
    private async Task<bool> ServeAsync()
    {
        var length = await ReadHeadAsync().ConfigureAwait(false);
        if (length == 0)
        {
            if (_headBytes == MaxHeadBytes)
            {
                return await RespondAsync(HttpReply.FromText(431, $"the request headers exceed {MaxHeadBytes} bytes"), null)
                    .ConfigureAwait(false);
            }

            return false;
        }

        SetResponding(true);
        var request = HttpRequestHead.Parse(_head.AsSpan(0, length));
        _head.AsSpan(length, _headBytes - length).CopyTo(_head);
        _headBytes -= length;
        var response = request switch
        {
            null => HttpReply.FromText(400, "invalid HTTP/1 request"),
            { Method: not ("GET" or "HEAD") } => HttpReply.FromText(405, "only GET and HEAD are supported"),
            _ => await route(request.Path).ConfigureAwait(false) ?? HttpReply.FromText(404, "not found"),
        };
        var keepAlive = await RespondAsync(response, request).ConfigureAwait(false);
        SetResponding(false);
        return keepAlive;
    }

    private void SetResponding(bool isResponding)
    {
        Volatile.Write(ref _lastActivity, Stopwatch.GetTimestamp());
        _isResponding = isResponding;
    }

    private async Task<int> ReadHeadAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        timeout.CancelAfter(_headBytes == 0 ? IdleTimeout : HeadTimeout);
        while (true)
        {
            var length = HttpRequestHead.GetLength(_head.AsSpan(0, _headBytes));
            if (length > 0 || _headBytes == MaxHeadBytes)
            {
                return length;
            }

            var isFirst = _headBytes == 0;
            var count = await socket.ReceiveAsync(_head.AsMemory(_headBytes), timeout.Token).ConfigureAwait(false);
            if (count == 0)
            {
                return 0;
            }

            _headBytes += count;
            if (isFirst)
            {
                timeout.CancelAfter(HeadTimeout);
            }
        }
    }

    private async Task<bool> RespondAsync(HttpReply response, HttpRequestHead? request)
    {
        var isChunked = response.Length < 0 && request is { IsHttp10: false };
        var head = new StringBuilder();
        head.Append(CultureInfo.InvariantCulture, $"HTTP/1.1 {response.Status} {GetReasonPhrase(response.Status)}\r\n");
        head.Append(CultureInfo.InvariantCulture, $"Content-Type: {response.ContentType}\r\n");
        head.Append(response.Status == 405 ? "Allow: GET, HEAD\r\n" : "");
        head.Append(isChunked ? "Transfer-Encoding: chunked\r\n" : "");
        head.Append(response.Length >= 0 ? $"Content-Length: {response.Length}\r\n" : "");

        // Without a length or chunked encoding, closing the connection marks the end of the body.
        var keepAlive = request is { KeepAlive: true } && (isChunked || response.Length >= 0);
        head.Append(keepAlive ? "Connection: keep-alive\r\n\r\n" : "Connection: close\r\n\r\n");
        await SendAsync(Encoding.ASCII.GetBytes(head.ToString())).ConfigureAwait(false);
        if (request?.Method != "HEAD")
        {
            await SendBodyAsync(response, isChunked).ConfigureAwait(false);
        }

        if (!keepAlive)
        {
            socket.Shutdown(SocketShutdown.Send);
        }

        return keepAlive;
    }

    private async Task SendBodyAsync(HttpReply response, bool isChunked)
    {
        await foreach (var chunk in response.Body.ConfigureAwait(false))
        {
            if (isChunked && !chunk.IsEmpty)
            {
                await SendAsync(Encoding.ASCII.GetBytes($"{chunk.Length:x}\r\n")).ConfigureAwait(false);
            }

            await SendAsync(chunk).ConfigureAwait(false);
            if (isChunked && !chunk.IsEmpty)
            {
                await SendAsync("\r\n"u8.ToArray()).ConfigureAwait(false);
            }
        }

        if (isChunked)
        {
            await SendAsync("0\r\n\r\n"u8.ToArray()).ConfigureAwait(false);
        }
    }

    private async Task SendAsync(ReadOnlyMemory<byte> bytes)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        timeout.CancelAfter(SendTimeout);
        while (!bytes.IsEmpty)
        {
            bytes = bytes[await socket.SendAsync(bytes, timeout.Token).ConfigureAwait(false)..];
        }
    }

    // Closing a socket with unread bytes resets the connection, and the client could lose the response.
    private async Task DrainAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        timeout.CancelAfter(DrainTimeout);
        for (var remaining = MaxDrainBytes; remaining > 0; )
        {
            var count = await socket.ReceiveAsync(_head, timeout.Token).ConfigureAwait(false);
            if (count == 0)
            {
                return;
            }

            remaining -= count;
        }
    }

    private static string GetReasonPhrase(int status) =>
        status switch
        {
            200 => "OK",
            400 => "Bad Request",
            404 => "Not Found",
            405 => "Method Not Allowed",
            431 => "Request Header Fields Too Large",
            _ => "Service Unavailable",
        };
}
