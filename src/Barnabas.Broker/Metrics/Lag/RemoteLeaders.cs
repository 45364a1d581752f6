using Barnabas.Base;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Reading;
using Barnabas.Log.Lookups;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Metrics.Lag;

/// <summary>
/// Requests what monitoring needs from the leaders on other brokers: their ISRs, and the offsets and timestamps from which lag is
/// computed. If a leader does not respond in time, its values remain unknown. Stateless and thread-safe.
/// </summary>
internal sealed class RemoteLeaders(BrokerConnections brokers)
{
    /// <summary>The most positions in one request for unread records.</summary>
    public const int MaxPositions = 50_000;

    private const int TimeoutMs = 1000,
        ListingTimeoutMs = 5000,
        MaxFetchesPerPosition = 16;
    private const sbyte ReadUncommitted = 0,
        ReadCommitted = 1;

    /// <summary>Returns the offsets of partitions. The requests to different leaders are concurrent.</summary>
    public async Task<Dictionary<(string Topic, int Index), LogBounds>> GetBoundsAsync(IEnumerable<ConsumedPartition> partitions)
    {
        var leaders = await Task.WhenAll(
                partitions
                    .GroupBy(partition => partition.Leader)
                    .Select(led =>
                        Task.WhenAll(
                            ListOffsetsAsync(led, SpecialOffsets.Earliest, ReadUncommitted),
                            ListOffsetsAsync(led, SpecialOffsets.Latest, ReadCommitted),
                            ListOffsetsAsync(led, SpecialOffsets.Latest, ReadUncommitted)
                        )
                    )
            )
            .ConfigureAwait(false);
        var bounds = new Dictionary<(string Topic, int Index), LogBounds>();
        foreach (var offsets in leaders)
        {
            foreach (var (key, start) in offsets[0])
            {
                if (offsets[1].TryGetValue(key, out var stable) && offsets[2].TryGetValue(key, out var highWatermark))
                {
                    bounds[key] = new LogBounds(start, stable, highWatermark);
                }
            }
        }

        return bounds;
    }

    /// <summary>
    /// Returns the first unread record of each position, or null where it is unknown. A Barnabas leader looks all of them up with one
    /// request. From any other leader, batches are fetched one by one while <paramref name="hasTime"/> returns true.
    /// </summary>
    public async Task<UnreadRecord?[]> FindUnreadAsync(int leader, PartitionLag[] positions, Func<bool> hasTime)
    {
        var response = await SendAsync<DescribeStatisticsResponse>(
                leader,
                new DescribeStatisticsRequest
                {
                    Kind = (sbyte)StatisticsKind.UnreadRecords,
                    Positions =
                    [
                        .. positions
                            .Take(MaxPositions)
                            .Select(position => new DescribeStatisticsRequest.Position
                            {
                                TopicId = position.Partition.Topic.Id,
                                Partition = position.Partition.Index,
                                Offset = position.ReadableOffset,
                            }),
                    ],
                }
            )
            .ConfigureAwait(false);
        var records = new UnreadRecord?[positions.Length];
        for (var i = 0; i < records.Length; i++)
        {
            if (response is not { ErrorCode: ErrorCode.None })
            {
                records[i] = await FetchUnreadAsync(positions[i], hasTime).ConfigureAwait(false);
            }
            else if (response.Unread.ElementAtOrDefault(i) is { Offset: >= 0 } found)
            {
                records[i] = new UnreadRecord(found.Offset, found.Exists, found.TimestampMs);
            }
        }

        return records;
    }

    /// <summary>Returns the partitions whose ISR lacks a replica according to a broker, or null if that broker does not respond.</summary>
    public async Task<HashSet<(string Topic, int Index)>?> FindIsrsWithoutAsync(int brokerId, int replicaId)
    {
        // A full listing omits the topics that this node may not describe, whereas naming them would be audited as a denial.
        var response = await SendAsync<MetadataResponse>(brokerId, new MetadataRequest { Topics = null }, ListingTimeoutMs)
            .ConfigureAwait(false);
        return response
            ?.Topics.SelectMany(topic =>
                topic.Partitions.Where(each => !each.IsrNodes.Contains(replicaId)).Select(each => (topic.Name!, each.PartitionIndex))
            )
            .ToHashSet();
    }

    private async Task<Dictionary<(string Topic, int Index), long>> ListOffsetsAsync(
        IGrouping<int, ConsumedPartition> led,
        long timestamp,
        sbyte isolationLevel
    )
    {
        var request = OffsetQueries.Create(
            led.Select(partition => (partition.Topic.Name, partition.Index, OffsetQueries.AnyLeaderEpoch)),
            timestamp,
            isolationLevel
        );
        var response = await SendAsync<ListOffsetsResponse>(led.Key, request).ConfigureAwait(false);
        var offsets = new Dictionary<(string Topic, int Index), long>();
        foreach (var topic in response?.Topics ?? [])
        {
            foreach (var partition in topic.Partitions.Where(partition => partition.ErrorCode == ErrorCode.None))
            {
                offsets[(topic.Name, partition.PartitionIndex)] = partition.Offset;
            }
        }

        return offsets;
    }

    private async Task<UnreadRecord?> FetchUnreadAsync(PartitionLag position, Func<bool> hasTime)
    {
        var offset = position.ReadableOffset;
        var bounds = position.Bounds!.Value;
        for (var fetches = 0; offset < bounds.HighWatermark; fetches++)
        {
            var fetched =
                fetches < MaxFetchesPerPosition && hasTime()
                    ? await FetchOneBatchAsync(position.Partition, offset, offset < bounds.Stable).ConfigureAwait(false)
                    : null;
            if (!RecordBatchHeader.TryRead(fetched?.Records, out var header))
            {
                return null;
            }

            var isAborted =
                header.IsTransactional
                && fetched!.AbortedTransactions?.Exists(aborted =>
                    aborted.ProducerId == header.ProducerId && aborted.FirstOffset <= header.BaseOffset
                ) == true;
            if (!header.IsControl && !isAborted && header.RecordCount > 0)
            {
                return new UnreadRecord(Math.Max(offset, header.BaseOffset), Exists: true, LogLookup.GetWriteTime(header));
            }

            offset = header.NextOffset;
        }

        return UnreadRecord.NoneBefore(offset);
    }

    // A broker returns the first batch even if it exceeds the limits.
    private async Task<FetchResponse.PartitionData?> FetchOneBatchAsync(ConsumedPartition partition, long offset, bool readsCommitted)
    {
        var response = await SendAsync<FetchResponse>(
                partition.Leader,
                new FetchRequest
                {
                    MaxBytes = 1,
                    IsolationLevel = readsCommitted ? ReadCommitted : ReadUncommitted,
                    Topics =
                    [
                        new()
                        {
                            Topic = partition.Topic.Name,
                            TopicId = partition.Topic.Id,
                            Partitions =
                            [
                                new()
                                {
                                    Partition = partition.Index,
                                    FetchOffset = offset,
                                    PartitionMaxBytes = 1,
                                },
                            ],
                        },
                    ],
                }
            )
            .ConfigureAwait(false);
        return response?.Responses is [{ Partitions: [var fetched] }] ? fetched : null;
    }

    // The additional timeout is needed because the broker's loops stop at shutdown, after which nothing would complete the request.
    private async Task<TResponse?> SendAsync<TResponse>(int brokerId, IMessage request, int timeoutMs = TimeoutMs)
        where TResponse : class, IMessage<TResponse>
    {
        var response = new TaskCompletionSource<TResponse?>(TaskCreationOptions.RunContinuationsAsynchronously);
        brokers.Send<TResponse>(brokerId, request, timeoutMs, response.SetResult);
        await ((Task)response.Task)
            .WaitAsync(TimeSpan.FromMilliseconds(2 * timeoutMs))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return response.Task.IsCompleted ? await response.Task.ConfigureAwait(false) : null;
    }
}
