using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Lookups;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>A partition that another broker leads. Immutable.</summary>
internal readonly record struct RemotePartition(TopicImage Topic, int Index)
{
    public int Leader => Topic.Partitions[Index].Leader;
}

/// <summary>
/// Requests the offsets and timestamps that a group coordinator needs to compute lag, because it rarely leads the partitions that its
/// groups read. If a leader does not respond in time, its values remain unknown. Stateless and thread-safe.
/// </summary>
internal sealed class RemoteLeaders(BrokerConnections brokers)
{
    private const int TimeoutMs = 1000, ConsumerReplicaId = -1;

    /// <summary>Returns the high watermarks of partitions, with one concurrent request per leader.</summary>
    public async Task<Dictionary<(string Topic, int Partition), long>> GetHighWatermarksAsync(IEnumerable<RemotePartition> partitions)
    {
        var responses = await Task.WhenAll(partitions.GroupBy(partition => partition.Leader).Select(led =>
            SendAsync<ListOffsetsResponse>(led.Key, new ListOffsetsRequest
            {
                ReplicaId = ConsumerReplicaId,
                Topics = [.. led.GroupBy(partition => partition.Topic.Name).Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(partition =>
                        new ListOffsetsRequest.ListOffsetsPartition
                        {
                            PartitionIndex = partition.Index, Timestamp = SpecialOffsets.Latest,
                        })],
                })],
            }))).ConfigureAwait(false);
        var highWatermarks = new Dictionary<(string Topic, int Partition), long>();
        foreach (var topic in responses.SelectMany(response => response?.Topics ?? []))
        {
            foreach (var partition in topic.Partitions.Where(partition => partition.ErrorCode == ErrorCode.None))
            {
                highWatermarks[(topic.Name, partition.PartitionIndex)] = partition.Offset;
            }
        }

        return highWatermarks;
    }

    /// <summary>
    /// Returns the wall-clock time in milliseconds at which the first batch at or after an offset was written, or null if it is unknown.
    /// </summary>
    public async Task<long?> GetTimestampAsync(RemotePartition partition, long offset)
    {
        var fetched = await FetchOneBatchAsync(partition, offset).ConfigureAwait(false);
        if (fetched is { ErrorCode: ErrorCode.OffsetOutOfRange } && await GetLogStartAsync(partition).ConfigureAwait(false) is { } start)
        {
            fetched = await FetchOneBatchAsync(partition, start).ConfigureAwait(false);
        }

        return RecordBatchHeader.TryRead(fetched?.Records, out var header) && LogLookup.GetWriteTime(header) is >= 0 and var writtenMs
            ? writtenMs : null;
    }

    private async Task<long?> GetLogStartAsync(RemotePartition partition)
    {
        var response = await SendAsync<ListOffsetsResponse>(partition.Leader, new ListOffsetsRequest
        {
            ReplicaId = ConsumerReplicaId,
            Topics = [new()
            {
                Name = partition.Topic.Name, Partitions = [new() { PartitionIndex = partition.Index, Timestamp = SpecialOffsets.Earliest }],
            }],
        }).ConfigureAwait(false);
        return response?.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None } found] }] ? found.Offset : null;
    }

    // A broker returns the first batch even if it exceeds the limits.
    private async Task<FetchResponse.PartitionData?> FetchOneBatchAsync(RemotePartition partition, long offset)
    {
        var response = await SendAsync<FetchResponse>(partition.Leader, new FetchRequest
        {
            MaxBytes = 1,
            Topics =
            [
                new()
                {
                    Topic = partition.Topic.Name, TopicId = partition.Topic.Id,
                    Partitions = [new() { Partition = partition.Index, FetchOffset = offset, PartitionMaxBytes = 1 }],
                },
            ],
        }).ConfigureAwait(false);
        return response?.Responses is [{ Partitions: [var fetched] }] ? fetched : null;
    }

    // The additional timeout is needed because the broker's loops stop at shutdown, after which nothing would complete the request.
    private async Task<TResponse?> SendAsync<TResponse>(int brokerId, IMessage request)
        where TResponse : class, IMessage<TResponse>
    {
        var response = new TaskCompletionSource<TResponse?>(TaskCreationOptions.RunContinuationsAsynchronously);
        brokers.Send<TResponse>(brokerId, request, TimeoutMs, response.SetResult);
        await ((Task)response.Task).WaitAsync(TimeSpan.FromMilliseconds(2 * TimeoutMs))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return response.Task.IsCompleted ? await response.Task.ConfigureAwait(false) : null;
    }
}
