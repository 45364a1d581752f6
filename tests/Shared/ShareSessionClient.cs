using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Shared;

/// <summary>
/// One share session for partitions of one topic, on its own connection. The member never joins its group, which a partition leader does
/// not check. Not thread-safe.
/// </summary>
public sealed class ShareSessionClient(int port, string? groupId, string? memberId, Uuid topicId) : IDisposable
{
    /// <summary>The acknowledgement types.</summary>
    public const sbyte Gap = 0,
        Accept = 1,
        Release = 2,
        Reject = 3,
        Renew = 4;

    private readonly WireClient _connection = new(port);

    /// <summary>The session epoch of the next request. It advances when a response has no top-level error.</summary>
    public int Epoch { get; set; }

    /// <summary>The version of both APIs.</summary>
    public short Version { get; init; } = 2;

    /// <summary>Creates a topic with one replica, and returns its ID once its partitions accept requests.</summary>
    public static Uuid CreateTopic(WireClient connection, string name, int partitions = 1, params (string Key, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
        };
        topic.Configs.AddRange(
            configs.Select(entry => new CreateTopicsRequest.CreatableTopicConfig { Name = entry.Key, Value = entry.Value })
        );
        var created = connection.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7).Topics[0];
        Assert.Equal(ErrorCode.None, created.ErrorCode);
        Polling.Until(
            () => Enumerable.Range(0, partitions).All(partition => GetOffset(connection, name, partition) >= 0),
            $"the topic {name}"
        );
        return created.TopicId;
    }

    /// <summary>Returns the latest offset of a partition, or the earliest for the timestamp -2; -1 if it is not available.</summary>
    public static long GetOffset(WireClient connection, string topic, int partition = 0, long timestamp = -1) =>
        connection
            .Call<ListOffsetsResponse>(
                new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = timestamp }] }],
                },
                7
            )
            .Topics[0]
            .Partitions[0]
            .Offset;

    /// <summary>Appends one batch whose keys and values are the given texts.</summary>
    public static void Produce(
        WireClient connection,
        string topic,
        IEnumerable<string> values,
        int partition = 0,
        long? timestampMs = null,
        BatchOptions? options = null
    )
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(options ?? new BatchOptions());
        foreach (var value in values.Select(Encoding.UTF8.GetBytes))
        {
            batch.Append(timestampMs ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), value, value);
        }

        batch.End();
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = bytes.Written.ToArray() }] }],
        };
        Assert.Equal(ErrorCode.None, connection.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0].ErrorCode);
    }

    /// <summary>Sets keys of a group, and waits until the broker has them.</summary>
    public static void Configure(WireClient connection, string groupId, params (string Key, string Value)[] configs)
    {
        const sbyte group = 32;
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = group, ResourceName = groupId };
        resource.Configs.AddRange(
            configs.Select(entry => new IncrementalAlterConfigsRequest.AlterableConfig { Name = entry.Key, Value = entry.Value })
        );
        var result = connection
            .Call<IncrementalAlterConfigsResponse>(new IncrementalAlterConfigsRequest { Resources = [resource] }, 1)
            .Responses[0];
        Assert.True(result.ErrorCode == ErrorCode.None, result.ErrorMessage);
        var describe = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = group,
                    ResourceName = groupId,
                    ConfigurationKeys = null,
                },
            ],
        };
        Polling.Until(
            () =>
                connection.Call<DescribeConfigsResponse>(describe, 4).Results[0].Configs is var actual
                && configs.All(entry => actual.Exists(each => each.Name == entry.Key && each.Value == entry.Value)),
            $"the configuration of {groupId}"
        );
    }

    /// <summary>Initializes the state of a share partition, as a group coordinator does, once its share coordinator is available.</summary>
    public static void Initialize(
        WireClient connection,
        string groupId,
        Uuid topicId,
        long startOffset,
        int partition = 0,
        int stateEpoch = 1
    )
    {
        var request = new InitializeShareGroupStateRequest
        {
            GroupId = groupId,
            Topics =
            [
                new()
                {
                    TopicId = topicId,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            StateEpoch = stateEpoch,
                            StartOffset = startOffset,
                        },
                    ],
                },
            ],
        };
        Polling.Until(
            () =>
            {
                var find = new FindCoordinatorRequest { KeyType = 2, CoordinatorKeys = [$"{groupId}:{topicId}:{partition}"] };
                connection.Call<FindCoordinatorResponse>(find, 6);
                return connection.Call<InitializeShareGroupStateResponse>(request, 0).Results[0].Partitions[0].ErrorCode == ErrorCode.None;
            },
            $"the share coordinator of {groupId}"
        );
    }

    /// <summary>Formats the acquired ranges of a response as "FIRST-LAST#COUNT", separated by spaces.</summary>
    public static string FormatAcquired(ShareFetchResponse response) =>
        string.Join(
            ' ',
            response
                .Responses.SelectMany(topic => topic.Partitions)
                .SelectMany(partition => partition.AcquiredRecords)
                .Select(range => $"{range.FirstOffset}-{range.LastOffset}#{range.DeliveryCount}")
        );

    /// <summary>Fetches partition 0, and waits up to 30 s for records unless <paramref name="change"/> modifies the request.</summary>
    public ShareFetchResponse Fetch(
        Action<ShareFetchRequest>? change = null,
        params (long First, long Last, sbyte[] Types)[] acknowledgements
    )
    {
        var partition = new ShareFetchRequest.FetchPartition();
        partition.AcknowledgementBatches.AddRange(
            acknowledgements.Select(batch => new ShareFetchRequest.AcknowledgementBatch
            {
                FirstOffset = batch.First,
                LastOffset = batch.Last,
                AcknowledgeTypes = [.. batch.Types],
            })
        );
        var request = new ShareFetchRequest
        {
            GroupId = groupId,
            MemberId = memberId,
            ShareSessionEpoch = Epoch,
            MaxWaitMs = 30_000,
            MinBytes = 1,
            MaxRecords = 500,
            BatchSize = 500,
            Topics = [new() { TopicId = topicId, Partitions = [partition] }],
        };
        change?.Invoke(request);
        var response = _connection.Call<ShareFetchResponse>(request, Version);
        Epoch = response.ErrorCode == ErrorCode.None ? request.ShareSessionEpoch + 1 : Epoch;
        return response;
    }

    /// <summary>Acknowledges records of partition 0.</summary>
    public ShareAcknowledgeResponse Acknowledge(
        Action<ShareAcknowledgeRequest>? change,
        params (long First, long Last, sbyte[] Types)[] acknowledgements
    )
    {
        var partition = new ShareAcknowledgeRequest.AcknowledgePartition();
        partition.AcknowledgementBatches.AddRange(
            acknowledgements.Select(batch => new ShareAcknowledgeRequest.AcknowledgementBatch
            {
                FirstOffset = batch.First,
                LastOffset = batch.Last,
                AcknowledgeTypes = [.. batch.Types],
            })
        );
        var request = new ShareAcknowledgeRequest
        {
            GroupId = groupId,
            MemberId = memberId,
            ShareSessionEpoch = Epoch,
            Topics = [new() { TopicId = topicId, Partitions = [partition] }],
        };
        change?.Invoke(request);
        var response = _connection.Call<ShareAcknowledgeResponse>(request, Version);
        Epoch = response.ErrorCode == ErrorCode.None ? request.ShareSessionEpoch + 1 : Epoch;
        return response;
    }

    /// <summary>Acknowledges a range of partition 0 with one type, and returns the partition's error.</summary>
    public ErrorCode Acknowledge(long firstOffset, long lastOffset, sbyte type) =>
        Acknowledge(null, (firstOffset, lastOffset, [type])).Responses[0].Partitions[0].ErrorCode;

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();
}
