using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Platform;
using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Security.Tls;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Log;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Fetches of records that are not in the page cache must not block an I/O thread.</summary>
public sealed class ColdFetchTests
{
    private const int Records = 40;

    // Each segment holds only a few records, so most records are in closed segments.
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 50_000 };

    [Theory, InlineData(TransportKind.Epoll), InlineData(TransportKind.Sockets)]
    public async Task Cold_records_are_read_on_background_threads_and_arrive_intact(TransportKind kind)
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(kind, 1, Config, disk: disk);
        using var client = server.Connect();
        Fill(client);
        disk.IsCold = true;
        var read = new List<string>();
        while (read.Count < Records)
        {
            var partition = Fetch(client, offset: read.Count);
            Assert.Equal((ErrorCode.None, (long)Records), (partition.ErrorCode, partition.HighWatermark));
            read.AddRange(Values(partition.Records!));
        }

        Assert.Equal(Enumerable.Range(0, Records).Select(Value), read);
        Assert.NotEmpty(disk.ReadUncached);

        // The background threads open files to flush the rolled segments.
        Assert.All(disk.BlockedThreads, thread => Assert.Matches("^(reader|background)-", thread));
        Assert.All(disk.UncachedReadThreads, thread => Assert.StartsWith("reader-", thread));
        Assert.Empty(server.NetworkFaults);
        await TestServer.Until(() => server.ColdReads.Blocks.Count.InUse == 0);
    }

    [Theory, InlineData(700_000, 2), InlineData(1000, 1)]
    public async Task Only_the_first_cold_fetch_of_a_segment_reads_batch_headers_from_the_file(int maxBytes, int batches)
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(
            TransportKind.Sockets,
            1,
            LogConfig.Default with
            {
                SegmentBytes = 4 << 20,
            },
            disk: disk
        );
        using var client = new TestClient(server.EndPoint);
        for (var offset = 0; offset < 14; offset++)
        {
            client.Call<ProduceResponse>(Produce(1, (0, Batch(new string('x', 300_000)))), 13);
        }

        disk.IsCold = true;
        for (var offset = 0; offset < 12; offset += batches)
        {
            var request = PartitionServer.Fetch(maxWaitMs: 0, (0, offset));
            request.Topics[0].Partitions[0].PartitionMaxBytes = maxBytes;
            disk.ReadPositions.Clear();
            Assert.Equal(batches, Values(client.Call<FetchResponse>(request, 17).Responses[0].Partitions[0].Records!).Count());
            Assert.Equal(offset > 0, disk.ReadPositions.IsEmpty);
        }
    }

    [Theory, InlineData(TransportKind.Epoll), InlineData(TransportKind.Sockets)]
    public async Task Records_that_span_several_blocks_arrive_intact_over_TLS(TransportKind kind)
    {
        var disk = new ColdDisk();
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new PartitionServer(
            kind,
            1,
            LogConfig.Default with
            {
                SegmentBytes = 4 << 20,
            },
            disk: disk,
            tls: files.Listener
        );
        using var client = new TlsClient(server.EndPoint);
        var random = new Random(1);
        var values = Enumerable.Range(0, 16).Select(_ => random.GetHexString(300_000)).ToList();
        values.ForEach(value => client.Call<ProduceResponse>(Produce(1, (0, Batch(value))), 13));
        disk.IsCold = true;
        var read = new List<string>();
        while (read.Count < values.Count)
        {
            var request = PartitionServer.Fetch(maxWaitMs: 0, (0, read.Count));
            request.Topics[0].Partitions[0].PartitionMaxBytes = 2_500_000;
            read.AddRange(Values(client.Call<FetchResponse>(request, 17).Responses[0].Partitions[0].Records!));
        }

        Assert.True(values.SequenceEqual(read));
        Assert.Contains(ColdBlockCache.BlockBytes, disk.ReadUncached);
        await TestServer.Until(() => server.ColdReads.Blocks.Count.InUse == 0);
    }

    [Fact]
    public void Blocks_from_before_a_truncation_are_not_served_after_it()
    {
        using var fixture = new LogFixture();
        var host = new PumpHost();
        var reads = new ColdReads([new Loop("cold", host, host)], [new Loop("ahead", host, host)], host, memoryBytes: 0);
        byte AppendAndReadLastValue(byte fill)
        {
            fixture.Append(LogFixture.Batch(1, new BatchOptions(), fill: fill));
            var view = fixture.Log.View;
            var slice = view.Slice(1, 1000, ReadLimit.LogEnd, minOneBatch: true);
            var block = Assert.Single(reads.Read(slice.Bytes, SliceOrigin.From(view, slice), new(0, long.MaxValue))!);
            var last = block.InMemory[^2]; // The header count follows the value.
            block.Release();
            slice.Bytes.Release();
            return last;
        }

        fixture.Append();
        Assert.Equal(1, AppendAndReadLastValue(1));
        fixture.Log.TruncateTo(1);
        Assert.Equal(2, AppendAndReadLastValue(2));
        reads.Blocks.Close();
    }

    [Fact]
    public async Task Tail_and_cached_records_are_read_inline()
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(TransportKind.Epoll, 1, Config, disk: disk);
        using var client = server.Connect();
        Fill(client);
        Assert.Equal(Value(0), Values(Fetch(client, offset: 0).Records!)[0]);
        disk.IsCold = true;
        Assert.Equal([Value(Records - 1)], Values(Fetch(client, offset: Records - 1).Records!));
        Assert.Empty(disk.ReadUncached);
    }

    [Fact]
    public async Task Parked_fetch_returns_new_records_while_older_segments_are_cold()
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(TransportKind.Epoll, 1, Config, disk: disk);
        using var client = server.Connect();
        using var producer = server.Connect();
        Fill(producer);
        disk.IsCold = true;
        var request = PartitionServer.Fetch(maxWaitMs: 60_000, (0, Records));
        client.SendMessage(request, 17);
        producer.Call<ProduceResponse>(Produce(1, (0, Batch("more"))), 13);
        var partition = client.ReceiveMessage<FetchResponse>(17).Responses[0].Partitions[0];
        Assert.Equal(["more"], Values(partition.Records!));
    }

    [Fact]
    public async Task Cold_bytes_per_response_are_limited_regardless_of_max_bytes()
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(TransportKind.Epoll, 1, LogConfig.Default with { SegmentBytes = 6 << 20 }, disk: disk);
        using var client = server.Connect();
        var value = new string('v', 500_000);
        for (var i = 0; i < 15; i++)
        {
            client.Call<ProduceResponse>(Produce(1, (0, Batch(value))), 13);
        }

        disk.IsCold = true;
        var request = PartitionServer.Fetch(maxWaitMs: 0, (0, 0));
        request.Topics[0].Partitions[0].PartitionMaxBytes = int.MaxValue;
        var records = client.Call<FetchResponse>(request, 17).Responses[0].Partitions[0].Records!;
        Assert.InRange(records.Length, 3 << 20, ColdReads.MaxResponseBytes);
    }

    [Fact]
    public async Task Nearly_full_response_skips_the_remaining_partitions()
    {
        await using var server = new PartitionServer(TransportKind.Epoll, 3);
        using var client = server.Connect();
        client.Call<ProduceResponse>(Produce(1, (0, Batch(new string('v', 1_030_000))), (1, Batch("small"))), 13);
        var request = PartitionServer.Fetch(maxWaitMs: 60_000, (0, 0), (1, 0), (2, 0));
        (request.MaxBytes, request.Topics[0].Partitions[0].PartitionMaxBytes) = (1 << 20, 1 << 20);
        var partitions = client.Call<FetchResponse>(request, 17).Responses[0].Partitions;
        Assert.Equal([(1, 1L), (0, 1L), (0, 0L)], partitions.Select(read => (Values(read.Records).Count, read.HighWatermark)));

        request.MaxBytes = 2 << 20;
        Assert.Equal(["small"], Values(client.Call<FetchResponse>(request, 17).Responses[0].Partitions[1].Records));
    }

    [Fact]
    public async Task Read_failure_fails_the_partition_but_not_the_connection()
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(TransportKind.Epoll, 2, Config, disk: disk);
        using var client = server.Connect();
        Fill(client);
        disk.IsCold = true;
        disk.Fails = true;
        Assert.Equal(ErrorCode.KafkaStorageError, Fetch(client, offset: 0).ErrorCode);
        await TestServer.Until(() => server.Table.Find("t", 0)!.Failure is not null);
        Assert.Null(server.Table.Find("t", 1)!.Failure);
        Assert.Equal(ErrorCode.KafkaStorageError, Fetch(client, offset: 0).ErrorCode);
        Assert.Equal(0, server.ColdReads.Blocks.Count.InUse);
    }

    [Fact]
    public async Task Disconnect_during_a_cold_read_releases_its_memory()
    {
        var disk = new ColdDisk();
        await using var server = new PartitionServer(TransportKind.Epoll, 1, Config, disk: disk);
        using (var client = server.Connect())
        {
            Fill(client);
            disk.IsCold = true;
            client.SendMessage(PartitionServer.Fetch(0, (0, 0)), 17);
        }

        using var other = server.Connect();
        Assert.Equal(Value(5), Values(Fetch(other, offset: 5).Records!)[0]);
        await TestServer.Until(() => server.ColdReads.Blocks.Count.InUse == 0);
    }

    [Fact]
    public async Task Node_caches_old_records_only_when_they_are_read_again()
    {
        var disk = new ColdDisk();
        await using var node = await StartColdNode(disk, TimeProvider.System);
        using var client = node.Connect();
        string ReadFirst() =>
            Values(client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 0)), 12).Responses[0].Partitions[0].Records!)[0];

        Assert.Equal(Value(0), ReadFirst());
        Assert.NotEmpty(disk.ReadUncached);
        Assert.Empty(disk.Prefetched);
        Assert.Equal(Value(0), ReadFirst());
        Assert.Single(disk.Prefetched);
    }

    /// <summary>The clock advances only on background threads.</summary>
    [Fact]
    public async Task Disk_wait_counts_toward_the_request_quota()
    {
        var time = new ManualTime();
        await using var node = await StartColdNode(new ColdDisk(), time);
        using var client = node.Connect();
        client.Call<AlterClientQuotasResponse>(
            new AlterClientQuotasRequest
            {
                Entries =
                [
                    new()
                    {
                        Entity = [new() { EntityType = "client-id", EntityName = "test" }],
                        Ops = [new() { Key = "request_percentage", Value = 0.001 }],
                    },
                ],
            },
            1
        );
        var clockReads = 0;
        time.Ahead = () =>
            TimeSpan.FromMilliseconds(
                Thread.CurrentThread.Name?.StartsWith("reader", StringComparison.Ordinal) == true
                    ? Interlocked.Increment(ref clockReads)
                    : 0
            );
        Assert.Equal(0, client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, Records - 1)), 12).ThrottleTimeMs);
        Assert.NotEqual(0, client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 0)), 12).ThrottleTimeMs);
    }

    private static async Task<TestNode> StartColdNode(ColdDisk disk, TimeProvider time)
    {
        var node = TestNode.With(["data"]);
        (node.Disk, node.Time) = (disk, time);
        await node.Start();
        node.CreateTopic("t", 1, "segment.bytes=1048576", "message.timestamp.type=LogAppendTime");
        using var client = node.Connect();
        for (var i = 0; i < Records; i++)
        {
            Assert.Equal(ErrorCode.None, client.Produce("t", 0, Batch(i == 0 ? Value(i) : new string('v', 100_000))).ErrorCode);
        }

        disk.IsCold = true;
        return node;
    }

    private static string Value(int index) => $"{index}:{new string((char)('a' + (index % 26)), 9_000)}";

    private static void Fill(TestClient client)
    {
        for (var i = 0; i < Records; i++)
        {
            var response = client.Call<ProduceResponse>(Produce(1, (0, Batch(Value(i)))), 13);
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }
    }

    private static FetchResponse.PartitionData Fetch(TestClient client, int offset) =>
        client.Call<FetchResponse>(PartitionServer.Fetch(maxWaitMs: 0, (0, offset)), 17).Responses[0].Partitions[0];
}
