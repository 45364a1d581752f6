using System.Globalization;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Bench.Coordinators;

/// <summary>Measures the broker's memory for producer IDs that write one batch and are never used again.</summary>
internal static class ProducerIdLoad
{
    /// <summary>Producer IDs expire quickly, so that they are removed during the benchmark.</summary>
    public const string Settings = "producer.id.expiration.ms=5000 producer.id.expiration.check.interval.ms=1000";

    private const int ProducerIds = 1_000_000,
        Connections = 16,
        InFlightRequests = 16,
        Partitions = 16;
    private const short InitVersion = 4,
        ProduceVersion = 9;

    public static WorkloadResult Run(CoordinatorLoad load)
    {
        using (var admin = new LoadClient(load.Broker.Port))
        {
            admin.CreateTopic("t", Partitions);
        }

        var residentMiB = new List<long> { load.Broker.ResidentMiB() };
        var rounds = load.Times.Scaled(ProducerIds) / Connections / InFlightRequests;
        return load.Measure(
            () =>
            {
                load.RunOnConnections(Connections, (i, client) =>
                {
                    for (var round = 0; round < rounds; round++)
                    {
                        ProduceWithNewIds(client, i);
                        if (i == 0 && round % Math.Max(1, rounds / 5) == rounds / 10)
                        {
                            residentMiB.Add(load.Broker.ResidentMiB());
                        }
                    }
                });
                Thread.Sleep(8000);
                residentMiB.Add(load.Broker.ResidentMiB());
                return (long)rounds * Connections * InFlightRequests;
            },
            () =>
                "resident MiB before, during and after expiry: "
                + string.Join(' ', residentMiB.Select(each => each.ToString(CultureInfo.InvariantCulture)))
        );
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

    private static byte[] CreateBatch(long producerId)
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
}
