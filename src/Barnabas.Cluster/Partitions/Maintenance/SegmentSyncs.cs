using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Flushing;

namespace Barnabas.Cluster.Partitions.Maintenance;

/// <summary>
/// Syncs the segments of one log directory for which acknowledgments wait, because the shared journal has not taken their batches. The
/// syncs that arrive during one round form the next round. Owned by its loop.
/// </summary>
internal sealed class SegmentSyncs(Loop loop, DirectoryHealth health)
{
    private const long RetryMs = 500;
    private List<(Replica Replica, SegmentSync Sync)> _waiting = [];

    /// <summary>Runs a sync, and reports its end to the replica's <see cref="ReplicaSyncs"/>. Thread-safe.</summary>
    public void Add(Replica replica, SegmentSync sync) =>
        Post(() =>
        {
            _waiting.Add((replica, sync));
            if (_waiting.Count == 1)
            {
                Post(RunRound);
            }
        });

    /// <summary>Runs <paramref name="done"/> on the loop after the syncs that were added before this call. Thread-safe.</summary>
    public void Stop(Action done) =>
        Post(() =>
        {
            RunRound();
            done();
        });

    private void RunRound()
    {
        var round = _waiting;
        _waiting = [];
        if (round.Count > 0)
        {
            Run(round);
        }
    }

    // A failed sync is never repeated, because a later one can succeed after the data was lost. Any other error has left the files as they
    // were, and a separate attempt for each log shows to which one it belongs.
    private void Run(List<(Replica Replica, SegmentSync Sync)> round)
    {
        var error = health.Failure ?? TryRun(round.ConvertAll(each => each.Sync));
        if (round.Count > 1 && error is not null && (error is ResourceExhaustedException || !DirectoryHealth.IsDiskFailure(error)))
        {
            round.ForEach(each => Run([each]));
            return;
        }

        if (error is ResourceExhaustedException exhausted)
        {
            health.OnResourceExhausted(exhausted);
        }
        else if (error is IOException failure && DirectoryHealth.IsDiskFailure(failure))
        {
            health.Fail(round.Count == 1 ? $"{round[0].Replica.Partition}" : $"a sync of {round.Count} partitions", failure);
        }

        foreach (var (replica, sync) in round)
        {
            sync.Release();
            replica.Shard.Loop.Post(new ActionTask(() => End(replica, sync, error)));
        }
    }

    private static Exception? TryRun(List<SegmentSync> syncs)
    {
        try
        {
            SegmentSync.RunAll(syncs);
            return null;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            return e;
        }
    }

    // Runs on the replica's shard.
    private static void End(Replica replica, SegmentSync sync, Exception? error)
    {
        replica.Syncs.OnSegmentSyncEnded(error is null ? sync : null);
        if (error is ResourceExhaustedException)
        {
            new LoopTimer(replica.Shard.Loop, replica.Touch).Set(RetryMs);
        }
        else if (error is not null)
        {
            replica.Shard.OnFailure(replica, error);

            // The files may have lost their unsynced bytes, so a suspended replica must not resume, and the log must not close cleanly.
            replica.Log.Fail();
        }
    }

    private void Post(Action action) => loop.Post(new ActionTask(action));
}
