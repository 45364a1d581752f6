using Barnabas.Base;
using Barnabas.Cluster.Reading;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Writes and reads one partition on one broker. Immutable.</summary>
internal sealed class TieredPartition(Func<int> getPort, string topic = "t", int index = 0)
{
    /// <summary>The settings of a tiered topic whose segments hold two records of the default size.</summary>
    public const string Tiered = "remote.storage.enable=true internal.segment.bytes=1024 file.delete.delay.ms=0";

    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public long Start => GetOffset(SpecialOffsets.Earliest);

    public long LocalStart => GetOffset(SpecialOffsets.EarliestLocal);

    public long UploadedEnd => GetOffset(SpecialOffsets.LatestTiered) + 1;

    /// <summary>Writes one batch for each character, which is the key of its record. Returns the last offset.</summary>
    public long Write(string keys, long? timestampMs = null, int bytes = 400, BatchOptions? options = null) =>
        keys.Max(key =>
            Produce(TextRecord.Encode([new($"{key}", new string(key, bytes))], timestampMs ?? NowMs, options ?? new BatchOptions()))
        );

    public long Produce(byte[] batch)
    {
        var response = Polling.Retry(() => TryProduce(batch), result => IsRetriable(result.ErrorCode));
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.BaseOffset;
    }

    public ProduceResponse.PartitionProduceResponse TryProduce(byte[] batch)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = index, Records = batch }] }],
        };
        return Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0];
    }

    /// <summary>Fetches once. The default wait exceeds the client's timeout, so a fetch that no download wakes fails.</summary>
    public FetchResponse.PartitionData Fetch(long offset, int waitMs = 600_000, bool isReadCommitted = false, int maxBytes = 1 << 20)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = waitMs,
            MinBytes = 1,
            IsolationLevel = (sbyte)(isReadCommitted ? 1 : 0),
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = index,
                            FetchOffset = offset,
                            PartitionMaxBytes = maxBytes,
                        },
                    ],
                },
            ],
        };
        return Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
    }

    /// <summary>Returns the keys from an offset, or from the log start, to the end. Retries storage errors, as clients do.</summary>
    public string Read(long? from = null, int maxBytes = 1 << 20)
    {
        var keys = "";
        for (long offset = from ?? Start, end = GetOffset(SpecialOffsets.Latest); offset < end; )
        {
            var response = Polling.Retry(
                () => Fetch(offset, waitMs: 100, maxBytes: maxBytes),
                result => result is { ErrorCode: ErrorCode.None or ErrorCode.KafkaStorageError, Records: null or [] }
            );
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            var records = TextRecord.Decode(response.Records);
            Assert.NotEmpty(records);
            keys += string.Concat(records.Select(record => record.Key));
            offset = records[^1].Offset + 1;
        }

        return keys;
    }

    /// <summary>Asserts that the first fetch result is a storage error.</summary>
    public void AssertUnreadable(long offset)
    {
        var response = Polling.Retry(
            () => Fetch(offset, waitMs: 20),
            result => result is { ErrorCode: ErrorCode.None, Records: null or [] }
        );
        Assert.Equal(ErrorCode.KafkaStorageError, response.ErrorCode);
    }

    public long GetOffset(long timestamp)
    {
        var response = Polling.Retry(() => ListOffset(timestamp), result => IsRetriable(result.ErrorCode));
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Offset;
    }

    public ListOffsetsResponse.ListOffsetsPartitionResponse ListOffset(long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = index, Timestamp = timestamp }] }],
        };
        return Call<ListOffsetsResponse>(request, 11).Topics[0].Partitions[0];
    }

    public ErrorCode DeleteBefore(long offset)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = index, Offset = offset }] }],
        };

        // The deletion of a corrupt batch can reopen the log before the response, which waits for a sync.
        return Polling.Retry(() => Call<DeleteRecordsResponse>(request, 2).Topics[0].Partitions[0].ErrorCode, IsRetriable);
    }

    public T Call<T>(IMessage request, short version)
        where T : IMessage<T>
    {
        using var client = new WireClient(getPort());
        return client.Call<T>(request, version);
    }

    private static bool IsRetriable(ErrorCode error) =>
        error is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition or ErrorCode.OffsetNotAvailable;
}
