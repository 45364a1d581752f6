using System.Buffers.Binary;
using System.Text;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests that a mirror distinguishes a gap in the source from a base offset that corruption has raised.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorGapTests : MirrorSites
{
    /// <summary>Limits a response to 2,000 bytes.</summary>
    private const string SmallResponses = "max.bytes.per.second=16000";

    // The first segment has the offsets 0 to 2, and the log ends at 6.
    [Theory, InlineData(3), InlineData(5), InlineData(1L << 40)]
    public async Task Raised_base_offset_at_the_end_of_a_segment_is_not_mirrored(long raised)
    {
        await East.CreateTopicAsync("segment.ms=2500");
        East.Write("a=0");
        await West.MirrorAsync(East);
        await West.PauseAsync();
        East.Write("b=1", "c=2", "d=3", "e=4", "f=5");
        await AssertStopsUntilRepairedAsync(East, 2, raised, West.ResumeAsync);
    }

    // The batch hides one larger batch, a part of a batch, or the rest of the log.
    [Theory, InlineData(2), InlineData(3), InlineData(5)]
    public async Task Raised_batch_that_fills_a_response_is_not_mirrored(long raised)
    {
        await East.CreateTopicAsync("index.interval.bytes=100000");
        East.Write("a=0", Pad("b", 1000), Pad("c", 2500));
        East.Produce(East.CreateBatch(new BatchOptions(), "d=3", "e=4"));
        East.Write("f=5");
        await AssertStopsUntilRepairedAsync(East, 1, raised, () => CreateMirrorAsync(East, SmallResponses));
    }

    // The offset index has an entry after a batch of 5,000 bytes.
    [Theory, InlineData(2000, 2), InlineData(5000, 3)]
    public async Task Raised_batch_that_exceeds_the_response_limit_of_the_source_is_not_mirrored(int bytes, long raised)
    {
        await using var source = await StartAsync("fetch.max.bytes=1024");
        await source.CreateTopicAsync();
        source.Write("a=0", Pad("b", bytes));
        source.Produce(source.CreateBatch(new BatchOptions(), "c=2", "d=3"));
        source.Write("e=4");
        await AssertStopsUntilRepairedAsync(source, 1, raised, () => CreateMirrorAsync(source));
    }

    [Fact]
    public async Task Batch_that_is_raised_to_the_log_start_of_a_new_copy_is_not_mirrored()
    {
        await East.CreateTopicAsync();
        East.Produce(East.CreateBatch(new BatchOptions(), "a=0", Pad("b", 2100)));
        East.Write("c=2", "d=3");
        await AssertStopsUntilRepairedAsync(East, 0, 1, async () =>
        {
            await East.DeleteRecordsAsync(1);
            await CreateMirrorAsync(East, SmallResponses);
        });
    }

    [Fact]
    public async Task Last_mirrored_batch_that_is_raised_does_not_count_as_compacted()
    {
        await East.CreateTopicAsync("cleanup.policy=compact");
        East.Write("a=0", Pad("b", 2100));
        await West.MirrorAsync(East, SmallResponses);
        await West.PauseAsync();
        East.Write("c=2", "d=3");
        await AssertStopsUntilRepairedAsync(East, 1, 2, West.ResumeAsync, end: 2);
    }

    [Theory, InlineData("compact", 0), InlineData("delete", 0), InlineData("delete", 3)]
    public async Task Gaps_before_batches_that_fill_a_response_are_mirrored(string policy, long start)
    {
        await East.CreateTopicAsync("cleanup.policy=compact segment.ms=5500 min.cleanable.dirty.ratio=0");
        East.Write("a=0", Pad("a", 2100), "b=2", Pad("b", 2100), "c=4", Pad("c", 2100), "d=6");
        Polling.Until(() => East.CountRecords() == 4);
        await East.SetTopicAsync($"cleanup.policy={policy}");
        if (start > 0)
        {
            await East.DeleteRecordsAsync(start);
        }

        await West.MirrorAsync(East, SmallResponses);
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    [Fact]
    public async Task Gap_in_a_topic_that_is_not_compacted_is_reported()
    {
        using var log = new MemoryStream();
        await using var target = await StartAsync(log: log);
        await East.CreateTopicAsync("cleanup.policy=compact segment.ms=2500 min.cleanable.dirty.ratio=0");
        East.Write("a=0", "b=1", "b=2", "c=3");
        Polling.Until(() => East.CountRecords() == 3);
        await East.SetTopicAsync("cleanup.policy=delete");
        await target.MirrorAsync(East);
        Polling.Until(() => Encoding.UTF8.GetString(log.GetBuffer()).Contains("the offsets 1 to 1 of t-0", StringComparison.Ordinal));
    }

    private static string Pad(string key, int bytes) => $"{key}={new string('v', bytes)}";

    private Task CreateMirrorAsync(MirrorSite source, string settings = "") =>
        West.SetMirrorAsync($"bootstrap.servers={source.Nodes.BootstrapServers} topics={Topic} sync.interval.ms=50 {settings}");

    // Each batch before the offset must have one record, and be in the first segment.
    private async Task AssertStopsUntilRepairedAsync(MirrorSite source, int offset, long raised, Func<Task> startAsync, long? end = null)
    {
        // Without the cached positions of its latest batches, the source finds an offset by reading their headers.
        await source.KillAsync();
        await source.RestartAsync();
        var path = Directory
            .GetFiles(source.Nodes.DataDirectory, $"{0:D20}.log", SearchOption.AllDirectories)
            .Single(file => Path.GetFileName(Path.GetDirectoryName(file)) == $"{Topic}-0");
        var position = source.ReadBatches().Take(offset).Sum(batch => Convert.FromHexString(batch).Length);
        end ??= offset;
        SetBaseOffset(raised);
        await startAsync();
        var topic = await West.AwaitTopicAsync(found =>
            found.Problem?.Contains("corrupt", StringComparison.Ordinal) == true
            || found.Partitions.Any(partition => partition.LogEndOffset > end)
        );
        Assert.Equal(end, topic.Partitions[0].LogEndOffset);

        // The intact responses of a retry must not clear the error.
        for (var round = 0; round < 5; round++)
        {
            Assert.NotNull((await West.AwaitSynchronizationAsync()).Topics[0].Problem);
        }

        SetBaseOffset(offset);
        await West.AwaitCaughtUpAsync(source);
        await West.AwaitTopicAsync(found => found.Problem is null);
        Assert.Equal(source.ReadBatches(), West.ReadBatches());

        void SetBaseOffset(long value)
        {
            using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            var bytes = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(bytes, value);
            RandomAccess.Write(file, bytes, position);
        }
    }
}
