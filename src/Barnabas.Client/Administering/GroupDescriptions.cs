using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Describes groups whose protocols are not known in advance. Stateless.</summary>
internal static class GroupDescriptions
{
    /// <summary>
    /// Sends the describe requests of both consumer protocols concurrently. The groups that they do not find are described as share
    /// groups, and the remaining ones as streams groups.
    /// </summary>
    public static async Task<Dictionary<string, ItemResult<GroupInfo>>> DescribeAsync(
        AdminCalls calls,
        IReadOnlyCollection<string> groups,
        Deadline deadline
    )
    {
        // Brokers before Kafka 4.0 describe an unknown group as dead.
        var classicTask = SendAsync<DescribeGroupsResponse, GroupInfo>(
            calls,
            groups,
            deadline,
            ids => new DescribeGroupsRequest { Groups = [.. ids] },
            response =>
                response.Groups.Select(each =>
                    ItemResult.Create(
                        each.GroupId,
                        each is { ErrorCode: ErrorCode.None, GroupState: "Dead" } ? ErrorCode.GroupIdNotFound : each.ErrorCode,
                        each.ErrorMessage,
                        ToInfo(each)
                    )
                )
        );
        var consumers = await SendAsync<ConsumerGroupDescribeResponse, GroupInfo>(
                calls,
                groups,
                deadline,
                ids => new ConsumerGroupDescribeRequest { GroupIds = [.. ids] },
                response => response.Groups.Select(each => ItemResult.Create(each.GroupId, each.ErrorCode, each.ErrorMessage, ToInfo(each)))
            )
            .ConfigureAwait(false);
        var results = await classicTask.ConfigureAwait(false);
        Merge(results, consumers.Where(each => each.Value.Failure is null or { IsRetriable: true }));
        string[] missing = [.. results.Where(each => each.Value.Error == ErrorCode.GroupIdNotFound).Select(each => each.Key)];
        var shares = await DescribeSharesAsync(calls, missing, deadline).ConfigureAwait(false);
        var remaining = Array.FindAll(missing, group => shares[group].Failure is not null);
        var streams = await DescribeStreamsAsync(calls, remaining, deadline).ConfigureAwait(false);
        Merge(results, shares.Concat(streams).Where(each => !IsOtherType(each.Value.Error)));
        return results;
    }

    /// <summary>Returns whether a group is a share group.</summary>
    /// <exception cref="BarnabasException">The group cannot be described.</exception>
    public static async Task<bool> IsShareGroupAsync(AdminCalls calls, string group, Deadline deadline)
    {
        var result = (await DescribeSharesAsync(calls, [group], deadline).ConfigureAwait(false))[group];
        return !IsOtherType(result.Error) && result.GetValue().Kind == GroupKind.Share;
    }

    private static void Merge(
        Dictionary<string, ItemResult<GroupInfo>> results,
        IEnumerable<KeyValuePair<string, ItemResult<GroupInfo>>> others
    )
    {
        foreach (var (group, result) in others.Where(each => results[each.Key].Failure is not null || each.Value.Failure is null))
        {
            results[group] = result;
        }
    }

    private static Task<Dictionary<string, ItemResult<T>>> SendAsync<TResponse, T>(
        AdminCalls calls,
        IEnumerable<string> groups,
        Deadline deadline,
        Func<string[], IMessage> create,
        Func<TResponse, IEnumerable<(string, ItemResult<T>)>> read
    )
        where TResponse : class, IMessage<TResponse> =>
        new BatchedRequest<string, TResponse, T>(calls, deadline, (ids, _) => create(ids), (response, _) => read(response)).SendAsync(
            groups,
            BatchRouting.ToCoordinators(calls)
        );

    private static Task<Dictionary<string, ItemResult<GroupInfo>>> DescribeSharesAsync(
        AdminCalls calls,
        string[] groups,
        Deadline deadline
    ) =>
        SendAsync<ShareGroupDescribeResponse, GroupInfo>(
            calls,
            groups,
            deadline,
            ids => new ShareGroupDescribeRequest { GroupIds = [.. ids] },
            response => response.Groups.Select(each => ItemResult.Create(each.GroupId, each.ErrorCode, each.ErrorMessage, ToInfo(each)))
        );

    private static async Task<Dictionary<string, ItemResult<GroupInfo>>> DescribeStreamsAsync(
        AdminCalls calls,
        string[] groups,
        Deadline deadline
    )
    {
        var results = await SendAsync<StreamsGroupDescribeResponse, StreamsGroupDescribeResponse.DescribedGroup>(
                calls,
                groups,
                deadline,
                ids => new StreamsGroupDescribeRequest { GroupIds = [.. ids] },
                response => response.Groups.Select(each => ItemResult.Create(each.GroupId, each.ErrorCode, each.ErrorMessage, each))
            )
            .ConfigureAwait(false);
        string[] inputs =
        [
            .. results
                .Values.Where(each => each.Failure is null)
                .SelectMany(each => ReadTopology(each.Value!))
                .SelectMany(GetInputTopics)
                .Distinct(),
        ];
        var view = inputs.Length == 0 ? null : await calls.GetMetadataAsync(inputs, deadline).ConfigureAwait(false);
        return results.ToDictionary(
            each => each.Key,
            each => new ItemResult<GroupInfo>(each.Value.Failure is null ? ToInfo(each.Value.Value!, view) : null, each.Value.Failure)
        );
    }

    private static GroupInfo ToInfo(DescribeGroupsResponse.DescribedGroup group) =>
        new(
            group.GroupId,
            GroupKind.Classic,
            StateNames.Parse<GroupState>(group.GroupState),
            group.ProtocolData,
            [
                .. group.Members.Select(member => new GroupMemberInfo(
                    member.MemberId,
                    member.GroupInstanceId,
                    member.ClientId,
                    member.ClientHost,
                    Read(group.ProtocolType, member.MemberAssignment)
                )),
            ]
        );

    private static GroupInfo ToInfo(ConsumerGroupDescribeResponse.DescribedGroup group) =>
        new(
            group.GroupId,
            GroupKind.Consumer,
            StateNames.Parse<GroupState>(group.GroupState),
            group.AssignorName,
            [.. group.Members.Select(ToInfo)]
        )
        {
            Epoch = group.GroupEpoch,
            AssignmentEpoch = group.AssignmentEpoch,
        };

    private static GroupInfo ToInfo(ShareGroupDescribeResponse.DescribedGroup group)
    {
        var members = group.Members.Select(member => new GroupMemberInfo(
            member.MemberId,
            null,
            member.ClientId,
            member.ClientHost,
            [
                .. member.Assignment.TopicPartitions.SelectMany(topic =>
                    topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition))
                ),
            ]
        )
        {
            Epoch = member.MemberEpoch,
        });
        return new GroupInfo(
            group.GroupId,
            GroupKind.Share,
            StateNames.Parse<GroupState>(group.GroupState),
            group.AssignorName,
            [.. members]
        )
        {
            Epoch = group.GroupEpoch,
            AssignmentEpoch = group.AssignmentEpoch,
        };
    }

    private static StreamsSubtopology[] ReadTopology(StreamsGroupDescribeResponse.DescribedGroup group) =>
        [
            .. (group.Topology?.Subtopologies ?? []).Select(part => new StreamsSubtopology(
                part.SubtopologyId,
                part.SourceTopics,
                [.. part.RepartitionSourceTopics.Select(topic => topic.Name)],
                part.RepartitionSinkTopics,
                [.. part.StateChangelogTopics.Select(topic => topic.Name)]
            )),
        ];

    private static GroupInfo ToInfo(StreamsGroupDescribeResponse.DescribedGroup group, ClusterView? view)
    {
        var parts = ReadTopology(group);
        var members = group.Members.Select(member => new GroupMemberInfo(
            member.MemberId,
            member.InstanceId,
            member.ClientId,
            member.ClientHost,
            GetInputs(member.Assignment)
        )
        {
            Epoch = member.MemberEpoch,
            Target = GetInputs(member.TargetAssignment),
            Streams = new StreamsMemberInfo(
                member.ProcessId,
                member.UserEndpoint is { } endpoint ? $"{endpoint.Host}:{endpoint.Port}" : null,
                Read(member.Assignment.ActiveTasks),
                Read(member.Assignment.StandbyTasks),
                Read(member.Assignment.WarmupTasks)
            ),
        });
        var state = StateNames.Parse<GroupState>(group.GroupState);
        return new GroupInfo(group.GroupId, GroupKind.Streams, state, group.AssignorName ?? "", [.. members])
        {
            Epoch = group.GroupEpoch,
            AssignmentEpoch = group.AssignmentEpoch,
            Topology = group.Topology is { } topology ? new StreamsTopology(topology.Epoch, parts) : null,
        };

        // A subtopology has as many tasks as its largest input has partitions, so a task can lack a partition of a smaller input.
        TopicPartition[] GetInputs(StreamsGroupDescribeResponse.Assignment assignment) =>
            [
                .. from task in Read(assignment.ActiveTasks)
                from topic in parts.Where(part => part.Id == task.Subtopology).SelectMany(GetInputTopics)
                where task.Partition < view!.Topics[topic].Partitions.Length
                select new TopicPartition(topic, task.Partition),
            ];
    }

    /// <summary>Returns true for the error of a group of another type, and of a cluster in which the type is disabled.</summary>
    private static bool IsOtherType(ErrorCode error) => error is ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion;

    private static IEnumerable<string> GetInputTopics(StreamsSubtopology part) => part.SourceTopics.Concat(part.RepartitionSourceTopics);

    private static StreamsTask[] Read(List<StreamsGroupDescribeResponse.TaskIds> tasks) =>
        [
            .. tasks
                .OrderBy(each => each.SubtopologyId, StringComparer.Ordinal)
                .SelectMany(each => each.Partitions.Order().Select(partition => new StreamsTask(each.SubtopologyId, partition))),
        ];

    private static GroupMemberInfo ToInfo(ConsumerGroupDescribeResponse.Member member) =>
        new(member.MemberId, member.InstanceId, member.ClientId, member.ClientHost, Read(member.Assignment))
        {
            Epoch = member.MemberEpoch,
            Target = Read(member.TargetAssignment),
        };

    private static TopicPartition[] Read(ConsumerGroupDescribeResponse.Assignment assignment) =>
        [
            .. assignment.TopicPartitions.SelectMany(topic =>
                topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition))
            ),
        ];

    /// <summary>
    /// Decodes the assignment of a classic member. Returns no partitions for other protocol types, such as <c>connect</c>, or for malformed
    /// bytes, which brokers do not validate.
    /// </summary>
    private static IReadOnlyList<TopicPartition> Read(string protocolType, byte[] assignment)
    {
        try
        {
            return protocolType == ConsumerProtocol.Type ? ConsumerProtocol.ReadAssignment(assignment) : [];
        }
        catch (MalformedException)
        {
            return [];
        }
    }
}
