using System.Globalization;
using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the HTTP health checks and metrics, with a manual clock.</summary>
public sealed class HttpKeyTests
{
    private const string Traffic = "kafka_server_brokertopicmetrics_",
        Produces = "{request=\"Produce\"}";

    private static readonly HttpClient Http = new();

    [Fact]
    [ConfigKey("barnabas.http.listen")]
    public async Task Health_is_served_only_on_the_configured_address()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");
        Assert.Equal("live\n", await Http.GetStringAsync(new Uri(broker.Broker.HttpAddress!, "/health/live")));
        Assert.Equal("ready\n", await Http.GetStringAsync(new Uri(broker.Broker.HttpAddress!, "/health/ready")));
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync(broker.Broker.HttpAddress)).StatusCode);
        var taken = new EmbeddedBrokerOptions
        {
            Config = new Dictionary<string, string> { ["barnabas.http.listen"] = $"{broker.Broker.HttpAddress!.Port}" },
        };
        Assert.Contains(
            "barnabas.http.listen",
            (await Assert.ThrowsAsync<StartupException>(() => EmbeddedBroker.StartAsync(taken))).Message
        );
        await using var withoutHttp = await EmbeddedBroker.StartAsync();
        Assert.Null(withoutHttp.HttpAddress);
    }

    /// <summary>The HTTP endpoints must not depend on unauthenticated access to the broker.</summary>
    [Fact]
    public async Task Health_and_metrics_work_with_SASL_enabled()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = "SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
                    ["advertised.listeners"] = "SASL_PLAINTEXT://127.0.0.1:0",
                    ["inter.broker.listener.name"] = "SASL_PLAINTEXT",
                    ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                    ["barnabas.http.listen"] = "0",
                },
            }
        );
        Assert.Equal("ready\n", await Http.GetStringAsync(new Uri(broker.HttpAddress!, "/health/ready")));
        Assert.Contains("kafka_server_", await Http.GetStringAsync(new Uri(broker.HttpAddress!, "/metrics")));
    }

    [Fact]
    public async Task Produce_and_fetch_update_the_topic_and_total_counters()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");
        var id = broker.Create("t", "cleanup.policy=compact max.message.bytes=1000", partitions: 2);
        broker.Create("u");
        var batch = ConfiguredBroker.Batch(10, broker.NowMs, new BatchOptions());
        Assert.Equal(ErrorCode.None, broker.Client.Produce("u", 0, batch).ErrorCode);
        Assert.Equal(ErrorCode.InvalidRecord, broker.Client.Produce("t", 0, batch).ErrorCode);
        Assert.Equal(ErrorCode.MessageTooLarge, broker.Produce("t", valueBytes: 2000).ErrorCode);
        Fetch(broker, "u", offset: 0);
        Fetch(broker, "u", offset: 77);
        var metrics = await Scrape(broker);
        foreach (
            var (name, u, t) in new[]
            {
                ("messagesin", 1, 0),
                ("bytesin", batch.Length, 0),
                ("bytesout", batch.Length, 0),
                ("totalproducerequests", 1, 2),
                ("failedproducerequests", 0, 1),
                ("totalfetchrequests", 2, 0),
                ("failedfetchrequests", 0, 0),
            }
        )
        {
            Assert.Equal((name, u + t, u), (name, metrics[$"{Traffic}{name}_total"], metrics[$"{Traffic}{name}_total{{topic=\"u\"}}"]));
            Assert.Equal((name, t), (name, metrics.GetValueOrDefault($"{Traffic}{name}_total{{topic=\"t\"}}")));
        }

        // A total must not decrease when a topic is deleted.
        broker.Client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { TopicId = id }] }, 6);
        var after = await Scrape(broker);
        Assert.DoesNotContain($"{Traffic}totalproducerequests_total{{topic=\"t\"}}", after.Keys);
        Assert.Equal(3, after[$"{Traffic}totalproducerequests_total"]);
        Assert.Equal(3, after["kafka_network_requestmetrics_totaltimems_count" + Produces]);
    }

    [Fact]
    public async Task Metrics_report_partitions_connections_and_the_quorum()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");

        // The response proves that the broker has accepted the first connection.
        broker.Client.Call<ApiVersionsResponse>(new ApiVersionsRequest(), 0);
        var before = await Scrape(broker);
        broker.Create("t", "min.insync.replicas=1", partitions: 3);
        broker.Produce("t", partition: 2);
        using var second = broker.Connect();
        second.Call<ApiVersionsResponse>(new ApiVersionsRequest(), 0);
        var metrics = await Scrape(broker);
        const string Third = "{topic=\"t\",partition=\"2\"}";
        Assert.Equal(
            (0, 3, 3),
            (
                before["kafka_server_replicamanager_partitioncount"],
                metrics["kafka_server_replicamanager_partitioncount"],
                metrics["kafka_server_replicamanager_leadercount"]
            )
        );
        Assert.Equal(
            (3, 1, 0),
            (
                metrics["kafka_topic_partitions{topic=\"t\"}"],
                metrics["kafka_topic_partition_current_offset" + Third],
                metrics["kafka_topic_partition_oldest_offset" + Third]
            )
        );
        Assert.Equal(
            (1, 0, 0),
            (
                metrics["kafka_cluster_partition_atminisr" + Third],
                metrics["kafka_cluster_partition_underminisr" + Third],
                metrics["kafka_cluster_partition_underreplicated" + Third]
            )
        );
        Assert.True(metrics["kafka_log_log_size" + Third] > 0);
        Assert.Equal(
            (1, 2),
            (
                before["kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\"}"],
                metrics["kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\"}"]
            )
        );
        Assert.Equal(
            (1, 1, 0),
            (
                metrics["kafka_controller_kafkacontroller_activecontrollercount"],
                metrics["kafka_brokers"],
                metrics["kafka_controller_kafkacontroller_offlinepartitionscount"]
            )
        );
        Assert.True(metrics["kafka_server_raftmetrics_log_end_offset"] > before["kafka_server_raftmetrics_log_end_offset"]);
        Assert.InRange(metrics["kafka_network_socketserver_networkprocessoravgidle_percent"], 0, 1);
    }

    [Fact]
    public async Task Group_lag_is_reported_in_records_and_seconds()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0 offsets.topic.num.partitions=3");
        broker.Create("t", partitions: 2);
        for (var i = 0; i < 5; i++)
        {
            broker.Produce("t", partition: i % 2);
            broker.Time.Advance(TimeSpan.FromSeconds(10));
        }

        await Commit(broker, 0, 1);
        await Commit(broker, 1, 2);

        // Partition 0 has records from seconds 0, 20 and 40, of which the last two are unconsumed. Partition 1 has no lag.
        const string First = "{consumergroup=\"g\",topic=\"t\",partition=\"0\"}",
            Second = "{consumergroup=\"g\",topic=\"t\",partition=\"1\"}";
        var cluster = $"{{cluster_name=\"{broker.Broker.ClusterId}\",group=\"g\"";
        var metrics = await Scrape(broker);
        Assert.Equal(
            (1, 2, 2, 0),
            (
                metrics["kafka_consumergroup_current_offset" + First],
                metrics["kafka_consumergroup_lag" + First],
                metrics["kafka_consumergroup_current_offset" + Second],
                metrics["kafka_consumergroup_lag" + Second]
            )
        );
        Assert.Equal(
            (3, 2, 0),
            (
                metrics["kafka_consumergroup_current_offset_sum{consumergroup=\"g\",topic=\"t\"}"],
                metrics["kafka_consumergroup_lag_sum{consumergroup=\"g\",topic=\"t\"}"],
                metrics["kafka_consumergroup_members{consumergroup=\"g\"}"]
            )
        );
        Assert.Equal(
            (30, 0, 30, 2),
            (
                metrics[$"kafka_consumergroup_group_lag_seconds{cluster},topic=\"t\",partition=\"0\"}}"],
                metrics[$"kafka_consumergroup_group_lag_seconds{cluster},topic=\"t\",partition=\"1\"}}"],
                metrics[$"kafka_consumergroup_group_max_lag_seconds{cluster}}}"],
                metrics[$"kafka_consumergroup_group_sum_lag{cluster}}}"]
            )
        );

        broker.Time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(35, (await Scrape(broker))[$"kafka_consumergroup_group_max_lag_seconds{cluster}}}"]);
        await Commit(broker, 0, 3);
        metrics = await Scrape(broker);
        Assert.Equal(
            (0, 0),
            (metrics["kafka_consumergroup_lag" + First], metrics[$"kafka_consumergroup_group_max_lag_seconds{cluster}}}"])
        );
    }

    private static async Task Commit(ConfiguredBroker broker, int partition, long offset)
    {
        var request = new OffsetCommitRequest { GroupId = "g" };
        request.Topics.Add(
            new()
            {
                Name = "t",
                Partitions =
                [
                    new()
                    {
                        PartitionIndex = partition,
                        CommittedOffset = offset,
                        CommittedMetadata = "",
                    },
                ],
            }
        );
        var find = new FindCoordinatorRequest { CoordinatorKeys = ["g"] };
        await TestServer.Until(() =>
            broker.Client.Call<FindCoordinatorResponse>(find, 6).Coordinators[0].ErrorCode == ErrorCode.None
            && broker.Client.Call<OffsetCommitResponse>(request, 9).Topics[0].Partitions[0].ErrorCode == ErrorCode.None
        );
    }

    [Fact]
    public async Task Fetch_latency_is_reported_separately_for_consumers_and_followers()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");
        broker.Create("t");
        Fetch(broker, "t", offset: 0, replicaId: 2);
        Fetch(broker, "t", offset: 0);
        Fetch(broker, "t", offset: 0, replicaId: 2);

        // A request is counted after its response is sent, and before the next request on its connection is.
        broker.Client.Call<ApiVersionsResponse>(new ApiVersionsRequest(), 0);
        var metrics = await Scrape(broker);
        double Count(string request) => metrics[$"kafka_network_requestmetrics_totaltimems_count{{request=\"{request}\"}}"];
        Assert.Equal((3, 1, 2), (Count("Fetch"), Count("FetchConsumer"), Count("FetchFollower")));
    }

    private static void Fetch(ConfiguredBroker broker, string topic, long offset, int replicaId = -1) =>
        broker.Client.Call<FetchResponse>(
            new FetchRequest
            {
                ReplicaId = replicaId,
                MaxBytes = 1 << 20,
                SessionEpoch = -1,
                Topics =
                [
                    new()
                    {
                        Topic = topic,
                        Partitions =
                        [
                            new()
                            {
                                FetchOffset = offset,
                                PartitionMaxBytes = 1 << 20,
                                CurrentLeaderEpoch = -1,
                            },
                        ],
                    },
                ],
            },
            12
        );

    [Fact]
    public async Task Throttled_client_is_reported_with_its_rate_and_throttle_time()
    {
        const string Client = "{user=\"\",client_id=\"test\"}";
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");
        broker.Create("t");
        Assert.DoesNotContain(await Scrape(broker), sample => sample.Key.StartsWith("kafka_server_produce_", StringComparison.Ordinal));
        var quota = new AlterClientQuotasRequest
        {
            Entries =
            [
                new()
                {
                    Entity = [new() { EntityType = "client-id", EntityName = null }],
                    Ops = [new() { Key = "producer_byte_rate", Value = 1_000 }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, broker.Client.Call<AlterClientQuotasResponse>(quota, 1).Entries[0].ErrorCode);
        broker.Produce("t", valueBytes: 5_000);
        var before = await Scrape(broker);
        Assert.Equal(0, before[$"kafka_server_produce_throttle_time{Client}"]);
        broker.Produce("t", valueBytes: 15_000);
        broker.Time.Advance(TimeSpan.FromSeconds(15));
        var metrics = await Scrape(broker);
        Assert.InRange(metrics[$"kafka_server_produce_throttle_time{Client}"], 10_000, 10_500);
        Assert.InRange(metrics[$"kafka_server_produce_byte_rate{Client}"], 1_000, 1_050);
    }

    private static async Task<Dictionary<string, double>> Scrape(ConfiguredBroker broker)
    {
        var text = await Http.GetStringAsync(new Uri(broker.Broker.HttpAddress!, "/metrics"));
        return text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line[0] != '#')
            .Select(line =>
                line.LastIndexOf(' ') is var at
                    ? (Name: line[..at], Value: double.Parse(line[at..], CultureInfo.InvariantCulture))
                    : default
            )
            .ToDictionary(s => s.Name, s => s.Value);
    }
}
