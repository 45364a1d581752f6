using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.MetadataTopic;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Tiering.Tasks;

namespace Barnabas.Broker.Tiering;

/// <summary>
/// Deletes the remote segments of deleted topics, on the leaders of the metadata topic. A topic that is merely absent may have been lost in
/// a quorum recovery, so only an observed deletion counts. It is recorded for all segments before the store is needed. Owned by its loop.
/// </summary>
internal sealed class DeletedTopicSweep(
    Loop loop,
    TieringDependencies tier,
    BrokerContext broker,
    RemoteMetadata metadata,
    DeletionDelay delay
) : TieringTask(loop, tier, "recording the deletion of topics")
{
    private const int MaxSegmentsPerWrite = 1000,
        MaxRememberedTopics = 10_000;
    private const long WarningIntervalUs = 86_400_000_000;

    // Every broker remembers the deletions, because any may become a leader of the metadata topic before they are recorded.
    private readonly Queue<Uuid> _deleted = new();
    private readonly HashSet<Uuid> _unknown = [];
    private readonly ObjectDeletion _deletion = new(loop, tier, delay);
    private long _nextWarningUs = long.MinValue;

    /// <summary>Returns all deleted topics, because one that is no longer tiered can still have remote segments.</summary>
    public static List<Uuid> FindDeleted(MetadataDelta delta) =>
        delta.IsFromSnapshot ? [] : [.. delta.ChangedTopics.Where(id => delta.After.Topics.Find(id) is null)];

    public void OnDeleted(List<Uuid> topicIds)
    {
        topicIds.ForEach(_deleted.Enqueue);
        while (_deleted.Count > MaxRememberedTopics)
        {
            _deleted.Dequeue();
        }

        Request();
    }

    /// <inheritdoc/>
    public override void Stop()
    {
        base.Stop();
        _deletion.Stop();
    }

    protected override async Procedure RunRoundAsync()
    {
        var found = await CollectAsync();
        var deleted = _deleted.ToHashSet();
        var byDecision = found.ToLookup(segment =>
            segment.State == RemoteSegmentState.DeleteStarted || deleted.Contains(segment.Partition.TopicId)
        );
        var groups = byDecision[true].GroupBy(segment => segment.Partition).SelectMany(group => group.Chunk(MaxSegmentsPerWrite)).ToList();
        WarnOfUnknown([.. byDecision[false].Select(segment => segment.Partition).DistinctBy(partition => partition.TopicId)]);
        foreach (var group in groups)
        {
            await SetStateAsync(group, RemoteSegmentState.DeleteStarted);
        }

        _deletion.Start(groups, [.. byDecision[false].Select(segment => segment.Partition.TopicId)]);
    }

    // Lists the segments of absent topics in the partitions that this broker leads.
    private async Procedure<List<RemoteSegment>> CollectAsync()
    {
        var (topic, found) = (metadata.Topic, new List<RemoteSegment>());
        foreach (var (index, _) in (topic?.Partitions ?? []).Index().Where(each => each.Item.Leader == broker.Config.NodeId))
        {
            // Only the callback may use the state.
            await CallAsync(done => metadata.ReadAll(topic!, index, (state, error) =>
                {
                    found.AddRange(
                        state
                            .Partitions.Where(each => broker.Metadata.Image.Topics.Find(each.TopicId) is null)
                            .SelectMany(each => state.GetSegments(each).All)
                    );
                    done(error);
                }));
        }

        return found;
    }

    // A topic that is unknown only once may be newer than this broker's metadata.
    private void WarnOfUnknown(List<RemotePartition> topics)
    {
        if (topics.FindAll(topic => _unknown.Contains(topic.TopicId)) is [_, ..] lasting && broker.Clock.MonotonicUs >= _nextWarningUs)
        {
            _nextWarningUs = broker.Clock.MonotonicUs + WarningIntervalUs;
            broker.Log.Warn(
                "tiering",
                "the metadata lists remote segments of topics that do not exist. They are kept, because this broker has not seen the "
                    + $"deletion. Delete their folders if they are not needed: {string.Join(", ", lasting.Take(20).Select(GetFolder))}"
            );
        }

        _unknown.Clear();
        _unknown.UnionWith(topics.Select(topic => topic.TopicId));

        static string GetFolder(RemotePartition topic) => $"{topic.Topic}-{topic.TopicId}";
    }

    /// <summary>This is a separate task, so that a store that fails or hangs does not leave later deletions only in memory.</summary>
    private sealed class ObjectDeletion(Loop loop, TieringDependencies tier, DeletionDelay delay)
        : TieringTask(loop, tier, "deleting the segments of deleted topics")
    {
        private readonly DeletionHold _hold = new(tier);
        private List<RemoteSegment[]> _groups = [];

        // Retention may have begun to delete some segments of a topic that the metadata has only lost.
        private HashSet<Uuid> _keptTopics = [];
        private int _skipped;

        public void Start(List<RemoteSegment[]> groups, HashSet<Uuid> keptTopics)
        {
            var held = _hold.SelectHeld(groups.Where(group => keptTopics.Contains(group[0].Partition.TopicId)).SelectMany(group => group));
            (_groups, _keptTopics) = (groups.FindAll(group => !group.Any(segment => held.Contains(segment.Id))), keptTopics);
            Request();
        }

        // An object that cannot be deleted must not keep those of other partitions.
        protected override void OnFailed(Exception error)
        {
            _skipped++;
            base.OnFailed(error);
        }

        protected override async Procedure RunRoundAsync()
        {
            while (_groups is not [])
            {
                List<Uuid> deleted = [.. _groups.Select(group => group[0].Partition.TopicId).Except(_keptTopics)];
                var expired = await GetAsync(TierWork.Maintenance, () => delay.SelectExpired(deleted));
                var due = _groups.FindAll(group =>
                    group[0].Partition.TopicId is var id && (expired.Contains(id) || _keptTopics.Contains(id))
                );
                if (due is [])
                {
                    return;
                }

                var next = due[_skipped % due.Count];
                await FinishDeletionAsync(next);
                _groups.RemoveAll(other => other[0].Id == next[0].Id);
            }
        }
    }
}
