using System.Net;
using System.Net.Sockets;

namespace Barnabas.Shared;

/// <summary>
/// Allocates free loopback ports. The ports are below the ephemeral range, because a client that keeps connecting to a stopped broker's
/// port could otherwise connect to itself. <c>start --nodes</c> uses a still lower range. A port appears free whenever its broker is down,
/// so each test process reserves blocks of ports that other test processes then skip. Safe for any thread.
/// </summary>
public static class Ports
{
    private const int First = 20300,
        BlockSize = 100,
        BlockCount = 117;

    /// <summary>Beyond this many blocks, the oldest reservation is released, because the tests that used its ports have ended.</summary>
    private const int MaxReservedBlocks = 20;

    // A UDP socket on the first port of a block marks the block as reserved. The system releases it when the process ends.
    private static readonly Queue<Socket> Reservations = [];
    private static int _block = Environment.ProcessId % BlockCount,
        _used = BlockSize;

    /// <summary>
    /// Returns a free port that no other test has received recently. The caller also owns the next port, which <c>--listen</c> assigns to
    /// the controller.
    /// </summary>
    public static int Take()
    {
        lock (Reservations)
        {
            for (var blocks = 0; blocks <= BlockCount; blocks++, ReserveNextBlock())
            {
                while (_used < BlockSize)
                {
                    var port = First + (_block * BlockSize) + _used;
                    _used += 2;
                    using Socket? probe = TryBind(SocketType.Stream, port),
                        next = TryBind(SocketType.Stream, port + 1);
                    if (probe is not null && next is not null)
                    {
                        return port;
                    }
                }
            }
        }

        throw new InvalidOperationException($"no free port from {First} to {First + (BlockCount * BlockSize) - 1}");
    }

    private static void ReserveNextBlock()
    {
        _block = (_block + 1) % BlockCount;
        if (TryBind(SocketType.Dgram, First + (_block * BlockSize)) is { } reservation)
        {
            _used = 0;
            Reservations.Enqueue(reservation);
            if (Reservations.Count > MaxReservedBlocks)
            {
                Reservations.Dequeue().Dispose();
            }
        }
    }

    private static Socket? TryBind(SocketType type, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
