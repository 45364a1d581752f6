using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>Sends file data through a buffer, if the kernel cannot send it directly. Thread-safe, with one buffer per thread.</summary>
internal static class FileSender
{
    private const int ChunkBytes = 64 * 1024;

    [ThreadStatic]
    private static byte[]? _chunk;

    /// <summary>Reads and sends chunks until the socket is full. The result is as for <see cref="ITransportSocket.SendFile"/>.</summary>
    public static int ReadAndSend(ITransportSocket socket, IByteSource file, long position, int length, bool more)
    {
        if (file.InMemory is { IsEmpty: false } bytes)
        {
            return socket.Send(bytes.Slice((int)position, length), more);
        }

        var chunk = _chunk ??= new byte[ChunkBytes];
        var total = 0;
        while (total < length)
        {
            var read = file.Read(chunk.AsSpan(0, Math.Min(chunk.Length, length - total)), position + total);
            if (read <= 0)
            {
                return TransportResult.FileEnded;
            }

            var sent = socket.Send(chunk.AsSpan(0, read), more || total + read < length);
            if (sent < 0)
            {
                return sent;
            }

            total += sent;
            if (sent < read)
            {
                break;
            }
        }

        return total;
    }
}
