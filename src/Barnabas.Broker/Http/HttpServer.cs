using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Http;

/// <summary>
/// Serves pages over HTTP/1 to GET and HEAD, beside the loops of the broker. Made and disposed by one caller; each connection is a task of
/// its own. At the connection limit a new connection replaces the one that has been idle longest, so that health probes always get in.
/// </summary>
internal sealed class HttpServer : IAsyncDisposable
{
    private const int ConnectionsMax = 64;

    /// <summary>An aborted connection keeps its task until the page that it requested is complete.</summary>
    private const int MaxAborted = 1024;

    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly Socket _socket;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<string, Task<HttpAnswer?>> _find;
    private readonly Action<string, Exception> _fault;
    private readonly List<(HttpConnection Connection, Task Running)> _connections = [];
    private readonly Task _accepting;

    /// <summary>Listens, and serves from now on.</summary>
    /// <param name="at">The address; port 0 takes a free one.</param>
    /// <param name="find">The page of a path, or null. On any thread, several at a time.</param>
    /// <param name="fault">Told of a page that failed.</param>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public HttpServer(IPEndPoint at, Func<string, Task<HttpAnswer?>> find, Action<string, Exception> fault)
    {
        _find = find;
        _fault = fault;
        _socket = ListenSocket.Open(at, ConnectionsMax);
        EndPoint = new IPEndPoint(at.Address, ((IPEndPoint)_socket.LocalEndPoint!).Port);
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>The address with the real port.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Frees the port, and ends what is being answered.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        _socket.Dispose();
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
                if (_connections.Count >= ConnectionsMax + MaxAborted)
                {
                    socket.Dispose();
                    continue;
                }

                var open = _connections.Select(entry => entry.Connection).Where(connection => !connection.IsAborted).ToList();
                if (open.Count >= ConnectionsMax)
                {
                    open.MinBy(connection => (connection.IsResponding, connection.LastActivity))!.Abort();
                }

                var accepted = new HttpConnection(socket, _find, _fault, _stop.Token);
                _connections.Add((accepted, Task.Run(accepted.RunAsync)));
            }
            catch (SocketException)
            {
                // The client has gone already, or there is no file left for it; neither ends the server.
                await Task.Delay(AcceptPause, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }
}
