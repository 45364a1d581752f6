using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>A group's committed offset for one partition.</summary>
internal readonly record struct CommittedOffset(long Offset, int LeaderEpoch);

/// <summary>
/// Sends OffsetCommit and OffsetFetch requests. They do not use the group's heartbeat connection, which a JoinGroup can block. Owned by the
/// client's loop.
/// </summary>
internal sealed class GroupOffsetClient(ClientCore core, string groupId, string? instanceId, Func<GroupMembership?> member)
{
    /// <summary>The last version with topic names, and the first one of OffsetFetch with a list of groups.</summary>
    private const short LastVersionWithTopicNames = 9,
        FirstVersionWithGroupList = 8;

    /// <summary>The first version of OffsetFetch with RequireStable, which waits for offsets in open transactions.</summary>
    private const short FirstVersionWithStableOffsets = 7;

    private readonly RequestTarget _coordinator = new RequestTarget.Coordinator(CoordinatorKind.Group, groupId);
    private bool _commitsByTopicId;

    /// <summary>Sends an OffsetCommit request. Unless the coordinator is known to check topic IDs, the client checks them first.</summary>
    /// <param name="offsets">The offsets.</param>
    /// <param name="timeoutMs">The time limit for all attempts.</param>
    /// <param name="confirmed">Called for each offset that the coordinator stored.</param>
    /// <param name="done">Called once, with a failure if any offset was rejected.</param>
    /// <returns>The request, or null if there is nothing to send.</returns>
    public IPendingRequest? Commit(
        List<ProcessedOffset> offsets,
        long timeoutMs,
        Action<ProcessedOffset> confirmed,
        Action<CallFailure?> done
    )
    {
        if (offsets.Count == 0)
        {
            done(null);
            return null;
        }

        // The offsets belong to this generation, even if the member joins another one during the check.
        var current = member();
        var identity = (current, current?.MemberId ?? "", current?.Generation ?? -1);
        if (offsets.TrueForAll(each => _commitsByTopicId ? each.Run.TopicId != Uuid.Zero : each.Run.TopicId == Uuid.Zero))
        {
            return SendCommit(offsets, identity, timeoutMs, confirmed, done);
        }

        var deadlineUs = core.Loop.DueIn(timeoutMs);
        var steps = new RequestSteps();
        var check = TopicIdCheck.Create(_coordinator, [.. offsets.Select(each => each.Topic).Distinct()], (recreated, failure) =>
        {
            var valid = offsets.FindAll(each => failure is null && !recreated.Contains(each.Topic));
            if (recreated.Count > 0)
            {
                failure ??= NonRetriableErrors.Create("OffsetCommit", recreated.First().Name, ErrorCode.UnknownTopicId);
                core.Metadata.Refresh();
            }

            if (valid.Count == 0)
            {
                done(failure);
                return;
            }

            var remainingMs = Math.Max(1, (deadlineUs - core.Loop.NowUs) / 1000);
            steps.Current = SendCommit(valid, identity, remainingMs, confirmed, rejected => done(rejected ?? failure));
        });
        steps.Current = check;
        check.Start(core, timeoutMs);
        return steps;
    }

    private RetryingRequest<OffsetCommitResponse> SendCommit(
        List<ProcessedOffset> offsets,
        (GroupMembership? Member, string MemberId, int Generation) identity,
        long timeoutMs,
        Action<ProcessedOffset> confirmed,
        Action<CallFailure?> done
    )
    {
        var (current, memberId, generation) = identity;
        var sent = offsets.ToDictionary(each => each.Run.TopicPartition);
        var topics = offsets.GroupBy(each => each.Topic).ToList();
        var request = new RetryingRequest<OffsetCommitResponse>
        {
            Target = _coordinator,

            // With topic IDs, the coordinator rejects the offsets of a deleted topic instead of storing them for a new topic of the same
            // name.
            MaxVersion = topics.TrueForAll(topic => topic.Key.Id != Uuid.Zero) ? short.MaxValue : LastVersionWithTopicNames,
            GetError = response =>
                FindRetriableError(response.Topics.SelectMany(topic => topic.Partitions.Select(partition => partition.ErrorCode))),
            CreateRequest = _ => new OffsetCommitRequest
            {
                GroupId = groupId,
                GroupInstanceId = instanceId,
                MemberId = memberId,
                GenerationIdOrMemberEpoch = generation,
                Topics =
                [
                    .. topics.Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
                    {
                        Name = topic.Key.Name,
                        TopicId = topic.Key.Id,
                        Partitions =
                        [
                            .. topic.Select(each => new OffsetCommitRequest.OffsetCommitRequestPartition
                            {
                                PartitionIndex = each.Run.TopicPartition.Partition,
                                CommittedOffset = each.Offset,
                                CommittedLeaderEpoch = each.LeaderEpoch,
                                CommittedMetadata = "",
                            }),
                        ],
                    }),
                ],
            },
            OnCompleted = (response, failure) =>
            {
                foreach (var topic in response?.Topics ?? [])
                {
                    _commitsByTopicId = topic.TopicId != Uuid.Zero;
                    var name = topic.TopicId == Uuid.Zero ? topic.Name : topics.Find(each => each.Key.Id == topic.TopicId)?.Key.Name ?? "";
                    foreach (var partition in topic.Partitions)
                    {
                        var topicPartition = new TopicPartition(name, partition.PartitionIndex);
                        if (partition.ErrorCode != ErrorCode.None)
                        {
                            failure ??= NonRetriableErrors.Create(
                                "OffsetCommit",
                                $"{topicPartition} in group {groupId}",
                                partition.ErrorCode
                            );
                        }
                        else if (sent.TryGetValue(topicPartition, out var offset))
                        {
                            confirmed(offset);
                        }
                    }
                }

                if (failure is not null && current is not null && IsMembershipError(failure.Error))
                {
                    // Ignore the error if the member has rejoined since.
                    if (current.HasIdentity(memberId, generation))
                    {
                        current.OnCommitRejected(failure.Error);
                    }

                    failure =
                        failure.Error == ErrorCode.IllegalGeneration ? failure with { Error = ErrorCode.RebalanceInProgress } : failure;
                }

                done(failure);
            },
        };
        request.Start(core, timeoutMs);
        return request;
    }

    /// <summary>Fetches committed offsets. Partitions without one are omitted.</summary>
    public void Fetch(
        IReadOnlyCollection<TopicPartition> partitions,
        long timeoutMs,
        Action<Dictionary<TopicPartition, CommittedOffset>, CallFailure?> done
    ) =>
        new RetryingRequest<OffsetFetchResponse>
        {
            Target = _coordinator,
            MinVersion = FirstVersionWithStableOffsets,
            MaxVersion = LastVersionWithTopicNames,
            GetError = response =>
                GetGroupError(response) is not ErrorCode.None and var error
                    ? error
                    : GetPartitions(response).FirstOrDefault(partition => partition.Error != ErrorCode.None).Error,
            CreateRequest = version => CreateFetchRequest(version, partitions),
            OnCompleted = (response, failure) =>
            {
                var found = new Dictionary<TopicPartition, CommittedOffset>();
                foreach (var (topicPartition, committed, error) in response is null ? [] : GetPartitions(response))
                {
                    // Offset -1 means "nothing committed" only for a partition without an error.
                    if (error != ErrorCode.None)
                    {
                        done([], NonRetriableErrors.Create("OffsetFetch", $"{topicPartition} in group {groupId}", error));
                        return;
                    }

                    if (committed.Offset >= 0)
                    {
                        found[topicPartition] = committed;
                    }
                }

                done(found, failure);
            },
        }.Start(core, timeoutMs);

    private static ErrorCode GetGroupError(OffsetFetchResponse response) =>
        response.Groups is [var group, ..] ? group.ErrorCode : response.ErrorCode;

    /// <summary>Returns the partitions of an OffsetFetch response, with or without a list of groups.</summary>
    private static IEnumerable<(TopicPartition At, CommittedOffset Committed, ErrorCode Error)> GetPartitions(
        OffsetFetchResponse response
    ) =>
        response.Groups is [var found, ..]
            ? from topic in found.Topics
            from each in topic.Partitions
            select (
                new TopicPartition(topic.Name, each.PartitionIndex),
                new CommittedOffset(each.CommittedOffset, each.CommittedLeaderEpoch),
                each.ErrorCode
            )
            : from topic in response.Topics
            from each in topic.Partitions
            select (
                new TopicPartition(topic.Name, each.PartitionIndex),
                new CommittedOffset(each.CommittedOffset, each.CommittedLeaderEpoch),
                each.ErrorCode
            );

    private OffsetFetchRequest CreateFetchRequest(short version, IReadOnlyCollection<TopicPartition> partitions)
    {
        // Wait for offsets that an open transaction is about to commit.
        var request = new OffsetFetchRequest { RequireStable = true };
        var topics = partitions.GroupBy(topicPartition => topicPartition.Topic, topicPartition => topicPartition.Partition);
        if (version < FirstVersionWithGroupList)
        {
            request.GroupId = groupId;
            request.Topics =
            [
                .. topics.Select(topic => new OffsetFetchRequest.OffsetFetchRequestTopic
                {
                    Name = topic.Key,
                    PartitionIndexes = [.. topic],
                }),
            ];
            return request;
        }

        request.Groups.Add(
            new OffsetFetchRequest.OffsetFetchRequestGroup
            {
                GroupId = groupId,
                MemberEpoch = -1,
                Topics =
                [
                    .. topics.Select(topic => new OffsetFetchRequest.OffsetFetchRequestTopics
                    {
                        Name = topic.Key,
                        PartitionIndexes = [.. topic],
                    }),
                ],
            }
        );
        return request;
    }

    /// <summary>Returns the first error that a retry can fix, possibly at another coordinator.</summary>
    private static ErrorCode FindRetriableError(IEnumerable<ErrorCode> errors) =>
        errors.FirstOrDefault(error =>
            error
                is ErrorCode.NotCoordinator
                    or ErrorCode.CoordinatorNotAvailable
                    or ErrorCode.CoordinatorLoadInProgress
                    or ErrorCode.UnstableOffsetCommit
                    or ErrorCode.RequestTimedOut
        );

    private static bool IsMembershipError(ErrorCode error) =>
        error
            is ErrorCode.UnknownMemberId
                or ErrorCode.IllegalGeneration
                or ErrorCode.RebalanceInProgress
                or ErrorCode.FencedInstanceId
                or ErrorCode.FencedMemberEpoch
                or ErrorCode.StaleMemberEpoch;

    /// <summary>Consecutive requests that are aborted as one.</summary>
    private sealed class RequestSteps : IPendingRequest
    {
        public IPendingRequest? Current { get; set; }

        public void Abort(CallFailure failure) => Current?.Abort(failure);
    }
}
