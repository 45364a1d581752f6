using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Shared;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests that a mirror stops, names the reason and keeps its records when the source cannot be followed.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorFailureTests : MirrorSites
{
    [Fact]
    public async Task Unreachable_source_is_retried_while_reads_continue()
    {
        await StartMirrorAsync();
        await East.KillAsync();
        await West.AwaitStatusAsync(status =>
            status.Error?.Contains("refused the connection", StringComparison.Ordinal) == true
            && status.Topics is [{ State: MirrorState.Mirroring, Problem: not null }]
        );
        Assert.Equal(3, West.CountRecords());

        await East.RestartAsync();
        East.Write("d=3");
        await West.AwaitCaughtUpAsync(East);
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    [Fact]
    [ConfigKey("barnabas.mirror.source"), ConfigKey("barnabas.mirror.reason")]
    public async Task Deleted_or_recreated_source_topic_fails_and_neither_records_nor_offsets_are_mixed()
    {
        await StartMirrorAsync();
        var before = West.ReadBatches();
        await East.Admin.Topics.DeleteAsync(Topic);
        Assert.Equal("the source topic was deleted", await West.AwaitFailureAsync());

        await East.CreateTopicAsync();
        East.Write("v=0", "w=1", "x=2", "y=3");
        await East.CommitAsync("g", new GroupOffset(2));
        await West.ResumeAsync();
        await West.AwaitTopicAsync(topic => topic.Settings.Reason == "the source topic was deleted and recreated");
        Assert.Equal([3], (await West.PromoteAsync()).Ends);
        Assert.Equal(before, West.ReadBatches());
        Assert.Null(await West.GetOffsetAsync("g"));
    }

    [Theory, InlineData(3), InlineData(0)]
    public async Task Records_that_the_source_deleted_before_they_were_mirrored_fail_the_topic(int mirrored)
    {
        await East.CreateTopicAsync();
        East.Write([.. Enumerable.Repeat("k=v", mirrored)]);
        await West.MirrorAsync(East);
        await West.PauseAsync();
        East.Write("d=3", "e=4", "f=5");
        await East.DeleteRecordsAsync(mirrored + 2);
        await West.KillAsync();
        await West.RestartAsync();
        await West.ResumeAsync();

        Assert.Equal(
            $"the source has deleted the offsets {mirrored} to {mirrored + 1} of partition 0 before they were mirrored",
            await West.AwaitFailureAsync()
        );
        Assert.Equal((0, mirrored), (West.GetStart(), West.CountRecords()));
    }

    [Fact]
    public async Task Source_that_has_deleted_only_mirrored_records_is_followed()
    {
        await StartMirrorAsync();
        await West.PauseAsync();
        East.Write("d=3");
        await East.DeleteRecordsAsync(3);
        await West.ResumeAsync();
        await West.AwaitCaughtUpAsync(East);
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    [Theory]
    [InlineData(0, "partition 0 differs from the source, whose log ends before offset 5")]
    [InlineData(3, "partition 0 differs from the source at offset 4")]
    public async Task Source_that_has_lost_mirrored_records_fails_the_topic_without_a_truncation(int rewritten, string reason)
    {
        await StartMirrorAsync();
        var length = East.Fetch(0).Records!.Length;
        East.Write("d=3", "e=4");
        await West.AwaitCaughtUpAsync(East);
        await West.PauseAsync();
        var before = West.ReadBatches();

        await East.KillAsync();
        var partition = Directory.GetDirectories(East.Nodes.DataDirectory, "t-0", SearchOption.AllDirectories).Single();
        using (var segment = File.OpenWrite(Directory.GetFiles(partition, "*.log").Single()))
        {
            segment.SetLength(length);
        }

        await East.RestartAsync();
        East.Write([.. Enumerable.Repeat("x=y", rewritten)]);
        await East.CommitAsync("g", new GroupOffset(3 + rewritten));
        await West.ResumeAsync();

        Assert.Equal(reason, await West.AwaitFailureAsync());
        Assert.Equal(before, West.ReadBatches());
        Assert.Null(await West.GetOffsetAsync("g"));
    }

    [Fact]
    [ConfigKey("barnabas.mirror.caught.up.ms")]
    public async Task Compacted_topic_fails_if_it_may_have_missed_a_tombstone_even_after_a_restart()
    {
        await StartMirrorAsync("cleanup.policy=compact segment.ms=1 min.cleanable.dirty.ratio=0 delete.retention.ms=0");
        await West.PauseAsync();
        East.Write("a", "x=0", "x=1", "x=2");
        Polling.Until(() => East.CountRecords() <= 5);
        await West.KillAsync();
        await West.RestartAsync();
        await West.SetTopicAsync("delete.retention.ms=3600000 barnabas.mirror.caught.up.ms=1");
        await East.SetTopicAsync("delete.retention.ms=3600000");
        await West.ResumeAsync();

        Assert.Contains("was behind for longer than delete.retention.ms", await West.AwaitFailureAsync(), StringComparison.Ordinal);
        Assert.Equal(3, West.CountRecords());
    }
}
