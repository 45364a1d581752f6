using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Shared;

/// <summary>
/// Sends and receives messages over one blocking connection, with pipelining. Not thread-safe. If the broker closes or resets the
/// connection, the result is an <see cref="EndOfStreamException"/> or a <see cref="System.Net.Sockets.SocketException"/>.
/// </summary>
public sealed class WireClient(int port, int timeoutMs = 60_000) : IDisposable
{
    private readonly RawConnection connection = new(port, timeoutMs);
    private int sent;
    private int received;

    /// <summary>HOST:PORT of the broker.</summary>
    public string Address => $"127.0.0.1:{port}";

    /// <summary>Sends a request without waiting. Responses arrive in request order.</summary>
    public void Send(IMessage request, short version)
    {
        using var writer = new ByteWriter();
        FrameCodec.WriteRequest(writer, request, version, sent++, "tests");
        connection.SendFrame(writer.Written);
    }

    /// <summary>Reads the response to the oldest pending request.</summary>
    public T Receive<T>(short version)
        where T : IMessage<T>
    {
        var response = FrameCodec.DecodeResponse<T>(connection.ReceiveFrame(), version, out var correlationId);
        Assert.Equal(received++, correlationId);
        return response;
    }

    /// <summary>Sends a request and waits for its response.</summary>
    public T Call<T>(IMessage request, short version)
        where T : IMessage<T>
    {
        Send(request, version);
        return Receive<T>(version);
    }

    public void Dispose() => connection.Dispose();
}
