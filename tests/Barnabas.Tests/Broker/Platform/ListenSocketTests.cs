using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Tests the lifetime of a listening socket.</summary>
public sealed partial class ListenSocketTests
{
    [PeerFact(Need.Linux)]
    public void Port_is_free_while_a_starting_child_process_still_has_the_closed_socket()
    {
        var endPoint = new IPEndPoint(IPAddress.Loopback, Ports.Take());
        var socket = ListenSocket.Open(endPoint, 1);
        using var inherited = new SafeSocketHandle(Duplicate((int)socket.Handle), ownsHandle: true);
        Assert.False(inherited.IsInvalid);
        ListenSocket.Close(socket);
        using var successor = ListenSocket.Open(endPoint, 1);
        Assert.Equal(endPoint, successor.LocalEndPoint);
    }

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);
}
