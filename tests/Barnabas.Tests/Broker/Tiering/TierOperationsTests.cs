using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Shared;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests what the commands, the metrics and the console report about tiered storage.</summary>
[Trait("Category", "Slow")]
public sealed class TierOperationsTests : TieredNodes
{
    private long RemoteBytes => ListObjects(".log").Sum(path => new FileInfo(path).Length);

    [Fact]
    public async Task Check_leaves_nothing_and_detects_a_foreign_or_missing_store()
    {
        Assert.Contains("The store works.", RunOffline(Node, "check").Output);
        Assert.Empty(Directory.GetFiles(Root, "*", SearchOption.AllDirectories));
        await StartWithHistoryAsync();
        Assert.Contains("this cluster", RunOffline(Node, "check").Output);

        var other = CreateNode();
        await other.Start();
        AssertFails("give it a different rsm.config.key.prefix", RunOffline(other, "check"));
        File.WriteAllText(Path.Join(Root, "barnabas/clusters/other"), "");
        Assert.EndsWith("'Undo a restore' in docs/operate/restore-from-tier.md", RunOffline(Node, "check").Errors.Trim());
        Configure(Node, "rsm.config.key.prefix=typo/");
        AssertFails("not the store that this cluster has used", RunOffline(Node, "check"));
        Configure(Node, $"rsm.config.storage.root={Root}-typo");
        AssertFails("does not exist", RunOffline(Node, "check"));
        Configure(Node, "remote.log.storage.system.enable");
        AssertFails("remote.log.storage.system.enable=true", RunOffline(Node, "check"));
    }

    [PeerTheory(Need.S3)]
    [InlineData("PUT", "", "cannot write"), InlineData("DELETE", "", "cannot delete"), InlineData("GET", "uploads", "multipart uploads")]
    public void Check_finds_a_missing_permission(string method, string url, string error)
    {
        using var proxy = new S3Proxy();
        Configure(Node, $"rsm.config.storage.root {S3Server.GetSettings(proxy.Endpoint)}");
        proxy.Respond = request => request.Is(method, url) ? S3Proxy.CreateResponse(403, "<Error><Code>AccessDenied</Code></Error>") : null;

        AssertFails(error, RunOffline(Node, "check"));
    }

    [Fact]
    public async Task Status_and_doctor_show_the_backlog_and_its_cause()
    {
        await StartWithHistoryAsync();
        Polling.Until(() => Run("tier status").Code == 0);
        var row = JsonNode.Parse(Run("tier status t -o jsonl").Output)!;
        Assert.Equal((6, RemoteBytes, 0, null), ((int)row["localStart"]!, (long)row["remoteSize"]!, (int)row["backlog"]!, row["error"]));

        Store.Fail("Put");
        Partition.Write("hijklmnopq");
        AwaitFailure("uploading t-0");
        var failing = Run("tier status -o jsonl");
        AssertFails("uploading t-0", failing);
        Assert.Contains($"\"backlog\":{RemoteBytes / 3 * 5},\"error\":\"injected failure\"", failing.Output);
        Assert.Contains("segments of t-0 wait for their upload", Run("doctor").Output);
        AssertFails("is not tiered", Run($"tier status {MetadataTopic}"));
        AssertFails("typo", Run("tier status typo"));
    }

    [Fact]
    public async Task Partition_without_a_leader_is_unknown()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(2);
        await second.Stop();

        var result = Run("tier status");
        AssertFails("no leader has reported t-0", result);
        Assert.Contains("unknown", result.Output);
    }

    [Fact]
    public async Task Audit_reports_missing_and_unknown_objects_without_a_consumer()
    {
        await StartWithHistoryAsync();
        var path = ListObjects(".log")[1];
        var last = (Path: ListObjects(".log")[2], Bytes: File.ReadAllBytes(ListObjects(".log")[2]));
        File.WriteAllText(last.Path, "short");
        File.Move(path, $"{path}.old");
        await RestartAsync();
        AwaitFailure($"{Path.GetFileName(path)} in {Root}: the object is missing. Restore it, or delete the records before offset 4");

        AwaitFailure("2 segments are affected");
        File.WriteAllBytes(last.Path, last.Bytes);
        File.Copy($"{path}.old", path);
        Polling.Until(() => Run("tier status") is { Code: 0 } result && result.Errors.Contains("the metadata does not list"));
        Assert.True(File.Exists($"{path}.old"));
    }

    [Fact]
    public async Task Consumer_warns_of_an_unreadable_segment()
    {
        await StartWithHistoryAsync();
        Store.Fail("Read");
        var warning = "";
        await using var consumer = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = $"127.0.0.1:{Node.Port}",
                OffsetReset = OffsetReset.Earliest,
                MaxFetchWaitMs = 10,
                RetryBackoffMs = 1,
                OnWarning = text =>
                {
                    warning = text;
                    Store.Heal();
                },
            }
        );
        consumer.Assign([new TopicPartition("t", 0)]);

        Assert.Equal("a", (await consumer.ReadAsync().FirstAsync().AsTask().WaitAsync(Polling.Limit)).Key);
        Assert.Contains("KAFKA_STORAGE_ERROR", warning);
    }

    [Fact]
    public async Task Metrics_count_each_operation_and_are_in_the_manual()
    {
        await StartWithHistoryAsync($"barnabas.http.listen=127.0.0.1:{Ports.Take()}");
        using var http = new HttpClient();
        var bytes = RemoteBytes;
        Assert.Equal((bytes, bytes, 3), (Read("copybytes_total"), Read("logsizebytes"), Read("logmetadatacount")));
        Assert.Equal(0, Store.Count("Read", ".log"));
        Partition.Read();
        Polling.Until(() => Read("fetchbytes_total") == bytes);

        Store.Fail();
        Partition.Write("hijk");
        Partition.DeleteBefore(2);
        Polling.Until(() => Read("copyerrors_total") > 0 && Read("deleteerrors_total") > 0);
        Assert.Equal((2, bytes / 3), (Read("copylagsegments"), Read("deletelagbytes")));
        var manual = File.ReadAllText(Checkout.At("docs/reference/metrics.md"));
        Assert.All(Regex.Matches(Scrape(), @"TYPE kafka_server_brokertopicmetrics_(\w*remote\w+)"), name =>
            Assert.Contains(name.Groups[1].Value, manual)
        );

        string Scrape() => http.GetStringAsync($"http://{Node.HttpEndPoint}/metrics").Result;
        long Read(string name) => long.Parse(Regex.Match(Scrape(), $"_remote{name}{{topic=\"t\"}} (.*)").Groups[1].Value);
    }

    [Fact]
    public async Task Console_shows_both_sizes_and_searches_remote_records_only_after_a_confirmation()
    {
        await StartWithHistoryAsync();
        await using var console = new SeparateConsole($"127.0.0.1:{Node.Port}");
        Assert.Matches("Local size.*Remote size.*471 B.*2.8 KiB", (await console.Browser.GetAsync("topics")).Text);
        Assert.Matches("Local size ?471 B.*Remote size ?2.8 KiB", (await console.Browser.GetAsync("topic?topic=t")).Text);

        var local = await console.Browser.SearchAsync("topic=t&filter=ccc");
        Assert.Contains("omits 6 older offsets in tiered storage", local.Status.Text);
        Assert.Equal((0, 0), (local.Values.Count, Store.Count("Read", ".log")));
        Assert.Single((await console.Browser.SearchAsync(local.Next!)).Values);
    }
}
