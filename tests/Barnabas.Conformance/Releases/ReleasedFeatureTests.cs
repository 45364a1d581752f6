using System.Text.Json.Nodes;
using Barnabas.Conformance.Capture;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Releases;

/// <summary>
/// Checks that the schedules, share groups, mirrors and captures of a release continue where they were. With BARNABAS_MAKE_CORPUS=NAME, the
/// test first runs the last release to create the archives that tests/Corpus lacks.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ReleasedFeatureTests
{
    private const long CenturyMs = 100 * 365 * 86_400_000L;

    public static TheoryData<string> Archives =>
        [
            .. Corpus.FeatureNames.Union(
                Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS") is { } release
                    ? [$"{release}{Corpus.FeatureNameMarker}-clean", $"{release}{Corpus.FeatureNameMarker}-killed"]
                    : []
            ),
        ];

    [ProgramTheory, MemberData(nameof(Archives))]
    public void Schedules_share_groups_mirrors_and_captures_of_a_release_continue(string name)
    {
        var isKilled = name.EndsWith("-killed", StringComparison.Ordinal);
        if (!Corpus.FeatureNames.Contains(name))
        {
            CreateArchive(name, isKilled);
        }

        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.Path);
        Assert.Equal(isKilled, Directory.Exists(Path.Combine(entry.DataDirectory, "target", "barnabas-journal")));
        using var clusters = new ReleasedClusters(Checkout.Program, entry.DataDirectory);
        var (source, target) = (clusters.Source, clusters.Target);
        Assert.Equal(entry.Dump, Describe(clusters));

        clusters.Run(target, "config set topic later barnabas.schedule.delay.ms=0");
        clusters.AwaitValues("due", "released", "waiting");
        clusters.Run(target, "schedule commit later half --execute");
        clusters.AwaitValues("due", "released", "waiting", "held");

        Assert.Equal(["second", "third"], clusters.Run(target, "consume jobs --share --group workers --exit -o %v"));

        clusters.Run(source, "produce mirrored", "after\n");
        clusters.Run(target, $"config set broker all barnabas.mirror.dr.bootstrap.servers={source.Bootstrap}");
        clusters.Run(target, "mirror resume dr");
        clusters.AwaitValues("mirrored", "before", "after");

        clusters.Run(source, "produce copied", "after\n");
        clusters.Copy("before", "after");
    }

    // An archive cannot include the database, whose log a capture needs in order to continue.
    [ProgramTheory(Need.LongRun), InlineData(TestDatabase.MariaDb), InlineData(TestDatabase.PostgreSql)]
    public async Task Capture_of_the_last_release_continues_without_a_snapshot(string kind)
    {
        using var database = new TestDatabase(kind);
        using var broker = BrokerProcess.Start();
        using var capture = new TestCapture(broker, database.Settings);
        CaptureFirstRow(database, capture);

        database.Query("INSERT INTO shop.orders VALUES (2, 0)");
        var instance = capture.Start();
        capture.WaitForStatus(status => (long)status["sequence"]! >= 2 && (string)status["state"]! == "streaming");
        Assert.Equal(0, instance.Stop());

        var replay = await TopicReplay.ReadAsync(broker.Bootstrap, long.MaxValue);
        Assert.Equal([1, 2], replay.Sequences.Order());
        Assert.Equal(["1", "2"], replay.GetRows("orders", ["id"]).Order());
    }

    private static void CaptureFirstRow(TestDatabase database, TestCapture capture)
    {
        database.Query("CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, version INT); INSERT INTO shop.orders VALUES (1, 0)");
        var instance = capture.Start(ReleasedProgram.Path);
        capture.WaitForStatus(status => (long)status["sequence"]! >= 1 && (string)status["state"]! == "streaming");
        Assert.Equal(0, instance.Stop());
    }

    private static void CreateArchive(string name, bool isKilled)
    {
        using var folder = new TempFolder();
        using var clusters = new ReleasedClusters(ReleasedProgram.Path, folder.Path);
        Fill(clusters);
        var dump = Describe(clusters);
        foreach (var broker in (BrokerProcess[])[clusters.Source, clusters.Target])
        {
            if (isKilled)
            {
                broker.Kill();
            }
            else
            {
                Assert.Equal(0, broker.Terminate());
            }
        }

        Corpus.Pack(name, folder.Path, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), dump);
    }

    private static void Fill(ReleasedClusters clusters)
    {
        var (source, target) = (clusters.Source, clusters.Target);
        foreach (var topic in (string[])["mirrored", "copied"])
        {
            clusters.Run(source, $"topic create {topic} --partitions 1");
            clusters.Run(source, $"produce {topic}", "before\n");
        }

        // The mirror is paused, because the source has another port when the archive is opened.
        clusters.Run(target, $"mirror create dr --from {source.Bootstrap} --topics mirrored");
        clusters.AwaitValues("mirrored", "before");
        clusters.Run(target, "mirror pause dr");
        clusters.Copy("before");

        using var database = new TestDatabase(TestDatabase.PostgreSql);
        using var capture = new TestCapture(target, database.Settings);
        CaptureFirstRow(database, capture);

        Array.ForEach(["due", "checks", "jobs"], topic => clusters.Run(target, $"topic create {topic} --partitions 1"));
        clusters.Run(target, "produce jobs", "first\nsecond\nthird\n");
        clusters.Run(target, "consume jobs --share --group workers --from start --count 1");

        clusters.Run(target, "schedule create later --target due --check-topic checks");
        clusters.Run(
            target,
            $"config set topic later barnabas.schedule.delay.max.ms={CenturyMs} barnabas.schedule.delay.ms={CenturyMs} "
                + $"barnabas.schedule.check.after.ms={CenturyMs}"
        );
        clusters.Run(target, "produce later -k now -H barnabas.delay.ms=0", "released\n");
        clusters.Run(target, "produce later -k kept", "waiting\n");
        clusters.Run(target, "produce later -k half -H barnabas.action=hold", "held\n");
        clusters.Run(target, "produce later -k dropped", "cancelled\n");
        clusters.Run(target, "schedule cancel later dropped --execute");
        clusters.AwaitValues("due", "released");
        Polling.Until(() => clusters.Run(target, "schedule list later -o jsonl").Length == 2);
    }

    private static List<string> Describe(ReleasedClusters clusters)
    {
        IEnumerable<string> Select(string command, params string[] fields) =>
            clusters
                .Run(clusters.Target, $"{command} -o jsonl")
                .Select(line => $"{command}: {string.Join(' ', fields.Select(field => JsonNode.Parse(line)![field]!.ToString()))}");

        return
        [
            .. Select("schedule list later", "offset", "due", "state", "name", "value"),
            .. Select("capture status shop", "position", "sequence"),
            .. ((string[])["due", "jobs", "mirrored", "copied", "shop.shop.orders"]).SelectMany(topic =>
                clusters.Read(topic).Select(value => $"{topic}: {value}")
            ),
        ];
    }
}
