using System.Net;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>One end of a connection that lies in memory. Owned by its test.</summary>
/// <param name="from">What the other end has sent.</param>
/// <param name="to">What this one sends.</param>
/// <param name="change">Sees what is sent, and says what arrives; null for the same.</param>
internal sealed class MemorySocket(Queue<byte> from, Queue<byte> to, Func<byte[], byte[]>? change) : IWireSocket
{
    public IPEndPoint RemoteEndPoint { get; } = new(IPAddress.Loopback, 1);

    public bool WasRefused => false;

    public bool Reading { get; set; }

    /// <summary>True when nothing can be sent any more.</summary>
    public bool IsBroken { get; set; }

    public int Receive(Span<byte> buffer)
    {
        var count = 0;
        while (count < buffer.Length && from.TryDequeue(out var next))
        {
            buffer[count++] = next;
        }

        return count > 0 ? count : WireResult.WouldBlock;
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (IsBroken)
        {
            return WireResult.Broken;
        }

        foreach (var each in change is null ? bytes : change(bytes.ToArray()))
        {
            to.Enqueue(each);
        }

        return bytes.Length;
    }

    public int SendFile(IByteSource file, long position, int length) => throw new NotSupportedException();

    public void Close()
    {
    }
}
