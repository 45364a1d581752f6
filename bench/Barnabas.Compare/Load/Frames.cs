using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Compare.Load;

/// <summary>
/// Encodes Produce and Fetch requests in place, in the last versions that have only fixed-width fields. Message objects would cost an
/// allocation per partition. Stateless.
/// </summary>
internal static class Frames
{
    private const short ProduceVersion = 8,
        FetchVersion = 11;
    private const int TimeoutMs = 120_000;

    /// <summary>Starts a Produce request. The topics follow.</summary>
    public static void BeginProduce(ByteWriter frame, short acks, int topics)
    {
        Begin(frame, ApiKey.Produce, ProduceVersion);
        frame.WriteInt16(-1); // No transactional ID.
        frame.WriteInt16(acks);
        frame.WriteInt32(TimeoutMs);
        frame.WriteInt32(topics);
    }

    /// <summary>Starts a Fetch request. Its body follows.</summary>
    public static void BeginFetch(ByteWriter frame) => Begin(frame, ApiKey.Fetch, FetchVersion);

    /// <summary>Writes a topic's name and its number of partitions.</summary>
    public static void WriteTopic(ByteWriter frame, string name, int partitions)
    {
        WriteString(frame, name);
        frame.WriteInt32(partitions);
    }

    /// <summary>Sets the 32-bit length at a position to the number of bytes that follow it. The frame's own length is at 0.</summary>
    public static void EndLength(ByteWriter frame, int position) =>
        BinaryPrimitives.WriteInt32BigEndian(frame.At(position, sizeof(int)), frame.Length - position - sizeof(int));

    /// <summary>Throws unless the broker accepted every batch of a Produce request.</summary>
    public static void CheckProduceResponse(ReadOnlySpan<byte> frame)
    {
        var response = new ByteReader(frame[sizeof(int)..]);
        for (var topics = response.ReadInt32(); topics > 0; topics--)
        {
            response.Skip(response.ReadInt16());
            for (var partitions = response.ReadInt32(); partitions > 0; partitions--)
            {
                response.Skip(sizeof(int));
                LoadClient.EnsureSuccess((ErrorCode)response.ReadInt16());
                response.Skip(28); // Three offsets and times, and an empty list of record errors.
                response.Skip(Math.Max(0, (int)response.ReadInt16()));
            }
        }
    }

    private static void Begin(ByteWriter frame, ApiKey key, short version)
    {
        frame.Reset();
        frame.WriteInt32(0);
        frame.WriteInt16((short)key);
        frame.WriteInt16(version);
        frame.WriteInt32(0); // Responses arrive in order, so the correlation ID is constant.
        WriteString(frame, "compare");
    }

    private static void WriteString(ByteWriter frame, string ascii)
    {
        frame.WriteInt16((short)ascii.Length);
        frame.WriteUtf8(ascii);
    }
}
