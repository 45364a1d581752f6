using System.Buffers.Binary;
using System.Collections;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>
/// Reads the records of a <see cref="NumberedWriter"/> from the start of all partitions, and fails if a record arrives early or twice. It
/// parses responses in the receive buffer, so that it needs less CPU time than a general consumer. Owned by one thread.
/// </summary>
/// <param name="port">The broker's port.</param>
/// <param name="topic">The topic to read.</param>
/// <param name="partitions">The topic's number of partitions.</param>
/// <param name="numbers">One more than the highest record number.</param>
internal sealed class NumberedReader(int port, string topic, int partitions, int numbers) : IDisposable
{
    private const short Version = 4;
    private const int PartitionBytes = 1 << 20,
        MaxSilenceMs = 300_000;

    private readonly LoadClient _client = new(port);
    private readonly long[] _offsets = new long[partitions];
    private readonly BitArray _seen = new(numbers);

    /// <summary>The number of records read.</summary>
    public int Count { get; private set; }

    /// <summary>The time at which the latest records arrived, in Unix milliseconds.</summary>
    public double ArrivedMs { get; private set; }

    /// <summary>The timestamp of the latest batch, which is the release time of a released record.</summary>
    public long TimestampMs { get; private set; }

    /// <summary>If set, receives the time from each record's due time to its arrival, in milliseconds, by record number.</summary>
    public double[]? LatenessMs { get; init; }

    /// <summary>Fetches until <see cref="Count"/> is at least <paramref name="count"/>.</summary>
    public void ReadUntil(int count)
    {
        var startMs = ScheduleRun.NowMs;
        while (Count < count)
        {
            Fetch();
            if (ScheduleRun.NowMs - Math.Max(startMs, ArrivedMs) > MaxSilenceMs)
            {
                throw new InvalidOperationException($"only {Count} of {count} records arrived in {topic}");
            }
        }
    }

    public void Dispose() => _client.Dispose();

    private void Fetch()
    {
        var request = new FetchRequest
        {
            MaxWaitMs = 500,
            MinBytes = 1,
            MaxBytes = int.MaxValue,
            Topics = [new() { Topic = topic }],
        };
        request.Topics[0].Partitions =
        [
            .. _offsets.Select(
                (offset, index) =>
                    new FetchRequest.FetchPartition
                    {
                        Partition = index,
                        FetchOffset = offset,
                        PartitionMaxBytes = PartitionBytes,
                    }
            ),
        ];
        _client.Send(request, Version);
        _client.Flush();
        var response = new ByteReader(_client.ReceiveFrame());
        var nowMs = ScheduleRun.NowMs;
        response.Skip(12); // The correlation ID, the throttle time and the number of topics.
        response.Skip(response.ReadInt16());
        for (var remaining = response.ReadInt32(); remaining > 0; remaining--)
        {
            var (partition, error) = (response.ReadInt32(), (ErrorCode)response.ReadInt16());
            response.Skip(16); // The high watermark and the last stable offset.
            response.Skip(16 * Math.Max(0, response.ReadInt32())); // The aborted transactions.
            ReadBatches(partition, response.ReadSpan(Math.Max(0, response.ReadInt32())), nowMs);
            if (error is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition)
            {
                Thread.Sleep(5); // The broker is starting.
            }
            else
            {
                LoadClient.EnsureSuccess(error);
            }
        }
    }

    private void ReadBatches(int partition, ReadOnlySpan<byte> batches, double nowMs)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) && header.SizeBytes <= batches.Length)
        {
            var records = new RecordReader(batches[..(int)header.SizeBytes], header);
            while (records.TryRead(out var record))
            {
                var dueMs = BinaryPrimitives.ReadInt64LittleEndian(record.Value.Span);
                var number = BinaryPrimitives.ReadInt32LittleEndian(record.Value.Span[sizeof(long)..]);
                if (nowMs < dueMs || _seen[number])
                {
                    throw new InvalidOperationException($"record {number} arrived {(_seen[number] ? "twice" : "before its due time")}");
                }

                _seen[number] = true;
                LatenessMs?[number] = nowMs - dueMs;
            }

            (Count, ArrivedMs, TimestampMs) = (Count + header.RecordCount, nowMs, header.MaxTimestamp);
            _offsets[partition] = header.NextOffset;
            batches = batches[(int)header.SizeBytes..];
        }
    }
}
