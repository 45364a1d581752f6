using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Barnabas.Broker.Http;

/// <summary>
/// Serves the requests of one HTTP connection in order. A slow, idle or invalid client is disconnected, and until then holds at most
/// <see cref="HeadBytesMax"/> bytes and one chunk of a response. Owned by its task.
/// </summary>
/// <param name="socket">The socket, which is closed at the end.</param>
/// <param name="find">Returns the response for a path, or null if the path is unknown.</param>
/// <param name="fault">Logs an exception from generating a response.</param>
/// <param name="stop">Canceled when the server stops.</param>
internal sealed class HttpConnection(
    Socket socket, Func<string, Task<HttpAnswer?>> find, Action<string, Exception> fault, CancellationToken stop)
{
    private const int HeadBytesMax = 8 * 1024, LeftoverBytesMax = 1 << 20;

    /// <summary>Longer than the usual scrape interval of one minute, so that scrapes reuse their connection.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan HeadTimeMax = TimeSpan.FromSeconds(10), SendTimeMax = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LeftoverTimeMax = TimeSpan.FromSeconds(1);

    private readonly byte[] _head = new byte[HeadBytesMax];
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
                while (await ServeAsync().ConfigureAwait(false))
                {
                }

                await DropLeftoverAsync().ConfigureAwait(false);
            }
            catch (Exception ended) when (ended is SocketException or OperationCanceledException or ObjectDisposedException)
            {
                // The client disconnected or timed out, or the server is stopping.
            }
            catch (Exception failure)
            {
                // Closing the connection shows the client that the response is incomplete.
                fault("failed to generate an HTTP response", failure);
            }
        }
    }

    // Returns whether another request may follow.
    private async Task<bool> ServeAsync()
    {
        var length = await ReadHeadAsync().ConfigureAwait(false);
        if (length == 0)
        {
            if (_headBytes == HeadBytesMax)
            {
                return await AnswerAsync(HttpAnswer.Of(431, $"the request headers exceed {HeadBytesMax} bytes"), null).ConfigureAwait(false);
            }

            return false;
        }

        SetResponding(true);
        var request = HttpRequestHead.Parse(_head.AsSpan(0, length));
        _head.AsSpan(length, _headBytes - length).CopyTo(_head);
        _headBytes -= length;
        var answer = request switch
        {
            null => HttpAnswer.Of(400, "invalid HTTP/1 request"),
            { Method: not ("GET" or "HEAD") } => HttpAnswer.Of(405, "only GET and HEAD are supported"),
            _ => await find(request.Path).ConfigureAwait(false) ?? HttpAnswer.Of(404, "not found"),
        };
        var keepsOpen = await AnswerAsync(answer, request).ConfigureAwait(false);
        SetResponding(false);
        return keepsOpen;
    }

    private void SetResponding(bool isResponding)
    {
        Volatile.Write(ref _lastActivity, Stopwatch.GetTimestamp());
        _isResponding = isResponding;
    }

    private async Task<int> ReadHeadAsync()
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
        patience.CancelAfter(_headBytes == 0 ? IdleMax : HeadTimeMax);
        while (true)
        {
            var length = HttpRequestHead.LengthOf(_head.AsSpan(0, _headBytes));
            if (length > 0 || _headBytes == HeadBytesMax)
            {
                return length;
            }

            var isFirst = _headBytes == 0;
            var count = await socket.ReceiveAsync(_head.AsMemory(_headBytes), patience.Token).ConfigureAwait(false);
            if (count == 0)
            {
                return 0;
            }

            _headBytes += count;
            if (isFirst)
            {
                patience.CancelAfter(HeadTimeMax);
            }
        }
    }

    private async Task<bool> AnswerAsync(HttpAnswer answer, HttpRequestHead? request)
    {
        var isChunked = answer.Length < 0 && request is { IsOld: false };
        var head = new StringBuilder();
        head.Append(CultureInfo.InvariantCulture, $"HTTP/1.1 {answer.Status} {ReasonOf(answer.Status)}\r\n");
        head.Append(CultureInfo.InvariantCulture, $"Content-Type: {answer.ContentType}\r\n");
        head.Append(answer.Status == 405 ? "Allow: GET, HEAD\r\n" : "");
        head.Append(isChunked ? "Transfer-Encoding: chunked\r\n" : "");
        head.Append(answer.Length >= 0 ? $"Content-Length: {answer.Length}\r\n" : "");

        // Without a length or chunked encoding, closing the connection marks the end of the body.
        var keepsOpen = request is { KeepsOpen: true } && (isChunked || answer.Length >= 0);
        head.Append(keepsOpen ? "Connection: keep-alive\r\n\r\n" : "Connection: close\r\n\r\n");
        await SendAsync(Encoding.ASCII.GetBytes(head.ToString())).ConfigureAwait(false);
        if (request?.Method != "HEAD")
        {
            await SendBodyAsync(answer, isChunked).ConfigureAwait(false);
        }

        if (!keepsOpen)
        {
            socket.Shutdown(SocketShutdown.Send);
        }

        return keepsOpen;
    }

    private async Task SendBodyAsync(HttpAnswer answer, bool isChunked)
    {
        await foreach (var piece in answer.Body.ConfigureAwait(false))
        {
            if (isChunked && !piece.IsEmpty)
            {
                await SendAsync(Encoding.ASCII.GetBytes($"{piece.Length:x}\r\n")).ConfigureAwait(false);
            }

            await SendAsync(piece).ConfigureAwait(false);
            if (isChunked && !piece.IsEmpty)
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
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
        patience.CancelAfter(SendTimeMax);
        while (!bytes.IsEmpty)
        {
            bytes = bytes[await socket.SendAsync(bytes, patience.Token).ConfigureAwait(false)..];
        }
    }

    // Closing a socket with unread bytes resets the connection, and the client could lose the response.
    private async Task DropLeftoverAsync()
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
        patience.CancelAfter(LeftoverTimeMax);
        for (var left = LeftoverBytesMax; left > 0;)
        {
            var count = await socket.ReceiveAsync(_head, patience.Token).ConfigureAwait(false);
            if (count == 0)
            {
                return;
            }

            left -= count;
        }
    }

    private static string ReasonOf(int status) => status switch
    {
        200 => "OK",
        400 => "Bad Request",
        404 => "Not Found",
        405 => "Method Not Allowed",
        431 => "Request Header Fields Too Large",
        _ => "Service Unavailable",
    };
}
