using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>Writes records without using the client under test.</summary>
internal static class WrittenRecords
{
    /// <summary>The timestamp of every record. It is recent, so that the default retention time does not delete the records.</summary>
    public static long TimestampMs { get; } = DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeMilliseconds();

    /// <summary>Appends one batch with these values, and returns its base offset.</summary>
    public static long Write(int port, string topic, int partition, params IEnumerable<string> values) =>
        Write(port, topic, partition, new BatchOptions(), values);

    /// <inheritdoc cref="Write(int, string, int, IEnumerable{string})"/>
    public static long Write(
        int port,
        string topic,
        int partition,
        BatchOptions options,
        IEnumerable<string> values,
        string? transactionalId = null,
        bool hasOwnKeys = false
    )
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(options);
        foreach (var value in values)
        {
            batch.Append(
                TimestampMs,
                System.Text.Encoding.UTF8.GetBytes(hasOwnKeys ? value : "k"),
                System.Text.Encoding.UTF8.GetBytes(value)
            );
        }

        batch.End();
        return WriteBytes(port, topic, partition, bytes.Written.ToArray(), transactionalId);
    }

    /// <summary>Appends an encoded batch unchanged.</summary>
    public static long WriteBytes(int port, string topic, int partition, byte[] batch, string? transactionalId = null)
    {
        using var client = new WireClient(port);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TransactionalId = transactionalId,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = batch }] }],
        };

        // The metadata can name a leader before that broker has become the leader.
        var written = Polling.Retry(
            () => client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0],
            response => response.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition
        );
        Assert.Equal(ErrorCode.None, written.ErrorCode);
        return written.BaseOffset;
    }
}
