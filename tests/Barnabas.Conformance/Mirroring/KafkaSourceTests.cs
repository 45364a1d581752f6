using System.Text;
using Barnabas.Conformance.Security;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Confluent.Kafka;
using CompressionType = Confluent.Kafka.CompressionType;
using ErrorCode = Barnabas.Base.ErrorCode;

namespace Barnabas.Conformance.Mirroring;

/// <summary>
/// Moves topics and their clients from Apache Kafka to Barnabas through a mirror. It is one scenario, because each start of Kafka takes
/// seconds.
/// </summary>
[Trait("Category", "Slow")]
public sealed class KafkaSourceTests : IDisposable
{
    private const int Orders = 500,
        ReadBeforeMove = 230;

    private static readonly string[] Topics = ["first", "ledger", "orders"],
        JavaProtocols = ["classic", "consumer"];

    private readonly TempFolder _folder = new();
    private readonly KafkaTools _tools = new();
    private readonly TestCertificateAuthority _authority = new();
    private readonly int _securePort = Ports.Take();

    public void Dispose()
    {
        _tools.Dispose();
        _folder.Dispose();
    }

    [BrokerFact(Need.Kafka)]
    public void Batches_groups_and_producers_move_from_Kafka_through_a_read_only_principal_and_Kafka_opens_the_result()
    {
        using var target = BrokerProcess.Start(BrokerKind.Barnabas);
        using (var source = StartSource())
        {
            Fill(source);
            var readBefore = JavaProtocols
                .Select(protocol => ReadWithJava(source, protocol, ReadBeforeMove))
                .Append(ReadWithLibrdkafka(source, "librdkafka", "orders", ReadBeforeMove))
                .ToList();
            CreateMirror(source, target);
            Run(target, "mirror", "promote", "dr", "--idle-seconds", "0", "--execute").Succeeded();

            Assert.All(Topics, topic => Assert.Equal(ReadBatches(source, topic), ReadBatches(target, topic)));
            source.Kill();

            // The groups committed the source's leader epoch, which the target has not reached.
            var readAfter = JavaProtocols
                .Select(protocol => ReadWithJava(target, protocol, Orders - ReadBeforeMove))
                .Append(ReadWithLibrdkafka(target, "librdkafka", "orders", Orders - ReadBeforeMove));
            Assert.All(readBefore.Zip(readAfter, Enumerable.Concat), read => Assert.Equal(Numbers(0, Orders), read));
        }

        // Each cluster's first producer has ID 0 and starts with sequence number 0.
        _tools
            .RunWithInput("from the target\n", "console-producer", "--bootstrap-server", target.Bootstrap, "--topic", "first")
            .Succeeded();
        WriteTransaction(target, commits: true, "after");
        AssertContents(target, "on-barnabas");
        var batches = Array.ConvertAll(Topics, topic => ReadBatches(target, topic));
        Assert.Equal(0, target.Terminate());

        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, null, target.DataFolder, target.ControllerPort);
        AssertContents(kafka, "on-kafka");
        Assert.Equal(batches, Array.ConvertAll(Topics, topic => ReadBatches(kafka, topic)));
        Write(kafka, "first", CompressionType.None, ["from Kafka"]);
        Assert.Equal(["from Kafka"], ReadWithLibrdkafka(kafka, "on-kafka", "first", 1));
    }

    private static CommandResult Run(BrokerProcess broker, params string[] words) =>
        Command.Run(Checkout.Program, [.. words, "--brokers", broker.Bootstrap]);

    private static IEnumerable<string> Numbers(int first, int count) => Enumerable.Range(first, count).Select(number => $"{number}");

    private static void AssertContents(BrokerProcess broker, string group)
    {
        Assert.Equal(["from the source", "from the target"], ReadWithLibrdkafka(broker, group, "first", 2));
        Assert.Equal(["a3", "b3", "rolls", "after"], ReadWithLibrdkafka(broker, group, "ledger", 4));
    }

    private static void Fill(BrokerProcess source)
    {
        Write(source, "first", CompressionType.None, ["from the source"]);
        var codecs = Enum.GetValues<CompressionType>();
        for (var i = 0; i < codecs.Length; i++)
        {
            Write(source, "orders", codecs[i], Numbers(i * Orders / codecs.Length, Orders / codecs.Length));
        }

        WriteTransaction(source, commits: true, "a1", "b1", "a2");
        WriteTransaction(source, commits: true, "b2", "a3", "b3");
        WriteTransaction(source, commits: false, "a4", "b4");

        // One roll causes one pass of the cleaner, after which the log no longer changes.
        Polling.Until(() =>
            Run(source, "topic", "describe", "ledger", "-o", "jsonl").Text.Contains("\"end\":11", StringComparison.Ordinal)
        );
        Run(source, "config", "set", "topic", "ledger", "segment.ms=1").Succeeded();
        Polling.Until(() => Run(source, "config", "get", "topic", "ledger").Text.Contains("segment.ms", StringComparison.Ordinal));
        Write(source, "ledger", CompressionType.None, ["rolls"]);
        var checkpoint = Path.Combine(source.DataFolder, "cleaner-offset-checkpoint");
        Polling.Until(() => File.ReadLines(checkpoint).Contains("ledger 0 11"));
    }

    private static void Write(BrokerProcess broker, string topic, CompressionType codec, IEnumerable<string> values)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Bootstrap,
            EnableIdempotence = true,
            CompressionType = codec,
        };
        using var producer = new ProducerBuilder<string, string>(config).Build();
        Task.WaitAll([.. values.Select(value => producer.ProduceAsync(topic, new() { Key = new string('k', 100), Value = value }))]);
    }

    private static void WriteTransaction(BrokerProcess broker, bool commits, params string[] values)
    {
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = broker.Bootstrap, TransactionalId = "till" }
        ).Build();
        producer.InitTransactions(Polling.Limit);
        producer.BeginTransaction();
        Task.WaitAll([.. values.Select(value => producer.ProduceAsync("ledger", new() { Key = value[..^1], Value = value }))]);
        (commits ? (Action)producer.CommitTransaction : producer.AbortTransaction)();
    }

    private static string[] ReadWithLibrdkafka(BrokerProcess broker, string group, string topic, int count)
    {
        using var consumer = new ConsumerBuilder<string, string>(
            new ConsumerConfig
            {
                BootstrapServers = broker.Bootstrap,
                GroupId = group,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                FetchWaitMaxMs = 10,
            }
        ).Build();
        consumer.Subscribe(topic);
        string[] values = [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(Polling.Limit).Message.Value)];
        consumer.Close();
        return values;
    }

    // Returns each batch of partition 0 in hexadecimal, without its leader epoch.
    private static List<string> ReadBatches(BrokerProcess broker, string topic)
    {
        const int epochPosition = 12,
            maxBytes = 1 << 20;
        using var client = new WireClient(broker.Port);
        var batches = new List<string>();
        for (var offset = 0L; ; )
        {
            var request = new FetchRequest
            {
                MaxBytes = maxBytes,
                Topics = [new() { Topic = topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = maxBytes }] }],
            };
            var partition = client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
            Assert.Equal(ErrorCode.None, partition.ErrorCode);
            if (offset == partition.HighWatermark)
            {
                return batches;
            }

            for (Span<byte> rest = partition.Records; RecordBatchHeader.TryRead(rest, out var header); )
            {
                rest.Slice(epochPosition, sizeof(int)).Clear();
                batches.Add(Convert.ToHexString(rest[..(int)header.SizeBytes]));
                rest = rest[(int)header.SizeBytes..];
                offset = header.NextOffset;
            }
        }
    }

    private string[] ReadWithJava(BrokerProcess broker, string protocol, int count) =>
        _tools
            .Run(
                "console-consumer",
                "--bootstrap-server",
                broker.Bootstrap,
                "--topic",
                "orders",
                "--group",
                protocol,
                "--from-beginning",
                "--max-messages",
                $"{count}",
                "--command-property",
                $"group.protocol={protocol}"
            )
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    // Barnabas creates the topics, because its restart raises their leader epochs faster than a restart of Kafka would.
    private BrokerProcess StartSource()
    {
        using var founder = BrokerProcess.Start(BrokerKind.Barnabas, dataFolder: _folder.At("source"));
        Run(founder, "topic", "create", "first", "orders", "--partitions", "1").Succeeded();
        Run(founder, "topic", "create", "ledger", "-p", "1", "-c", "cleanup.policy=compact", "-c", "min.cleanable.dirty.ratio=0")
            .Succeeded();
        founder.Terminate();
        founder.Start();
        founder.Terminate();
        File.WriteAllText(_folder.At("node.pem"), _authority.IssueKeystore());
        return BrokerProcess.Start(
            BrokerKind.Kafka,
            new Dictionary<string, string>
            {
                ["listeners"] = $"SECURE://127.0.0.1:{_securePort}",
                ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
                ["ssl.keystore.type"] = "PEM",
                ["ssl.keystore.location"] = _folder.At("node.pem"),
                ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                ["listener.name.secure.scram-sha-512.sasl.jaas.config"] =
                    "org.apache.kafka.common.security.scram.ScramLoginModule required;",
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:ANONYMOUS",
                ["log.cleaner.backoff.ms"] = "50",
            },
            founder.DataFolder,
            founder.ControllerPort
        );
    }

    private void CreateMirror(BrokerProcess source, BrokerProcess target)
    {
        File.WriteAllText(_folder.At("ca.pem"), _authority.Pem);
        var config = SaslSettings.Write(
            _folder,
            "source.properties",
            [
                .. SaslSettings.Client("SCRAM-SHA-512"),
                "security.protocol=SASL_SSL",
                "ssl.truststore.type=PEM",
                $"ssl.truststore.location={_folder.At("ca.pem")}",
            ]
        );
        string[] create = ["mirror", "create", "dr", "--from", $"127.0.0.1:{_securePort}", "--from-config", config, "--topics", ".*"];
        void Expect(string text) =>
            Assert.Contains(
                text,
                Polling
                    .Retry(
                        () => Run(target, create),
                        result => result.ExitCode != 0 && !result.Errors.Contains(text, StringComparison.Ordinal)
                    )
                    .Errors
            );

        Expect("Authentication failed");
        Command
            .Run(
                Checkout.Program,
                ["user", "add", SaslSettings.User, "--brokers", source.Bootstrap],
                Encoding.UTF8.GetBytes(SaslSettings.Password)
            )
            .Succeeded();
        Run(source, "acl", "add", SaslSettings.User, "describe", "group:*").Succeeded();
        Run(source, "acl", "add", SaslSettings.User, "describe-configs,describe", "topic:*").Succeeded();
        Expect("lacks Read on the topics first, ledger, orders");
        Run(source, "acl", "add", SaslSettings.User, "read", "topic:*").Succeeded();
        Expect("created mirror dr");

        var shown =
            Run(target, "config", "get", "broker", "all").Text
            + Run(target, "mirror", "list", "-o", "json").Text
            + target.Process.Output
            + target.Process.Errors;
        Assert.Contains($"127.0.0.1:{_securePort}", shown);
        Assert.DoesNotContain("password=", shown);
    }
}
