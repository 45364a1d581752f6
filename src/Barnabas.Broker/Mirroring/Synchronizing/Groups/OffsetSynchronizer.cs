using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Groups;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

using ListedGroups = List<ListGroupsResponse.ListedGroup>;
using Reports = Dictionary<Uuid, DescribeStatisticsResponse.Mirrored?[]>;
using Topics = Dictionary<string, MirrorTopic>;

/// <summary>
/// Copies the positions of one kind of groups to the local groups without members. A position never exceeds the local high watermark. One
/// that a local client has advanced is kept until the promotion, which ends with the source's positions. Owned by the mirrors' loop.
/// </summary>
internal sealed class OffsetSynchronizer(IOffsetStore store)
{
    private readonly SortedDictionary<string, KnownGroup> _known = new(StringComparer.Ordinal);
    private bool _hasAllLocalGroups;

    /// <summary>The groups that have positions from the source.</summary>
    public IEnumerable<string> Groups => _known.Where(group => group.Value.Copied.Count > 0).Select(group => group.Key);

    /// <summary>Takes over the local groups, whose positions an earlier synchronizer may have copied.</summary>
    public void Inherit(ListedGroups groups, bool isComplete)
    {
        _hasAllLocalGroups |= isComplete;
        foreach (var group in groups.Where(store.Contains))
        {
            _known.TryAdd(group.GroupId, new KnownGroup { MayHaveOtherCopies = true });
        }
    }

    /// <summary>Returns the groups that were last seen with a position in a source topic, and are not known to have its copy.</summary>
    public IEnumerable<string> FindUncopied(MirrorTopic topic) =>
        _known
            .Where(group =>
                group.Value.SourcePartitions.Exists(partition =>
                    partition.Topic == topic.Name && !group.Value.Copied.ContainsKey(new(topic.Image.Id, partition.Partition))
                )
            )
            .Select(group => group.Key);

    /// <summary>Reads the positions in the source. Errors are recorded in the context.</summary>
    /// <param name="context">The synchronization.</param>
    /// <param name="address">A source broker that responds.</param>
    /// <param name="listed">The source's groups of all kinds that match the mirror's patterns.</param>
    /// <param name="topics">The topics whose groups are tracked from now on.</param>
    /// <returns>The groups that could be read.</returns>
    public async Procedure<List<GroupPositions>> ReadAsync(
        SyncContext context,
        HostAndPort address,
        ListedGroups listed,
        ICollection<string> topics
    )
    {
        var names = listed
            .Where(store.Contains)
            .Select(group => group.GroupId)
            .Union(_known.Keys.Where(context.Config.CreateMatcher(MirrorKeys.Groups).Invoke));
        var groups = await SourceGroups.ReadAsync(context, store, address, names);
        foreach (var denied in groups.Where(group => group.Error == ErrorCode.GroupAuthorizationFailed))
        {
            if (_known.GetValueOrDefault(denied.Group) is { Copied.Count: 0 })
            {
                _known.Remove(denied.Group);
                continue;
            }

            context.Result.AddNote("", $"the mirror's principal needs the Describe permission on the source's group '{denied.Group}'");
        }

        groups.RemoveAll(group => group.Error == ErrorCode.GroupAuthorizationFailed);
        foreach (var group in groups.Where(group => IsTracked(group, topics)))
        {
            Track(group.Group).SourcePartitions = [.. group.Positions.Where(each => each.Value.Offset >= 0).Select(each => each.Key)];
        }

        return groups;
    }

    /// <summary>Copies the positions in some topics that <see cref="ReadAsync"/> has found. Errors are recorded in the context.</summary>
    public async Procedure CopyAsync(SyncContext context, List<GroupPositions> groups, Topics topics)
    {
        var tracked = groups.FindAll(group => IsTracked(group, topics.Keys));
        if (tracked.Count > 0)
        {
            await context.Local.PrepareGroupsAsync();
            var reports = await context.Local.DescribePartitionsAsync(context.Config.Name, [.. topics.Values]);
            await Procedure.ForEach(tracked, source => CopyGroupAsync(context, topics, reports, source));
        }
    }

    // No later round repairs what the round of a promotion omits.
    private static bool IsFinal(MirrorTopic topic) => topic.Settings.State == MirrorState.Promoting;

    // Returns the local high watermark, or null if the partition's positions must not change.
    private static long? FindEnd(SyncContext context, MirrorTopic topic, int partition, Reports reports)
    {
        if (topic.Image.Find(partition) is null || !topic.IsCurrent(context.Local.Image))
        {
            return null;
        }

        if (reports[topic.Image.Id][partition] is not { } report || (IsFinal(topic) && !report.IsSettled))
        {
            // An earlier round must not hold back the promotion of other topics.
            context.Result.AddError(IsFinal(topic) ? $"the leader of {topic.Name}-{partition} is not ready" : null);
            return null;
        }

        // Until the leader has compared its log with the source's, the same offset may belong to other records there.
        return !report.IsFailed && (report.IsFetching || IsFinal(topic)) ? report.HighWatermark : null;
    }

    private static void Report(SyncContext context, string group, ErrorCode error, Topics topics, IEnumerable<TopicPartition> partitions)
    {
        if (
            error
            is ErrorCode.UnknownMemberId
                or ErrorCode.IllegalGeneration
                or ErrorCode.StaleMemberEpoch
                or ErrorCode.RebalanceInProgress
                or ErrorCode.GroupIdNotFound
                or ErrorCode.NonEmptyGroup
                or ErrorCode.GroupSubscribedToTopic
        )
        {
            context.Result.AddNote(
                "",
                $"the offsets of the group '{group}' are not synchronized, because the group is in use in this cluster"
            );
        }
        else if (error == ErrorCode.UnsupportedVersion)
        {
            context.Result.AddNote("", $"the share group '{group}' is not synchronized, because this cluster has disabled share groups");
        }
        else if (error != ErrorCode.None)
        {
            var remedy = FindRemedy(error);
            var text =
                $"cannot commit the offsets of the group '{group}': {error.ProtocolName()}"
                + (remedy is null ? "" : $". {remedy}, or omit the group from the mirror's --groups");
            var affected = partitions.Select(partition => partition.Topic).Distinct().Where(topics.ContainsKey).ToList();
            if (remedy is null || affected.Exists(topic => IsFinal(topics[topic])))
            {
                context.Result.AddError(text);
                return;
            }

            // A note about a topic ends the wait of its planned promotion, and does not hold back the other topics.
            affected.ForEach(topic => context.Result.AddNote(topic, text));
        }
    }

    // Returns null unless a retry gets the same error.
    private static string? FindRemedy(ErrorCode error) =>
        error switch
        {
            ErrorCode.OffsetMetadataTooLarge => "Raise offset.metadata.max.bytes in this cluster",
            ErrorCode.InvalidCommitOffsetSize => $"Raise max.message.bytes of {GroupPartition.Topic} in this cluster",
            ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed =>
                "Grant the brokers' principal Read on the group and its topics in this cluster",
            ErrorCode.InvalidGroupId or ErrorCode.InvalidRequest => "Delete the group in the source",
            _ => null,
        };

    private bool IsTracked(GroupPositions group, ICollection<string> topics) => group.Reads(topics) || _known.ContainsKey(group.Group);

    private KnownGroup Track(string group)
    {
        _known.TryAdd(group, new KnownGroup { MayHaveOtherCopies = !_hasAllLocalGroups });
        return _known[group];
    }

    private async Procedure CopyGroupAsync(SyncContext context, Topics topics, Reports reports, GroupPositions source)
    {
        var local = await store.ReadAsync(source.Group);
        if (local.Error != ErrorCode.None || !context.IsActive())
        {
            Report(context, source.Group, local.Error, topics, source.Positions.Keys);
            return;
        }

        var group = Track(source.Group);
        var changed = FindChanged(context, topics, reports, source, local);
        var deleted = FindDeleted(context, topics, source, local);
        if (changed.Count > 0)
        {
            var error = await store.WriteAsync(source.Group, changed);
            Report(context, source.Group, error, topics, changed.Keys);
            OnWritten(group, topics, changed, error);
        }

        if (deleted.Count > 0 && context.IsActive())
        {
            Report(context, source.Group, await store.DeleteAsync(source.Group, deleted), topics, deleted);
        }
    }

    private Dictionary<TopicPartition, GroupPosition> FindChanged(
        SyncContext context,
        Topics topics,
        Reports reports,
        GroupPositions source,
        GroupPositions local
    )
    {
        var group = _known[source.Group];
        var changed = new Dictionary<TopicPartition, GroupPosition>();

        // Kafka also reports no start offset while a share coordinator is unavailable, so such a position changes nothing.
        foreach (var (partition, original) in source.Positions.Where(position => position.Value.Offset >= 0))
        {
            if (!topics.TryGetValue(partition.Topic, out var topic) || FindEnd(context, topic, partition.Partition, reports) is not { } end)
            {
                continue;
            }

            var key = new TopicIdPartition(topic.Image.Id, partition.Partition);
            var wanted = new GroupPosition(Math.Min(original.Offset, end), original.Metadata);
            var current = local.Positions.GetValueOrDefault(partition, new GroupPosition(-1));
            if (current.Offset == wanted.Offset && !current.HasLeaderEpoch)
            {
                group.Copied[key] = current.Offset;
            }

            var isRewound = original.Offset < current.Offset;
            var hasOtherMetadata = wanted.Offset == current.Offset && wanted.Metadata != current.Metadata;
            if (wanted.Offset > current.Offset || ((isRewound || hasOtherMetadata) && (IsFinal(topic) || group.MayBeCopy(key, current))))
            {
                changed[partition] = wanted;
            }
            else if (isRewound && current.HasLeaderEpoch)
            {
                context.Result.AddNote(
                    "",
                    $"the group '{source.Group}' has read further in this cluster than in the source; a promotion "
                        + "resets it to the source's offsets, unless it has members"
                );
            }
        }

        return changed;
    }

    // A position that is not known to be a copy may belong to a group that reads only in this cluster.
    private List<TopicPartition> FindDeleted(SyncContext context, Topics topics, GroupPositions source, GroupPositions local)
    {
        var group = _known[source.Group];
        var deleted = new List<TopicPartition>();
        var isNoted = false;
        foreach (var (partition, current) in local.Positions.Where(position => position.Value.Offset >= 0))
        {
            if (
                source.Positions.ContainsKey(partition)
                || !topics.TryGetValue(partition.Topic, out var topic)
                || !topic.IsCurrent(context.Local.Image)
            )
            {
                continue;
            }

            var key = new TopicIdPartition(topic.Image.Id, partition.Partition);
            if (group.MayBeCopy(key, current) && group.Copied.ContainsKey(key))
            {
                deleted.Add(partition);
            }
            else if (group.MayBeCopy(key, current))
            {
                isNoted = true;
                context.Result.AddNote("", $"the group '{source.Group}' has offsets of '{topic.Name}' only in this cluster");
            }
        }

        if (source.Positions.Count == 0 && deleted.Count == 0 && !isNoted && (group.Copied.Count == 0 || local.Positions.Count == 0))
        {
            _known.Remove(source.Group);
        }

        return deleted;
    }

    private static void OnWritten(KnownGroup group, Topics topics, Dictionary<TopicPartition, GroupPosition> changed, ErrorCode error)
    {
        foreach (var (partition, position) in changed)
        {
            var key = new TopicIdPartition(topics[partition.Topic].Image.Id, partition.Partition);
            if (error == ErrorCode.None)
            {
                group.Copied[key] = position.Offset;
            }
            else if (error.IsRetriable())
            {
                // The coordinator may have stored the position.
                group.Copied.Remove(key);
                group.MayHaveOtherCopies = true;
            }
        }
    }

    private sealed class KnownGroup
    {
        /// <summary>The partitions in which the source's group had a position when it was last read.</summary>
        public List<TopicPartition> SourcePartitions { get; set; } = [];

        /// <summary>The local positions that came from the source.</summary>
        public Dictionary<TopicIdPartition, long> Copied { get; } = [];

        /// <summary>Whether the partitions that <see cref="Copied"/> lacks may have positions from the source too.</summary>
        public bool MayHaveOtherCopies { get; set; }

        public bool MayBeCopy(TopicIdPartition partition, GroupPosition current) =>
            !current.HasLeaderEpoch && (Copied.TryGetValue(partition, out var offset) ? offset == current.Offset : MayHaveOtherCopies);
    }
}
