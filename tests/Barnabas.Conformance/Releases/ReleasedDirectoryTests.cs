using System.Text.Json;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Releases;

/// <summary>
/// Checks that the data directories of a release open with all their records, users, ACLs and quotas. With BARNABAS_MAKE_CORPUS=NAME, the
/// test first runs the last release to create the archives that tests/Corpus lacks.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ReleasedDirectoryTests
{
    private const string ClusterId = "Y29ycHVzLWNsdXN0ZXItMQ",
        Password = "alice-secret",
        SyncedTopic = "orders",
        UnsyncedTopic = "orders-private";

    // The archives of earlier releases were written without the shared journal.
    private static readonly Version FirstVersionWithJournals = new(0, 3, 0);

    public static TheoryData<string, int, bool> Archives
    {
        get
        {
            var archives = new TheoryData<string, int, bool>();
            foreach (
                var release in Corpus
                    .ClusterNames.Select(name => name[..name.IndexOf(Corpus.ClusterNameMarker, StringComparison.Ordinal)])
                    .Append(Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS"))
                    .OfType<string>()
                    .Distinct()
            )
            {
                foreach (var (nodeCount, isKilled) in ((int, bool)[])[(1, false), (1, true), (3, false), (3, true)])
                {
                    archives.Add(release, nodeCount, isKilled);
                }
            }

            return archives;
        }
    }

    public static TheoryData<string> ArchivesWithJournals =>
        [
            .. Corpus.ClusterNames.Where(name =>
                name.EndsWith("-killed", StringComparison.Ordinal) && Corpus.GetVersion(name) >= FirstVersionWithJournals
            ),
        ];

    [ProgramTheory, MemberData(nameof(Archives))]
    public async Task Records_offsets_users_ACLs_and_quotas_of_a_release_are_intact(string release, int nodeCount, bool isKilled)
    {
        var name = $"{release}{Corpus.ClusterNameMarker}{nodeCount}-{(isKilled ? "killed" : "clean")}";
        if (release == Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS") && !Corpus.ClusterNames.Contains(name))
        {
            await CreateArchiveAsync(name, nodeCount, isKilled);
        }

        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.Path);
        var nodes = Start(nodeCount, entry.DataDirectory, Checkout.Program);
        try
        {
            Assert.Equal(entry.Dump, await DescribeAsync(nodes[0].Bootstrap));

            var ready = nodes[0].Process;
            Polling.Until(() => ready.Output.Contains("\"ready\"", StringComparison.Ordinal));
            var line = ready.Output.Split('\n').Single(line => line.Contains("\"ready\"", StringComparison.Ordinal));
            await using var alice = new Admin(
                new AdminOptions
                {
                    BootstrapServers = JsonDocument.Parse(line).RootElement.GetProperty("clients")[1].GetString()!,
                    Security =
                    {
                        Sasl = SaslMechanism.ScramSha512,
                        Username = "alice",
                        Password = Password,
                    },
                }
            );
            Assert.Equal(["orders"], (await alice.Topics.ListAsync()).Select(topic => topic.Name));

            await using var producer = new Producer<string, string>(
                new ProducerOptions { BootstrapServers = nodes[0].Bootstrap, TransactionalId = "writer" }
            );
            await WriteTransactionAsync(producer, "after the upgrade", commits: true);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    [ProgramTheory, MemberData(nameof(ArchivesWithJournals))]
    public async Task Offline_replay_of_a_released_journal_restores_synced_and_unsynced_topics(string name)
    {
        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.Path);
        var directories = Directory.GetDirectories(entry.DataDirectory);
        foreach (var directory in directories)
        {
            var (synced, unsynced) = (GetSegmentBytes(directory, SyncedTopic), GetSegmentBytes(directory, UnsyncedTopic));
            Command.Run(Checkout.Program, ["log", "replay", directory]).Succeeded();
            Assert.True(GetSegmentBytes(directory, SyncedTopic) > synced, $"{directory}: no records of {SyncedTopic} were replayed");
            Assert.True(GetSegmentBytes(directory, UnsyncedTopic) > unsynced, $"{directory}: no records of {UnsyncedTopic} were replayed");
            Assert.False(Directory.Exists(Path.Combine(directory, "barnabas-journal")));
        }

        var nodes = Start(directories.Length, entry.DataDirectory, Checkout.Program);
        try
        {
            Assert.Equal(entry.Dump, await DescribeAsync(nodes[0].Bootstrap));
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private static long GetSegmentBytes(string directory, string topic) =>
        Directory
            .GetDirectories(directory, $"{topic}-?")
            .SelectMany(partition => new DirectoryInfo(partition).GetFiles("*.log"))
            .Sum(segment => segment.Length);

    // Nothing expires, because the archives are opened with the real clock.
    private static BrokerProcess[] Start(int nodeCount, string data, string program, Dictionary<string, string>? settings = null) =>
        BrokerProcess.StartQuorum(
            nodeCount,
            new Dictionary<string, string>(settings ?? [])
            {
                ["listeners"] = "USERS://127.0.0.1:0",
                ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
                ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:ANONYMOUS",
                ["default.replication.factor"] = $"{nodeCount}",
                ["offsets.topic.replication.factor"] = $"{nodeCount}",
                ["transaction.state.log.replication.factor"] = $"{nodeCount}",
                ["log.retention.ms"] = "-1",
                ["log.cleaner.backoff.ms"] = $"{int.MaxValue}",
                ["offsets.retention.minutes"] = $"{int.MaxValue}",
            },
            program,
            getDataFolder: id => Path.Combine(data, $"node-{id}"),
            clusterId: ClusterId
        );

    private static async Task CreateArchiveAsync(string name, int nodeCount, bool isKilled)
    {
        using var folder = new TempFolder();

        // A killed directory then has records that are only in the shared journal.
        var nodes = Start(
            nodeCount,
            folder.Path,
            ReleasedProgram.Path,
            new() { ["barnabas.log.journal"] = "on", ["barnabas.log.journal.checkpoint.ms"] = $"{int.MaxValue}" }
        );
        try
        {
            await FillAsync(nodes[0].Bootstrap);
            foreach (var data in nodes.Select(node => node.DataFolder))
            {
                Polling.Until(() => File.Exists(Path.Combine(data, "barnabas-budgets")));

                // Only a replicated partition has the markers of sealed segments.
                Polling.Until(() => nodeCount == 1 || Directory.GetFiles(data, "sealed.*", SearchOption.AllDirectories).Length > 0);
            }

            var dump = await DescribeAsync(nodes[0].Bootstrap);
            if (isKilled)
            {
                Array.ForEach(nodes, node => node.Freeze());
                Array.ForEach(nodes, node => node.Kill());
            }
            else
            {
                Assert.All(nodes, node => Assert.Equal(0, node.Terminate()));
            }

            Corpus.Pack(name, folder.Path, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), dump);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private static async Task FillAsync(string bootstrap)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap });
        await admin.Topics.CreateAsync([
            new NewTopic(SyncedTopic, 3)
            {
                Configs = new Dictionary<string, string>
                {
                    ["max.message.bytes"] = "200000",
                    ["internal.segment.bytes"] = "1024",
                    ["barnabas.flush.on.ack"] = "true",
                },
            },
            new NewTopic(UnsyncedTopic, 1) { Configs = new Dictionary<string, string> { ["barnabas.flush.on.ack"] = "false" } },
            new NewTopic("deleted", 2),
        ]);
        await admin.Users.SetPasswordAsync("alice", Password);
        await admin.Users.SetPasswordAsync("bob", "bob-secret");
        await admin.Acls.AddAsync([
            new Acl(AclResource.Topic, "orders", "User:alice", AclOperation.Read) { IsPrefix = true },
            new Acl(AclResource.Topic, "orders-private", "User:alice", AclOperation.All) { IsDenial = true },
            new Acl(AclResource.Group, "readers", "User:bob", AclOperation.Read) { Host = "127.0.0.1" },
        ]);
        await admin.Quotas.SetAsync(new QuotaEntity("alice"), new Dictionary<string, double?> { ["consumer_byte_rate"] = 5_000_000 });
        await admin.Quotas.SetAsync(
            new QuotaEntity("bob", "batch"),
            new Dictionary<string, double?> { ["producer_byte_rate"] = 1_000_000 }
        );
        await admin.Topics.DeleteAsync("deleted");

        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = bootstrap, TransactionalId = "writer" }
        );
        for (var round = 0; round < 7; round++)
        {
            await WriteTransactionAsync(producer, $"round {round}", commits: round % 3 != 1);
        }

        await admin.Groups.SetOffsetsAsync(
            "readers",
            new Dictionary<TopicPartition, GroupOffset> { [new("orders", 0)] = new(3, "note"), [new("orders", 2)] = new(1) }
        );
    }

    private static async Task WriteTransactionAsync(Producer<string, string> producer, string value, bool commits)
    {
        await using var transaction = await producer.BeginTransactionAsync();
        await Task.WhenAll(
            Enumerable.Range(0, 20).Select(key => producer.SendAsync(key < 17 ? "orders" : "orders-private", $"{key}", value).AsTask())
        );
        await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
    }

    private static async Task<List<string>> DescribeAsync(string bootstrap)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap });
        var lines = new List<string>();
        foreach (var topic in await admin.Topics.ListAsync())
        {
            lines.Add(
                $"topic {topic.Name} {topic.Id} "
                    + $"{string.Join(' ', topic.Partitions.Select(partition => string.Join(',', partition.Replicas)))}"
            );
            lines.AddRange(
                (await admin.Configs.DescribeAsync(ConfigResource.Topic(topic.Name)))
                    .Where(entry => entry.Source == ConfigSource.Topic)
                    .Select(entry => $"config {topic.Name} {entry.Name}={entry.Value}")
            );
        }

        lines.AddRange((await admin.Users.ListAsync()).Select(user => $"user {user.Name} {string.Join(',', user.Mechanisms)}"));
        lines.AddRange(
            (await admin.Acls.ListAsync()).Select(acl =>
                $"acl {acl.Principal} {acl.Host} {acl.Operation} {acl.Resource} {acl.Name} prefix={acl.IsPrefix} deny={acl.IsDenial}"
            )
        );
        lines.AddRange(
            (await admin.Quotas.ListAsync()).SelectMany(quota =>
                quota.Values.Select(value => $"quota {quota.Entity.User} {quota.Entity.ClientId} {value.Key}={value.Value}")
            )
        );
        lines.AddRange(
            (await admin.Groups.GetOffsetsAsync("readers")).Select(offset =>
                $"offset {offset.Key.Topic} {offset.Key.Partition} {offset.Value.Offset} {offset.Value.Metadata}"
            )
        );

        // Five committed transactions of twenty records.
        var options = new ConsumerOptions { BootstrapServers = bootstrap, OffsetReset = OffsetReset.Earliest };
        await using var consumer = new Consumer<string, string>(options);
        consumer.Assign(new TopicPartition("orders", 0), new("orders", 1), new("orders", 2), new("orders-private", 0));
        using var limit = new CancellationTokenSource(Polling.Limit);
        await foreach (var record in consumer.ReadAsync(limit.Token).Take(100))
        {
            lines.Add($"record {record.Partition} {record.Offset} {record.Key} {record.Value}");
        }

        return [.. lines.Order(StringComparer.Ordinal)];
    }
}
