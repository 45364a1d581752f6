using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tiering;

/// <summary>Sends the requests for one partition. Settings are KEY=VALUE pairs, separated by spaces. Owned by its test.</summary>
internal sealed class TieredTopic(WireClient client, string name, int partition = 0)
{
    public const long Latest = -1,
        Earliest = -2,
        MaxTimestamp = -3,
        EarliestLocal = -4,
        LatestTiered = -5,
        EarliestPendingUpload = -6;

    private const int TimeoutMs = 60_000;

    public string Name => name;

    /// <summary>Whether the broker is Kafka, which sometimes fails a lookup with REQUEST_TIMED_OUT long before its timeout.</summary>
    public bool IsOnKafka { get; init; }

    public CreateTopicsResponse.CreatableTopicResult Create(string settings, int partitions = 1, bool validateOnly = false)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
        };
        Parse(settings).ForEach(pair => topic.Configs.Add(new() { Name = pair[0], Value = pair[1] }));
        var request = new CreateTopicsRequest
        {
            TimeoutMs = TimeoutMs,
            Topics = [topic],
            ValidateOnly = validateOnly,
        };
        return client.Call<CreateTopicsResponse>(request, 7).Topics[0];
    }

    /// <summary>Changes settings, and deletes the keys that have no value.</summary>
    public ErrorCode Alter(string settings, bool validateOnly = false)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = name }],
            ValidateOnly = validateOnly,
        };
        foreach (var pair in Parse(settings))
        {
            request
                .Resources[0]
                .Configs.Add(
                    pair is [var key, var value] ? new() { Name = key, Value = value } : new() { Name = pair[0], ConfigOperation = 1 }
                );
        }

        return client.Call<IncrementalAlterConfigsResponse>(request, 1).Responses[0].ErrorCode;
    }

    /// <summary>Appends a batch of five records with consecutive timestamps.</summary>
    public void Produce(long timestampMs, int valueBytes = 200)
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(new BatchOptions());
        for (var i = 0; i < 5; i++)
        {
            batch.Append(timestampMs + i, default, new byte[valueBytes]);
        }

        batch.End();
        var data = new ProduceRequest.PartitionProduceData { Index = partition, Records = bytes.Written.ToArray() };
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = TimeoutMs,
            TopicData = [new() { Name = name, PartitionData = [data] }],
        };
        var result = Polling.Retry(
            () => client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0].ErrorCode,
            error => error is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition
        );
        Assert.Equal(ErrorCode.None, result);
    }

    public (ErrorCode Error, long Offset, int Epoch, long Timestamp) ListOffset(long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            TimeoutMs = TimeoutMs,
            Topics = [new() { Name = name, Partitions = [new() { PartitionIndex = partition, Timestamp = timestamp }] }],
        };

        // Kafka returns REPLICA_NOT_AVAILABLE until it has loaded the partition's remote metadata.
        var found = Polling.Retry(
            () => client.Call<ListOffsetsResponse>(request, 11).Topics[0].Partitions[0],
            result => result.ErrorCode == ErrorCode.ReplicaNotAvailable || (IsOnKafka && result.ErrorCode == ErrorCode.RequestTimedOut)
        );
        return (found.ErrorCode, found.Offset, found.LeaderEpoch, found.Timestamp);
    }

    public void AwaitOffset(long timestamp, long offset) =>
        Polling.Until(() => ListOffset(timestamp).Offset >= offset, $"offset {offset} for timestamp {timestamp} of {name}");

    /// <summary>Fetches one batch with read_committed isolation, and retries while a download is pending.</summary>
    public FetchResponse.PartitionData Fetch(long offset)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = 50,
            MinBytes = 1,
            IsolationLevel = 1,
            Topics =
            [
                new()
                {
                    Topic = name,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = 1,
                        },
                    ],
                },
            ],
        };
        return Polling.Retry(
            () => client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0],
            data => data is { ErrorCode: ErrorCode.None, Records: null or [] } && offset < data.LastStableOffset
        );
    }

    /// <summary>Describes a fetch, with the aborted transactions that start at or before its offset.</summary>
    public string DescribeFetch(long offset)
    {
        var data = Fetch(offset);
        var aborted = (data.AbortedTransactions ?? []).Select(each => each.FirstOffset).Where(first => first <= offset).Order();
        return $"{data.ErrorCode} start={data.LogStartOffset} stable={data.LastStableOffset} end={data.HighWatermark} "
            + $"aborted=[{string.Join(',', aborted)}] bytes={data.Records?.Length} crc={Crc32C.Compute(data.Records):x8}";
    }

    public void DeleteRecords(long offset)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = TimeoutMs,
            Topics = [new() { Name = name, Partitions = [new() { PartitionIndex = partition, Offset = offset }] }],
        };
        Assert.Equal(offset, client.Call<DeleteRecordsResponse>(request, 2).Topics[0].Partitions[0].LowWatermark);
    }

    private static List<string[]> Parse(string settings) =>
        [.. settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(setting => setting.Split('='))];
}
