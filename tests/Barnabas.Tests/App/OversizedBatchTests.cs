using System.Net;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Embedded.Schedules;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.App;

/// <summary>Runs the program with a small heap on a batch that a broker with more memory has stored.</summary>
[Trait("Category", "Slow")]
public sealed class OversizedBatchTests
{
    [PeerFact(Need.LongRun)]
    public async Task Batch_is_kept_and_fails_only_the_work_that_needs_its_records()
    {
        await using var node = await TestNode.Start("log.cleaner.enable=false");
        node.CreateTopic(
            "t",
            1,
            "cleanup.policy=compact",
            "segment.ms=1",
            "delete.retention.ms=0",
            "min.cleanable.dirty.ratio=0",
            "max.message.bytes=33554432"
        );
        using (var producer = node.Connect())
        {
            string[] records = [$"k={new string('x', 150_000_000)}", "k=new", "roll=roll"];
            foreach (var (index, record) in records.Index())
            {
                var batch = CompactedLog.Batch(new BatchOptions { Compression = CompressionType.Zstd }, 1000 * (index + 1), record);
                Assert.Equal(ErrorCode.None, producer.Produce("t", 0, batch).ErrorCode);
            }
        }

        await node.Stop();
        var segment = node.At("data/t-0/00000000000000000000.log");
        var before = File.ReadAllBytes(segment);
        var at = new IPEndPoint(IPAddress.Loopback, Ports.Take());
        using var broker = ChildProcess.Start(
            ProgramTests.Program,
            [
                "start",
                "--data",
                node.Data,
                "--listen",
                $"{at}",
                "--config",
                "log.cleaner.backoff.ms=100",
                "--config",
                "barnabas.console.listen=off",
            ],
            environment: new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "C000000" }
        );
        bool HasLogged(string text) => (broker.Output + broker.Errors).Contains(text, StringComparison.Ordinal);
        Polling.Until(() => broker.HasExited || (HasLogged("compaction of t-0 is disabled") && HasLogged("\"ready\"")));
        Assert.False(broker.HasExited, broker.Errors);
        Assert.True(HasLogged("the batch at offset 0 exceeds 16 MiB when decompressed; raise"), broker.Output);

        using var client = new TestClient(at);
        Assert.Equal(3, client.GetOffset("t", 0, timestamp: -1));
        var lookup = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = 1000 }] }] };
        Assert.Equal(ErrorCode.KafkaStorageError, client.Call<ListOffsetsResponse>(lookup, 7).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(ErrorCode.None, client.Produce("t", 0, CompactedLog.Batch(new BatchOptions(), 4000, "a=b")).ErrorCode);

        // A topic that allows large messages must still not accept one that its compaction could not read.
        var large = CompactedLog.Batch(new BatchOptions { Compression = CompressionType.Zstd }, 5000, $"k={new string('x', 9 << 20)}");
        Assert.Equal(ErrorCode.MessageTooLarge, client.Produce("t", 0, large).ErrorCode);
        Assert.Equal(before, File.ReadAllBytes(segment));
    }
}
