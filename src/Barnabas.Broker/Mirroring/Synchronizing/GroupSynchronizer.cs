using Barnabas.Base;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

using CommitPartition = OffsetCommitRequest.OffsetCommitRequestPartition;
using GroupOffsets = OffsetFetchResponse.OffsetFetchResponseGroup;
using Reports = Dictionary<Uuid, DescribeStatisticsResponse.Mirrored?[]>;

/// <summary>
/// Copies the committed offsets of the source's groups to the local groups without members. An offset never exceeds the local high
/// watermark, and has no leader epoch, because the source's epochs mean nothing here. Owned by the mirrors' loop.
/// </summary>
internal sealed class GroupSynchronizer
{
    private readonly SourceRotation _rotation = new();

    // For each of the source's groups with offsets of mirror topics, the local offsets that came from the source. Only those may be
    // lowered.
    private readonly Dictionary<string, Dictionary<(Uuid TopicId, int Partition), long>> _copied = new(StringComparer.Ordinal);

    /// <summary>The source's groups that have offsets of mirror topics.</summary>
    public IReadOnlyCollection<string> Groups => _copied.Keys;

    /// <summary>Copies the offsets of some topics. Errors are recorded in the context.</summary>
    public void Run(SyncContext context, List<MirrorTopic> topics, Action done)
    {
        if (topics.Count == 0 || !context.Config.SynchronizesGroups)
        {
            done();
            return;
        }

        context.Source.GetMetadata(topics.Select(topic => topic.Name), _rotation, context.Local.Loop, (metadata, address, error) =>
        {
            context.Result.AddError(error);
            if (metadata is null)
            {
                done();
                return;
            }

            // Offsets are stored by topic name, so those of a recreated topic must not be copied.
            var ids = metadata.Topics.Select(topic => topic.TopicId).ToHashSet();
            var confirmed = topics.FindAll(topic => ids.Contains(topic.Settings.SourceTopicId));
            context.Result.AddError(topics.Find(topic => IsFinal(topic) && !ids.Contains(topic.Settings.SourceTopicId)) is { } missing
                ? $"the source does not have the topic '{missing.Name}'"
                : null);
            SourceOffsets.Read(context, metadata, address!, Groups, groups => Copy(context, confirmed, groups, done));
        });
    }

    // No later round repairs what the round of a promotion omits.
    private static bool IsFinal(MirrorTopic topic) => topic.Settings.State == MirrorState.Promoting;

    private void Copy(SyncContext context, List<MirrorTopic> topics, List<GroupOffsets> groups, Action done)
    {
        var byName = topics.ToDictionary(topic => topic.Name);
        foreach (var group in groups.Where(group => group.Topics.Count == 0))
        {
            _copied.Remove(group.GroupId);
        }

        groups.RemoveAll(group => !group.Topics.Exists(topic => byName.ContainsKey(topic.Name)));
        if (groups.Count == 0)
        {
            done();
            return;
        }

        context.Local.PrepareGroups(() => context.Local.DescribePartitions(context.Config.Name, topics, reports => SyncContext.ForEach(
            groups,
            (source, next) => context.Local.FetchOffsets(source.GroupId, local =>
            {
                _copied.TryAdd(source.GroupId, []);
                if (local is { ErrorCode: ErrorCode.None } && context.IsActive())
                {
                    Commit(context, CreateRequest(context, byName, reports, source, local), next);
                    return;
                }

                Report(context, source.GroupId, local?.ErrorCode ?? ErrorCode.CoordinatorNotAvailable);
                next();
            }),
            done)));
    }

    private OffsetCommitRequest CreateRequest(
        SyncContext context, Dictionary<string, MirrorTopic> topics, Reports reports, GroupOffsets source, GroupOffsets local)
    {
        var (request, copied) = (new OffsetCommitRequest { GroupId = source.GroupId }, _copied[source.GroupId]);
        foreach (var offsets in source.Topics)
        {
            if (!topics.TryGetValue(offsets.Name, out var topic) || !topic.IsCurrent(context.Local.Image))
            {
                continue;
            }

            var existing = (local.Topics.Find(found => found.Name == topic.Name)?.Partitions ?? [])
                .ToDictionary(found => found.PartitionIndex);
            var partitions = new List<CommitPartition>();
            foreach (var offset in offsets.Partitions.Where(
                offset => offset.CommittedOffset >= 0 && topic.Image.Find(offset.PartitionIndex) is not null))
            {
                if (reports[topic.Image.Id][offset.PartitionIndex] is not { } report || (IsFinal(topic) && !report.IsSettled))
                {
                    context.Result.AddError($"the leader of {topic.Name}-{offset.PartitionIndex} is not ready");
                    continue;
                }

                // Until the leader has compared its log with the source's, the same offset may belong to other records there.
                if (report.IsFailed || !(report.IsFetching || IsFinal(topic)))
                {
                    continue;
                }

                var (key, wanted) = ((topic.Image.Id, offset.PartitionIndex), Math.Min(offset.CommittedOffset, report.HighWatermark));
                var current = existing.GetValueOrDefault(offset.PartitionIndex);
                var committed = current?.CommittedOffset ?? -1;
                if (committed == wanted && current!.CommittedLeaderEpoch < 0)
                {
                    copied[key] = committed;
                }

                var isCopied = copied.GetValueOrDefault(key, -1) == committed;
                var hasOtherMetadata = wanted == committed && (offset.Metadata ?? "") != (current!.Metadata ?? "");
                if (wanted > committed || (isCopied && (offset.CommittedOffset < committed || hasOtherMetadata)))
                {
                    partitions.Add(new CommitPartition
                    {
                        PartitionIndex = offset.PartitionIndex, CommittedOffset = wanted, CommittedMetadata = offset.Metadata,
                    });
                }
            }

            if (partitions.Count > 0)
            {
                request.Topics.Add(new() { Name = topic.Name, TopicId = topic.Image.Id, Partitions = partitions });
            }
        }

        return request;
    }

    private void Commit(SyncContext context, OffsetCommitRequest request, Action done)
    {
        if (request.Topics.Count == 0)
        {
            done();
            return;
        }

        context.Local.CommitOffsets(request, response =>
        {
            var error = response is null ? ErrorCode.CoordinatorNotAvailable : response.Topics.SelectMany(topic => topic.Partitions)
                .Select(partition => partition.ErrorCode).FirstOrDefault(found => found != ErrorCode.None);
            if (error != ErrorCode.None)
            {
                Report(context, request.GroupId, error);
            }
            else if (_copied.TryGetValue(request.GroupId, out var copied))
            {
                request.Topics.ForEach(topic =>
                    topic.Partitions.ForEach(partition => copied[(topic.TopicId, partition.PartitionIndex)] = partition.CommittedOffset));
            }

            done();
        });
    }

    private static void Report(SyncContext context, string group, ErrorCode error)
    {
        if (error is ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration or ErrorCode.StaleMemberEpoch or ErrorCode.RebalanceInProgress
            or ErrorCode.GroupIdNotFound)
        {
            context.Result.AddNote(
                "", $"the offsets of the group '{group}' are not synchronized, because the group is in use in this cluster");
        }
        else if (error != ErrorCode.None)
        {
            context.Result.AddError($"cannot commit the offsets of the group '{group}': {error.ProtocolName()}");
        }
    }
}
