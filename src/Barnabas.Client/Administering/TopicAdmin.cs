using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages topics, partitions and records. Immutable.</summary>
public sealed class TopicAdmin
{
    private readonly AdminCalls _calls;

    internal TopicAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Describes all topics, sorted by name.</summary>
    public Task<IReadOnlyList<TopicInfo>> ListAsync(CancellationToken cancel = default) => DescribeTopicsAsync(null, cancel);

    /// <summary>Describes one topic.</summary>
    /// <exception cref="BarnabasException">The topic does not exist.</exception>
    public async Task<TopicInfo> DescribeAsync(string topic, CancellationToken cancel = default) =>
        (await DescribeTopicsAsync([topic], cancel).ConfigureAwait(false))[0];

    /// <summary>Creates a topic, and waits until its leaders serve it.</summary>
    /// <inheritdoc cref="CreateAsync(IReadOnlyCollection{NewTopic}, CancellationToken)"/>
    public Task CreateAsync(NewTopic topic, CancellationToken cancel = default) => CreateAsync([topic], cancel);

    /// <summary>Creates topics, and waits until their leaders serve them.</summary>
    /// <remarks>After an attempt that got no response, a topic that exists counts as created.</remarks>
    /// <exception cref="AdminException">The topics that the exception lists were not created; all others were.</exception>
    public Task CreateAsync(IReadOnlyCollection<NewTopic> topics, CancellationToken cancel = default) =>
        CreateAsync(topics, acceptsExistingAfterRetry: true, cancel);

    /// <summary>Creates topics. A topic that exists after a retry may be another client's, with other settings.</summary>
    internal async Task CreateAsync(IReadOnlyCollection<NewTopic> topics, bool acceptsExistingAfterRetry, CancellationToken cancel)
    {
        var deadline = _calls.Begin(cancel);
        var request = new CreateTopicsRequest { TimeoutMs = _calls.BrokerTimeoutMs, Topics = [.. topics.Select(ToRequest)] };
        var (reply, wasRetried) = await _calls
            .SendChangeAsync<CreateTopicsResponse>(
                request,
                response => AdminCalls.GetSharedError((response.Topics ?? []).Select(topic => topic.ErrorCode)),
                deadline
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        var created = (reply.Topics ?? [])
            .Where(topic =>
                (wasRetried && acceptsExistingAfterRetry && topic.ErrorCode == ErrorCode.TopicAlreadyExists)
                || failures.Check(topic.Name, topic.ErrorCode, topic.ErrorMessage)
            )
            .ToDictionary(topic => topic.Name, topic => Math.Max(topic.NumPartitions, 1));
        await WaitForLeadersAsync(created, deadline).ConfigureAwait(false);
        failures.ThrowIfAny();
    }

    /// <summary>Deletes a topic and its records.</summary>
    /// <inheritdoc cref="DeleteAsync(IReadOnlyCollection{string}, CancellationToken)"/>
    public Task DeleteAsync(string topic, CancellationToken cancel = default) => DeleteAsync([topic], cancel);

    /// <summary>Deletes topics and their records.</summary>
    /// <remarks>After an attempt that got no response, a topic that does not exist counts as deleted.</remarks>
    /// <exception cref="AdminException">The topics that the exception lists were not deleted; all others were.</exception>
    public async Task DeleteAsync(IReadOnlyCollection<string> topics, CancellationToken cancel = default) =>
        await SendDeletionAsync([.. topics.Select(topic => new DeleteTopicsRequest.DeleteTopicState { Name = topic })], cancel)
            .ConfigureAwait(false);

    /// <summary>Deletes a topic by its ID, which spares a newer topic with the same name.</summary>
    internal Task DeleteExactAsync(TopicInfo topic, CancellationToken cancel) =>
        SendDeletionAsync([new() { Name = null, TopicId = topic.Id }], cancel);

    private async Task SendDeletionAsync(List<DeleteTopicsRequest.DeleteTopicState> topics, CancellationToken cancel)
    {
        var request = new DeleteTopicsRequest { TimeoutMs = _calls.BrokerTimeoutMs, Topics = topics };
        var (reply, wasRetried) = await _calls
            .SendChangeAsync<DeleteTopicsResponse>(
                request,
                response => AdminCalls.GetSharedError((response.Responses ?? []).Select(topic => topic.ErrorCode)),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        foreach (
            var topic in (reply.Responses ?? []).Where(topic =>
                !wasRetried || topic.ErrorCode is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId)
            )
        )
        {
            failures.Check(topic.Name ?? $"{topic.TopicId}", topic.ErrorCode, topic.ErrorMessage);
        }

        failures.ThrowIfAny();
    }

    /// <summary>
    /// Increases the number of partitions to <paramref name="count"/>, and waits until their leaders serve them. This changes the mapping
    /// of keys to partitions.
    /// </summary>
    /// <exception cref="BarnabasException">The topic does not exist, or already has at least that many partitions.</exception>
    public Task SetPartitionCountAsync(string topic, int count, CancellationToken cancel = default) =>
        SetPartitionCountAsync(topic, count, validateOnly: false, cancel);

    /// <summary>Increases the number of partitions, or only lets the controller validate the change.</summary>
    internal async Task SetPartitionCountAsync(string topic, int count, bool validateOnly, CancellationToken cancel)
    {
        var deadline = _calls.Begin(cancel);
        var request = new CreatePartitionsRequest
        {
            ValidateOnly = validateOnly,
            TimeoutMs = _calls.BrokerTimeoutMs,
            Topics =
            [
                new CreatePartitionsRequest.CreatePartitionsTopic
                {
                    Name = topic,
                    Count = count,
                    Assignments = null,
                },
            ],
        };
        await _calls
            .SendAsync<CreatePartitionsResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                topic,
                response => (AdminCalls.GetSingle(response.Results).ErrorCode, AdminCalls.GetSingle(response.Results).ErrorMessage),
                deadline
            )
            .ConfigureAwait(false);
        if (!validateOnly)
        {
            await WaitForLeadersAsync(new Dictionary<string, int> { [topic] = count }, deadline).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Deletes the records before an offset in each partition, and returns the new log start offsets. The offset -1 means the high
    /// watermark.
    /// </summary>
    /// <exception cref="AdminException">The deletion failed for some partitions.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> DeleteRecordsAsync(
        IReadOnlyDictionary<TopicPartition, long> before,
        CancellationToken cancel = default
    )
    {
        var deadline = _calls.Begin(cancel);
        await _calls.FindLeadersAsync([.. before.Keys], deadline).ConfigureAwait(false);
        try
        {
            return (await TryDeleteRecordsAsync(before, deadline).ConfigureAwait(false)).GetValues();
        }
        catch (AdminException exception)
        {
            throw new AdminException([.. exception.Failures.Select(Explain)]);
        }

        // The response has no field for a message.
        static AdminFailure Explain(AdminFailure failure) =>
            failure.Error == ErrorCode.PolicyViolation
                ? failure with
                {
                    Message = $"the topic's cleanup.policy does not include delete, or it is a mirror topic ({failure.Message})",
                }
                : failure;
    }

    /// <summary>Returns the log start offset of each partition.</summary>
    /// <exception cref="AdminException">Some partitions do not exist.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetBeginningOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancellationToken = default
    ) => ListOffsetsAsync(partitions, OffsetLookup.Earliest, cancellationToken);

    /// <summary>Returns the high watermark of each partition: the offset after the last record that all in-sync replicas have.</summary>
    /// <inheritdoc cref="GetBeginningOffsetsAsync"/>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetEndOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancellationToken = default
    ) => ListOffsetsAsync(partitions, OffsetLookup.Latest, cancellationToken);

    /// <summary>
    /// Returns, for each partition, the first offset whose timestamp is at or after <paramref name="time"/>. Partitions without such a
    /// record are omitted.
    /// </summary>
    /// <inheritdoc cref="GetBeginningOffsetsAsync"/>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> GetOffsetsForTimeAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        DateTimeOffset time,
        CancellationToken cancellationToken = default
    ) =>
        (await ListOffsetsAsync(partitions, Math.Max(time.ToUnixTimeMilliseconds(), 0), cancellationToken).ConfigureAwait(false))
            .Where(found => found.Value >= 0)
            .ToDictionary();

    /// <summary>Deletes records of existing partitions with one request per leader, and returns the result for each partition.</summary>
    internal Task<Dictionary<TopicPartition, ItemResult<long>>> TryDeleteRecordsAsync(
        IReadOnlyDictionary<TopicPartition, long> before,
        Deadline deadline
    ) =>
        new BatchedRequest<TopicPartition, DeleteRecordsResponse, long>(
            _calls,
            deadline,
            (partitions, _) =>
                new DeleteRecordsRequest
                {
                    TimeoutMs = _calls.BrokerTimeoutMs,
                    Topics =
                    [
                        .. partitions
                            .GroupBy(each => each.Topic)
                            .Select(topic => new DeleteRecordsRequest.DeleteRecordsTopic
                            {
                                Name = topic.Key,
                                Partitions =
                                [
                                    .. topic.Select(each => new DeleteRecordsRequest.DeleteRecordsPartition
                                    {
                                        PartitionIndex = each.Partition,
                                        Offset = before[each],
                                    }),
                                ],
                            }),
                    ],
                },
            (response, _) =>
                response.Topics.SelectMany(
                    topic => topic.Partitions,
                    (topic, each) =>
                        ItemResult.Create(new TopicPartition(topic.Name, each.PartitionIndex), each.ErrorCode, null, each.LowWatermark)
                )
        ).SendAsync(before.Keys, BatchRouting.ToLeaders(_calls));

    /// <summary>Describes several topics with one request.</summary>
    internal async Task<Dictionary<string, ItemResult<TopicInfo>>> TryDescribeAsync(string[] topics, CancellationToken cancellationToken)
    {
        var reply = await SendMetadataAsync(topics, cancellationToken).ConfigureAwait(false);
        return (reply.Topics ?? []).Select(topic => ItemResult.Create(topic.Name!, topic.ErrorCode, null, ToInfo(topic))).ToDictionary();
    }

    /// <summary>Lets the controller validate a topic with its new dependencies, without creating it. An existing topic passes.</summary>
    /// <exception cref="AdminException">The topic cannot be created.</exception>
    internal Task ValidateAsync(NewTopic topic, CancellationToken cancellationToken, IEnumerable<NewTopic>? dependencies = null) =>
        _calls.SendAsync<CreateTopicsResponse>(
            RequestTarget.Any,
            new CreateTopicsRequest
            {
                TimeoutMs = _calls.BrokerTimeoutMs,
                Topics = [.. (dependencies ?? []).Append(topic).Select(ToRequest)],
                ValidateOnly = true,
            },
            topic.Name,
            response =>
                AdminCalls.GetSingle(response.Topics?.FindAll(each => each.Name == topic.Name))
                    is { ErrorCode: not ErrorCode.TopicAlreadyExists } result
                    ? (result.ErrorCode, result.ErrorMessage)
                    : (ErrorCode.None, null),
            _calls.Begin(cancellationToken)
        );

    private static CreateTopicsRequest.CreatableTopic ToRequest(NewTopic topic) =>
        new()
        {
            Name = topic.Name,
            NumPartitions = topic.ReplicaAssignment is null ? topic.Partitions ?? -1 : -1,
            ReplicationFactor = topic.ReplicaAssignment is null ? (short)(topic.ReplicationFactor ?? -1) : (short)-1,
            Assignments =
            [
                .. (topic.ReplicaAssignment ?? []).Select(
                    (brokers, index) =>
                        new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = index, BrokerIds = [.. brokers] }
                ),
            ],
            Configs =
            [
                .. topic.Configs.Select(config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
            ],
        };

    internal static TopicInfo ToInfo(MetadataResponse.MetadataResponseTopic topic) =>
        new(
            topic.Name!,
            topic.TopicId,
            topic.IsInternal,
            [
                .. (topic.Partitions ?? [])
                    .OrderBy(partition => partition.PartitionIndex)
                    .Select(partition => new PartitionInfo(
                        partition.PartitionIndex,
                        partition.LeaderId < 0 ? null : partition.LeaderId,
                        partition.LeaderEpoch,
                        [.. partition.ReplicaNodes ?? []],
                        [.. partition.IsrNodes ?? []],
                        [.. partition.OfflineReplicas ?? []]
                    )),
            ]
        );

    private Task<MetadataResponse> SendMetadataAsync(string[]? topics, CancellationToken cancellationToken)
    {
        var request = new MetadataRequest
        {
            Topics = topics is null ? null : [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
            AllowAutoTopicCreation = false,
        };
        return _calls.SendAsync<MetadataResponse>(
            RequestTarget.Any,
            request,
            response => response.ErrorCode,
            _calls.Begin(cancellationToken)
        );
    }

    private async Task<IReadOnlyList<TopicInfo>> DescribeTopicsAsync(string[]? topics, CancellationToken cancellationToken)
    {
        var reply = await SendMetadataAsync(topics, cancellationToken).ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        TopicInfo[] found =
        [
            .. (reply.Topics ?? [])
                .Where(topic => failures.Check(topic.Name!, topic.ErrorCode))
                .Select(ToInfo)
                .OrderBy(topic => topic.Name, StringComparer.Ordinal),
        ];
        failures.ThrowIfAny();
        return found;
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> ListOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        long time,
        CancellationToken cancellationToken
    )
    {
        var deadline = _calls.Begin(cancellationToken);
        await _calls.FindLeadersAsync(partitions, deadline).ConfigureAwait(false);
        var found = await _calls
            .FindOffsetsAsync(partitions.Distinct().ToDictionary(partition => partition, _ => time), deadline)
            .ConfigureAwait(false);
        return found.ToDictionary(pair => pair.Key, pair => pair.Value.Offset);
    }

    /// <summary>
    /// Waits until the leader of each new partition serves ListOffsets, because brokers learn of new partitions after the controller does.
    /// </summary>
    private async Task WaitForLeadersAsync(Dictionary<string, int> counts, Deadline deadline)
    {
        var backoff = new RetryBackoff(InitialMs: 5, MaxMs: 200);
        for (var attempts = 1; counts.Count > 0; attempts++)
        {
            var view = await _calls.GetMetadataAsync([.. counts.Keys], deadline).ConfigureAwait(false);
            if (
                counts.All(topic => view.Topics[topic.Key].Partitions.Count(partition => partition.Leader >= 0) >= topic.Value)
                || deadline.RemainingMs <= 1
            )
            {
                break;
            }

            await ClientPlatform
                .DelayAsync(backoff.GetDelayMs(attempts - 1, ClientPlatform.Current.Random), deadline.CancellationToken)
                .ConfigureAwait(false);
        }

        var partitions = counts.SelectMany(topic => Enumerable.Range(0, topic.Value).Select(index => new TopicPartition(topic.Key, index)));
        await _calls
            .FindOffsetsAsync(partitions.ToDictionary(partition => partition, _ => OffsetLookup.Latest), deadline)
            .ConfigureAwait(false);
    }

    /// <summary>The former name of <see cref="GetBeginningOffsetsAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindStartsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancel = default
    ) => GetBeginningOffsetsAsync(partitions, cancel);

    /// <summary>The former name of <see cref="GetEndOffsetsAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindEndsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancel = default
    ) => GetEndOffsetsAsync(partitions, cancel);

    /// <summary>The former name of <see cref="GetOffsetsForTimeAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        DateTimeOffset time,
        CancellationToken cancel = default
    ) => GetOffsetsForTimeAsync(partitions, time, cancel);
}
