using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.InteropServices;
using Barnabas.Broker.Http;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Checks that each listener frees its port while a starting child process still has a copy of the descriptor.</summary>
public sealed partial class ListenSocketTests
{
    private readonly IPEndPoint _endPoint = new(IPAddress.Loopback, Ports.Take());

    [PeerTheory(Need.Linux), InlineData(TransportKind.Epoll), InlineData(TransportKind.Sockets)]
    public async Task Network_server_frees_the_port_of_an_inherited_socket(TransportKind kind)
    {
        var server = new TestServer(kind, TestServer.Table(), at: _endPoint);
        await AssertDisposalFreesPort(server, GetSocket(server.Listener));
    }

    [PeerFact(Need.Linux)]
    public async Task HTTP_server_frees_the_port_of_an_inherited_socket()
    {
        var server = new HttpServer(_endPoint, _ => Task.FromResult<HttpReply?>(null), (_, _) => { });
        await AssertDisposalFreesPort(server, GetSocket(server));
    }

    private async Task AssertDisposalFreesPort(IAsyncDisposable server, Socket socket)
    {
        using var inherited = new SafeSocketHandle(Duplicate((int)socket.Handle), ownsHandle: true);
        await server.DisposeAsync();
        Assert.False(inherited.IsInvalid);
        using var successor = ListenSocket.Open(_endPoint, 1);
        Assert.Equal(_endPoint, successor.LocalEndPoint);
    }

    // No listener exposes its socket, and a network listener reaches it through the transport's listener.
    private static Socket GetSocket(object owner) =>
        owner as Socket ?? GetSocket(owner.GetType().GetField("_socket", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(owner)!);

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);
}
