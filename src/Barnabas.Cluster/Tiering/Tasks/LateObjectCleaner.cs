using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Repeats the deletion of this broker's unfinished uploads. The next leader, or the deletion of the topic, can remove an attempt while a
/// paused or isolated broker still writes its objects. This task outlives the replicas. Owned by its loop.
/// </summary>
public sealed class LateObjectCleaner(Loop loop, TieringDependencies tier) : TieringTask(loop, tier, "deleting the objects of late uploads")
{
    private const int MaxQueueLength = 10_000;

    private readonly Queue<Attempt> _undecided = new(),
        _deleted = new();

    /// <summary>Watches an attempt that has stopped writing. Thread-safe.</summary>
    /// <param name="segment">The attempt.</param>
    /// <param name="replay">The <see cref="RemoteSegments.Replay"/> of a read that has listed the attempt.</param>
    public void Watch(RemoteSegment segment, object replay) => Post(() => Add(_undecided, new(segment, replay)));

    protected override async Procedure RunRoundAsync()
    {
        var attempts = _undecided.ToArray();
        _undecided.Clear();

        // Concurrent reads share their requests, and an offline partition of the metadata does not fail the round.
        await Procedure.ForEach(attempts, async attempt =>
            Decide(attempt, (await TryReadMetadataAsync(attempt.Segment.Partition)).Segments)
        );
        while (_deleted.TryPeek(out var attempt))
        {
            await RunAsync(TierWork.Maintenance, () =>
            {
                Tier.VerifyStore();
                Tier.Objects.Delete(attempt.Segment);
            });
            _deleted.Dequeue();
        }
    }

    // An object that cannot be deleted must not block the other deletions.
    protected override void OnFailed(Exception error)
    {
        _deleted.Enqueue(_deleted.Dequeue());
        base.OnFailed(error);
    }

    private static void Add(Queue<Attempt> queue, Attempt attempt)
    {
        if (queue.Count == MaxQueueLength)
        {
            queue.Dequeue();
        }

        queue.Enqueue(attempt);
    }

    private void Decide(Attempt attempt, RemoteSegments segments)
    {
        // A segment is also absent if the metadata topic was replaced or has gained partitions, which must never cause a deletion.
        if (segments.Replay != attempt.Replay)
        {
            return;
        }

        // An outdated or failed read only postpones the decision. The deletion of a finished copy finds all its objects.
        // A deletion that has only started may be waiting for the retention of deleted segments.
        var state = segments.FindState(attempt.Segment);
        if (state is RemoteSegmentState.CopyStarted or RemoteSegmentState.DeleteStarted)
        {
            Add(_undecided, attempt);
        }
        else if (state != RemoteSegmentState.CopyFinished)
        {
            Add(_deleted, attempt);
        }
    }

    private sealed record Attempt(RemoteSegment Segment, object Replay);
}
