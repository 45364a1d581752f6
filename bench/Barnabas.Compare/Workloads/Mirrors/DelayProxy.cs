using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Barnabas.Compare.Workloads.Mirrors;

/// <summary>
/// Forwards connections to a loopback port, and delays each direction. A connection ends when either side closes or fails. Thread-safe.
/// </summary>
internal sealed class DelayProxy : IDisposable
{
    private const int ChunkBytes = 1 << 18,
        MaxChunks = 4096;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly long _delayNs;

    public DelayProxy(int port, long delayNs)
    {
        _delayNs = delayNs;
        _listener.Start();
        _ = AcceptAsync(port);
    }

    public string Address => $"{_listener.LocalEndpoint}";

    public void Dispose() => _listener.Dispose();

    // Disposing the listener ends the loop with an exception.
    private async Task AcceptAsync(int port)
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync(), port);
        }
    }

    private async Task ServeAsync(TcpClient accepted, int port)
    {
        using TcpClient client = accepted,
            server = new(AddressFamily.InterNetwork);
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(ForwardAsync(client.GetStream(), server.GetStream()), ForwardAsync(server.GetStream(), client.GetStream()));
    }

    private async Task ForwardAsync(NetworkStream from, NetworkStream to)
    {
        var chunks = Channel.CreateBounded<(byte[] Buffer, int Length, long DueNs)>(MaxChunks);
        async Task ReceiveAsync()
        {
            try
            {
                for (var length = -1; length != 0; )
                {
                    var buffer = ArrayPool<byte>.Shared.Rent(ChunkBytes);
                    length = await from.ReadAsync(buffer);
                    await chunks.Writer.WriteAsync((buffer, length, Linux.NowNs + _delayNs));
                }
            }
            finally
            {
                chunks.Writer.Complete();
            }
        }

        _ = Task.Run(ReceiveAsync);
        await foreach (var (buffer, length, dueNs) in chunks.Reader.ReadAllAsync())
        {
            await Task.Delay((int)Math.Max(0, Math.Ceiling((dueNs - Linux.NowNs) / 1e6)));
            await to.WriteAsync(buffer.AsMemory(0, length));
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
