using Barnabas.Tests.Cluster.Reading;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>Share partitions whose log starts before its first local segment.</summary>
public sealed class ShareLocalStartTests
{
    [Theory, InlineData(0, "latest"), InlineData(-1, "earliest"), InlineData(-1, "by_duration:PT1H")]
    public void Remote_offsets_are_delivered_once_they_can_be_read(long startOffset, string reset)
    {
        using var share = new ShareFixture(records: 0, startOffset);
        share.Configure("share.auto.offset.reset", reset);
        TieredViews.Fill(share.Logs, share.Topic);
        TieredViews.HideFirstSegment(share.Topic);
        var fetch = share.Fetch("a");
        share.Host.Advance(1000);
        share.Host.Advance(1000);
        Assert.Null(fetch.Result);
        Assert.Empty(share.Logs.Errors);

        share.Append(1);
        share.Host.Advance(1000);
        Assert.Equal("0-6#1", fetch.Result);
    }

    [Fact]
    public void Gap_before_the_first_segment_is_skipped()
    {
        using var share = new ShareFixture(records: 0);
        TieredViews.Fill(share.Logs, share.Topic);
        TieredViews.HideFirstSegment(share.Topic, isTiered: false);
        Assert.Equal("4-5#1", share.Fetch("a").Result);
    }
}
