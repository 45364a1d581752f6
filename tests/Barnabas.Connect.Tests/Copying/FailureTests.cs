using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Copying.TestCluster;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>Checks that a topic stops with its reason, keeps its copy, and continues only on request.</summary>
public sealed class FailureTests
{
    // https://github.com/apache/kafka/pull/20513
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Deleted_records_stop_only_their_topic_until_the_loss_is_accepted()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["0", "1"]);
        await rig.CopyAsync(2);
        await rig.East.WriteAsync("orders", Numbers(2, 4));
        await rig.East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 0)] = 5 });
        await rig.East.WriteAsync("other", ["a"]);
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "deleted offsets 2 to 4 of partition 0");
        await mirror.UntilCopied(1);
        Assert.Equal(("0 1", "a"), (await rig.West.ReadTextAsync("orders"), await rig.West.ReadTextAsync("other")));

        await rig.Control.RequestSkipAsync("orders", default);
        await mirror.UntilCopied(2);
        Assert.Equal("0 1 5", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    public async Task Records_that_are_deleted_under_a_running_mirror_stop_the_topic()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["0"]);
        var mirror = rig.Run();
        await mirror.UntilCopied(1);
        rig.East.Broker.Faults.Add(ApiKey.Fetch, new RequestFault { DropsConnection = true }, 1_000_000);
        await Polling.Until(() => rig.East.Broker.Faults.Pending < 1_000_000, () => Task.Delay(3));
        await rig.East.WriteAsync("orders", ["1", "2"]);
        await rig.East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 0)] = 2 });
        rig.East.Broker.Faults.Clear();
        await mirror.UntilFailed("orders", "deleted offsets 1 to 1 of partition 0");
    }

    [Fact]
    public async Task Deleted_records_of_a_new_partition_stop_the_topic_but_those_of_a_new_topic_do_not()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["0", "1"]);
        await rig.East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 0)] = 1 });
        await rig.CopyAsync(1);
        await rig.East.Admin.Topics.SetPartitionCountAsync("orders", 2);
        await rig.East.WriteAsync("orders", ["a", "b"], 1);
        await rig.East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 1)] = 1 });
        await rig.Run().UntilFailed("orders", "deleted offsets 0 to 0 of partition 1");
    }

    // https://github.com/apache/kafka/pull/22248
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Recreated_source_topic_stops_until_the_target_topic_is_deleted()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["old"]);
        var mirror = rig.Run();
        await mirror.UntilCopied(1);
        await rig.East.Admin.Topics.DeleteAsync("orders");
        await mirror.UntilFailed("orders", "the source topic was deleted, or");
        await rig.East.CreateAsync("orders");
        await rig.East.WriteAsync("orders", ["new0", "new1"]);
        await mirror.UntilFailed("orders", "deleted and created again");
        Assert.Equal("old", await rig.West.ReadTextAsync("orders"));

        await rig.West.Admin.Topics.DeleteAsync("orders");
        await mirror.UntilCopied(3);
        Assert.Equal("new0 new1", await rig.West.ReadTextAsync("orders"));
        await rig.East.Admin.Topics.DeleteAsync("orders");
        await mirror.UntilFailed("orders", "the source topic was deleted, or");
        await rig.West.Admin.Topics.DeleteAsync("orders");
        await mirror.Until(status => status.Topics.Count == 0);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(1)]
    [InlineData(5)]
    public async Task Source_that_was_restored_from_a_backup_stops_the_topic(int laterRecords)
    {
        using var folder = new Backup();
        await using var rig = new MirrorRig(await StartAsync(folder.Live), await StartAsync());
        await rig.East.WriteAsync("orders", ["0"]);
        await RestartAsync(rig, folder.Save, folder.Live);
        await rig.East.WriteAsync("orders", ["1", "2", "3"]);
        await rig.CopyAsync(4);

        // The second restart raises the leader epoch above that of the lost records.
        await RestartAsync(rig, folder.Restore, folder.Live);
        await rig.East.GetEndAsync("orders");
        await RestartAsync(rig, () => { }, folder.Live);
        await rig.East.WriteAsync("orders", Numbers(100, laterRecords));
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "partition 0 differs from the source at offset 1");
        await rig.Control.RequestSkipAsync("orders", default);
        await mirror.Until(_ => mirror.Warnings.Any(warning => warning.Contains("is ignored", StringComparison.Ordinal)));
        Assert.Equal("0 1 2 3", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Source_that_ends_below_the_position_stays_failed_after_it_has_grown()
    {
        using var folder = new Backup();
        await using var rig = new MirrorRig(await StartAsync(folder.Live), await StartAsync());
        await rig.East.WriteAsync("orders", ["0"]);
        await RestartAsync(rig, folder.Save, folder.Live);
        await rig.East.WriteAsync("orders", ["1", "2", "3"]);
        await rig.CopyAsync(4);

        // The restored leader has the same epoch as the lost records, so only the end of its log shows the loss.
        await RestartAsync(rig, folder.Restore, folder.Live);
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "partition 0");
        await mirror.StopAsync();
        await rig.East.WriteAsync("orders", Numbers(100, 10));
        await rig.East.WriteAsync("other", ["a"]);
        mirror = rig.Run();
        await mirror.UntilMirroring("other");
        await mirror.UntilFailed("orders", "partition 0");
        Assert.Equal("0 1 2 3", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Compacted_topic_stops_if_tombstones_may_be_gone()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync(
            "users",
            1,
            "cleanup.policy=compact",
            "delete.retention.ms=0",
            "min.cleanable.dirty.ratio=0",
            "segment.ms=1"
        );
        await rig.East.WriteAsync("users", ["a"]);
        await rig.CopyAsync(1);
        await rig.West.ConfigureAsync("users", "min.compaction.lag.ms", "3600000");
        await rig.East.SendAsync(new ProduceRecord<string?, string?>("users", "a", null));
        var (filler, isCleaned) = (0, false);
        await Polling.Until(
            () => isCleaned,
            async () =>
            {
                await rig.East.WriteAsync("users", [$"{filler++}"]);
                isCleaned = (await rig.East.ReadAsync("users")).All(record => record.Key != "a");
            }
        );

        var mirror = rig.Run();
        await mirror.UntilFailed("users", "behind for longer than delete.retention.ms");
        await rig.Control.RequestSkipAsync("users", default);
        await mirror.UntilCopied(filler);
    }

    [Fact]
    public async Task Record_that_the_target_rejects_stops_only_its_topic_until_the_target_accepts_it()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.West.CreateAsync("orders", 1, "max.message.bytes=1000");
        var large = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(1500));
        await rig.East.WriteAsync("orders", ["1", large, "3"]);
        await rig.East.WriteAsync("other", ["a"]);
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "max.message.bytes");
        await mirror.UntilMirroring("other");
        await rig.West.ConfigureAsync("orders", "max.message.bytes", "10000");
        await mirror.UntilCopied(4);
        Assert.Equal(($"1 {large} 3", "a"), (await rig.West.ReadTextAsync("orders"), await rig.West.ReadTextAsync("other")));
    }

    [Theory]
    [InlineData("1000", "16777216"), InlineData("1000000", "20000")]
    public async Task Record_beyond_the_current_limit_of_the_source_or_the_buffer_is_copied(string sourceLimit, string bufferBytes)
    {
        await using var rig = await MirrorRig.StartAsync();
        var large = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(60_000));
        await rig.East.WriteAsync("orders", ["1", large, large, "4"]);
        await rig.East.ConfigureAsync("orders", "max.message.bytes", sourceLimit);
        var settings = MirrorRig.GetSettings(rig.East, rig.West);
        var target = new Dictionary<string, string>(settings.Target) { ["buffer.memory"] = bufferBytes };
        var mirror = rig.Run(settings with { Target = target });
        await mirror.Until(status => status.Totals.Records == 4 || status.Topics.Any(topic => topic.Phase == MirrorPhase.Failed));
        Assert.All(mirror.Status.Topics, topic => Assert.True(topic.Phase != MirrorPhase.Failed, topic.Note));
        Assert.True(await rig.West.ReadTextAsync("orders") == $"1 {large} {large} 4");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Created_topics_accept_what_the_source_has_accepted()
    {
        var lenient = KeyValuePair.Create("log.message.timestamp.after.max.ms", $"{long.MaxValue}");
        var strict = KeyValuePair.Create("log.message.timestamp.before.max.ms", "3600000");
        await using var rig = new MirrorRig(await StartAsync(null, lenient), await StartAsync(null, strict));
        var large = new string('x', 2_000_000);
        await using (
            var producer = new Producer<string?, string?>(
                new ProducerOptions { BootstrapServers = rig.East.Bootstrap, Compression = Protocol.Records.CompressionType.Gzip }
            )
        )
        {
            await producer.SendAsync("large", null, "before");
            await producer.SendAsync("large", null, large);
            await producer.SendAsync("large", null, "after");
        }

        await rig.East.SendAsync(
            new("times", "k", "future") { Timestamp = DateTimeOffset.UtcNow.AddDays(2) },
            new("times", "k", "past") { Timestamp = DateTimeOffset.UtcNow.AddDays(-2) }
        );
        await rig.East.SendAsync(new("users", null, "keyless"), new("users", "k", "keyed"));
        await rig.East.ConfigureAsync("users", "cleanup.policy", "compact");
        var mirror = rig.Run();
        await mirror.Until(status => status.Totals.Records == 6 || status.Topics.Any(topic => topic.Phase == MirrorPhase.Failed));
        Assert.All(mirror.Status.Topics, topic => Assert.NotEqual(MirrorPhase.Failed, topic.Phase));
        Assert.True(await rig.West.ReadTextAsync("large") == $"before {large} after");
        Assert.Equal(("future past", "keyed"), (await rig.West.ReadTextAsync("times"), await rig.West.ReadTextAsync("users")));
        await mirror.Until(_ => mirror.Find("users")?.Note == "left out 1 record without a key, as compaction would");

        await rig.East.ConfigureAsync("users", "cleanup.policy", "delete");
        await rig.West.ConfigureAsync("users", "cleanup.policy", "delete");
        await rig.East.SendAsync(new("users", null, "valid"), new("users", "k", "last"));
        await mirror.Until(status => status.Totals.Records >= 8 || status.Topics.Any(topic => topic.Note?.Contains("left out 2") == true));
        Assert.Equal("keyed valid last", await rig.West.ReadTextAsync("users"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Source_partition_without_a_leader_has_an_unknown_lag()
    {
        await using var source = await Broker.EmbeddedCluster.StartAsync();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = source.BootstrapServers });
        await admin.Topics.CreateAsync(
            new NewTopic("orders")
            {
                ReplicaAssignment =
                [
                    [1],
                    [2],
                ],
            }
        );
        await using var rig = await MirrorRig.StartAsync();
        rig.Limits = rig.Limits with { SourceTimeoutMs = 2000 };
        var mirror = rig.Run(
            MirrorRig.GetSettings(rig.East, rig.West) with
            {
                Source = new Dictionary<string, string> { ["bootstrap.servers"] = source.BootstrapServers },
                Groups = new("groups", null),
            }
        );
        await mirror.UntilMirroring("orders");
        await source.StopAsync(2);
        await mirror.Until(status =>
            status.Phase == MirrorPhase.Mirroring
            && mirror.Find("orders")
                is { Phase: MirrorPhase.Retrying, Lag: null, BehindMs: > 0, Note: "partition 1 of the source has no available leader" }
        );
        await source.RestartAsync(2);
        await mirror.UntilMirroring("orders");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Deletion_of_the_state_topic_ends_the_active_instance_and_its_standby()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        var active = rig.Run();
        await active.UntilCopied(1);
        var standby = rig.Run();
        await standby.Until(status => status.Phase == MirrorPhase.Standby);
        await rig.West.Admin.Topics.DeleteAsync("_mirror.dr");
        Assert.Contains("_mirror.dr was deleted", await active.UntilExited());
        Assert.Contains("_mirror.dr was deleted", await standby.UntilExited());
        Assert.DoesNotContain(await rig.West.Admin.Topics.ListAsync(), topic => topic.Name == "_mirror.dr");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Diagnosis_reports_a_failed_topic_and_a_mirror_without_instances()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        var mirror = rig.Run();
        await mirror.UntilMirroring("orders");
        Assert.Empty(await DiagnoseAsync());
        await rig.East.Admin.Topics.DeleteAsync("orders");
        await mirror.UntilFailed("orders", "the source topic was deleted");
        Assert.StartsWith("mirror dr has stopped copying orders: the source topic was deleted", Assert.Single(await DiagnoseAsync()));
        await mirror.StopAsync();
        Assert.StartsWith("mirror dr has no running instance", Assert.Single(await DiagnoseAsync()));

        async Task<IEnumerable<string>> DiagnoseAsync() =>
            (await CopyMirrorDiagnosis.RunAsync(rig.West.Admin, default)).Select(finding => finding.Message);
    }

    [Fact]
    public async Task Source_topic_that_is_deleted_during_an_offset_lookup_does_not_stall_the_discovery()
    {
        await using var rig = await MirrorRig.StartAsync();
        rig.Limits = rig.Limits with { SourceTimeoutMs = 600_000 };
        await rig.East.WriteAsync("orders", ["1"]);
        var mirror = rig.Run();
        await mirror.UntilMirroring("orders");
        rig.East.Broker.Faults.Add(ApiKey.ListOffsets, new RequestFault { DropsConnection = true }, 1_000_000);
        await Polling.Until(() => rig.East.Broker.Faults.Pending < 1_000_000, () => Task.Delay(3));
        await rig.East.Admin.Topics.DeleteAsync("orders");
        rig.East.Broker.Faults.Clear();
        await mirror.UntilFailed("orders", "the source topic was deleted");
    }

    [Fact]
    public async Task Target_topic_with_append_times_is_not_written()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.West.CreateAsync("orders", 1, "message.timestamp.type=LogAppendTime");
        await rig.East.WriteAsync("orders", ["1"]);
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "would replace the timestamps");
        await rig.West.ConfigureAsync("orders", "message.timestamp.type", "CreateTime");
        await mirror.UntilCopied(1);
    }

    [Fact]
    public async Task Renamed_mirror_does_not_copy_a_topic_again()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        await rig.CopyAsync(1);
        await rig.Run(MirrorRig.GetSettings(rig.East, rig.West) with { Name = "renamed" }).UntilFailed("orders", "already has copies");
        Assert.Equal("1", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    public async Task Target_topic_that_is_deleted_under_load_is_copied_again_from_the_start()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("orders", 1, "retention.ms=-1");
        await rig.East.WriteAsync("orders", Numbers(0, 10));

        // The mirror writes to the deleted topic long before it lists the topics again.
        rig.Limits = rig.Limits with { DiscoveryIntervalMs = 500 };
        var mirror = rig.Run();
        await mirror.UntilCopied(10);
        await rig.West.Admin.Topics.DeleteAsync("orders");
        await rig.East.WriteAsync("orders", Numbers(10, 10));
        await mirror.UntilCopied(30);
        Assert.Equal(Numbers(0, 20), (await rig.West.ReadAsync("orders")).Select(record => record.Value));
        Assert.Contains(await rig.West.Admin.Configs.DescribeAsync(ConfigResource.Topic("orders")), each =>
            each is { Name: "retention.ms", Value: "-1" }
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Target_partition_that_has_lost_records_stops_the_topic()
    {
        using var folder = new Backup();
        await using var rig = new MirrorRig(await StartAsync(), await StartAsync(folder.Live));
        await rig.East.WriteAsync("orders", Numbers(0, 10));
        var mirror = rig.Run();
        await mirror.UntilCopied(10);
        await rig.East.WriteAsync("orders", ["10"]);
        await mirror.UntilCopied(11);
        await mirror.StopAsync();
        await rig.West.DisposeAsync();
        foreach (
            var file in Directory
                .GetFiles(folder.Live, "*", SearchOption.AllDirectories)
                .Where(file =>
                    Path.GetFileName(Path.GetDirectoryName(file)) == "orders-0" && Path.GetFileName(file) != "partition.metadata"
                )
        )
        {
            File.Delete(file);
        }

        rig.West = await StartAsync(folder.Live);
        await rig.East.WriteAsync("orders", ["11"]);
        await rig.Run().UntilFailed("orders", "partition 0 of the target topic has lost copied records");
    }

    [Fact]
    public async Task Topic_that_may_not_be_read_resumes_when_the_permission_is_granted()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        rig.East.Broker.Faults.Add(ApiKey.Fetch, new RequestFault { Error = ErrorCode.TopicAuthorizationFailed }, int.MaxValue);
        var mirror = rig.Run();
        await mirror.UntilFailed("orders", "cannot read the source");
        rig.East.Broker.Faults.Clear();
        await mirror.UntilCopied(1);
        await mirror.Until(_ => mirror.Find("orders") is { Phase: MirrorPhase.Mirroring, Note: null });
    }

    private static async Task RestartAsync(MirrorRig rig, Action between, string folder)
    {
        await rig.East.DisposeAsync();
        between();
        rig.East = await StartAsync(folder);
    }

    /// <summary>A data directory and a copy of it.</summary>
    private sealed class Backup : IDisposable
    {
        private readonly TempFolder _root = new();

        public string Live => _root.At("live");

        public void Save() => LiveFolder.Copy(Live, _root.At("saved"));

        public void Restore()
        {
            Directory.Delete(Live, recursive: true);
            Directory.Move(_root.At("saved"), Live);
        }

        public void Dispose() => _root.Dispose();
    }
}
