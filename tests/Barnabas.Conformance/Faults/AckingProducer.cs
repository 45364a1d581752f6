using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Barnabas.Base.Bytes;

namespace Barnabas.Conformance.Faults;

/// <summary>
/// Produces one record per request with acks=all to one partition, with a bounded number of requests in flight, and records the
/// acknowledged offsets. A dedicated thread calls <see cref="Run"/>. Other threads may read the counts at any time, and everything else
/// after that thread exits.
/// </summary>
internal sealed class AckingProducer
{
    /// <summary>The length of a record value, which is the zero-padded record number.</summary>
    public const int ValueLength = 12;

    private const int MaxInFlightRequests = 200;
    private const int BatchBytes = 61 + 7 + ValueLength;

    private readonly byte[] request;
    private readonly int responseBytes;
    private readonly int port;
    private long sent;
    private long acknowledged;

    /// <summary>Creates a producer for a partition on a loopback broker. Record numbers start at <paramref name="first"/>.</summary>
    public AckingProducer(int port, string topic, int partition, long first)
    {
        this.port = port;
        FirstNumber = first;
        request = BuildRequest(topic, partition);
        responseBytes = 4 + 4 + 4 + 2 + topic.Length + 4 + 4 + 2 + 8 + 8 + 8 + 4;
    }

    public long FirstNumber { get; }

    public long Sent => Volatile.Read(ref sent);

    public long Acknowledged => Volatile.Read(ref acknowledged);

    /// <summary>The offset of each acknowledged record, ordered by record number.</summary>
    public List<long> Offsets { get; } = [];

    /// <summary>The unsuccessful response that ended the run, if any.</summary>
    public string? Failure { get; private set; }

    /// <summary>Produces until the connection closes.</summary>
    public void Run()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        var outgoing = new byte[MaxInFlightRequests * request.Length];
        var incoming = new byte[MaxInFlightRequests * responseBytes];
        var buffered = 0;
        try
        {
            socket.Connect(IPAddress.Loopback, port);
            while (Failure is null)
            {
                var count = MaxInFlightRequests - (int)(Sent - Acknowledged);
                for (var i = 0; i < count; i++)
                {
                    Write(outgoing.AsSpan(i * request.Length), Sent + i);
                }

                Volatile.Write(ref sent, Sent + count);
                socket.Send(outgoing.AsSpan(0, count * request.Length));
                var received = socket.Receive(incoming.AsSpan(buffered));
                if (received == 0)
                {
                    return;
                }

                buffered = ProcessResponses(incoming, buffered + received);
            }
        }
        catch (SocketException)
        {
            // The broker was killed. Records without a response may or may not be in the log.
        }
    }

    /// <summary>Processes the complete responses in the buffer, moves the remaining bytes to its start and returns their count.</summary>
    private int ProcessResponses(byte[] bytes, int buffered)
    {
        var position = 0;
        for (; buffered - position >= responseBytes; position += responseBytes)
        {
            var response = bytes.AsSpan(position, responseBytes);
            var error = BinaryPrimitives.ReadInt16BigEndian(response[^30..]);
            if (
                error != 0
                || BinaryPrimitives.ReadInt32BigEndian(response) != responseBytes - 4
                || BinaryPrimitives.ReadInt32BigEndian(response[4..]) != (int)Acknowledged
            )
            {
                Failure = $"response {Acknowledged}: {Convert.ToHexString(response)}";
                return 0;
            }

            Offsets.Add(BinaryPrimitives.ReadInt64BigEndian(response[^28..]));
            Volatile.Write(ref acknowledged, Acknowledged + 1);
        }

        bytes.AsSpan(position, buffered - position).CopyTo(bytes);
        return buffered - position;
    }

    private void Write(Span<byte> destination, long index)
    {
        request.CopyTo(destination);
        BinaryPrimitives.WriteInt32BigEndian(destination[8..], (int)index);
        var batch = destination.Slice(request.Length - BatchBytes, BatchBytes);
        Encoding.ASCII.GetBytes((FirstNumber + index).ToString($"D{ValueLength}"), batch[^(ValueLength + 1)..]);
        BinaryPrimitives.WriteUInt32BigEndian(batch[17..], Crc32C.Compute(batch[21..]));
    }

    /// <summary>
    /// Builds a Produce v7 request with one record. The correlation id, value and checksum are filled in for each request.
    /// </summary>
    private static byte[] BuildRequest(string topic, int partition)
    {
        var bytes = new List<byte>();
        void WriteInteger(long value, int size)
        {
            for (var shift = (size - 1) * 8; shift >= 0; shift -= 8)
            {
                bytes.Add((byte)(value >> shift));
            }
        }

        WriteInteger(0, 4); // size, set below
        WriteInteger(0, 2); // Produce
        WriteInteger(7, 2);
        WriteInteger(0, 4); // correlation id
        WriteInteger(-1, 2); // client id
        WriteInteger(-1, 2); // transactional id
        WriteInteger(-1, 2); // acks
        WriteInteger(30_000, 4); // timeout
        WriteInteger(1, 4);
        WriteInteger(topic.Length, 2);
        bytes.AddRange(Encoding.ASCII.GetBytes(topic));
        WriteInteger(1, 4);
        WriteInteger(partition, 4);
        WriteInteger(BatchBytes, 4);
        WriteInteger(0, 8); // base offset
        WriteInteger(BatchBytes - 12, 4);
        WriteInteger(-1, 4); // leader epoch
        WriteInteger(2, 1); // magic
        WriteInteger(0, 4); // checksum
        WriteInteger(0, 2); // attributes
        WriteInteger(0, 4); // last offset delta
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        WriteInteger(nowMs, 8); // base timestamp
        WriteInteger(nowMs, 8); // maximum timestamp
        WriteInteger(-1, 8); // producer id
        WriteInteger(-1, 2);
        WriteInteger(-1, 4);
        WriteInteger(1, 4); // record count
        bytes.AddRange([(6 + ValueLength) << 1, 0, 0, 0, 1, ValueLength << 1]); // length, attributes, deltas, null key, value length
        bytes.AddRange(new byte[ValueLength + 1]); // value and header count
        var request = bytes.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(request, request.Length - 4);
        return request;
    }
}
