using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Records;

/// <summary>
/// Reads records up to given end offsets, and completes when the consumer can read no more of those records. Used by one caller.
/// </summary>
/// <param name="consumer">A consumer that is already subscribed or assigned.</param>
/// <param name="admin">A client of the same cluster.</param>
/// <param name="ends">The exclusive end offset of each partition. The consumer must be able to reach it with its isolation level.</param>
/// <param name="group">The group that assigns the partitions; null if they are assigned manually.</param>
internal sealed class BoundedReader(
    Consumer<byte[]?, byte[]?> consumer,
    Admin admin,
    IReadOnlyDictionary<TopicPartition, long> ends,
    string? group
)
{
    private const int PollMs = 20,
        PollsPerClusterCheck = 25;

    /// <summary>Stops reading a partition at an offset, so that a commit records that offset. Ignores a revoked partition.</summary>
    public static void TrySeekAndPause(Consumer<byte[]?, byte[]?> consumer, TopicPartition partition, long offset)
    {
        try
        {
            consumer.Seek(partition, offset);
            consumer.Pause(partition);
        }
        catch (InvalidOperationException)
        {
            // This consumer can no longer commit for the partition.
        }
    }

    /// <summary>Returns the records. Records at or after an end offset are neither returned nor committed.</summary>
    /// <exception cref="BarnabasException">A topic was deleted, or the cluster is unavailable.</exception>
    public async IAsyncEnumerable<ConsumeRecord<byte[]?, byte[]?>> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watching = WatchAsync(stop);
        try
        {
            var records = consumer.ReadAsync(stop.Token).GetAsyncEnumerator(stop.Token);
            await using var _ = records.ConfigureAwait(false);
            while (await MoveNextAsync(records, stop).ConfigureAwait(false))
            {
                var record = records.Current;
                if (record.Offset < ends.GetValueOrDefault(record.Partition))
                {
                    yield return record;
                }
                else
                {
                    TrySeekAndPause(consumer, record.Partition, record.Offset);
                }
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        cancellationToken.ThrowIfCancellationRequested();
        await watching.ConfigureAwait(false);
    }

    private static async ValueTask<bool> MoveNextAsync(
        IAsyncEnumerator<ConsumeRecord<byte[]?, byte[]?>> records,
        CancellationTokenSource stop
    )
    {
        try
        {
            return await records.MoveNextAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return false;
        }
    }

    // The end is detected from the consumer's positions, not from records, because the last offsets may be transaction markers or removed
    // by compaction.
    private async Task WatchAsync(CancellationTokenSource stop)
    {
        try
        {
            var open = ends.ToDictionary();
            var before = -1L;
            for (var polls = 1; ; polls++)
            {
                var positions = open.Keys.ToDictionary(partition => partition, consumer.GetPosition);
                if (open.All(end => positions[end.Key] >= end.Value))
                {
                    return;
                }

                if (polls % PollsPerClusterCheck == 0)
                {
                    var progress = positions.Values.Sum() ?? 0;
                    if (progress == before && await IsRemainderUnreadableAsync(open, positions, stop.Token).ConfigureAwait(false))
                    {
                        return;
                    }

                    before = progress;
                }

                await Task.Delay(PollMs, stop.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task<bool> IsRemainderUnreadableAsync(
        Dictionary<TopicPartition, long> open,
        Dictionary<TopicPartition, long?> positions,
        CancellationToken cancellationToken
    )
    {
        // A log that was truncated or recreated never reaches its former end. A deleted topic throws.
        foreach (var (partition, end) in await admin.Topics.GetEndOffsetsAsync(open.Keys, cancellationToken).ConfigureAwait(false))
        {
            open[partition] = Math.Min(open[partition], end);
        }

        if (group is null)
        {
            return false;
        }

        try
        {
            // The remaining partitions may belong to other members.
            var self = await consumer.Core.CallAsync(() => consumer.Core.Group?.Member.MemberId).ConfigureAwait(false);
            var described = await admin.Groups.DescribeAsync(group, cancellationToken).ConfigureAwait(false);
            return described.State == GroupState.Stable
                && described.Members.FirstOrDefault(member => member.Id == self) is { } member
                && member.Partitions.All(partition => !open.TryGetValue(partition, out var end) || positions[partition] >= end);
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            return false;
        }
    }
}
