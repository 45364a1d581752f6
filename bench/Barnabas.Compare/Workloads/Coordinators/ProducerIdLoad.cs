using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>Measures the broker's memory for producer IDs that write one batch and are never used again.</summary>
internal static class ProducerIdLoad
{
    /// <summary>Producer IDs expire quickly, so that they are removed during the benchmark.</summary>
    public const string Settings = "producer.id.expiration.ms=5000 producer.id.expiration.check.interval.ms=1000";

    private const int ProducerIds = 3_000_000,
        Connections = 16,
        InFlightRequests = 16,
        Partitions = 16;
    private const short InitVersion = 4,
        ProduceVersion = 9;

    public static (Metric, double)[] Run(Contender contender)
    {
        CoordinatorLoad.Prepare(contender, CoordinatorLoad.Transaction, Partitions, "t");
        var windows = contender.Scaled(ProducerIds) / Connections / InFlightRequests;
        CoordinatorLoad.RunOnConnections(contender, Connections, (i, client) =>
        {
            for (var window = 0; window < windows; window++)
            {
                ProduceWithNewIds(client, i);
            }
        });
        return [(Metric.PeakMemory, contender.Broker.Process.PeakResidentMiB())];
    }

    /// <summary>Returns the first batch of a producer.</summary>
    public static byte[] CreateBatch(long producerId)
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(
            new BatchOptions
            {
                ProducerId = producerId,
                ProducerEpoch = 0,
                BaseSequence = 0,
            }
        );
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, "v"u8);
        batch.End();
        return bytes.Written.ToArray();
    }

    private static void ProduceWithNewIds(LoadClient client, int partition)
    {
        for (var k = 0; k < InFlightRequests; k++)
        {
            client.Send(new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 60_000 }, InitVersion);
        }

        client.Flush();
        var ids = Enumerable.Range(0, InFlightRequests).Select(_ => client.Receive<InitProducerIdResponse>(InitVersion)).ToList();
        foreach (var id in ids)
        {
            LoadClient.EnsureSuccess(id.ErrorCode);
            client.Send(
                new ProduceRequest
                {
                    Acks = -1,
                    TimeoutMs = 60_000,
                    TopicData = [new() { Name = "t", PartitionData = [new() { Index = partition, Records = CreateBatch(id.ProducerId) }] }],
                },
                ProduceVersion
            );
        }

        client.Flush();
        foreach (var _ in ids)
        {
            LoadClient.EnsureSuccess(client.Receive<ProduceResponse>(ProduceVersion).Responses[0].PartitionResponses[0].ErrorCode);
        }
    }
}
