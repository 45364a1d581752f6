using Barnabas.Compare.Workloads.Capture;
using Barnabas.Compare.Workloads.Coordinators;
using Barnabas.Compare.Workloads.DotNet;
using Barnabas.Compare.Workloads.Mirrors;
using Barnabas.Compare.Workloads.Quotas;
using Barnabas.Compare.Workloads.Schedules;
using Barnabas.Compare.Workloads.Security;
using Barnabas.Compare.Workloads.Tiering;
using Barnabas.Compare.Workloads.Tools;

namespace Barnabas.Compare.Workloads;

/// <summary>The workloads of individual features. Immutable.</summary>
internal static class FeatureCatalog
{
    private static readonly BrokerSetup Fresh = new("fresh") { IsStarted = false, Peer = null };
    private static readonly BrokerSetup Solo = new("solo") { RunsAlone = true, Peer = null };

    public static Section[] Sections { get; } =
    [
        Create("many", new ManyPartitionsWorkload("many", "50,000 partitions", 50_000)),
        Create(
            "collections",
            new Scenario(
                "collections",
                "Write to 100,000 partitions (pre-encoded)",
                new("collections") { IsStarted = false, Peer = null },
                CollectionPauses.Run
            )
            {
                DiskBytes = CollectionPauses.DiskBytes,
            }
        ),
        Create(
            "coordinators",
            new Scenario("commits", "Offset commits of 1,000 groups", new("commits"), CommitLoad.Run) { Preparation = CommitLoad.Prepare },
            new Scenario("transactions", "Transactions of 32 producers", new("transactions"), TransactionLoad.Run)
            {
                Preparation = TransactionLoad.Prepare,
            },
            new Scenario("members", "Heartbeats of 5,000 members in 500 groups", new("members"), MemberLoad.Run)
            {
                Preparation = MemberLoad.Prepare,
            },
            new Scenario("rebalance", "Rebalance 1,000 members and 10,000 partitions", RebalanceLoad.Setup, RebalanceLoad.Run)
            {
                Preparation = RebalanceLoad.Prepare,
                IsOnePass = true,
            },
            Once("producer-ids", "Three million producer IDs that expire", ProducerIdLoad.Run, ProducerIdLoad.Settings),
            Once("compaction", "Compact a million offset commits", CommitLoad.Compact, CommitLoad.CompactionSettings)
        ),
        Create(
            "cleaner",
            new Scenario("cleaner-1000", "1,000 requests/s during compaction", Fresh, contender => CleanerLatency.Run(contender, 1000)),
            new Scenario("cleaner-5000", "5,000 requests/s during compaction", Fresh, contender => CleanerLatency.Run(contender, 5000))
        ),
        Create("scrubber", new ScrubberWorkload()),
        Create(
            "schedules",
            new Scenario("lateness", "Release 5,000 records/s", Fresh, LatenessScenario.Run),
            Once("burst", "A million records due at the same time", contender => BurstScenario.Run(contender, spreadMs: 1)),
            Once("spread", "A million records due within a second", contender => BurstScenario.Run(contender, spreadMs: 1000)),
            Once("waiting", "Ten million waiting records", WaitingScenario.Run)
        ),
        Create("ordering", Ordering(100, 1), Ordering(100, 6), Ordering(1000, 1), Ordering(1000, 6)),
        Create(
            "capture",
            new CaptureWorkload("mariadb", "Capture from MariaDB", isPostgres: false, isOneTransaction: false),
            new CaptureWorkload("postgresql", "Capture from PostgreSQL", isPostgres: true, isOneTransaction: false),
            new CaptureWorkload("mariadb-large", "A transaction of five million rows", isPostgres: false, isOneTransaction: true),
            new CaptureWorkload("postgresql-large", "A transaction of five million rows", isPostgres: true, isOneTransaction: true)
        ),
        Create(
            "capture-avro",
            new CaptureWorkload("mariadb-avro", "Avro from MariaDB", isPostgres: false, isOneTransaction: false, writesAvro: true),
            new CaptureWorkload("postgresql-avro", "Avro from PostgreSQL", isPostgres: true, isOneTransaction: false, writesAvro: true)
        ),
        Create(
            "mirror",
            new MirrorWorkload("mirror-exact", "Exact mode", (target, source) => new ExactMode(target, source.Address)),
            new MirrorWorkload("mirror-copy", "Copy mode", (target, source) => new CopyMode(target, source.Address)),
            Once("mirror-distance", "Exact mode with a round trip of 100 ms", DistanceScenario.Run)
        ),
        Create(
            "tiering",
            new Scenario("tier-history", "History in S3, 30 ms away", Solo, HistoryScenario.Run)
            {
                Preparation = HistoryScenario.PrepareBucket,
                DiskBytes = 8L << 30,
            },
            new Scenario("tier-wide", "A slow replay of 96 partitions", Solo, WideReplayScenario.Run)
            {
                Preparation = WideReplayScenario.Prepare,
                IsOnePass = true,
                DiskBytes = 8L << 30,
            },
            new Scenario("tier-directory", "History in a directory", Solo, HistoryScenario.DisturbLiveConsumer)
            {
                Preparation = HistoryScenario.PrepareDirectory,
                DiskBytes = 4L << 30,
            },
            new Scenario("tier-replica", "A new replica of 10 GB", Solo with { Nodes = 3 }, NewReplicaScenario.Run)
            {
                Preparation = NewReplicaScenario.Prepare,
                IsOnePass = true,
                DiskBytes = NewReplicaScenario.PartitionBytes * 4 / 3,
            },
            new Scenario("tier-segments", "100,000 remote segments", Solo, ManySegmentsScenario.Run)
            {
                Preparation = ManySegmentsScenario.Prepare,
                IsOnePass = true,
            }
        ),
        Create("connections", ConnectionLoads.Workloads),
        Create("quotas", QuotaLoads.Workloads),
        Create(
            "authorization",
            new Scenario("acls-0", "Metadata without an authorizer", Solo, AuthorizationLatency.Run)
            {
                Preparation = contender => AuthorizationLatency.Prepare(contender, aclCount: 0),
            },
            new Scenario(
                "acls-7000",
                "Metadata with 7,000 ACLs",
                Solo with
                {
                    Settings = AuthorizationLatency.Settings,
                },
                AuthorizationLatency.Run
            )
            {
                Preparation = contender => AuthorizationLatency.Prepare(contender, aclCount: 7000),
            }
        ),
        Create(
            "client",
            new ClientWorkload("client-produce-100", "Produce 100 B", ClientTask.Produce, 100),
            new ClientWorkload("client-produce-1000", "Produce 1 kB", ClientTask.Produce, 1000),
            new ClientWorkload("client-await", "64 callers await each 100 B record", ClientTask.Await, 100),
            new ClientWorkload("client-await-tuned", "64 callers, Confluent with linger.ms=0", ClientTask.Await, 100, "linger.ms=0"),
            new ClientWorkload("client-consume-100", "Consume 100 B", ClientTask.Consume, 100),
            new ClientWorkload("client-consume-1000", "Consume 1 kB", ClientTask.Consume, 1000),
            LowBackoff(100),
            LowBackoff(1000)
        ),
        Create("handlers", HandlerWorkload.All),
        Create(
            "console",
            Once("console-lists", "Pages with 5,000 topics and 10,000 groups", ConsoleScenarios.MeasureLists),
            Once("console-search", "Search 500 MB in the page cache", ConsoleScenarios.MeasureSearch),
            new Scenario("console-open", "Produce while the overview is open", Fresh, ConsoleScenarios.MeasureProduce)
        ),
        Create("registry", Once("registry-lookups", "100,000 Avro schemas of 1 kB", RegistryScenario.Run)),
        Create(
            "validation",
            Once("validation-avro", "Write 1 kB Avro records", ValidationScenario.RunAvro),
            Once("validation-protobuf", "Write 1 kB Protobuf records", ValidationScenario.RunProtobuf)
        ),
        Create("commands", CommandWorkload.All),
    ];

    private static Section Create(string name, params Workload[] workloads) => new(Section.Features, name, workloads);

    private static Scenario Once(string name, string title, Func<Contender, (Metric, double)[]> run, string settings = "") =>
        new(name, title, Fresh with { Settings = settings }, run) { IsOnePass = true };

    private static OrderingWorkload Ordering(int valueBytes, int partitions) =>
        new($"ordering-{valueBytes}-{partitions}", $"{valueBytes:N0} B values, partition count {partitions}", valueBytes, partitions);

    private static ClientWorkload LowBackoff(int valueBytes)
    {
        const string Setting = "fetch.queue.backoff.ms=10";
        return new(
            $"client-backoff-{valueBytes}",
            $"Consume {valueBytes:N0} B, Confluent with {Setting}",
            ClientTask.Consume,
            valueBytes,
            Setting
        );
    }
}
