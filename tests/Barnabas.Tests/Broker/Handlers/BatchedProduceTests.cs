using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests produce requests that arrive in one read.</summary>
public class BatchedProduceTests
{
    private const short Version = 12;

    public static TheoryData<TransportKind> Transports => ProduceFetchTests.Transports;

    [Theory, MemberData(nameof(Transports))]
    public async Task Pipelined_requests_are_written_together_and_responded_to_in_order(TransportKind kind)
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(kind, disk: disk);
        using var client = server.Connect();
        var values = Enumerable.Range(0, 20).Select(i => $"{i}").ToList();
        client.Send(Frames([.. values.Select(value => Produce(-1, (0, Batch(value)), (1, Batch(value))))]));
        for (var offset = 0L; offset < values.Count; offset++)
        {
            Assert.Equal([(ErrorCode.None, offset), (ErrorCode.None, offset)], ReceiveResults(client));
        }

        Assert.Equal(2, disk.Written.Count);
        Assert.Equal([values, values], GetValues(client.Call<FetchResponse>(Fetch(0, (0, 0), (1, 0)), Version)));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Pipelined_requests_count_as_one_and_block_the_next_request(TransportKind kind)
    {
        await using var server = new PartitionServer(kind, limits: new NetworkLimits { MaxQueuedRequests = 2 });
        using var client = server.Connect();
        using (await server.BlockShard(partition: 0))
        {
            client.Send(
                Frames(Produce(1, (0, Batch("a"))), Produce(1, (0, Batch("b"))), Produce(1, (1, Batch("c"))), Fetch(0, (0, 0), (1, 0)))
            );
            await TestServer.Until(() => server.Table.Find("t", 1)!.View.HighWatermark == 1 && server.RequestBytesHeld > 0);
            using var other = server.Connect();
            other.SendMessage(Produce(1, (2, Batch("d"))), Version);
            Assert.Equal([(ErrorCode.None, 0L)], ReceiveResults(other));
        }

        Assert.Equal([0L, 1L, 0L], Enumerable.Range(0, 3).Select(_ => ReceiveResults(client).Single().Offset));
        Assert.Equal(
            [
                ["a", "b"],
                ["c"],
            ],
            GetValues(client.ReceiveMessage<FetchResponse>(Version))
        );
        await TestServer.Until(() => server.RequestBytesHeld == 0);
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Requests_before_an_invalid_one_are_written_and_no_memory_leaks(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        using (await server.BlockShard(partition: 0))
        {
            client.Send([
                .. Frames(Produce(1, (0, Batch("a"))), Produce(1, (1, Batch("b")))),
                .. TestClient.Frame(ApiKey.Produce, 99, 1, []),
            ]);
            Assert.Null(client.Receive());
        }

        await TestServer.Until(() =>
            server.Table.Snapshot().Sum(replica => replica.View.HighWatermark) == 2 && server.RequestBytesHeld == 0
        );
    }

    private static byte[] Frames(params IMessage[] requests) => TestClientMessages.Frames(Version, requests);

    private static List<(ErrorCode Error, long Offset)> ReceiveResults(TestClient client) =>
        [
            .. client
                .ReceiveMessage<ProduceResponse>(Version)
                .Responses[0]
                .PartitionResponses.Select(part => (part.ErrorCode, part.BaseOffset)),
        ];

    private static List<List<string>> GetValues(FetchResponse response) =>
        [.. response.Responses[0].Partitions.Select(part => Values(part.Records ?? []))];
}
