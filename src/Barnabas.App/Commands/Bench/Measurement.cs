using System.Buffers.Binary;
using System.Diagnostics;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.Commands.Bench;

/// <summary>Measures produce throughput, consume throughput, and then latency at a low rate. Used by one caller.</summary>
internal sealed class Measurement(string topic, ProducerOptions writing, ConsumerOptions reading, TimeSpan timeMax, int sizeBytes, Table table)
{
    /// <summary>Limits the disk space that the benchmark uses on a fast disk.</summary>
    private const long BytesMax = 1 << 30;

    /// <summary>The record rate of the latency step. It is low enough that records do not queue.</summary>
    private const int PerSecond = 1000;

    private const int DisposeTimeoutMs = 1000, WarmRecords = 50;

    /// <summary>Runs all steps, and adds a table row for each.</summary>
    public async Task RunAsync(Admin admin, CancellationToken cancel)
    {
        (writing.DisposeTimeoutMs, reading.OffsetReset, reading.GroupId) = (DisposeTimeoutMs, OffsetReset.Earliest, null);
        var partitions = (await admin.Topics.DescribeAsync(topic, cancel).ConfigureAwait(false)).Partitions
            .Select(partition => new TopicPartition(topic, partition.Partition)).ToArray();
        Console.Error.WriteLine($"producing to {partitions.Length} partition{(partitions.Length == 1 ? "" : "s")} for up to {timeMax.TotalSeconds} s");
        var written = await WriteAsync(cancel).ConfigureAwait(false);
        Console.Error.WriteLine("consuming the records");
        await ReadAsync(partitions, written, cancel).ConfigureAwait(false);
        Console.Error.WriteLine($"measuring latency at {PerSecond} records per second for {timeMax.TotalSeconds} s");
        await SendSlowlyAsync(partitions, await admin.Topics.GetEndOffsetsAsync(partitions, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
    }

    private async Task<int> WriteAsync(CancellationToken cancel)
    {
        var producer = new Producer<byte[]?, byte[]>(writing);
        await using var _ = producer.ConfigureAwait(false);
        var value = NewValue();
        await producer.SendAsync(topic, null, value, cancel).ConfigureAwait(false);
        var (clock, count) = (Stopwatch.StartNew(), 0);

        // The flush reports failed sends.
        for (; clock.Elapsed < timeMax && (long)count * sizeBytes < BytesMax; count++)
        {
            cancel.ThrowIfCancellationRequested();
            var __ = producer.SendAsync(topic, null, value, CancellationToken.None);
        }

        await producer.FlushAsync(cancel).ConfigureAwait(false);
        AddRate("write", ++count, clock.Elapsed);
        return count;
    }

    private async Task ReadAsync(TopicPartition[] partitions, int written, CancellationToken cancel)
    {
        var consumer = new Consumer<byte[]?, byte[]>(reading);
        await using var _ = consumer.ConfigureAwait(false);
        consumer.Assign(partitions);
        var (clock, count) = (Stopwatch.StartNew(), 0);
        await foreach (var records in consumer.ReadBatchesAsync(cancel: cancel).ConfigureAwait(false))
        {
            count += records.Count;
            if (count >= written)
            {
                break;
            }
        }

        AddRate("read", count, clock.Elapsed);
    }

    private async Task SendSlowlyAsync(TopicPartition[] partitions, IReadOnlyDictionary<TopicPartition, long> ends, CancellationToken cancel)
    {
        var producer = new Producer<byte[]?, byte[]>(writing);
        await using var _ = producer.ConfigureAwait(false);
        var consumer = new Consumer<byte[]?, byte[]>(reading);
        await using var __ = consumer.ConfigureAwait(false);
        consumer.Assign(partitions);
        foreach (var (partition, end) in ends)
        {
            consumer.Seek(partition, end);
        }

        // The first records would include the connection setup.
        await WarmUpAsync(producer, partitions, cancel).ConfigureAwait(false);
        var count = (int)(timeMax.TotalSeconds * PerSecond);
        var (acknowledged, arrived) = (new double[count], new double[count]);
        var arriving = ArriveAsync(consumer, partitions.Length * WarmRecords, arrived, cancel);
        var sent = new Task[count];
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < count;)
        {
            for (var due = Math.Min(count, (int)(clock.Elapsed.TotalSeconds * PerSecond)); i < due; i++)
            {
                sent[i] = SendAsync(producer, acknowledged, i, cancel);
            }

            await Task.Delay(1, cancel).ConfigureAwait(false);
        }

        await Task.WhenAll(sent).ConfigureAwait(false);
        await arriving.ConfigureAwait(false);
        AddTimes("acknowledged", acknowledged);
        AddTimes("at a consumer", arrived);
    }

    private async Task WarmUpAsync(Producer<byte[]?, byte[]> producer, TopicPartition[] partitions, CancellationToken cancel)
    {
        for (var i = 0; i < partitions.Length * WarmRecords; i++)
        {
            await producer.SendAsync(
                new ProduceRecord<byte[]?, byte[]>(topic, null, NewValue()) { Partition = partitions[i % partitions.Length].Partition }, cancel).ConfigureAwait(false);
        }
    }

    private async Task SendAsync(Producer<byte[]?, byte[]> producer, double[] times, int index, CancellationToken cancel)
    {
        var (value, begin) = (NewValue(), Stopwatch.GetTimestamp());
        BinaryPrimitives.WriteInt64LittleEndian(value, begin);
        await producer.SendAsync(topic, null, value, cancel).ConfigureAwait(false);
        times[index] = Stopwatch.GetElapsedTime(begin).TotalMilliseconds;
    }

    private static async Task ArriveAsync(Consumer<byte[]?, byte[]> consumer, int untimed, double[] times, CancellationToken cancel)
    {
        var count = -untimed;
        await foreach (var record in consumer.ReadAsync(cancel).ConfigureAwait(false))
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
    private byte[] NewValue()
    {
        var value = new byte[sizeBytes];
        Random.Shared.NextBytes(value);
        return value;
    }

    private void AddRate(string step, int count, TimeSpan time) => table.Add(
        step, count, (long)(count / time.TotalSeconds), Math.Round((double)count * sizeBytes / (1 << 20) / time.TotalSeconds, 1), null, null, null, null);

    private void AddTimes(string step, double[] times)
    {
        Array.Sort(times);
        double At(double part) => Math.Round(times[(int)(part * (times.Length - 1))], 2);
        table.Add(step, times.Length, PerSecond, Math.Round((double)PerSecond * sizeBytes / (1 << 20), 1), At(0.5), At(0.99), At(0.999), At(1));
    }
}
