using System.Buffers.Binary;
using System.Text;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Tiering.Restoring;

/// <summary>Tests how a replica verifies the copies that it has not uploaded as the current leader.</summary>
[Trait("Category", "Slow")]
public sealed class InheritedCopyTests : RestoredNodes
{
    [Theory]
    [InlineData(".log"), InlineData(".rsm-manifest")]
    public async Task Leader_replaces_a_corrupt_copy_from_an_earlier_leader(string suffix)
    {
        await StartAsync("");
        Partition.Write("abc");
        Polling.Until(() => Partition.UploadedEnd == 2);
        var path = ListObjects(suffix).Single();
        File.WriteAllText(
            path,
            File.ReadAllText(path, Encoding.Latin1).Replace("bbbbbbbb", "bbbbbbbx").Replace("uploadedMs\":", "uploadedMs\":1"),
            Encoding.Latin1
        );
        await RestartAsync();
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 2 && !File.Exists(path));
        await LoseDisksAsync();

        await RestoreAsync();
        Assert.Equal("ab", Partition.Read());
    }

    [Theory]
    [InlineData(RecordBatchHeader.CrcAt), InlineData(RecordBatchHeader.CrcAt, 100)]
    public async Task Corrupt_local_batch_stops_neither_the_leader_nor_a_follower(params int[] positions)
    {
        var follower = await StartWithFollowerAsync();
        foreach (var node in new[] { follower, Node })
        {
            await node.Stop();
            var path = node.At($"data/t-0/{0:D20}.log");
            var bytes = File.ReadAllBytes(path);
            Array.ForEach(positions, position => bytes[(bytes.Length / 2) + position] ^= 1);
            File.WriteAllBytes(path, bytes);
        }

        await Node.Start();
        Partition.Write("defg");
        Polling.Until(() => Partition.UploadedEnd == 6);
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 6);
        await follower.Start();
        AwaitIsr(1, 2);
        Assert.Equal("abcdefg", Partition.Read());
    }

    [Fact]
    public async Task Zeroed_local_page_stops_neither_uploads_nor_local_retention()
    {
        await StartAsync("");
        await SetAsync("internal.segment.bytes=32000");
        Partition.Write("abcdefg", bytes: 5000);
        Polling.Until(() => Partition.UploadedEnd == 6);
        await Node.Stop();
        var path = Node.At($"data/t-0/{0:D20}.log");
        var bytes = File.ReadAllBytes(path);
        Array.Clear(bytes, 8192, 4096);
        File.WriteAllBytes(path, bytes);
        await Node.Start();

        Partition.Write("hijklm", bytes: 5000);
        Polling.Until(() => Partition.UploadedEnd == 12);
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 12);
        Assert.Equal("abcdefghijklm", Partition.Read());
    }

    [Theory]
    [InlineData(400, false), InlineData(400, true), InlineData(600_000, true), InlineData(600_000, false)]
    public async Task Equal_or_compacted_last_batch_does_not_hide_a_conflict(int bytes, bool isCompacted)
    {
        await StartAsync("");
        await SetAsync($"internal.segment.bytes={bytes * 256 / 100}");
        Partition.Write("abc", bytes: bytes);
        Polling.Until(() => Partition.UploadedEnd == 2);
        await Node.Stop();
        ChangeBatch(Node, 0);
        if (isCompacted)
        {
            ChangeBatch(Node, 1, isCompacted: true);
        }

        await Node.Start();
        await SetAsync("local.retention.bytes=0");
        AwaitFailure("offset 0 differs from this replica's");
        Assert.Equal(0, Partition.LocalStart);
    }

    [Fact]
    public async Task Equal_start_of_a_conflicting_copy_stays_local()
    {
        var follower = await StartWithSplitFollowerAsync(segments: 4);
        ChangeBatch(follower, 5);
        await SetAsync("local.retention.bytes=2000");
        await follower.Start();
        AwaitFailure("offset 5 differs from this replica's");
        Assert.Equal(0, ListLocal(follower)[0]);
    }

    [Fact]
    public async Task Local_retention_does_not_use_a_copy_that_ends_after_the_log()
    {
        var follower = await StartWithSplitFollowerAsync(segments: 2);
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 6);
        var store = new FaultyStore();
        follower.WrapStore = store.Wrap;
        store.Stall("FindLength", ".rsm-manifest");
        await follower.Start();
        Polling.Until(() => store.Stalled > 0);
        AwaitRounds();
        var comparisons = store.Stalled;
        store.Heal();

        // Only the start from the tier has looked at the copy.
        Assert.Equal(1, comparisons);
    }

    [Fact]
    public async Task Lost_copy_also_has_the_later_ones_replaced_before_they_expire()
    {
        await StartAsync("");
        Partition.Write("abcdefg");
        Polling.Until(() => Partition.UploadedEnd == 6);
        Array.ForEach(ListObjects(".log"), File.Delete);
        await SetAsync("local.retention.bytes=2000");

        Polling.Until(() => Partition.LocalStart == 2 && ListObjects(".log").Length == 3);
        Assert.Equal("abcdefg", Partition.Read());
    }

    [Fact]
    public async Task Backlog_is_deleted_in_consecutive_rounds_up_to_a_conflict()
    {
        await StartWithBacklogAsync();
        Configure(Node, $"remote.log.manager.task.interval.ms={HourMs}");
        await Node.Start();
        await SetAsync("local.retention.bytes=0");

        AwaitFailure("offset 18 differs from this replica's");
        Assert.Equal(18, Partition.LocalStart);
    }

    [Fact]
    public async Task Lost_copy_is_not_replaced_before_a_conflict_in_a_later_round()
    {
        await StartWithBacklogAsync();
        File.Delete(ListObjects(".log")[0]);
        await Node.Start();
        await SetAsync("local.retention.bytes=0");

        AwaitFailure("offset 18 differs from this replica's");
        Assert.Equal((0, 9), (Partition.LocalStart, ListObjects(".log").Length));
    }

    [Fact]
    public async Task Digests_in_the_manifest_replace_most_downloads()
    {
        Node.RemoteChunkBytes = 1000;
        await StartAsync("");
        await SetAsync("internal.segment.bytes=101000");
        Partition.Write(new string('a', 50), bytes: 2000);
        Polling.Until(() => Partition.UploadedEnd == 48);
        await RestartAsync();
        await SetAsync("local.retention.bytes=0");

        Polling.Until(() => Partition.LocalStart == 48);
        Assert.InRange(Store.Count("Read", ".log"), 1, 4);
    }

    [Fact]
    public async Task Leader_looks_for_conflicts_before_a_copy_that_it_cannot_compare()
    {
        await StartAsync("");
        Partition.Write("abcde");
        Polling.Until(() => Partition.UploadedEnd == 4);
        await Node.Stop();
        Array.ForEach([1, 2, 3], offset => ChangeBatch(Node, offset, isCompacted: offset > 1));
        await Node.Start();
        Partition.Write("fg");

        AwaitFailure("offset 1 differs from this replica's");
        Assert.Equal(4, Partition.UploadedEnd);
    }

    [Fact]
    public async Task Follower_keeps_records_that_differ_from_their_copy_until_it_is_reassigned()
    {
        var follower = await StartWithFollowerAsync();
        await follower.Stop();
        ChangeBatch(follower, 1);
        await SetAsync("local.retention.bytes=0");
        Partition.Write("defg");
        Polling.Until(() => Partition.LocalStart == 6);

        await follower.Start();
        AwaitFailure("replicating t-0");
        Assert.Matches("replicating t-0.*offset 1 differs from this replica's", Diagnose());
        Assert.Equal([0, 2], ListLocal(follower));

        await ReassignAsync(1);
        Polling.Until(() => !Directory.Exists(follower.At("data/t-0")));
        await ReassignAsync(2);
        Assert.Equal("abcdefg", new TieredPartition(() => follower.Port).Read());
        Polling.Until(() => Diagnose() == "");
    }

    [Fact]
    public async Task Follower_accepts_a_readable_manifest_with_a_wrong_checksum()
    {
        var follower = await StartWithFollowerAsync();
        await follower.Stop();
        await SetAsync("local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 2);
        var path = ListObjects(".rsm-manifest").Single();
        File.WriteAllText(path, File.ReadAllText(path).Replace("uploadedMs\":", "uploadedMs\":1"));

        await follower.Start();
        Polling.Until(() => ListLocal(follower) is [2]);
    }

    [Fact]
    public async Task Uploads_wait_with_a_hint_until_the_copy_is_readable()
    {
        await StartAsync("");
        Partition.Write("abc");
        Polling.Until(() => Partition.UploadedEnd == 2);
        Store.Fail(text: $"{0:D20}");
        await RestartAsync();
        Partition.Write("de");

        AwaitFailure("must compare that copy");
        Assert.Equal(2, Partition.UploadedEnd);
        Store.Heal();
        Polling.Until(() => Partition.UploadedEnd == 4);
    }

    // Changes the value in a local segment of two batches. A delete horizon shows that compaction has rewritten a batch.
    private static void ChangeBatch(TestNode node, int offset, bool isCompacted = false)
    {
        const byte DeleteHorizonFlag = 0x40;
        var path = node.At($"data/t-0/{offset / 2 * 2:D20}.log");
        var bytes = File.ReadAllBytes(path);
        var batch = bytes.AsSpan(offset % 2 * bytes.Length / 2, bytes.Length / 2);
        batch[^2] = (byte)'x';
        batch[RecordBatchHeader.AttributesAt + 1] = isCompacted ? DeleteHorizonFlag : default;
        BinaryPrimitives.WriteUInt32BigEndian(batch[RecordBatchHeader.CrcAt..], BatchStamp.ComputeCrc(batch));
        File.WriteAllBytes(path, bytes);
    }

    // Leaves the node stopped, with ten uploaded segments that each fill a round. The last one differs from its copy.
    private async Task StartWithBacklogAsync()
    {
        Node.RemoteChunkBytes = 64;
        await StartAsync("");
        await SetAsync("internal.segment.bytes=100000");
        Partition.Write(new string('a', 21), bytes: 40_000);
        Polling.Until(() => Partition.UploadedEnd == 20);
        await Node.Stop();
        ChangeBatch(Node, 18);
    }

    // Returns a stopped follower with segments of two batches, while the only copy has six.
    private async Task<TestNode> StartWithSplitFollowerAsync(int segments)
    {
        await StartAsync("", OneMetadataReplica);
        await SetAsync("internal.segment.bytes=3000");
        Partition.Write("abcdefg");
        Polling.Until(() => Partition.UploadedEnd == 6);
        var follower = await JoinAsync();
        await ReassignAsync(1, 2);
        await follower.Stop();

        var folder = follower.At("data/t-0");
        var bytes = Directory.GetFiles(folder, "*.log").Order().SelectMany(File.ReadAllBytes).ToArray();
        Array.ForEach([.. Directory.GetFiles(folder, "0*"), .. Directory.GetFiles(folder, "sealed.*")], File.Delete);
        foreach (var (index, segment) in bytes.Chunk(bytes.Length / 7 * 2).Take(segments).Index())
        {
            File.WriteAllBytes($"{folder}/{index * 2:D20}.log", segment);
        }

        return follower;
    }

    private async Task<TestNode> StartWithFollowerAsync()
    {
        await StartAsync("", OneMetadataReplica);
        Partition.Write("abc");
        Polling.Until(() => Partition.UploadedEnd == 2);
        var follower = await JoinAsync();
        await ReassignAsync(1, 2);
        return follower;
    }
}
