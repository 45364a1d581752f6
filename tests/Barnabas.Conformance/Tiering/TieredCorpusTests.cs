using Barnabas.Base;
using Barnabas.Conformance.Schemas;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Shared;
using static Barnabas.Conformance.Tiering.TieredTopic;

namespace Barnabas.Conformance.Tiering;

/// <summary>
/// Checks that an archived log directory and its store stay readable. With BARNABAS_MAKE_CORPUS=NAME, the test first runs the last release
/// to create the archives that tests/Corpus lacks.
/// </summary>
public sealed class TieredCorpusTests
{
    // This archive has no backups. No archive of version 0.1.0 has schemas.
    private const string FirstName = $"barnabas-0.1.0{Corpus.TieredNameMarker}1-clean";
    private const string Schema = """{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}""";
    private const long StartOffset = 7,
        LocalStartOffset = 25,
        EndOffset = 30;
    private const int Large = 120_000;

    private readonly RegistryHttp _registry = new();

    public static TheoryData<string> Archives =>
        [
            .. Corpus.TieredNames.Union(
                Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS") is { } release
                    ? [$"{release}{Corpus.TieredNameMarker}-clean", $"{release}{Corpus.TieredNameMarker}-killed"]
                    : []
            ),
        ];

    public static TheoryData<string> ArchivesWithBackups => [.. Corpus.TieredNames.Except([FirstName])];

    [Theory, MemberData(nameof(Archives))]
    [Trait("Category", "Slow")]
    public async Task Archived_tiered_topic_serves_its_records_and_continues_without_a_transfer(string name)
    {
        if (!Corpus.TieredNames.Contains(name))
        {
            await CreateArchiveAsync(name);
        }

        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.Path);
        using var broker = Start(entry.DataDirectory);
        using var client = new WireClient(broker.Port);
        var topic = new TieredTopic(client, "t");

        Assert.Equal(entry.Dump, [.. Dump(topic), .. await DumpSchemasAsync()]);
        Assert.Equal(LocalStartOffset, topic.ListOffset(EarliestLocal).Offset);
        Assert.Equal(10, Assert.Single(topic.Fetch(10).AbortedTransactions!).FirstOffset);

        topic.Produce(6000, Large);
        topic.AwaitOffset(EarliestLocal, EndOffset);
    }

    [Theory, MemberData(nameof(ArchivesWithBackups))]
    [Trait("Category", "Slow")]
    public async Task Archived_store_alone_restores_the_uploaded_records_the_schemas_and_a_group(string name)
    {
        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.Path);
        var logs = Path.Combine(entry.DataDirectory, "logs");
        Directory.Delete(logs, recursive: true);
        string[] settings =
        [
            "remote.log.storage.system.enable=true",
            $"rsm.config.storage.root={entry.DataDirectory}/store",
            "rsm.config.key.prefix=corpus/",
        ];
        Command
            .Run(
                Checkout.Program,
                ["tier", "restore", "--data", logs, "--execute", "--force", .. settings.Select(setting => $"--config={setting}")]
            )
            .Succeeded();

        using var broker = Start(entry.DataDirectory);
        using var client = new WireClient(broker.Port);
        var topic = new TieredTopic(client, "t");
        topic.AwaitOffset(Latest, LocalStartOffset);
        Assert.All(Enumerable.Sequence(StartOffset, LocalStartOffset - 1, 1), offset =>
            Assert.Contains($"fetch {offset} {topic.DescribeFetch(offset)}".Replace("stable=25 end=25", "stable=30 end=30"), entry.Dump)
        );
        Assert.Equal("9\n", ConsumeInGroup(broker, count: 1));
        Assert.Equal(entry.Dump.Where(line => line.StartsWith("schema ", StringComparison.Ordinal)), await DumpSchemasAsync());
    }

    private async Task<IEnumerable<string>> DumpSchemasAsync() =>
        (await _registry.SendAsync("GET /schemas")).AsArray().Select(schema => $"schema {schema!.ToJsonString()}");

    private static string ConsumeInGroup(BrokerProcess broker, int count) =>
        Command
            .Run(
                Checkout.Program,
                $"consume t --group g -X auto.offset.reset=earliest -n {count} -o %o\\n --brokers {broker.Bootstrap}".Split(' ')
            )
            .Succeeded()
            .Text;

    private BrokerProcess Start(string folder, string? program = null)
    {
        var settings = new Dictionary<string, string>(_registry.Settings)
        {
            ["remote.log.storage.system.enable"] = "true",
            ["rsm.config.storage.root"] = Directory.CreateDirectory(Path.Combine(folder, "store")).FullName,
            ["rsm.config.key.prefix"] = "corpus/",
            ["log.flush.start.offset.checkpoint.interval.ms"] = "100",
            ["log.initial.task.delay.ms"] = "0",
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = "3",
            ["remote.log.manager.task.interval.ms"] = "100",
        };
        return BrokerProcess.Start(BrokerKind.Barnabas, settings, Path.Combine(folder, "logs"), program: program);
    }

    private static List<string> Dump(TieredTopic topic)
    {
        topic.AwaitOffset(Latest, EndOffset);
        long[] timestamps = [Earliest, MaxTimestamp, EarliestLocal, LatestTiered, EarliestPendingUpload, 0, 2003, 3000];
        return
        [
            .. timestamps.Select(timestamp => $"lookup {timestamp} {topic.ListOffset(timestamp)}"),
            .. Enumerable.Range(0, (int)EndOffset).Select(offset => $"fetch {offset} {topic.DescribeFetch(offset)}"),
        ];
    }

    // Each large batch starts a segment. The aborted transaction spans two segments, and the restart adds a leader epoch.
    private async Task CreateArchiveAsync(string name)
    {
        using var folder = new TempFolder();
        using var broker = Start(folder.Path, ReleasedProgram.Path);
        await _registry.RegisterAsync("t-value", Schema);
        await _registry.RegisterAsync("json", """{"type":"object"}""", "JSON");
        await _registry.RegisterAsync(
            "event",
            """syntax = "proto3"; message Event { map<string, string> labels = 1; message Paid {} }""",
            "PROTOBUF"
        );
        using (var first = new WireClient(broker.Port))
        {
            var (written, transactions) = (new TieredTopic(first, "t"), new TransactionProducer(first));
            written.Create(
                $"remote.storage.enable=true retention.ms=-1 local.retention.bytes=1 segment.bytes=1048576 segment.ms={long.MaxValue}"
            );
            written.Produce(1000, Large);
            written.Produce(2000, Large);
            var (aborted, committed) = (transactions.Begin("aborted"), transactions.Begin("committed"));
            transactions.Produce("aborted", aborted, 0, 0);
            transactions.Produce("committed", committed, 0, 0);
            written.Produce(3000, Large);
            transactions.Produce("aborted", aborted, 1, 0);
            Assert.Equal(ErrorCode.None, transactions.End("aborted", aborted, commit: false).ErrorCode);
            Assert.Equal(ErrorCode.None, transactions.End("committed", committed, commit: true).ErrorCode);
            transactions.WaitUntilSettled("aborted");
            transactions.WaitUntilSettled("committed");

            // The store keeps the objects of a deleted segment for days if they were uploaded before the restart.
            Polling.Until(() => written.ListOffset(EarliestLocal).Offset >= StartOffset);
        }

        broker.Terminate();
        broker.Start();
        using var client = new WireClient(broker.Port);
        var topic = new TieredTopic(client, "t");
        topic.Produce(4000);
        topic.Produce(5000, Large);
        topic.AwaitOffset(EarliestLocal, LocalStartOffset);
        topic.DeleteRecords(StartOffset);
        ConsumeInGroup(broker, count: 2);
        var backup = Path.Combine(Directory.GetDirectories(folder.At("store/corpus/barnabas/backups"))[0], "brokers/1.v1.json.gz");
        HashSet<DateTime> backupTimes = [];
        Polling.Until(() => backupTimes.Add(File.GetLastWriteTimeUtc(backup)) && backupTimes.Count > 3);
        Assert.NotEmpty(Directory.GetFiles(folder.At("store/corpus/barnabas/tokens"), "*", SearchOption.AllDirectories));
        List<string> dump = [.. Dump(topic), .. await DumpSchemasAsync()];
        if (name.EndsWith("-killed", StringComparison.Ordinal))
        {
            broker.Kill();
        }
        else
        {
            broker.Terminate();
        }

        Corpus.Pack(name, folder.Path, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), dump);
    }
}
