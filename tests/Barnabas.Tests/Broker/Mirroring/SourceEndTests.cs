using Barnabas.Cluster.Mirroring;
using Barnabas.Operations.Mirroring;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests when a mirror takes a high watermark for the end of its source.</summary>
public sealed class SourceEndTests
{
    [Fact]
    public void Stale_high_watermark_does_not_lower_the_known_end()
    {
        var progress = new MirrorProgress();
        progress.OnLeaderConfirmed(3);
        progress.OnResponse(sourceEnd: 100, isComplete: true, logEnd: 50, nowUs: 1);
        progress.OnResponse(sourceEnd: 60, isComplete: false, logEnd: 60, nowUs: 2);
        Assert.Equal((100, 1, -1), (progress.SourceEndOffset, progress.CurrentUs, progress.CaughtUpUs));

        // After an unclean election, the source really has fewer records.
        progress.OnResponse(sourceEnd: 60, isComplete: true, logEnd: 60, nowUs: 3);
        Assert.Equal((60, 3, 3), (progress.SourceEndOffset, progress.CurrentUs, progress.CaughtUpUs));
    }

    [Fact]
    public void Log_that_reaches_a_stale_high_watermark_is_not_caught_up()
    {
        var progress = new MirrorProgress();
        progress.OnResponse(sourceEnd: 60, isComplete: true, logEnd: 60, nowUs: 1);
        progress.OnResponse(sourceEnd: 60, isComplete: false, logEnd: 60, nowUs: 2);
        Assert.Equal(1, progress.CaughtUpUs);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Planned_promotion_waits_for_a_leader_that_has_never_had_a_confirmation()
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync();
        await east.CreateTopicAsync();
        await west.MirrorAsync(east);
        var promotion = new MirrorPromotion(new MirrorAdmin(west.Admin), MirrorSite.Mirror, _ => true) { IdleTime = TimeSpan.Zero };
        var status = await west.AwaitStatusAsync(each => each.Topics is [_] && FindObstacle(each) is null);
        status.Topics[0].Partitions[0].SourceAgeMs = -1;
        Assert.Equal("the source must confirm its state", FindObstacle(status));

        string? FindObstacle(MirrorStatus each) => promotion.FindObstacle(each, TimeSpan.Zero, elapsedMs: 60_000);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Source_that_is_a_mirror_confirms_the_ends_of_empty_logs()
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync();
        await using var north = await StartAsync();
        await east.CreateTopicAsync(partitions: 20);
        east.Write("a=0", "b=1");
        await east.DeleteRecordsAsync(2);
        await west.MirrorAsync(east);
        await north.MirrorAsync(west);
        await north.AwaitTopicAsync(topic => topic is { Partitions.Count: 20, Problem: null, SourceAgeMs: >= 0, BehindMs: 0 });
    }
}
