using System.Net;
using System.Net.Sockets;

namespace Barnabas.Client.Tests.Support;

/// <summary>A TCP relay on loopback that can stall, like a network that drops packets, or be redirected. Owned by its test.</summary>
internal sealed class Relay : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> _sockets = [];
    private readonly ManualResetEventSlim _flows = new(true);

    public Relay(int target)
    {
        Target = target;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        new Thread(Accept) { IsBackground = true }.Start();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    /// <summary>The port that new connections are relayed to.</summary>
    public int Target { get; set; }

    /// <summary>The number of connections accepted so far.</summary>
    public int Accepted { get; private set; }

    /// <summary>Whether the relay holds back all data in both directions, while it still accepts connections.</summary>
    public bool IsStalled
    {
        get => !_flows.IsSet;
        set
        {
            if (value)
            {
                _flows.Reset();
            }
            else
            {
                _flows.Set();
            }
        }
    }

    /// <summary>Closes all connections.</summary>
    public void CloseConnections()
    {
        lock (_sockets)
        {
            _sockets.ForEach(socket => socket.Dispose());
            _sockets.Clear();
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        CloseConnections();
        _flows.Set();
    }

    private void Accept()
    {
        try
        {
            while (true)
            {
                var client = _listener.Accept();
                var broker = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                client.NoDelay = true;
                lock (_sockets)
                {
                    _sockets.AddRange([client, broker]);
                }

                Accepted++;
                new Thread(() => Pump(client, broker, connects: true)) { IsBackground = true }.Start();
            }
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The relay was disposed.
        }
    }

    private void Pump(Socket from, Socket to, bool connects)
    {
        var buffer = new byte[16 * 1024];
        try
        {
            if (connects)
            {
                to.Connect(IPAddress.Loopback, Target);
                new Thread(() => Pump(to, from, connects: false)) { IsBackground = true }.Start();
            }

            for (int read; (read = from.Receive(buffer)) > 0; )
            {
                _flows.Wait();
                to.Send(buffer.AsSpan(0, read));
            }
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // One side has disconnected.
        }

        from.Dispose();
        to.Dispose();
    }
}
