using System.Text;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Conformance.Schemas;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Tests schedule topics and validated topics while Apache Kafka is the controller or a leader.</summary>
public sealed class MixedScheduleTests
{
    private const string Later = "orders.later",
        Target = "orders";
    private const int DelayMs = 2000;

    // Kafka writes a snapshot, which lacks the barnabas.* topic keys, soon after every change.
    private static readonly Dictionary<string, string> FrequentSnapshots = new()
    {
        ["metadata.log.max.record.bytes.between.snapshots"] = "1",
        ["metadata.max.idle.interval.ms"] = "200",
    };

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public async Task Settings_and_records_survive_a_round_trip_through_Kafka()
    {
        using var tools = new KafkaTools();
        using var before = BrokerProcess.Start(BrokerKind.Barnabas);
        Create(tools, before, Target, "barnabas.flush.on.ack=true");
        Create(tools, before, "checks");
        Create(tools, before, "gone", "barnabas.flush.on.ack=true");
        Create(
            tools,
            before,
            Later,
            $"barnabas.schedule.target={Target},barnabas.schedule.check.topic=checks,barnabas.schedule.check.after.ms=86400000"
        );
        Produce(before, "held", "barnabas.action=hold");
        Produce(before, "before", $"barnabas.delay.ms={DelayMs}");
        Assert.Equal(0, before.Terminate());

        // Kafka takes the directory over, and stores records without validating or releasing them.
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, FrequentSnapshots, before.DataFolder, before.ControllerPort);
        Produce(kafka, "during", $"barnabas.delay.ms={DelayMs}");
        Produce(kafka, "invalid", "barnabas.delay.ms=soon");
        Produce(kafka, "held", "barnabas.action=commit");
        tools.Run("topics", "--bootstrap-server", kafka.Bootstrap, "--delete", "--topic", "gone");
        Create(tools, kafka, "gone");
        Polling.Until(() =>
            ReadLatestSnapshot(kafka) is var text
            && text.Contains("barnabas.topic.", StringComparison.Ordinal)
            && !text.Contains("barnabas.schedule.target", StringComparison.Ordinal)
        );

        // Under the Kafka controller, a Barnabas broker takes over the schedule topic and releases to Kafka.
        using (var broker = BrokerProcess.Join(kafka, 2))
        {
            await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.Bootstrap });
            ReplaceClusterDefaults(broker);
            AssertSettings(broker);
            await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(Later, 0)] = [2] });
            Polling.Until(() => ReadTarget(kafka).Count >= 3);
            Produce(broker, "mixed", $"barnabas.delay.ms={DelayMs}");
            Polling.Until(() => ReadTarget(kafka).Count >= 4);
            await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(Later, 0)] = [1] });
            Polling.Until(() => Kcat.List(kafka, "-t", Later).Text.Contains("leader 1, replicas: 1, isrs: 1", StringComparison.Ordinal));
            Polling.Until(() =>
                Command
                    .Run(Checkout.Program, ["doctor", "-b", kafka.Bootstrap])
                    .Text.Contains("because their leader, broker 1, is Apache Kafka", StringComparison.Ordinal)
            );
            Assert.Equal(0, broker.Terminate());
        }

        Produce(kafka, "last", $"barnabas.delay.ms={DelayMs}");
        kafka.Terminate();

        var metricsAddress = $"127.0.0.1:{Ports.Take()}";
        var withMetrics = new Dictionary<string, string> { ["barnabas.http.listen"] = metricsAddress };
        using var after = BrokerProcess.Start(BrokerKind.Barnabas, withMetrics, before.DataFolder, before.ControllerPort);
        AssertSettings(after);
        Polling.Until(() => ReadTarget(after).ContainsKey("last"));
        var released = ReadTarget(after);
        Assert.Equal(["before", "during", "held", "last", "mixed"], released.Keys.Order(StringComparer.Ordinal));
        var appended = Read(after, Later).Where(record => released.ContainsKey(record.Key) && record.Key != "held").ToList();
        Assert.Equal(4, appended.Count);
        Assert.All(appended, record => Assert.InRange(released[record.Key] - record.TimestampMs, DelayMs, long.MaxValue));
        using var http = new HttpClient();
        Polling.Until(() =>
            http.GetStringAsync($"http://{metricsAddress}/metrics")
                .Result.Contains($"\nbarnabas_schedule_parked{{topic=\"{Later}\",partition=\"0\"}} 1\n", StringComparison.Ordinal)
        );
    }

    /// <summary>
    /// Creates a schedule topic through Kafka broker 2, which leads the target, in the cluster of Barnabas node 1. The cluster is passed
    /// in because starting Kafka takes longer than the check.
    /// </summary>
    internal static void CheckKafkaBroker(BrokerProcess barnabas, BrokerProcess kafka)
    {
        using var client = new WireClient(kafka.Port);
        var request = new CreateTopicsRequest { TimeoutMs = 300_000, Topics = [OnBroker(Later, 1), OnBroker(Target, 2)] };
        request.Topics[0].Configs = [new() { Name = "barnabas.schedule.target", Value = Target }];
        Assert.All(client.Call<CreateTopicsResponse>(request, 7).Topics, topic => Assert.Equal(ErrorCode.None, topic.ErrorCode));
        Polling.Until(() =>
            Kcat.List(barnabas).Text.Contains(Later, StringComparison.Ordinal)
            && Kcat.List(kafka).Text.Contains(Later, StringComparison.Ordinal)
        );
        Produce(barnabas, "forwarded", "barnabas.delay.ms=1");
        Polling.Until(() => ReadTarget(kafka).ContainsKey("forwarded"));

        static CreateTopicsRequest.CreatableTopic OnBroker(string name, int broker) =>
            new()
            {
                Name = name,
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [broker] }],
            };
    }

    [BrokerFact(Need.Kafka)]
    public async Task Schema_validation_continues_under_a_Kafka_controller()
    {
        var registry = new RegistryHttp();
        using var before = BrokerProcess.Start(BrokerKind.Barnabas, registry.Settings);
        string[] settings = ["-c", "confluent.value.schema.validation=true", "-c", "barnabas.schema.validation.payload=true"];
        Command.Run(Checkout.Program, ["topic", "create", Target, .. settings, "--brokers", before.Bootstrap]).Succeeded();
        await registry.RegisterAsync($"{Target}-value", "\"int\"");
        Assert.Equal(0, before.Terminate());

        Dictionary<string, string> withAcls = new(FrequentSnapshots)
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["allow.everyone.if.no.acl.found"] = "true",
        };
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, withAcls, before.DataFolder, before.ControllerPort);
        Polling.Until(() =>
            ReadLatestSnapshot(kafka) is var text
            && text.Contains("barnabas.topic.", StringComparison.Ordinal)
            && !text.Contains("barnabas.schema.validation", StringComparison.Ordinal)
        );
        using var broker = BrokerProcess.Join(kafka, 2, changes: withAcls);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.Bootstrap });
        await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(Target, 0)] = [2] });
        await Polling.Until(async () => (await admin.Topics.DescribeAsync(Target)).Partitions[0].Leader == 2);
        await using var producer = new Producer<string?, byte[]>(new ProducerOptions { BootstrapServers = broker.Bootstrap });

        await SendAsync([0, 0, 0, 0, 1, 2]);
        Assert.Contains("not registered", (await Assert.ThrowsAnyAsync<BarnabasException>(() => SendAsync([0, 0, 0, 0, 2, 2]))).Message);
        Assert.Contains("does not match", (await Assert.ThrowsAnyAsync<BarnabasException>(() => SendAsync([0, 0, 0, 0, 1, 2, 2]))).Message);

        AssertSchemasAreProtected(broker);

        async Task SendAsync(byte[] value) => await producer.SendAsync(new ProduceRecord<string?, byte[]>(Target, null, value));
    }

    // An admin client could send these requests to the Kafka broker instead.
    private static void AssertSchemasAreProtected(BrokerProcess broker)
    {
        using var client = new WireClient(broker.Port);
        var id = client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "_schemas" }] }, 12).Topics[0].TopicId;
        Assert.Equal(ErrorCode.PolicyViolation, Delete(new() { TopicId = id }));
        Assert.Equal(ErrorCode.PolicyViolation, Delete());
        Assert.Equal([ErrorCode.InvalidConfig, ErrorCode.InvalidConfig], Alter());

        // The first ACL of the topic denies the probes, which must not let a request through.
        AddAcl("delete", "topic:_schemas");
        Polling.Until(() => Alter()[0] == ErrorCode.TopicAuthorizationFailed);
        Assert.Equal([ErrorCode.TopicAuthorizationFailed, ErrorCode.InvalidConfig], Alter());
        Assert.Equal(ErrorCode.PolicyViolation, Delete());

        // A cluster without ACLs would allow the deletion of any topic.
        AddAcl("delete", "topic:_schemas", "--deny");
        AddAcl("cluster-action,alter", "cluster");
        Polling.Until(() => Delete() == ErrorCode.TopicAuthorizationFailed);

        void AddAcl(params string[] rule) =>
            Command.Run(Checkout.Program, ["acl", "add", "User:*", .. rule, "-b", broker.Bootstrap]).Succeeded();

        ErrorCode Delete(DeleteTopicsRequest.DeleteTopicState? topic = null)
        {
            var request = new DeleteTopicsRequest { Topics = [topic ?? new() { Name = "_schemas" }], TimeoutMs = 60_000 };
            return Assert.Single(client.Call<DeleteTopicsResponse>(request, 6).Responses).ErrorCode;
        }

        List<ErrorCode> Alter()
        {
            var request = new IncrementalAlterConfigsRequest
            {
                Resources = [Unset("_schemas", "cleanup.policy"), Unset(Target, "confluent.value.schema.validation")],
            };
            return client.Call<IncrementalAlterConfigsResponse>(request, 1).Responses.ConvertAll(result => result.ErrorCode);
        }

        static IncrementalAlterConfigsRequest.AlterConfigsResource Unset(string topic, string key) =>
            new()
            {
                ResourceType = 2,
                ResourceName = topic,
                Configs = [new() { Name = key, ConfigOperation = 1 }],
            };
    }

    // kafka-topics.sh rejects keys that it does not know, but kafka-configs.sh passes them on.
    private static void Create(KafkaTools tools, BrokerProcess broker, string topic, string? settings = null)
    {
        tools.Run("topics", "--bootstrap-server", broker.Bootstrap, "--create", "--topic", topic);
        if (settings is not null)
        {
            tools.Run("configs", "--bootstrap-server", broker.Bootstrap, "--alter", "--topic", topic, "--add-config", settings);
        }
    }

    private static void Produce(BrokerProcess broker, string key, string header) =>
        Kcat.Produce(broker, Later, "value\n"u8.ToArray(), "-k", key, "-H", header, "-X", "enable.idempotence=true").Succeeded();

    private static IEnumerable<(string Key, long TimestampMs)> Read(BrokerProcess broker, string topic) =>
        Kcat.Consume(broker, topic, "-f", "%T %k\\n")
            .Succeeded()
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(' ', 2))
            .Select(parts => (parts[1], long.Parse(parts[0])));

    // Returns the release time of each key, and fails if a key was released twice.
    private static Dictionary<string, long> ReadTarget(BrokerProcess broker) => Read(broker, Target).ToDictionary();

    private static string ReadLatestSnapshot(BrokerProcess broker) =>
        Encoding.Latin1.GetString(
            LiveFolder.Read(() =>
                File.ReadAllBytes(
                    Directory.GetFiles(Path.Join(broker.DataFolder, "__cluster_metadata-0"), "*.checkpoint").Max(StringComparer.Ordinal)!
                )
            )
        );

    private static void ReplaceClusterDefaults(BrokerProcess broker)
    {
        using var client = new WireClient(broker.Port);
        var request = new AlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = "min.insync.replicas", Value = "1" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, client.Call<AlterConfigsResponse>(request, 2).Responses[0].ErrorCode);
    }

    private static void AssertSettings(BrokerProcess broker)
    {
        using var client = new WireClient(broker.Port);
        Assert.Equal(["barnabas.flush.on.ack=true"], Describe(2, Target));
        Assert.Equal(
            ["barnabas.schedule.target=orders", "barnabas.schedule.check.topic=checks", "barnabas.schedule.check.after.ms=86400000"],
            Describe(2, Later)
        );
        Assert.Empty(Describe(2, "gone"));
        Assert.Empty(Describe(4, ""));

        IEnumerable<string> Describe(sbyte type, string name) =>
            client
                .Call<DescribeConfigsResponse>(
                    new DescribeConfigsRequest
                    {
                        Resources =
                        [
                            new()
                            {
                                ResourceType = type,
                                ResourceName = name,
                                ConfigurationKeys = null,
                            },
                        ],
                    },
                    4
                )
                .Results[0]
                .Configs.Where(config => config.Name.StartsWith("barnabas.", StringComparison.Ordinal))
                .Select(config => $"{config.Name}={config.Value}");
    }
}
