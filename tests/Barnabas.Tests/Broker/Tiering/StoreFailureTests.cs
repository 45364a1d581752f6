using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests a store that fails, hangs or has the wrong contents.</summary>
[Trait("Category", "Slow")]
public sealed class StoreFailureTests : TieredNodes
{
    [Fact]
    public async Task Broker_starts_without_its_store_and_recovers_without_a_restart()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        Store.Fail();
        await Node.Start();
        Partition.Write("hi");
        Partition.AssertUnreadable(0);
        AwaitFailure("uploading t-0");
        Assert.Equal((6, "ghi"), (Partition.LocalStart, Partition.Read(6)));
        Store.Heal();
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal("abcdefghi", Partition.Read());
        Polling.Until(() => Diagnose() == "");
    }

    [Fact]
    public async Task Corrupt_digests_leave_the_segment_readable()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        foreach (var path in ListObjects(".rsm-manifest"))
        {
            var bytes = File.ReadAllBytes(path);
            var start = bytes.AsSpan().IndexOf("\"batchDigests\":\""u8) + "\"batchDigests\":\"".Length;
            File.WriteAllBytes(path, [.. bytes[..start], 0xB1, .. bytes[start..]]);
        }

        await Node.Start();
        Assert.Equal("abcdefg", Partition.Read());
    }

    [Fact]
    public async Task Failed_read_leaves_the_report_although_its_consumer_has_gone()
    {
        await StartWithHistoryAsync();
        Store.Fail("Read", ".log");
        Partition.AssertUnreadable(0);
        AwaitFailure("reading t-0");

        Store.Heal();
        Assert.Equal("", Polling.Retry(Diagnose, found => found != ""));
    }

    [Theory]
    [InlineData("/0/"), InlineData("/1/")]
    public async Task Undeletable_object_does_not_keep_those_of_other_partitions(string folder)
    {
        await StartWithHistoryAsync(partitions: 2);
        Store.Fail("Delete", folder);
        await Admin.Topics.DeleteAsync("t");

        Polling.Until(() => ListObjects().Length == 9);
        Assert.All(ListObjects(), path => Assert.Contains(folder, path));
    }

    [Fact]
    public async Task Unmounted_directory_is_not_written_to()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        Directory.Move(Root, $"{Root}-away");
        Directory.CreateDirectory(Root);
        await Node.Start();
        Partition.Write("hi");
        Partition.DeleteBefore(2);
        Partition.AssertUnreadable(2);
        AwaitFailure("Check the mount");
        Assert.Empty(Directory.GetFileSystemEntries(Root));
        Assert.Equal(6, Partition.LocalStart);
        Directory.Delete(Root);
        Directory.Move($"{Root}-away", Root);
        Polling.Until(() => Partition.LocalStart == 8 && ListObjects().Length == 9);
        Assert.Equal("cdefghi", Partition.Read());
    }

    [Fact]
    public async Task Disk_errors_of_the_store_leave_the_log_directory_online()
    {
        var disk = new FaultyDisk(new FileDisk());
        Node.Disk = disk;
        await StartWithHistoryAsync();
        disk.BeforeRead = path =>
        {
            if (path.StartsWith(Root, StringComparison.Ordinal))
            {
                throw new IOException("Input/output error");
            }
        };
        Partition.AssertUnreadable(0);
        Partition.Write("hi");
        AwaitFailure("uploading t-0");
        disk.BeforeRead = null;
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal("abcdefghi", Partition.Read());
    }

    [Fact]
    public async Task Shutdown_waits_for_a_slow_call()
    {
        await StartAsync();
        Store.Stall("Put", ".rsm-manifest");
        Partition.Write("abc");
        Polling.Until(() => Store.Stalled == 1);
        var healer = new Thread(() =>
        {
            Thread.Sleep(1000);
            Store.Heal();
        });
        healer.Start();
        await Node.Stop();
        Assert.Equal(0, Store.Stalled);
    }

    [Fact]
    public async Task Hung_upload_does_not_prevent_a_shutdown_and_is_replaced_afterwards()
    {
        await StartAsync();
        Store.Stall("Put", ".rsm-manifest");
        Partition.Write("abc");
        Polling.Until(() => Store.Stalled == 1);
        Assert.Equal(0, Partition.UploadedEnd);
        var unfinished = ListObjects();
        Node.WrapStore = store => store;
        await RestartAsync();
        Polling.Until(() => Partition.LocalStart == 2 && !unfinished.Any(File.Exists));
        Assert.Equal("abc", Partition.Read());

        // The old call must not write while the test deletes the store.
        Directory.Move(Root, $"{Root}-away");
    }

    [Fact]
    public async Task Comparison_gets_a_further_second_for_each_megabyte()
    {
        var time = new SkippingTime();
        Node.Time = time;
        await StartAsync("", "broker.session.timeout.ms=600000");
        await SetAsync("internal.segment.bytes=40500000");
        Partition.Write(new string('a', 41), bytes: 1_000_000);
        Polling.Until(() => Partition.UploadedEnd == 40);
        await RestartAsync();
        Store.Stall("Read", ".log");
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Store.Stalled == 1);
        AwaitRounds();

        time.Skip(seconds: 61);
        AwaitRounds();
        Assert.DoesNotContain("has not returned", Diagnose());
        time.Skip(seconds: 41);
        AwaitFailure("has not returned");
    }

    [Fact]
    public async Task Call_that_hangs_for_a_minute_is_reported_until_it_returns()
    {
        var time = new SkippingTime();
        Node.Time = time;
        await StartAsync(broker: "broker.session.timeout.ms=600000");
        Store.Stall("Put", ".log");
        Partition.Write("abc");
        Polling.Until(() => Store.Stalled == 1);
        AwaitRounds();
        Assert.DoesNotContain("has not returned", Diagnose());

        time.Skip(seconds: 61);
        AwaitRounds();
        Assert.Contains("has not returned for more than a minute", Diagnose());
        Store.Heal();
        Polling.Until(() => Diagnose() == "");
    }

    [Fact]
    public async Task Failed_uploads_do_not_count_toward_retention_and_are_removed()
    {
        await StartWithHistoryAsync();
        await SetAsync("retention.bytes=4500");
        Store.Fail("Put", ".rsm-manifest");
        Partition.Write("hi");
        AwaitFailure("uploading t-0");
        Assert.Equal((0, 6), (Partition.Start, Partition.LocalStart));
        Store.Heal();
        Polling.Until(() => Partition.LocalStart == 8 && ListObjects().Length == 12);
    }

    [Fact]
    public async Task Total_retention_applies_while_the_store_hangs()
    {
        await StartWithHistoryAsync();
        Store.Stall();
        Partition.Write("hijk");
        await SetAsync("retention.bytes=1000");
        Polling.Until(() => Partition.Start == 8);
        Store.Heal();
        Polling.Until(() => Partition.LocalStart == 10 && ListObjects().Length == 3);
        Assert.Equal("ijk", Partition.Read());
    }

    [Theory]
    [InlineData(".log", null), InlineData(".log", 7), InlineData(".log", 200), InlineData(".rsm-manifest", 0)]
    public async Task Missing_or_corrupt_object_is_named_and_never_skipped(string suffix, int? position)
    {
        await StartWithHistoryAsync();
        var path = ListObjects(suffix)[1];
        var original = File.ReadAllBytes(path);
        File.Delete(path);
        if (position is not null)
        {
            File.WriteAllBytes(path, [.. original.Select((value, i) => i == position ? (byte)(value ^ 1) : value)]);
        }

        Partition.AssertUnreadable(2);
        AwaitFailure(Path.GetFileName(path));
        File.WriteAllBytes(path, original);
        Assert.Equal("abcdefg", Partition.Read());
    }

    [Fact]
    public async Task Each_audit_checks_a_missing_object_once()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        var path = ListObjects(".log")[0];
        File.Delete(path);
        var store = new FaultyStore();
        Node.WrapStore = store.Wrap;
        await Node.Start();

        AwaitFailure("auditing the objects of t-0");
        Assert.InRange(store.Count("FindLength", Path.GetFileName(path)), 1, store.Count("List", "/0/"));
    }

    [Fact]
    public async Task Truncated_copy_is_uploaded_again_before_the_local_segment_is_deleted()
    {
        await StartAsync("");
        Partition.Write("abcde");
        Polling.Until(() => Partition.UploadedEnd == 4);
        var path = ListObjects(".log")[0];
        File.WriteAllBytes(path, [0]);
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 4 && !File.Exists(path));
        Assert.Equal("abcde", Partition.Read());
    }

    [Fact]
    public async Task Replacement_of_a_lost_copy_is_used_after_a_restart()
    {
        await StartAsync("");
        Partition.Write("abcdefghijklm");
        Polling.Until(() => Partition.UploadedEnd == 12);
        Array.ForEach(ListObjects(".log"), File.Delete);
        Store.Stall("Delete");
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Store.Stalled > 0 && ListObjects(".log").Length == 6);
        Node.WrapStore = store => store;
        await RestartAsync();
        Polling.Until(() => Partition.LocalStart == 12);
        Assert.Equal("abcdefghijklm", Partition.Read());
    }

    [ConfigKey("rsm.config.key.prefix")]
    [Fact]
    public async Task Second_cluster_needs_a_different_prefix()
    {
        await StartWithHistoryAsync();
        var other = CreateNode();
        await other.Start();
        other.CreateTopic("t", 1, TieredPartition.Tiered.Split(' '));
        var partition = new TieredPartition(() => other.Port);
        partition.Write("xyz");
        Polling.Until(() => other.Log.Contains("another cluster uses it"));
        Assert.Equal(9, ListObjects().Length);
        await other.Stop();
        Configure(other, "rsm.config.key.prefix=second/");
        await other.Start();
        Polling.Until(() => partition.UploadedEnd == 2);
        Assert.Equal(3, ListObjects().Count(path => path.Contains("/second/t-")));
    }

    [Fact]
    public async Task Broker_with_another_directory_stops_uploads_until_it_leaves()
    {
        await StartWithHistoryAsync("rlmm.config.remote.log.metadata.topic.replication.factor=1");
        var other = await JoinAsync($"rsm.config.storage.root={Directory.CreateDirectory($"{Root}-other").FullName}");
        AwaitFailure($"have not written to {Root}: 2");
        Partition.Write("hi");
        AwaitFailure("uploading t-0");
        Assert.Equal(6, Partition.UploadedEnd);
        await other.Stop();
        Polling.Until(() => Partition.LocalStart == 8);
    }

    [Fact]
    public async Task Disk_reserve_rejects_producers_until_the_store_takes_the_backlog()
    {
        var disk = new FaultyDisk(new FileDisk());
        Node.Disk = disk;
        await StartWithHistoryAsync("barnabas.disk.reserve.bytes=1000000000");
        Store.Fail();
        Partition.Write("hijk");
        await Node.Stop();
        disk.Free = _ => ListLocal(Node).Length > 1 ? 900_000_000 : 1L << 40;
        await Node.Start();
        var batch = TextRecord.Encode([new("x", "x")], TieredPartition.NowMs, new BatchOptions());
        Assert.Equal(0, Partition.Start);
        Polling.Until(() => Partition.TryProduce(batch).ErrorCode != ErrorCode.None);
        Store.Heal();
        Polling.Until(() => Partition.TryProduce(batch).ErrorCode == ErrorCode.None);
    }
}
