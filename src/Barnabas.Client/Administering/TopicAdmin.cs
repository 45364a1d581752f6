using System.ComponentModel;
using Barnabas.Base;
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
    public Task<IReadOnlyList<TopicInfo>> ListAsync(CancellationToken cancel = default) => LookAsync(null, cancel);

    /// <summary>Describes one topic.</summary>
    /// <exception cref="BarnabasException">The topic does not exist.</exception>
    public async Task<TopicInfo> DescribeAsync(string topic, CancellationToken cancel = default) =>
        (await LookAsync([topic], cancel).ConfigureAwait(false))[0];

    /// <summary>Creates a topic, and waits until its leaders serve it.</summary>
    /// <inheritdoc cref="CreateAsync(IReadOnlyCollection{NewTopic}, CancellationToken)"/>
    public Task CreateAsync(NewTopic topic, CancellationToken cancel = default) => CreateAsync([topic], cancel);

    /// <summary>Creates topics, and waits until their leaders serve them.</summary>
    /// <exception cref="AdminException">The listed topics were not created; all others were.</exception>
    public async Task CreateAsync(IReadOnlyCollection<NewTopic> topics, CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        var request = new CreateTopicsRequest { TimeoutMs = _calls.BrokerLimitMs, Topics = [.. topics.Select(ToRequest)] };
        var (answer, isRepeated) = await _calls.ChangeAsync<CreateTopicsResponse>(
            request, response => AdminCalls.Common((response.Topics ?? []).Select(topic => topic.ErrorCode)), end).ConfigureAwait(false);
        var failures = new Failures();
        var made = (answer.Topics ?? [])
            .Where(topic => (isRepeated && topic.ErrorCode == ErrorCode.TopicAlreadyExists)
                || failures.Look(topic.Name, topic.ErrorCode, topic.ErrorMessage))
            .ToDictionary(topic => topic.Name, topic => Math.Max(topic.NumPartitions, 1));
        await WaitForLeadersAsync(made, end).ConfigureAwait(false);
        failures.ThrowIfAny();
    }

    /// <summary>Deletes a topic and its records.</summary>
    /// <inheritdoc cref="DeleteAsync(IReadOnlyCollection{string}, CancellationToken)"/>
    public Task DeleteAsync(string topic, CancellationToken cancel = default) => DeleteAsync([topic], cancel);

    /// <summary>Deletes topics and their records.</summary>
    /// <exception cref="AdminException">The listed topics were not deleted; all others were.</exception>
    public async Task DeleteAsync(IReadOnlyCollection<string> topics, CancellationToken cancel = default)
    {
        var request = new DeleteTopicsRequest
        {
            TimeoutMs = _calls.BrokerLimitMs, Topics = [.. topics.Select(topic => new DeleteTopicsRequest.DeleteTopicState { Name = topic })],
        };
        var (answer, isRepeated) = await _calls.ChangeAsync<DeleteTopicsResponse>(
            request, response => AdminCalls.Common((response.Responses ?? []).Select(topic => topic.ErrorCode)), _calls.Begin(cancel))
            .ConfigureAwait(false);
        var failures = new Failures();
        foreach (var topic in (answer.Responses ?? []).Where(topic => !isRepeated || topic.ErrorCode != ErrorCode.UnknownTopicOrPartition))
        {
            failures.Look(topic.Name ?? $"{topic.TopicId}", topic.ErrorCode, topic.ErrorMessage);
        }

        failures.ThrowIfAny();
    }

    /// <summary>
    /// Increases the number of partitions to <paramref name="count"/>, and waits until their leaders serve them. This changes the mapping
    /// of keys to partitions.
    /// </summary>
    /// <exception cref="BarnabasException">The topic does not exist, or already has at least that many partitions.</exception>
    public async Task SetPartitionCountAsync(string topic, int count, CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        var request = new CreatePartitionsRequest
        {
            TimeoutMs = _calls.BrokerLimitMs,
            Topics = [new CreatePartitionsRequest.CreatePartitionsTopic { Name = topic, Count = count, Assignments = null }],
        };
        await _calls.AskAsync<CreatePartitionsResponse>(
            Target.One, request, topic, response => (AdminCalls.One(response.Results).ErrorCode, AdminCalls.One(response.Results).ErrorMessage), end)
            .ConfigureAwait(false);
        await WaitForLeadersAsync(new Dictionary<string, int> { [topic] = count }, end).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes the records before an offset in each partition, and returns the new log start offsets. The offset -1 means the high
    /// watermark.
    /// </summary>
    /// <exception cref="AdminException">The deletion failed for some partitions.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> DeleteRecordsAsync(
        IReadOnlyDictionary<TopicPartition, long> before, CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        await _calls.FindLeadersAsync([.. before.Keys], end).ConfigureAwait(false);
        var starts = await AdminCalls.EachAsync(before.Keys, at => DeleteRecordsAsync(at, before[at], end)).ConfigureAwait(false);
        return before.Keys.Zip(starts).ToDictionary(pair => pair.First, pair => pair.Second);
    }

    /// <summary>Returns the log start offset of each partition.</summary>
    /// <exception cref="AdminException">Some partitions do not exist.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetBeginningOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellationToken = default) =>
        FindAsync(partitions, OffsetLookup.Earliest, cancellationToken);

    /// <summary>Returns the high watermark of each partition: the offset after the last record that all in-sync replicas have.</summary>
    /// <inheritdoc cref="GetBeginningOffsetsAsync"/>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetEndOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellationToken = default) =>
        FindAsync(partitions, OffsetLookup.Latest, cancellationToken);

    /// <summary>
    /// Returns, for each partition, the first offset whose timestamp is at or after <paramref name="time"/>. Partitions without such a
    /// record are omitted.
    /// </summary>
    /// <inheritdoc cref="GetBeginningOffsetsAsync"/>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> GetOffsetsForTimeAsync(
        IReadOnlyCollection<TopicPartition> partitions, DateTimeOffset time, CancellationToken cancellationToken = default) =>
        (await FindAsync(partitions, Math.Max(time.ToUnixTimeMilliseconds(), 0), cancellationToken).ConfigureAwait(false))
            .Where(found => found.Value >= 0).ToDictionary();

    private static CreateTopicsRequest.CreatableTopic ToRequest(NewTopic topic) => new()
    {
        Name = topic.Name,
        NumPartitions = topic.ReplicaAssignment is null ? topic.Partitions ?? -1 : -1,
        ReplicationFactor = topic.ReplicaAssignment is null ? (short)(topic.ReplicationFactor ?? -1) : (short)-1,
        Assignments = [.. (topic.ReplicaAssignment ?? []).Select((brokers, index) =>
            new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = index, BrokerIds = [.. brokers] })],
        Configs = [.. topic.Configs.Select(config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value })],
    };

    private static TopicInfo ToInfo(MetadataResponse.MetadataResponseTopic topic) => new(
        topic.Name!, topic.TopicId, topic.IsInternal,
        [.. (topic.Partitions ?? []).OrderBy(partition => partition.PartitionIndex).Select(partition => new PartitionInfo(
            partition.PartitionIndex, partition.LeaderId < 0 ? null : partition.LeaderId, partition.LeaderEpoch,
            [.. partition.ReplicaNodes ?? []], [.. partition.IsrNodes ?? []], [.. partition.OfflineReplicas ?? []]))]);

    private async Task<IReadOnlyList<TopicInfo>> LookAsync(string[]? topics, CancellationToken cancel)
    {
        var request = new MetadataRequest
        {
            Topics = topics is null ? null : [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
            AllowAutoTopicCreation = false,
        };
        var answer = await _calls.AskAsync<MetadataResponse>(
            Target.Any, request, response => response.ErrorCode, _calls.Begin(cancel)).ConfigureAwait(false);
        var failures = new Failures();
        TopicInfo[] found = [.. (answer.Topics ?? []).Where(topic => failures.Look(topic.Name!, topic.ErrorCode)).Select(ToInfo)
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)];
        failures.ThrowIfAny();
        return found;
    }

    private async Task<long> DeleteRecordsAsync(TopicPartition at, long before, Deadline end)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = _calls.BrokerLimitMs,
            Topics = [new() { Name = at.Topic, Partitions = [new() { PartitionIndex = at.Partition, Offset = before }] }],
        };
        var answer = await _calls.AskAsync<DeleteRecordsResponse>(
            new Target.Leader(at.Topic, at.Partition), request, $"{at}", response => (Partition(response).ErrorCode, null), end)
            .ConfigureAwait(false);
        return Partition(answer).LowWatermark;

        static DeleteRecordsResponse.DeleteRecordsPartitionResult Partition(DeleteRecordsResponse response) =>
            AdminCalls.One(AdminCalls.One(response.Topics).Partitions);
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(
        IReadOnlyCollection<TopicPartition> partitions, long time, CancellationToken cancel)
    {
        var end = _calls.Begin(cancel);
        await _calls.FindLeadersAsync(partitions, end).ConfigureAwait(false);
        var found = await _calls.FindOffsetsAsync(partitions.Distinct().ToDictionary(at => at, _ => time), end).ConfigureAwait(false);
        return found.ToDictionary(pair => pair.Key, pair => pair.Value.Offset);
    }

    /// <summary>
    /// Waits until the leader of each new partition responds for it, since brokers learn of partitions after the controller does.
    /// </summary>
    private async Task WaitForLeadersAsync(Dictionary<string, int> counts, Deadline end)
    {
        const int firstRestMs = 5, restMsMax = 200;
        for (var attempts = 1; counts.Count > 0; attempts++)
        {
            var view = await _calls.LookAsync([.. counts.Keys], end).ConfigureAwait(false);
            if (counts.All(topic => view.Topics[topic.Key].Partitions.Count(partition => partition.Leader >= 0) >= topic.Value) || end.LeftMs <= 1)
            {
                break;
            }

            await Task.Delay((int)Backoff.Ms(firstRestMs, restMsMax, attempts), end.Cancel).ConfigureAwait(false);
        }

        var partitions = counts.SelectMany(topic => Enumerable.Range(0, topic.Value).Select(index => new TopicPartition(topic.Key, index)));
        await _calls.FindOffsetsAsync(partitions.ToDictionary(at => at, _ => OffsetLookup.Latest), end).ConfigureAwait(false);
    }

    /// <summary>The former name of <see cref="GetBeginningOffsetsAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindStartsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancel = default) =>
        GetBeginningOffsetsAsync(partitions, cancel);

    /// <summary>The former name of <see cref="GetEndOffsetsAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindEndsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancel = default) =>
        GetEndOffsetsAsync(partitions, cancel);

    /// <summary>The former name of <see cref="GetOffsetsForTimeAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, long>> FindOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, DateTimeOffset time, CancellationToken cancel = default) =>
        GetOffsetsForTimeAsync(partitions, time, cancel);
}
