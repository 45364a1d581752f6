using System.Buffers.Binary;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Load;

/// <summary>
/// A producer whose records become due at a fixed rate. Like a client library, it lingers for 1 ms, keeps at most five requests in flight,
/// and sends each batch to the next partition with acks=all. Each value starts with its due time, so that a stalled broker is charged for
/// every record that waits. Owned by one thread.
/// </summary>
internal sealed class PacedProducer(int port, TopicSet topic, int valueBytes, int recordsPerSecond) : IDisposable
{
    private const int MaxInFlight = 5,
        MaxBatchBytes = 900_000;
    private const long LingerNs = 1_000_000,
        StartDelayNs = 20_000_000;

    private readonly LoadClient _client = new(port);

    /// <summary>Sends this many records, and waits for their acknowledgements.</summary>
    public void Run(long records)
    {
        using var frame = new ByteWriter();
        using var builder = new RecordBatchBuilder(frame);
        var (name, value, startNs) = (topic.GetName(0), new byte[valueBytes], Linux.NowNs + StartDelayNs);
        long GetDueNs(long record) => startNs + (record * 1_000_000_000 / recordsPerSecond);
        var inFlight = 0;
        for (long next = 0, requests = 0; next < records; requests++, inFlight++)
        {
            Linux.SleepUntil(GetDueNs(next) + LingerNs);
            for (; inFlight == MaxInFlight || (inFlight > 0 && _client.HasResponse); inFlight--)
            {
                Frames.CheckProduceResponse(_client.ReceiveFrame());
            }

            Frames.BeginProduce(frame, acks: -1, topics: 1);
            Frames.WriteTopic(frame, name, partitions: 1);
            frame.WriteInt32((int)(requests % topic.Partitions));
            var lengthPosition = frame.Length;
            frame.WriteInt32(0);
            builder.Begin(new BatchOptions());
            var (nowNs, nowMs) = (Linux.NowNs, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            for (; next < records && GetDueNs(next) <= nowNs && frame.Length < MaxBatchBytes; next++)
            {
                BinaryPrimitives.WriteInt64LittleEndian(value, GetDueNs(next));
                builder.Append(nowMs, OptionalBytes.Null, value);
            }

            builder.End();
            Frames.EndLength(frame, lengthPosition);
            Frames.EndLength(frame, 0);
            _client.SendFrame(frame.Written);
        }

        for (; inFlight > 0; inFlight--)
        {
            Frames.CheckProduceResponse(_client.ReceiveFrame());
        }
    }

    public void Dispose() => _client.Dispose();
}
