using System.Buffers.Binary;
using System.Diagnostics;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.Commands.Bench;

/// <summary>
/// Writes as much as a cluster takes, reads it, and then sends a few records at a time to see how long one is on its way. Used by one caller.
/// </summary>
internal sealed class Measurement(string topic, ProducerOptions writing, ConsumerOptions reading, TimeSpan timeMax, int sizeBytes, Table table)
{
    /// <summary>A measurement leaves room on the disk, however fast that is.</summary>
    private const long BytesMax = 1 << 30;

    /// <summary>Few enough that none waits for another.</summary>
    private const int PerSecond = 1000;

    private const int DisposeTimeoutMs = 1000, WarmRecords = 50;

    /// <summary>All steps, a row for each.</summary>
    public async Task RunAsync(Admin admin, CancellationToken cancel)
    {
        (writing.DisposeTimeoutMs, reading.OffsetReset, reading.GroupId) = (DisposeTimeoutMs, OffsetReset.Earliest, null);
        var partitions = (await admin.Topics.DescribeAsync(topic, cancel).ConfigureAwait(false)).Partitions
            .Select(partition => new TopicPartition(topic, partition.Partition)).ToArray();
        Console.Error.WriteLine($"writing to {partitions.Length} partition{(partitions.Length == 1 ? "" : "s")}, for {timeMax.TotalSeconds} s at most");
        var written = await WriteAsync(cancel).ConfigureAwait(false);
        Console.Error.WriteLine("reading it");
        await ReadAsync(partitions, written, cancel).ConfigureAwait(false);
        Console.Error.WriteLine($"sending {PerSecond} records a second for {timeMax.TotalSeconds} s");
        await SendSlowlyAsync(partitions, await admin.Topics.GetEndOffsetsAsync(partitions, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
    }

    private async Task<int> WriteAsync(CancellationToken cancel)
    {
        var producer = new Producer<byte[]?, byte[]>(writing);
        await using var _ = producer.ConfigureAwait(false);
        var value = NewValue();
        await producer.SendAsync(topic, null, value, cancel).ConfigureAwait(false);
        var (clock, count) = (Stopwatch.StartNew(), 0);

        // What fails is told by the flush.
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

        // The first records wait for connections.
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

    // Nothing that a codec could make smaller.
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
