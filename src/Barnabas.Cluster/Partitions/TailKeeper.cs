using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions;

/// <summary>The records that a follower must truncate, although some of them were committed.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="FirstOffset">The first offset at which the leader's log differs.</param>
/// <param name="HighWatermark">The follower's high watermark.</param>
/// <param name="Path">The directory of the copy.</param>
/// <param name="Error">Why the copy, and so the truncation, has to wait, or null once the copy is durable.</param>
public sealed record KeptTail(TopicPartition Partition, long FirstOffset, long HighWatermark, string Path, string? Error);

/// <summary>Where the followers of a log directory keep such records.</summary>
/// <param name="Files">The log directory.</param>
/// <param name="Report">Reports a copy. Called on any thread.</param>
public sealed record TailStore(LogDirectory Files, Action<KeptTail> Report);

/// <summary>
/// Copies a follower's records aside before it truncates below its high watermark. The leader then lacks committed records, and this log
/// may have their last copy. Owned by the partition's shard; the copy runs on the directory's maintenance thread.
/// </summary>
internal sealed class TailKeeper(Replica replica, TailStore store)
{
    private const long RetryMs = 5000;

    private (LogGeneration Generation, long FirstOffset, long EndOffset)? _kept;
    private bool _isCopying;

    /// <summary>Returns whether the records from an offset on have a durable copy. If not, starts one; the caller retries.</summary>
    public bool TryKeep(long offset)
    {
        var view = replica.View;
        if (_isCopying)
        {
            return false;
        }

        if (
            _kept is var (generation, firstOffset, endOffset)
            && generation == view.Generation
            && firstOffset <= offset
            && endOffset == view.LogEndOffset
        )
        {
            return true;
        }

        // The same records get the same name, so a copy that a restart has interrupted is completed instead of repeated.
        var history = replica.TopicId.Low ^ ((ulong)view.Epochs.GetEpochAt(view.LogEndOffset - 1) << 40) ^ (ulong)view.LogEndOffset;
        var copy = store.Files.BeginTailCopy(replica.Partition, new Uuid((ulong)offset, history), view, offset);
        (_kept, _isCopying) = ((view.Generation, offset, view.LogEndOffset), true);
        Continue(copy, new KeptTail(replica.Partition, offset, view.HighWatermark, copy.Path, Error: null));
        return false;
    }

    private void Continue(TailCopy copy, KeptTail tail)
    {
        if (replica.HasEnded || copy.IsComplete)
        {
            copy.Dispose();
            (_kept, _isCopying) = (copy.IsComplete ? _kept : null, false);
            return;
        }

        replica.Shard.Maintenance.Post(() =>
        {
            var error = Step(copy);
            if (copy.IsComplete || (error is not null && tail.Error is null))
            {
                tail = tail with { Error = error };
                store.Report(tail);
            }

            replica.Shard.Loop.Post(
                new ActionTask(() => new LoopTimer(replica.Shard.Loop, () => Continue(copy, tail)).Set(error is null ? 0 : RetryMs))
            );
        });
    }

    // Runs on the maintenance thread. Returns the error, or null.
    private string? Step(TailCopy copy)
    {
        var health = replica.Shard.Health;
        if (health.Failure is not null || !health.FreeSpace.IsAvailable)
        {
            return health.Failure?.Message ?? "the free disk space is below the reserve";
        }

        try
        {
            health.FreeSpace.RecordWrite(copy.Step());
            return null;
        }
        catch (IOException e)
        {
            if (e is ResourceExhaustedException exhausted)
            {
                health.OnResourceExhausted(exhausted);
            }
            else if (DirectoryHealth.IsDiskFailure(e))
            {
                health.Fail($"copying records of {replica.Partition}", e);
            }

            return e.Message;
        }
    }
}
