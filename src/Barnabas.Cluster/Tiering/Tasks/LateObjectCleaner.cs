using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Repeats the deletion of this broker's unfinished uploads. The next leader, or the deletion of the topic, can remove an attempt while a
/// paused or isolated broker still writes its objects. This task outlives the replicas. Owned by its loop.
/// </summary>
public sealed class LateObjectCleaner(Loop loop, TieringDependencies tier) : TieringTask(loop, tier, "deleting the objects of late uploads")
{
    private readonly List<Attempt> _undecided = [];
    private readonly Queue<RemoteSegment> _deleted = new();

    /// <summary>Watches an attempt that has stopped writing, and whose start this broker has read from a topic. Thread-safe.</summary>
    public void Watch(RemoteSegment segment, Uuid metadataTopicId) =>
        Post(() =>
        {
            _undecided.Add(new(segment, metadataTopicId));
            Request();
        });

    protected override void BeginRound()
    {
        var attempts = _undecided.ToArray();
        var remaining = attempts.Length;
        _undecided.Clear();
        if (remaining == 0)
        {
            DeleteNext();
        }

        // Concurrent reads share their requests, and an offline partition of the metadata does not fail the round.
        foreach (var attempt in attempts)
        {
            Tier.Metadata.Read(attempt.Segment.Partition, (segments, _) => Post(() => OnRead(attempt, segments)));
        }

        void OnRead(Attempt attempt, RemoteSegments segments)
        {
            Decide(attempt, segments);
            if (--remaining == 0)
            {
                DeleteNext();
            }
        }
    }

    private void Post(Action action) => Then(action)(null);

    private void Decide(Attempt attempt, RemoteSegments segments)
    {
        // Lost metadata must never cause a deletion.
        if (segments.MetadataTopicId != attempt.MetadataTopicId)
        {
            return;
        }

        // An outdated or failed read only postpones the decision. The deletion of a finished copy finds all its objects.
        var state = segments.FindState(attempt.Segment);
        if (state == RemoteSegmentState.CopyStarted)
        {
            _undecided.Add(attempt);
        }
        else if (state != RemoteSegmentState.CopyFinished)
        {
            _deleted.Enqueue(attempt.Segment);
        }
    }

    private void DeleteNext()
    {
        if (!_deleted.TryPeek(out var segment))
        {
            EndRound();
            return;
        }

        Tier.Workers.Run(
            TierWork.Maintenance,
            0,
            () =>
            {
                Tier.VerifyStore();
                Tier.Objects.Delete(segment);
            },
            Then(() =>
            {
                _deleted.Dequeue();
                DeleteNext();
            })
        );
    }

    private sealed record Attempt(RemoteSegment Segment, Uuid MetadataTopicId);
}
