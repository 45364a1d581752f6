using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Http;

/// <summary>
/// A minimal HTTP/1 server for GET and HEAD that runs on the thread pool, with one task per connection. At the connection limit, a new
/// connection replaces the one that has been idle longest, so that health probes always succeed in connecting. One caller creates and
/// disposes it.
/// </summary>
internal sealed class HttpServer : IAsyncDisposable
{
    private const int MaxConnections = 64;

    /// <summary>
    /// The maximum number of aborted connections whose tasks are still running. Such a task runs until its response has been generated.
    /// </summary>
    private const int MaxAborted = 1024;

    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly Socket _socket;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<string, Task<HttpReply?>> _route;
    private readonly Action<string, Exception> _onError;
    private readonly List<(HttpConnection Connection, Task Running)> _connections = [];
    private readonly Task _accepting;

    /// <summary>Binds the address and starts serving.</summary>
    /// <param name="endPoint">The address; port 0 selects a free port.</param>
    /// <param name="route">Returns the response for a path, or null. Called concurrently on any thread.</param>
    /// <param name="onError">Logs an exception from generating a response.</param>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public HttpServer(IPEndPoint endPoint, Func<string, Task<HttpReply?>> route, Action<string, Exception> onError)
    {
        _route = route;
        _onError = onError;
        _socket = ListenSocket.Open(endPoint, MaxConnections);
        EndPoint = new IPEndPoint(endPoint.Address, ((IPEndPoint)_socket.LocalEndPoint!).Port);
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>The bound address, with the actual port.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Frees the port and cancels the responses in progress.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        ListenSocket.Close(_socket);
        await _accepting.ConfigureAwait(false);
        await Task.WhenAll(_connections.Select(entry => entry.Running)).ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var socket = await _socket.AcceptAsync(_stop.Token).ConfigureAwait(false);
                _connections.RemoveAll(entry => entry.Running.IsCompleted);
                if (_connections.Count >= MaxConnections + MaxAborted)
                {
                    socket.Dispose();
                    continue;
                }

                var open = _connections.Select(entry => entry.Connection).Where(connection => !connection.IsAborted).ToList();
                if (open.Count >= MaxConnections)
                {
                    open.MinBy(connection => (connection.IsResponding, connection.LastActivity))!.Abort();
                }

                var accepted = new HttpConnection(socket, _route, _onError, _stop.Token);
                _connections.Add((accepted, Task.Run(accepted.RunAsync)));
            }
            catch (SocketException)
            {
                // The client has already disconnected, or no file descriptor is available. Neither stops the server.
                await Task.Delay(AcceptPause, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }
}
