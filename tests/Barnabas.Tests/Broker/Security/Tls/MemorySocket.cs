using System.Net;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>One end of an in-memory connection. Owned by its test.</summary>
/// <param name="from">The bytes that the other end has sent.</param>
/// <param name="to">The bytes that this end sends.</param>
/// <param name="change">Transforms the sent bytes, or null to leave them unchanged.</param>
internal sealed class MemorySocket(Queue<byte> from, Queue<byte> to, Func<byte[], byte[]>? change) : ITransportSocket
{
    public IPEndPoint RemoteEndPoint { get; } = new(IPAddress.Loopback, 1);

    public bool WasRefused => false;

    public bool Reading { get; set; }

    /// <summary>Whether sending fails.</summary>
    public bool IsBroken { get; set; }

    public int Receive(Span<byte> buffer)
    {
        var count = 0;
        while (count < buffer.Length && from.TryDequeue(out var next))
        {
            buffer[count++] = next;
        }

        return count > 0 ? count : TransportResult.WouldBlock;
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (IsBroken)
        {
            return TransportResult.Broken;
        }

        foreach (var each in change is null ? bytes : change(bytes.ToArray()))
        {
            to.Enqueue(each);
        }

        return bytes.Length;
    }

    public int SendFile(IByteSource file, long position, int length, bool more) => throw new NotSupportedException();

    public void Close() { }
}
