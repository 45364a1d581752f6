using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Relays connections to a local database, and withholds a response from <see cref="Trigger"/> on. Owned by one test.</summary>
internal sealed class StallingRelay : IAsyncDisposable
{
    public const string Trigger = "withheld";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _accepting;

    public StallingRelay(int serverPort)
    {
        _listener.Start();
        _accepting = Task.Run(async () =>
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync(_stop.Token), serverPort);
            }
        });
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Resume() => _resumed.SetResult();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
    }

    private async Task RelayAsync(TcpClient accepted, int serverPort)
    {
        using var client = accepted;
        using var server = new TcpClient { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, serverPort, _stop.Token);
        await Task.WhenAny(
            client.GetStream().CopyToAsync(server.GetStream(), _stop.Token),
            RespondAsync(server.GetStream(), client.GetStream())
        );
    }

    private async Task RespondAsync(NetworkStream server, NetworkStream client)
    {
        var buffer = new byte[1 << 16];
        while (await server.ReadAsync(buffer, _stop.Token) is > 0 and var count)
        {
            var start = buffer.AsSpan(0, count).IndexOf(Encoding.ASCII.GetBytes(Trigger));
            if (start >= 0)
            {
                await client.WriteAsync(buffer.AsMemory(0, start), _stop.Token);
                await _resumed.Task.WaitAsync(_stop.Token);
            }

            await client.WriteAsync(buffer.AsMemory()[Math.Max(start, 0)..count], _stop.Token);
        }
    }
}
