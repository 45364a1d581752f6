using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Responds with the request body. Stateless.</summary>
internal sealed class EchoHandler(ApiKey key) : IRequestHandler
{
    public ApiKey Key => key;

    public void Handle(Request request)
    {
        request.Reply.WriteSpan(request.Body);
        request.Complete();
    }
}

/// <summary>The transports that this platform supports. Stateless.</summary>
internal static class Transports
{
    public static TheoryData<TransportKind> Kinds =>
        OperatingSystem.IsLinux() ? [TransportKind.Epoll, TransportKind.Sockets] : [TransportKind.Sockets];

    /// <summary>The fastest available transport.</summary>
    public static TransportKind Any => OperatingSystem.IsLinux() ? TransportKind.Epoll : TransportKind.Sockets;
}
