using Barnabas.Client;

namespace Barnabas.App.Records;

/// <summary>
/// Finds the offset at which the last N records of a partition begin. Subtracting N from the end offset would be wrong, because transaction
/// markers, aborted records and compaction leave gaps. Stateless.
/// </summary>
internal static class LastRecords
{
    /// <summary>Returns the offset after the last record that the consumer's isolation level lets it read, for each partition.</summary>
    public static async Task<Dictionary<TopicPartition, long>> GetEndOffsetsAsync(
        Consumer<byte[]?, byte[]?> consumer,
        IEnumerable<TopicPartition> partitions,
        CancellationToken cancellationToken
    )
    {
        const int concurrency = 64;
        var ends = new Dictionary<TopicPartition, long>();
        foreach (var chunk in partitions.Chunk(concurrency))
        {
            var found = await Task.WhenAll(chunk.Select(item => consumer.GetEndOffsetAsync(item, cancellationToken))).ConfigureAwait(false);
            foreach (var (partition, end) in chunk.Zip(found))
            {
                ends[partition] = end;
            }
        }

        return ends;
    }

    /// <summary>
    /// Returns, for each partition, the offset at which its last <paramref name="count"/> readable records begin, or the log start offset
    /// if it has fewer.
    /// </summary>
    public static async Task<Dictionary<TopicPartition, long>> FindAsync(
        Admin admin,
        ConsumerOptions options,
        TopicPartition[] partitions,
        long count,
        CancellationToken cancellationToken
    )
    {
        var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false);
        var consumer = CreateConsumer(options);
        await using var _ = consumer.ConfigureAwait(false);
        var positions = await GetEndOffsetsAsync(consumer, starts.Keys, cancellationToken).ConfigureAwait(false);
        var missing = starts.Keys.ToDictionary(partition => partition, _ => count);

        // Reads backwards in windows that double in size.
        for (var window = count; ; window = Math.Min(window, long.MaxValue / 2) * 2)
        {
            var finished = missing.Where(item => item.Value == 0 || positions[item.Key] - starts[item.Key] <= item.Value).ToList();
            foreach (var (partition, remaining) in finished)
            {
                positions[partition] = remaining == 0 ? positions[partition] : starts[partition];
                missing.Remove(partition);
            }

            if (missing.Count == 0)
            {
                return positions;
            }

            var ends = missing.Keys.ToDictionary(partition => partition, partition => positions[partition]);
            var offsets = missing.Keys.ToDictionary(partition => partition, _ => new Queue<long>());
            consumer.Assign([]);
            consumer.Assign([.. ends.Keys]);
            foreach (var (partition, end) in ends)
            {
                consumer.Seek(partition, positions[partition] = Math.Max(starts[partition], end - window));
            }

            await foreach (var record in new BoundedReader(consumer, admin, ends, null).ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                var last = offsets[record.Partition];
                last.Enqueue(record.Offset);
                if (last.Count > missing[record.Partition])
                {
                    last.Dequeue();
                }
            }

            foreach (var (partition, last) in offsets)
            {
                missing[partition] -= last.Count;
                positions[partition] = missing[partition] == 0 ? last.Peek() : positions[partition];
            }
        }
    }

    // Counting must not commit offsets for the user's group. The options can be restored immediately, because the consumer copies them.
    private static Consumer<byte[]?, byte[]?> CreateConsumer(ConsumerOptions options)
    {
        var group = options.GroupId;
        var reset = options.OffsetReset;
        options.GroupId = null;
        options.OffsetReset = OffsetReset.Earliest;
        var consumer = new Consumer<byte[]?, byte[]?>(options);
        options.GroupId = group;
        options.OffsetReset = reset;
        return consumer;
    }
}
