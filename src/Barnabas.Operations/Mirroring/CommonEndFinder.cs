using Barnabas.Client.Reading;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// Finds the offsets below which an old source and a promoted topic have the same records. That is normally the point of the promotion.
/// It is earlier if either cluster has lost records that were mirrored, as in a power failure, and may have reused their offsets.
/// Immutable.
/// </summary>
/// <param name="local">Reads the topic in the cluster that becomes the mirror.</param>
/// <param name="remote">Reads the topic in its new source.</param>
/// <param name="promoted">The promoted topic's settings.</param>
/// <param name="isRemoteCompacted">Whether compaction can explain a gap in the remote log.</param>
internal sealed class CommonEndFinder(TopicReader local, TopicReader remote, MirrorTopicSettings promoted, bool isRemoteCompacted)
{
    private const int MaxConcurrentPartitions = 16;

    /// <summary>Returns the common end of each local partition.</summary>
    /// <param name="starts">The log start offset of each local partition.</param>
    /// <param name="ends">The end offset of each local partition.</param>
    /// <param name="remoteEnds">The end offset of each remote partition.</param>
    /// <param name="cancellationToken">Interrupts the reads.</param>
    public async Task<List<long>> FindAsync(long[] starts, long[] ends, long[] remoteEnds, CancellationToken cancellationToken)
    {
        var found = new List<long>();
        foreach (var chunk in Enumerable.Range(0, ends.Length).Chunk(MaxConcurrentPartitions))
        {
            found.AddRange(
                await Task.WhenAll(
                        chunk.Select(partition =>
                            FindAsync(
                                partition,
                                starts[partition],
                                Math.Clamp(promoted.GetEnd(partition), 0, ends[partition]),
                                remoteEnds.ElementAtOrDefault(partition),
                                cancellationToken
                            )
                        )
                    )
                    .ConfigureAwait(false)
            );
        }

        return found;
    }

    // The header is null if the log has no batch at the offset. An empty batch without a producer may exist in only one cluster.
    private static async Task<(RecordBatchHeader? Header, bool IsInLog)> ReadAsync(
        TopicReader reader,
        int partition,
        long offset,
        CancellationToken token
    )
    {
        using var fetched = await reader.FetchAsync(partition, offset, 1, token).ConfigureAwait(false);
        return !RecordBatchHeader.TryRead(fetched.Bytes, out var header)
            ? (null, false)
            : (header.BaseOffset <= offset && header is not { RecordCount: 0, HasProducerId: false } ? header : null, true);
    }

    private async Task<long> FindAsync(int partition, long start, long mirroredEnd, long remoteEnd, CancellationToken token)
    {
        // If the last batches cannot be compared, only a failure before the promotion or a shorter log suggests that the logs differ.
        var end = Math.Min(mirroredEnd, remoteEnd);
        var isExpected = promoted.Reason is null && remoteEnd >= mirroredEnd;
        if (end <= start || ((await CompareAsync(partition, end - 1, token).ConfigureAwait(false))?.IsSame ?? isExpected))
        {
            return end;
        }

        // A batch that cannot be compared counts as different, so the result can be too low but never too high.
        var common = 0L;
        for (var (low, high) = (start, end - 1); low < high; )
        {
            var middle = low + ((high - low) / 2);
            if (await CompareAsync(partition, middle, token).ConfigureAwait(false) is (true, var next))
            {
                common = low = next;
            }
            else
            {
                high = middle;
            }
        }

        return common;
    }

    private async Task<(bool IsSame, long NextOffset)?> CompareAsync(int partition, long offset, CancellationToken token) =>
        await Task.WhenAll(ReadAsync(local, partition, offset, token), ReadAsync(remote, partition, offset, token))
            .ConfigureAwait(false) switch
        {
            [({ } own, _), ({ } other, _)] => (MirrorBatches.AreSame(own, other), own.NextOffset),

            // A promoted log that has lost its end skips to the point of the promotion.
            [({ } own, _), (null, true)] when !isRemoteCompacted => (false, own.NextOffset),
            _ => null,
        };
}
