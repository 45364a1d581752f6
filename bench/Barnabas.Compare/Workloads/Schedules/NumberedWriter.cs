using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>
/// An idempotent acks=all producer with five requests in flight, which sends its batches to the partitions in turn. Each value starts with
/// the record's number and due time, which <see cref="NumberedReader"/> checks. Owned by one thread.
/// </summary>
internal sealed class NumberedWriter : IDisposable
{
    private const short Version = 9;
    private const int BatchBytes = 64 * 1024,
        MaxInFlight = 5;
    private static readonly byte[] DeliverAt = Encoding.UTF8.GetBytes(ScheduleHeaders.DeliverAt);

    private readonly LoadClient _client;
    private readonly ByteWriter _batch = new(2 * BatchBytes),
        _headers = new();
    private readonly RecordBatchBuilder _builder;
    private readonly string _topic;
    private readonly byte[] _value;
    private readonly int[] _sequences;
    private readonly long _producerId;
    private long _timestampMs;
    private int _partition,
        _inFlight,
        _batched;

    public NumberedWriter(int port, string topic, int partitions, int valueBytes = 100)
    {
        (_client, _topic, _value, _sequences) = (new LoadClient(port), topic, new byte[valueBytes], new int[partitions]);
        _builder = new RecordBatchBuilder(_batch);
        new Random(1).NextBytes(_value);
        _producerId = _client.GetProducerId();
    }

    /// <summary>Adds a record without a key and without headers.</summary>
    public void Add(int number) => Append(number, dueMs: 0, OptionalBytes.Null, headerCount: 0, []);

    /// <summary>Adds a record with a unique key and a due time.</summary>
    public void Add(int number, long dueMs)
    {
        Span<byte> text = stackalloc byte[32];
        dueMs.TryFormat(text, out var length, provider: null);
        _headers.Reset();
        RecordHeaders.Write(_headers, DeliverAt, (ReadOnlySpan<byte>)text[..length]);
        Utf8.TryWrite(text, $"order-{number}", out length);
        Append(number, dueMs, (ReadOnlySpan<byte>)text[..length], headerCount: 1, _headers.Written);
    }

    /// <summary>Sends the open batch, and waits for all acknowledgements.</summary>
    public void Flush()
    {
        SendBatch();
        WaitForInFlight(0);
    }

    public void Dispose()
    {
        _client.Dispose();
        _builder.Dispose();
        _batch.Dispose();
        _headers.Dispose();
    }

    private void Append(int number, long dueMs, OptionalBytes key, int headerCount, ReadOnlySpan<byte> headers)
    {
        if (_batched == 0)
        {
            _batch.Reset();
            _builder.Begin(
                new BatchOptions
                {
                    ProducerId = _producerId,
                    ProducerEpoch = 0,
                    BaseSequence = _sequences[_partition],
                }
            );
            _timestampMs = (long)ScheduleRun.NowMs;
        }

        BinaryPrimitives.WriteInt64LittleEndian(_value, dueMs);
        BinaryPrimitives.WriteInt32LittleEndian(_value.AsSpan(sizeof(long)), number);
        _builder.Append(_batched++, _timestampMs, key, _value, headerCount, headers);
        if (_builder.SizeBytes >= BatchBytes)
        {
            SendBatch();
        }
    }

    private void SendBatch()
    {
        if (_batched == 0)
        {
            return;
        }

        _builder.End();
        WaitForInFlight(MaxInFlight - 1);
        _client.Send(
            new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 60_000,
                TopicData = [new() { Name = _topic, PartitionData = [new() { Index = _partition, Records = _batch.Written.ToArray() }] }],
            },
            Version
        );
        _client.Flush();
        _sequences[_partition] += _batched;
        (_partition, _batched) = ((_partition + 1) % _sequences.Length, 0);
        _inFlight++;
    }

    private void WaitForInFlight(int limit)
    {
        for (; _inFlight > limit; _inFlight--)
        {
            LoadClient.EnsureSuccess(_client.Receive<ProduceResponse>(Version).Responses[0].PartitionResponses[0].ErrorCode);
        }
    }
}
