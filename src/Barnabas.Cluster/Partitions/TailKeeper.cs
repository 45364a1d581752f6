using System.Buffers.Binary;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Copies a follower's records aside before it truncates below its high watermark, because this log may have their last copy. If they do
/// not fit the disk twice, copies and truncations alternate from the log's end. Owned by the partition's shard.
/// </summary>
internal sealed class TailKeeper(Replica replica, TailStore store)
{
    private const long RetryMs = 5000;

    private (TailCopy Copy, LogGeneration Generation, long EndOffset)? _kept;
    private KeptTail? _doubtful;
    private long _nextCopyUs = long.MinValue;

    /// <summary>
    /// Returns the lowest offset, not below <paramref name="offset"/>, from which all records have a durable copy. Without such a copy,
    /// starts one and returns null; the caller retries. Blocks.
    /// </summary>
    /// <param name="offset">The first offset to keep.</param>
    /// <param name="isDoubtful">Whether the leader's cleaner may have removed the records. See <see cref="OnFetched"/>.</param>
    public long? Keep(long offset, bool isDoubtful)
    {
        var (view, loop) = (replica.View, replica.Shard.Loop);
        if (
            _kept is var (kept, generation, endOffset)
            && generation == view.Generation
            && endOffset == view.LogEndOffset
            && kept.IsIntact()
        )
        {
            return Math.Max(offset, kept.FirstOffset);
        }

        _kept = null;
        if (loop.NowUs >= _nextCopyUs && replica.Shard.Health.FreeSpace.IsMeasured)
        {
            // A leader's log only grows within its epoch, so the truncations of one epoch remove consecutive records.
            var history = (uint)replica.TopicId.Low ^ (uint)replica.State.LeaderEpoch;
            var copy = new TailCopy(store.Directories, replica.Partition, history, view, offset);
            _nextCopyUs = long.MaxValue;
            store.Start(replica, copy, isDoubtful, () =>
            {
                _kept = copy.IsComplete ? (copy, view.Generation, view.LogEndOffset) : null;
                _nextCopyUs = copy.IsComplete ? long.MinValue : loop.DueIn(RetryMs);
                _doubtful =
                    !isDoubtful ? null
                    : _doubtful?.Path == copy.Tail.Path ? _doubtful
                    : copy.Tail;
            });
        }

        return null;
    }

    /// <summary>
    /// Resolves a doubt with the leader's first batches after the truncation. A leader with a different history has other records at the
    /// truncated offsets, whereas its cleaner leaves a gap.
    /// </summary>
    public void OnFetched(BytePiece batches)
    {
        if (_doubtful is { } tail && batches.Length > 0)
        {
            _doubtful = null;
            var baseOffset = BinaryPrimitives.ReadInt64BigEndian(batches.Span);
            store.Resolve(tail.Path, isLost: baseOffset < tail.HighWatermark);
        }
    }
}
