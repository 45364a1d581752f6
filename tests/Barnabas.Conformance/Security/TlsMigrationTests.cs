using Barnabas.Client;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Migrates a running cluster from plaintext to TLS in three rolling restarts, as Kafka's documentation describes. The last node runs
/// Kafka.
/// </summary>
public sealed class TlsMigrationTests
{
    private const int Nodes = 3;
    private const string Topic = "kept",
        Cluster = "CtlsRoundsAAAAAAAAAAAA";

    [BrokerFact(Need.Kafka, Need.LongRun)]
    [ConfigKey("security.inter.broker.protocol")]
    public async Task Rolling_migration_to_TLS_loses_no_record()
    {
        using var folder = new TempFolder();
        var authority = new TestCertificateAuthority();
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("client.pem"), authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=client" }));
        var nodes = Enumerable.Range(1, Nodes).Select(id => new Node(id, folder, authority)).ToList();
        try
        {
            nodes.ForEach(node => node.Start(0, nodes));
            nodes.ForEach(node => node.WaitUntilReady());
            CreateTopic(nodes[0]);
            var written = new List<int>();
            foreach (var (round, usesTls) in new[] { (1, false), (2, false), (3, true) })
            {
                await WhileWriting(Options<ProducerOptions>(folder, nodes, usesTls), written, async () =>
                {
                    foreach (var node in nodes)
                    {
                        node.Stop();
                        node.Start(round, nodes);
                        node.WaitUntilReady();
                        await WaitForFullIsr(Options<AdminOptions>(folder, [node], isSecure: true));
                    }
                });
            }

            Assert.Equal(written, await ReadAll(folder, nodes, written.Count));
            Assert.DoesNotContain(nodes, node => Listens(node.Plain) || Listens(node.PlainController));
        }
        finally
        {
            nodes.ForEach(node => node.Dispose());
        }
    }

    /// <summary>
    /// Kafka is the preferred leader: in each round it leads while the Barnabas nodes restart, and follows after its own restart.
    /// </summary>
    private static void CreateTopic(Node node)
    {
        using var connection = new WireClient(node.Plain);
        var response = connection.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 60_000,
                Topics =
                [
                    new()
                    {
                        Name = Topic,
                        NumPartitions = -1,
                        ReplicationFactor = -1,
                        Assignments = [new() { PartitionIndex = 0, BrokerIds = [Nodes, 1, 2] }],
                    },
                ],
            },
            5
        );
        Assert.Equal(Base.ErrorCode.None, response.Topics[0].ErrorCode);
    }

    private static async Task WaitForFullIsr(AdminOptions options)
    {
        await using var admin = new Admin(options);
        Polling.Until(() => admin.Topics.DescribeAsync(Topic).GetAwaiter().GetResult().Partitions[0].Isr.Count == Nodes);
    }

    private static async Task WhileWriting(ProducerOptions options, List<int> written, Func<Task> work)
    {
        // Without lingering, the producer would take the CPU that Kafka needs to start.
        options.LingerMs = 20;
        await using var producer = new Producer<string?, string>(options);
        await producer.SendAsync(Topic, null, $"{written.Count}");
        written.Add(written.Count);
        var working = Task.Run(work);
        while (!working.IsCompleted)
        {
            await producer.SendAsync(Topic, null, $"{written.Count}");
            written.Add(written.Count);
        }

        await working;
    }

    private static async Task<List<int>> ReadAll(TempFolder folder, List<Node> nodes, int count)
    {
        var options = new ConsumerOptions
        {
            BootstrapServers = Bootstrap(nodes, isSecure: true),
            GroupId = "readers",
            OffsetReset = OffsetReset.Earliest,
        };
        EnableTls(options.Security, folder);
        await using var consumer = new Consumer<string?, string>(options);
        consumer.Subscribe(Topic);
        var read = new List<int>();
        await foreach (var record in consumer.ReadAsync())
        {
            read.Add(int.Parse(record.Value));
            if (read.Count == count)
            {
                break;
            }
        }

        return read;
    }

    private static T Options<T>(TempFolder folder, List<Node> nodes, bool isSecure)
        where T : ClientOptions, new()
    {
        var options = new T { BootstrapServers = Bootstrap(nodes, isSecure) };
        if (isSecure)
        {
            EnableTls(options.Security, folder);
        }

        return options;
    }

    private static void EnableTls(ClientSecurity security, TempFolder folder) =>
        (security.UseTls, security.CaFile, security.CertificateFile) = (true, folder.At("authority.pem"), folder.At("client.pem"));

    private static string Bootstrap(List<Node> nodes, bool isSecure) =>
        string.Join(',', nodes.Select(node => $"127.0.0.1:{(isSecure ? node.Secure : node.Plain)}"));

    private static bool Listens(int port)
    {
        try
        {
            using var connection = new RawConnection(port);
            return true;
        }
        catch (System.Net.Sockets.SocketException)
        {
            return false;
        }
    }

    /// <summary>A combined broker and controller. Owned by the test.</summary>
    private sealed class Node(int id, TempFolder folder, TestCertificateAuthority authority) : IDisposable
    {
        private const string JvmOptions = "-Xms256m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1";
        private const int EndedBySignal = 128 + ChildProcess.SigTerm;

        private readonly string _keyStore = folder.At($"node-{id}.pem");
        private ChildProcess? _process;

        public int Plain { get; } = Ports.Take();

        public int Secure { get; } = Ports.Take();

        public int PlainController { get; } = Ports.Take();

        public int SecureController { get; } = Ports.Take();

        private bool IsKafka => id == Nodes;

        /// <summary>Starts the node with the settings of a round; round 0 is before the migration.</summary>
        public void Start(int round, List<Node> all)
        {
            if (!File.Exists(_keyStore))
            {
                File.WriteAllText(_keyStore, authority.IssueKeystore(new TestCertificateOptions { Subject = $"CN=node-{id}" }));
                if (IsKafka)
                {
                    var data = Directory.CreateDirectory(folder.At($"data-{id}")).FullName;
                    File.WriteAllLines(Path.Combine(data, "meta.properties"), ["version=1", $"cluster.id={Cluster}", $"node.id={id}"]);
                }
            }

            string[] plain = round < 3 ? [$"PLAINTEXT://127.0.0.1:{Plain}", $"CONTROLLER://127.0.0.1:{PlainController}"] : [];
            string[] secure = round > 0 ? [$"SSL://127.0.0.1:{Secure}", $"SECURE://127.0.0.1:{SecureController}"] : [];
            var properties = folder.At($"node-{id}.properties");
            File.WriteAllLines(
                properties,
                [
                    "process.roles=broker,controller",
                    $"node.id={id}",
                    $"log.dirs={folder.At($"data-{id}")}",
                    $"listeners={string.Join(',', [.. plain, .. secure])}",
                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SECURE:SSL",
                    $"security.inter.broker.protocol={(round < 2 ? "PLAINTEXT" : "SSL")}",
                    "controller.listener.names="
                        + round switch
                        {
                            0 => "CONTROLLER",
                            1 => "CONTROLLER,SECURE",
                            2 => "SECURE,CONTROLLER",
                            _ => "SECURE",
                        },
                    "controller.quorum.voters="
                        + string.Join(
                            ',',
                            all.Select((node, i) => $"{i + 1}@127.0.0.1:{(round < 2 ? node.PlainController : node.SecureController)}")
                        ),
                    .. round == 0
                        ? (string[])[]
                        :
                        [
                            $"ssl.keystore.location={_keyStore}",
                            $"ssl.truststore.location={folder.At("authority.pem")}",
                            "ssl.client.auth=required",
                        ],
                    "ssl.keystore.type=PEM",
                    "ssl.truststore.type=PEM",
                    "min.insync.replicas=2",
                    "offsets.topic.replication.factor=3",
                    "offsets.topic.num.partitions=3",
                    "broker.session.timeout.ms=3000",
                    "broker.heartbeat.interval.ms=500",
                ]
            );
            _process?.Dispose();
            _process = IsKafka
                ? ChildProcess.Start(
                    ApacheKafka.Launcher,
                    ["server", properties],
                    folder.Path,
                    new Dictionary<string, string> { ["KAFKA_JVM_OPTS"] = JvmOptions }
                )
                : ChildProcess.Start(
                    Checkout.Program,
                    ["start", properties],
                    folder.Path,
                    new Dictionary<string, string> { ["CLUSTER_ID"] = Cluster }
                );
        }

        public void WaitUntilReady() =>
            Polling.Until(() =>
            {
                Assert.False(_process!.HasExited, $"node {id} exited\n{_process.Output}\n{_process.Errors}");
                return (_process.Output + _process.Errors).Contains(
                    IsKafka ? "Kafka Server started" : "\"ready\"",
                    StringComparison.Ordinal
                );
            });

        public void Stop()
        {
            _process!.Signal(ChildProcess.SigTerm);
            Assert.Equal(IsKafka ? EndedBySignal : 0, _process.WaitForExit());
        }

        public void Dispose() => _process?.Dispose();
    }
}
