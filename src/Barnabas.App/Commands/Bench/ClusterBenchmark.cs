using System.Buffers.Binary;
using System.Diagnostics;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.Commands.Bench;

/// <summary>Measures produce throughput, consume throughput, and then latency at a low rate. Used by one caller.</summary>
internal sealed class ClusterBenchmark(
    string topic,
    ProducerOptions producerOptions,
    ConsumerOptions consumerOptions,
    TimeSpan maxDuration,
    int sizeBytes,
    Table table
)
{
    /// <summary>The maximum amount of data that the benchmark produces, so that it cannot fill a fast disk.</summary>
    private const long MaxBytes = 1 << 30;

    /// <summary>The record rate of the latency step. It is low enough that records do not queue.</summary>
    private const int LatencyRecordsPerSecond = 1000;

    private const int DisposeTimeoutMs = 1000,
        WarmUpRecords = 50;

    /// <summary>Runs all steps, and adds a table row for each.</summary>
    public async Task RunAsync(Admin admin, CancellationToken cancellationToken)
    {
        producerOptions.DisposeTimeoutMs = DisposeTimeoutMs;
        consumerOptions.OffsetReset = OffsetReset.Earliest;
        consumerOptions.GroupId = null;
        var partitions = (await admin.Topics.DescribeAsync(topic, cancellationToken).ConfigureAwait(false))
            .Partitions.Select(partition => new TopicPartition(topic, partition.Partition))
            .ToArray();
        Console.Error.WriteLine(
            $"producing to {partitions.Length} partition{(partitions.Length == 1 ? "" : "s")} for up to {maxDuration.TotalSeconds} s"
        );
        var written = await WriteAsync(cancellationToken).ConfigureAwait(false);
        Console.Error.WriteLine("consuming the records");
        await ReadAsync(partitions, written, cancellationToken).ConfigureAwait(false);
        Console.Error.WriteLine($"measuring latency at {LatencyRecordsPerSecond} records per second for {maxDuration.TotalSeconds} s");
        await MeasureLatencyAsync(
                partitions,
                await admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false),
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    private async Task<int> WriteAsync(CancellationToken cancellationToken)
    {
        var producer = new Producer<byte[]?, byte[]>(producerOptions);
        await using var _ = producer.ConfigureAwait(false);
        var value = CreateValue();
        await producer.SendAsync(topic, null, value, cancellationToken).ConfigureAwait(false);
        var clock = Stopwatch.StartNew();
        var count = 0;

        // The sends are not awaited, because FlushAsync reports any failure.
        for (; clock.Elapsed < maxDuration && (long)count * sizeBytes < MaxBytes; count++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var __ = producer.SendAsync(topic, null, value, CancellationToken.None);
        }

        await producer.FlushAsync(cancellationToken).ConfigureAwait(false);
        AddRate("write", ++count, clock.Elapsed);
        return count;
    }

    private async Task ReadAsync(TopicPartition[] partitions, int written, CancellationToken cancellationToken)
    {
        var consumer = new Consumer<byte[]?, byte[]>(consumerOptions);
        await using var _ = consumer.ConfigureAwait(false);
        consumer.Assign(partitions);
        var clock = Stopwatch.StartNew();
        var count = 0;
        await foreach (var records in consumer.ReadBatchesAsync(cancel: cancellationToken).ConfigureAwait(false))
        {
            count += records.Count;
            if (count >= written)
            {
                break;
            }
        }

        AddRate("read", count, clock.Elapsed);
    }

    private async Task MeasureLatencyAsync(
        TopicPartition[] partitions,
        IReadOnlyDictionary<TopicPartition, long> ends,
        CancellationToken cancellationToken
    )
    {
        var producer = new Producer<byte[]?, byte[]>(producerOptions);
        await using var _ = producer.ConfigureAwait(false);
        var consumer = new Consumer<byte[]?, byte[]>(consumerOptions);
        await using var __ = consumer.ConfigureAwait(false);
        consumer.Assign(partitions);
        foreach (var (partition, end) in ends)
        {
            consumer.Seek(partition, end);
        }

        // Without a warm-up, the first latencies would include the connection setup.
        await WarmUpAsync(producer, partitions, cancellationToken).ConfigureAwait(false);
        var count = (int)(maxDuration.TotalSeconds * LatencyRecordsPerSecond);
        var acknowledged = new double[count];
        var arrived = new double[count];
        var arriving = MeasureEndToEndAsync(consumer, partitions.Length * WarmUpRecords, arrived, cancellationToken);
        var sent = new Task[count];
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < count; )
        {
            for (var due = Math.Min(count, (int)(clock.Elapsed.TotalSeconds * LatencyRecordsPerSecond)); i < due; i++)
            {
                sent[i] = SendAsync(producer, acknowledged, i, cancellationToken);
            }

            await Task.Delay(1, cancellationToken).ConfigureAwait(false);
        }

        await Task.WhenAll(sent).ConfigureAwait(false);
        await arriving.ConfigureAwait(false);
        AddLatencies("acknowledged", acknowledged);
        AddLatencies("at a consumer", arrived);
    }

    private async Task WarmUpAsync(Producer<byte[]?, byte[]> producer, TopicPartition[] partitions, CancellationToken cancellationToken)
    {
        for (var i = 0; i < partitions.Length * WarmUpRecords; i++)
        {
            await producer
                .SendAsync(
                    new ProduceRecord<byte[]?, byte[]>(topic, null, CreateValue())
                    {
                        Partition = partitions[i % partitions.Length].Partition,
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
        }
    }

    private async Task SendAsync(Producer<byte[]?, byte[]> producer, double[] times, int index, CancellationToken cancellationToken)
    {
        var value = CreateValue();
        var begin = Stopwatch.GetTimestamp();
        BinaryPrimitives.WriteInt64LittleEndian(value, begin);
        await producer.SendAsync(topic, null, value, cancellationToken).ConfigureAwait(false);
        times[index] = Stopwatch.GetElapsedTime(begin).TotalMilliseconds;
    }

    private static async Task MeasureEndToEndAsync(
        Consumer<byte[]?, byte[]> consumer,
        int untimed,
        double[] times,
        CancellationToken cancellationToken
    )
    {
        var count = -untimed;
        await foreach (var record in consumer.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            if (count >= 0)
            {
                times[count] = Stopwatch.GetElapsedTime(BinaryPrimitives.ReadInt64LittleEndian(record.Value)).TotalMilliseconds;
            }

            if (++count == times.Length)
            {
                break;
            }
        }
    }

    // Random bytes are incompressible.
    private byte[] CreateValue()
    {
        var value = new byte[sizeBytes];
        Random.Shared.NextBytes(value);
        return value;
    }

    private void AddRate(string step, int count, TimeSpan time) =>
        table.Add(
            step,
            count,
            (long)(count / time.TotalSeconds),
            Math.Round((double)count * sizeBytes / (1 << 20) / time.TotalSeconds, 1),
            null,
            null,
            null,
            null
        );

    private void AddLatencies(string step, double[] times)
    {
        Array.Sort(times);
        double Percentile(double fraction) => Math.Round(times[(int)(fraction * (times.Length - 1))], 2);
        table.Add(
            step,
            times.Length,
            LatencyRecordsPerSecond,
            Math.Round((double)LatencyRecordsPerSecond * sizeBytes / (1 << 20), 1),
            Percentile(0.5),
            Percentile(0.99),
            Percentile(0.999),
            Percentile(1)
        );
    }
}
