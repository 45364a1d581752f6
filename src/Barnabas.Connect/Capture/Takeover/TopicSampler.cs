using Barnabas.Client;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>A committed record of a data topic. Immutable.</summary>
internal sealed record SampledRecord(int Partition, long Offset, DateTimeOffset Timestamp, byte[]? Key, byte[]? Value, string[] Headers)
{
    public bool IsFromCapture => Headers.Contains(RecordBuffer.SequenceHeader);

    public long Bytes => (Key?.LongLength ?? 0) + (Value?.LongLength ?? 0);
}

/// <summary>Reads the last committed records of each partition of a topic. Immutable.</summary>
internal sealed class TopicSampler(Admin admin, KafkaClients clients)
{
    private const int MaxOffsets = 100_000;
    private const int MaxBytes = 32 << 20;

    /// <summary>Returns the records, with the newest first, or null if the topic has never had a record.</summary>
    public async Task<List<SampledRecord>?> ReadAsync(TopicLayout topic, int perPartition, CancellationToken cancellationToken)
    {
        List<TopicPartition> partitions = [.. Enumerable.Range(0, topic.Partitions).Select(index => new TopicPartition(topic.Name, index))];
        var ends = await admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken);
        partitions.RemoveAll(partition => ends[partition] == 0);
        if (partitions.Count == 0)
        {
            return null;
        }

        // The last offsets can have only markers, aborted records and tombstones.
        for (var offsets = perPartition; ; offsets = Math.Min(offsets * 32, MaxOffsets))
        {
            var records = await ReadLastAsync(partitions, offsets, perPartition, cancellationToken);
            if (records.Exists(HasValue) || offsets == MaxOffsets || partitions.TrueForAll(partition => ends[partition] <= offsets))
            {
                return records;
            }
        }
    }

    // Debezium can write the text null in place of a tombstone.
    private static bool HasValue(SampledRecord record) => record.Value is { } value && !value.AsSpan().SequenceEqual("null"u8);

    private async Task<List<SampledRecord>> ReadLastAsync(
        List<TopicPartition> partitions,
        int offsets,
        int count,
        CancellationToken cancellationToken
    )
    {
        await using var consumer = new Consumer<byte[]?, byte[]?>(clients.ConfigureConsumer());
        var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, cancellationToken);
        var stable = await Task.WhenAll(partitions.Select(partition => consumer.GetEndOffsetAsync(partition, cancellationToken)));
        var ends = partitions.Zip(stable).Where(end => end.Second > starts[end.First]).ToDictionary();
        if (ends.Count == 0)
        {
            return [];
        }

        consumer.Assign([.. ends.Keys]);
        foreach (var (partition, end) in ends)
        {
            consumer.Seek(partition, Math.Max(starts[partition], end - offsets));
        }

        Dictionary<(int Partition, bool HasValue), Queue<SampledRecord>> kept = [];
        async Task FollowAsync(CancellationToken stop)
        {
            await foreach (var read in consumer.ReadAsync(stop))
            {
                var headers = Array.ConvertAll(read.Headers.ToArray(), header => header.Key);
                var record = new SampledRecord(read.Partition.Partition, read.Offset, read.Timestamp, read.Key, read.Value, headers);
                var kind = (record.Partition, HasValue(record));
                var queue = kept[kind] = kept.GetValueOrDefault(kind) ?? [];
                queue.Enqueue(record);
                while (queue.Count > count || (queue.Count > 1 && queue.Sum(each => each.Bytes) > MaxBytes / ends.Count))
                {
                    queue.Dequeue();
                }
            }
        }

        using var finished = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var following = FollowAsync(finished.Token);
        foreach (var (partition, end) in ends)
        {
            while (!(consumer.GetPosition(partition) >= end))
            {
                await (following.IsFaulted ? following : Task.Delay(5, cancellationToken));
            }

            consumer.Pause(partition);
        }

        await finished.CancelAsync();
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [.. kept.Values.SelectMany(queue => queue).OrderByDescending(record => (record.Timestamp, record.Offset))];
    }
}
