using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>Quotas that were set on one implementation apply as soon as the other opens the directory.</summary>
[Trait("Category", "Slow")]
public sealed class QuotaExchangeTests
{
    private const int ValueBytes = 200_000,
        PerSecond = 10_000;

    [BrokerTheory(Need.Kafka)]
    [InlineData(nameof(BrokerKind.Kafka), nameof(BrokerKind.Barnabas))]
    [InlineData(nameof(BrokerKind.Barnabas), nameof(BrokerKind.Kafka))]
    public void Quotas_apply_on_the_other_implementation(string first, string second)
    {
        using var folder = new TempFolder();
        using var directory = new ExchangedDirectory(folder.At("data"), Ports.Take());
        directory.Start(Enum.Parse<BrokerKind>(first), new Dictionary<string, string>());
        using (var client = new WireClient(directory.Port))
        {
            var created = client.Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = "t",
                            NumPartitions = 1,
                            ReplicationFactor = 1,
                        },
                    ],
                },
                7
            );
            Assert.Equal(ErrorCode.None, created.Topics[0].ErrorCode);
            var set = client.Call<AlterClientQuotasResponse>(
                new AlterClientQuotasRequest
                {
                    Entries =
                    [
                        new()
                        {
                            Entity = [new() { EntityType = "client-id", EntityName = "tests" }],
                            Ops = [new() { Key = "producer_byte_rate", Value = PerSecond }],
                        },
                    ],
                },
                1
            );
            Assert.Equal(ErrorCode.None, set.Entries[0].ErrorCode);
        }

        directory.Stop(isKilled: false);
        directory.Start(Enum.Parse<BrokerKind>(second), new Dictionary<string, string>());
        using var reopened = new WireClient(directory.Port);
        var produced = reopened.Call<ProduceResponse>(
            new ProduceRequest
            {
                Acks = 1,
                TimeoutMs = 30_000,
                TopicData = [new() { Name = "t", PartitionData = [new() { Records = Records() }] }],
            },
            9
        );

        // These bytes take 20 s at the quota's rate, of which 10 s are burst allowance.
        Assert.InRange(produced.ThrottleTimeMs, 8_000, 12_000);
    }

    private static byte[] Records()
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions());
        builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, new byte[ValueBytes]);
        builder.End();
        return writer.Written.ToArray();
    }
}
