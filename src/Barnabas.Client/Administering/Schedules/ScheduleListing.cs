using System.Runtime.CompilerServices;
using System.Text;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>
/// Lists the records of a schedule topic by due time. It merges the entries of all partitions, and reads their records in pages. Immutable.
/// </summary>
internal sealed class ScheduleListing(AdminCalls calls, TopicInfo topic, ScheduleTopicConfig config)
{
    private const int MaxConcurrentPartitions = 4,
        MinWaitingPerPartition = 1024;

    /// <summary>The first page is small, so that a caller that needs only a few records reads only those. Later pages grow.</summary>
    private const int FirstPageBytes = 32 << 10,
        PageGrowth = 16,
        MaxPageBytes = 48 << 20;

    /// <summary>The memory of a record in a page, apart from its payload.</summary>
    private const int OverheadBytes = 200;

    /// <summary>The most waiting entries in memory, for all partitions together. The default takes about 100 MiB.</summary>
    public int MaxWaiting { get; init; } = 1_000_000;

    /// <summary>Creates a cursor over the entries of one partition.</summary>
    public ScheduleCursor CreateCursor(int partition, ScheduledRecordFilter filter, CancellationToken cancellationToken) =>
        new(
            new ScheduleLog(calls, new TopicPartition(topic.Name, partition), topic.Id, cancellationToken),
            config,
            filter,
            Math.Max(MaxWaiting / topic.Partitions.Count, Math.Min(MaxWaiting, MinWaitingPerPartition))
        );

    public async IAsyncEnumerable<ScheduledRecord> ReadAsync(
        ScheduledRecordFilter filter,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var name = filter.Name is null ? null : Encoding.UTF8.GetBytes(filter.Name);
        List<ScheduleCursor> cursors =
        [
            .. topic.Partitions.Select(partition => CreateCursor(partition.Partition, filter, cancellationToken)),
        ];
        try
        {
            var merge = await StartAsync(cursors).ConfigureAwait(false);
            for (var pageBytes = FirstPageBytes; merge.Count > 0; pageBytes = Math.Min(pageBytes * PageGrowth, MaxPageBytes))
            {
                foreach (var listed in await ReadPageAsync(merge, pageBytes).ConfigureAwait(false))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    if (
                        listed.Bytes is not null
                        && listed.ToRecord(config.Settings is not null) is var record
                        && (name is null || record.Name?.SequenceEqual(name) == true)
                    )
                    {
                        yield return record;
                    }
                }
            }
        }
        finally
        {
            cursors.ForEach(cursor => cursor.Dispose());
        }
    }

    private static (long, int) GetPriority(ScheduleCursor cursor) => (cursor.Current.DueMs, cursor.Log.Partition.Partition);

    private static async Task<PriorityQueue<ScheduleCursor, (long DueMs, int Partition)>> StartAsync(List<ScheduleCursor> cursors)
    {
        var merge = new PriorityQueue<ScheduleCursor, (long, int)>();
        foreach (var group in cursors.Chunk(MaxConcurrentPartitions))
        {
            var hasEntries = await Task.WhenAll(group.Select(cursor => cursor.MoveNextAsync().AsTask())).ConfigureAwait(false);
            merge.EnqueueRange(group.Where((_, i) => hasEntries[i]).Select(cursor => (cursor, GetPriority(cursor))));
        }

        return merge;
    }

    private static async Task<List<ListedEntry>> ReadPageAsync(PriorityQueue<ScheduleCursor, (long, int)> merge, long pageBytes)
    {
        var page = new List<ListedEntry>();
        while (pageBytes > 0 && merge.TryDequeue(out var cursor, out _))
        {
            page.Add(new ListedEntry(cursor.Log, cursor.Current));
            pageBytes -= OverheadBytes + (long)cursor.Current.PayloadBytes;
            if (await cursor.MoveNextAsync().ConfigureAwait(false))
            {
                merge.Enqueue(cursor, GetPriority(cursor));
            }
        }

        foreach (var group in page.GroupBy(listed => listed.Log).Chunk(MaxConcurrentPartitions))
        {
            await Task.WhenAll(
                    group.Select(async entries =>
                    {
                        using var loader = new ListedEntryLoader(entries.Key, entries);
                        await loader.LoadAsync().ConfigureAwait(false);
                    })
                )
                .ConfigureAwait(false);
        }

        return page;
    }
}
