using System.Globalization;
using System.IO.Compression;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Embedded;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>
/// Sends the golden file's corrupt batches to a whole node, which must respond like Kafka 4.3.1.
/// <see cref="Protocol.Records.KafkaProduceResponseTests"/> describes the file's format.
/// </summary>
public sealed class CorruptBatchTests : IAsyncLifetime
{
    private ConfiguredBroker _broker = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await ConfiguredBroker.Start("");
        _broker.Create("fz");
        _broker.Create("fzc", "cleanup.policy=compact");
        _broker.Create("fzl", "message.timestamp.type=LogAppendTime");
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    [Fact]
    public void Corrupt_batches_return_the_same_errors_as_Kafka()
    {
        using var file = File.OpenRead(Checkout.At("tests/Barnabas.Tests/Protocol/Records/Golden/produce-answers.gz"));
        using var lines = new StreamReader(new GZipStream(file, CompressionMode.Decompress));
        var (count, differences) = (0, 0);
        while (lines.ReadLine() is { } line)
        {
            var parts = line.Split(' ');
            var version = short.Parse(parts[1], CultureInfo.InvariantCulture);
            var kafka = (ErrorCode)short.Parse(parts[3], CultureInfo.InvariantCulture);
            var sent = parts[5] == "-" ? [] : Convert.FromHexString(parts[5]);
            _broker.Time.Advance(TimeSpan.FromMilliseconds(long.Parse(parts[2], CultureInfo.InvariantCulture) - _broker.NowMs));
            var actual = Produce(parts[0], version, sent);
            count++;
            if (actual != kafka)
            {
                // Errors may differ only within compressed batches, where one broker rejects records that no consumer can read.
                Assert.True(sent[RecordBatchHeader.AttributesAt + 1] % 8 != 0, $"{actual} instead of {line}");
                Assert.True(actual == ErrorCode.InvalidRecord || kafka == ErrorCode.InvalidRecord, $"{actual} instead of {line}");
                differences++;
            }
        }

        Assert.Equal(2000, count);
        Assert.True(differences < 80, $"{differences} errors differ from Kafka's");
    }

    [Fact]
    public void Transactional_batch_without_a_transactional_id_fails_the_whole_request()
    {
        _broker.Time.Advance(DateTimeOffset.UtcNow - _broker.Time.GetUtcNow());
        _broker.Create("t", partitions: 2);
        var batch = PartitionServer.Batch(
            new BatchOptions
            {
                ProducerId = 5,
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            },
            "a"
        );
        var request = PartitionServer.Produce(-1, (0, PartitionServer.Batch("plain")), (1, batch));
        var results = _broker.Client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses;
        Assert.All(results, p => Assert.Equal((ErrorCode.TransactionalIdAuthorizationFailed, -1), (p.ErrorCode, p.BaseOffset)));
        Assert.Equal(0, _broker.Client.Produce("t", 0, PartitionServer.Batch("first")).BaseOffset);
    }

    private ErrorCode Produce(string topic, short version, byte[] records)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 5_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = 0, Records = records }] }],
        };
        return _broker.Client.Call<ProduceResponse>(request, version).Responses[0].PartitionResponses[0].ErrorCode;
    }
}
