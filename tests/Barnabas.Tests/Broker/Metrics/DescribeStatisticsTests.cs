using Barnabas.Base;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Metrics.Statistics;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Embedded;

namespace Barnabas.Tests.Broker.Metrics;

/// <summary>Tests the private statistics API on the wire.</summary>
public sealed class DescribeStatisticsTests
{
    [Fact]
    public async Task API_is_listed_only_on_request()
    {
        await using var node = await TestNode.Start();
        using var client = node.Connect();
        bool IsListed(ApiVersionsRequest request) =>
            client.Call<ApiVersionsResponse>(request, 3).ApiKeys.Exists(api => api.ApiKey == (short)ApiKey.DescribeStatistics);
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };
        Assert.False(IsListed(request));
        Assert.True(IsListed(PrivateApis.Request(request)));
    }

    [Fact]
    public async Task Extreme_values_get_a_bounded_response()
    {
        await using var node = await TestNode.Start();
        var topicId = node.CreateTopic("t");
        using var client = node.Connect();
        Polling.Until(() => client.Produce("t", 0, ConfiguredBroker.Batch(10, 1, new BatchOptions())).ErrorCode == ErrorCode.None);
        var random = new Random(1);
        long[] numbers = [long.MinValue, int.MinValue, -1, 0, 1, 1000, 1001, 10_000, 3_600_000, int.MaxValue, 1L << 61, long.MaxValue];
        long Next() => numbers[random.Next(numbers.Length)];
        var errors = new HashSet<ErrorCode>();
        for (var i = 0; i < 2000; i++)
        {
            var response = client.Call<DescribeStatisticsResponse>(
                new DescribeStatisticsRequest
                {
                    Kind = (sbyte)random.Next(-1, 8),
                    Name = random.Next(2) == 0 ? "t" : "",
                    EndMs = Next(),
                    StepMs = (int)Next(),
                    PointCount = (int)Next(),
                    Positions =
                    [
                        new()
                        {
                            TopicId = topicId,
                            Partition = (int)Next(),
                            Offset = Next(),
                        },
                    ],
                },
                0
            );
            errors.Add(response.ErrorCode);
            Assert.All(response.Series, series => Assert.InRange(series.Values.Count, 1, 1000));
        }

        Assert.Equal([ErrorCode.None, ErrorCode.InvalidRequest], errors.Order());
    }

    [Fact]
    public async Task Broker_with_a_console_samples_from_the_start()
    {
        await using var node = await TestNode.Start($"barnabas.console.listen=127.0.0.1:{Ports.Take()}");
        Polling.Until(() => node.CountsTraffic);
    }

    [Fact]
    public async Task Broker_without_a_console_samples_from_the_first_request()
    {
        await using var node = await TestNode.Start();
        using var client = node.Connect();
        client.Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.UnreadRecords }, 0);
        Assert.False(node.CountsTraffic);
        client.Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Summary }, 0);
        Assert.True(node.CountsTraffic);
    }

    [Fact]
    public async Task Only_the_busiest_connections_are_listed()
    {
        await using var server = new TestServer(
            IoLoopGroup.DefaultKind,
            TestServer.Table(new ApiVersionsHandler(() => FeatureView.Empty)),
            time: new ManualTime()
        );
        using TestClient idle = server.Connect(),
            busy = server.Connect(),
            light = server.Connect();
        foreach (var (client, name, count) in new[] { (idle, "idle", 1), (busy, "busy", 50), (light, "light", 10) })
        {
            for (var i = 0; i < count; i++)
            {
                client.Call<ApiVersionsResponse>(new ApiVersionsRequest { ClientSoftwareName = name, ClientSoftwareVersion = "1" }, 3);
            }
        }

        var listed = new TaskCompletionSource<DescribeStatisticsResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        new ConnectionListing(owner: null, maxCount: 2).Start(server.Server, listed.SetResult);
        var response = await listed.Task;
        Assert.Equal((3, true), (response.ConnectionCount, response.IsLimited));
        Assert.Equal([("busy", 50.0), ("light", 10.0)], response.Connections.Select(each => (each.SoftwareName, each.Requests)));
    }

    [Fact]
    public async Task Fetch_latency_excludes_the_wait_for_records()
    {
        var time = new ManualTime();
        await using var node = TestNode.With(["data"]);
        node.Time = time;
        await node.Start();
        node.CreateTopic("t");
        using var client = node.Connect();
        double[] ReadLatencies() =>
            [
                .. client
                    .Call<DescribeStatisticsResponse>(
                        new DescribeStatisticsRequest
                        {
                            EndMs = time.GetUtcNow().ToUnixTimeMilliseconds() / 10_000 * 10_000,
                            StepMs = 10_000,
                            PointCount = 1000,
                        },
                        0
                    )
                    .Series[(int)NodeSeries.FetchP50Ms]
                    .Values.Where(double.IsFinite),
            ];
        Assert.Empty(ReadLatencies());
        Polling.Until(() => client.Produce("t", 0, ConfiguredBroker.Batch(10, 1, new BatchOptions())).ErrorCode == ErrorCode.None);

        // The clock advances in small steps, because a step between the end of the wait and the response counts as latency.
        var request = new FetchRequest
        {
            MaxWaitMs = 4000,
            MinBytes = 1,
            Topics = [new() { Topic = "t", Partitions = [new() { FetchOffset = 1, PartitionMaxBytes = 1000 }] }],
        };
        var fetch = Task.Run(() => client.Call<FetchResponse>(request, 12));
        await Polling.Until(() => fetch.IsCompleted, () => AdvanceAsync(50));
        await Polling.Until(() => ReadLatencies().Length > 0, () => AdvanceAsync(500));
        Assert.InRange(ReadLatencies().Single(), 0, 2000);

        // The round trip proves that the broker's loops have run since the previous step.
        async Task AdvanceAsync(int ms)
        {
            using var other = node.Connect();
            other.Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Connections }, 0);
            time.Advance(TimeSpan.FromMilliseconds(ms));
            await Task.Yield();
        }
    }
}
