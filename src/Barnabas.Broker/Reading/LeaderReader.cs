using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Messages;
using Barnabas.Protocol;

namespace Barnabas.Broker.Reading;

/// <summary>
/// Reads the committed records of a partition within one leader epoch, whichever broker leads it. It may block. Immutable; use it on
/// the loop of <paramref name="steps"/>.
/// </summary>
internal sealed class LeaderReader(BrokerContext broker, BrokerConnections brokers, TopicImage topic, int partition, ProcedureSteps steps)
{
    private const int FetchBytes = 1 << 20;

    /// <summary>The maximum wait for another broker's response.</summary>
    public int TimeoutMs { get; init; } = 15_000;

    private PartitionImage Source => topic.Partitions[partition];

    /// <summary>Finds the earliest or latest offset. Unlike a fetch, this fails while a new leader's high watermark is too low.</summary>
    public async Procedure<(ErrorCode Error, long Offset)> FindOffsetAsync(long specialOffset)
    {
        if (Source.Leader < 0)
        {
            return (ErrorCode.LeaderNotAvailable, -1);
        }

        if (Source.Leader != broker.Config.NodeId)
        {
            var request = OffsetQueries.Create([(topic.Name, partition, Source.LeaderEpoch)], specialOffset);
            return await SendAsync<ListOffsetsResponse>(request) is { Topics: [{ Partitions: [var only] }] }
                ? (only.ErrorCode, only.Offset)
                : (ErrorCode.NetworkException, -1);
        }

        return FindLocalLeader()?.View is { } view && view.HasHighWatermarkInEpoch(Source.LeaderEpoch)
            ? (ErrorCode.None, specialOffset == SpecialOffsets.Earliest ? view.LogStartOffset : view.HighWatermark)
            : (ErrorCode.OffsetNotAvailable, -1);
    }

    /// <summary>
    /// Reads the batches from an offset, without waiting for new ones. The bytes are valid only during <paramref name="parse"/>.
    /// </summary>
    public async Procedure<(ErrorCode Error, T Parsed)> FetchAsync<T>(long offset, Func<ReadOnlySpan<byte>, T> parse)
    {
        if (FindLocalLeader() is { } replica)
        {
            // New arrays of this size would cause full garbage collections.
            using var bytes = new ByteWriter();
            var error = PartitionReader
                .Copy(replica, new ReadRange(offset, FetchBytes, ReadLimit.HighWatermark), slice =>
                {
                    slice.ReadExactly(bytes.GetSpan(slice.Length)[..slice.Length]);
                    bytes.Advance(slice.Length);
                })
                .Error;
            if (!BatchVerifier.AreValid(bytes.Written))
            {
                replica.Suspect(offset);
            }

            await steps.YieldAsync();
            return (error, parse(bytes.Written));
        }

        var position = new FetchRequest.FetchPartition
        {
            Partition = partition,
            CurrentLeaderEpoch = Source.LeaderEpoch,
            FetchOffset = offset,
            PartitionMaxBytes = FetchBytes,
        };
        var request = new FetchRequest
        {
            MaxBytes = FetchBytes,
            SessionEpoch = -1,
            Topics = [new() { TopicId = topic.Id, Partitions = [position] }],
        };
        var result = await SendAsync<FetchResponse>(request) is { Responses: [{ Partitions: [var only] }] } ? only : null;
        return (result?.ErrorCode ?? ErrorCode.NetworkException, parse(result?.Records ?? []));
    }

    private Procedure<TResponse?> SendAsync<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse> =>
        steps.FromCallback<TResponse?>(done => brokers.Send(Source.Leader, request, TimeoutMs, done));

    private Replica? FindLocalLeader() =>
        broker.Replicas.Table.Find(topic.Id, partition) is { } replica && replica.CheckLeader(Source.LeaderEpoch) == ErrorCode.None
            ? replica
            : null;
}
