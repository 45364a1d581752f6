using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Load;

/// <summary>
/// A share consumer of all partitions of a topic, with the Java client's default limits. Like that client in implicit mode, it accepts the
/// records of one fetch in the next. It does not join the group, because heartbeats cost nothing per record. A redelivery, or an acquired
/// offset without a valid batch, fails the run. Owned by one thread.
/// </summary>
internal sealed class ShareConsumer(int port, string groupId, int number, Uuid topicId, int partitions) : IDisposable
{
    // The wait is short, so that the consumers notice the end of the run.
    private const int MaxWaitMs = 10,
        MaxRecords = 500,
        MaxBytes = 50 << 20;
    private const long MaxSilenceNs = 120_000_000_000;
    private const sbyte Accept = 1;

    private readonly LoadClient _client = new(port);

    /// <summary>
    /// Creates the state of a group's share partitions at offset 0, as its group coordinator would. Returns the topic's ID.
    /// </summary>
    public static Uuid InitializeGroup(int port, string groupId, TopicSet topic)
    {
        using var client = new LoadClient(port);
        var topicId = client
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic.GetName(0) }] }, 12)
            .Topics[0]
            .TopicId;
        var request = new InitializeShareGroupStateRequest { GroupId = groupId, Topics = [new() { TopicId = topicId }] };
        request
            .Topics[0]
            .Partitions.AddRange(
                Enumerable
                    .Range(0, topic.Partitions)
                    .Select(partition => new InitializeShareGroupStateRequest.PartitionData { Partition = partition, StateEpoch = 1 })
            );
        TopicSet.Poll("initialize the share group", () =>
        {
            client.Call<FindCoordinatorResponse>(
                new FindCoordinatorRequest { KeyType = 2, CoordinatorKeys = [$"{groupId}:{topicId}:0"] },
                6
            );
            return client
                .Call<InitializeShareGroupStateResponse>(request, 0)
                .Results[0]
                .Partitions.TrueForAll(partition => partition.ErrorCode == ErrorCode.None);
        });
        return topicId;
    }

    /// <summary>
    /// Consumes until the group's count of unconfirmed records is 0, and returns the number of records that it has accepted.
    /// </summary>
    public long Run(ref long remaining)
    {
        var request = new ShareFetchRequest
        {
            GroupId = groupId,
            MemberId = $"member-{number}",
            MaxWaitMs = MaxWaitMs,
            MinBytes = 1,
            MaxBytes = MaxBytes,
            MaxRecords = MaxRecords,
            BatchSize = MaxRecords,
            Topics = [new() { TopicId = topicId }],
        };
        var next = request.Topics[0].Partitions;
        next.AddRange(Enumerable.Range(0, partitions).Select(index => new ShareFetchRequest.FetchPartition { PartitionIndex = index }));
        var (accepted, held, progressNs) = (0L, 0L, Linux.NowNs);
        for (; Volatile.Read(ref remaining) > 0; request.ShareSessionEpoch++)
        {
            var response = _client.Call<ShareFetchResponse>(request, 2);
            LoadClient.EnsureSuccess(response.ErrorCode);
            Interlocked.Add(ref remaining, -held);
            (accepted, held) = (accepted + held, 0);
            next.Clear();
            foreach (var partition in response.Responses is [var topic] ? topic.Partitions : [])
            {
                LoadClient.EnsureSuccess(partition.ErrorCode);
                LoadClient.EnsureSuccess(partition.AcknowledgeErrorCode);
                held += Verify(partition);
                next.Add(
                    new()
                    {
                        PartitionIndex = partition.PartitionIndex,
                        AcknowledgementBatches = partition.AcquiredRecords.ConvertAll(range => new ShareFetchRequest.AcknowledgementBatch
                        {
                            FirstOffset = range.FirstOffset,
                            LastOffset = range.LastOffset,
                            AcknowledgeTypes = [Accept],
                        }),
                    }
                );
            }

            progressNs = held > 0 ? Linux.NowNs : progressNs;
            if (Linux.NowNs - progressNs > MaxSilenceNs)
            {
                throw new InvalidOperationException($"{remaining} records did not arrive");
            }
        }

        return accepted;
    }

    public void Dispose() => _client.Dispose();

    private static long Verify(ShareFetchResponse.PartitionData partition)
    {
        var found = 0L;
        ReadOnlySpan<byte> bytes = partition.Records;
        for (; RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length; bytes = bytes[(int)header.SizeBytes..])
        {
            var isValid = Crc32C.Compute(bytes[RecordBatchHeader.AttributesAt..(int)header.SizeBytes]) == header.Crc;
            foreach (var range in partition.AcquiredRecords)
            {
                var overlap = Math.Min(range.LastOffset, header.LastOffset) - Math.Max(range.FirstOffset, header.BaseOffset) + 1;
                found += isValid && range.DeliveryCount == 1 ? Math.Max(0, overlap) : 0;
            }
        }

        return found == partition.AcquiredRecords.Sum(range => range.LastOffset - range.FirstOffset + 1)
            ? found
            : throw new InvalidOperationException(
                $"records at offset {partition.AcquiredRecords[0].FirstOffset} are missing, corrupt or repeated"
            );
    }
}
