using Barnabas.Base;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks when a follower counts as caught up, which lets an outdated replica be elected again.</summary>
public sealed class CatchUpTests
{
    [Fact]
    public void Follower_has_caught_up_once_it_reaches_the_high_watermark()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 5, offset: 0, highWatermark: 2);
        Assert.False(fixture.Replica.Following.HasCaughtUp);
        fixture.Replicate(epoch: 5, offset: 1, highWatermark: 2);
        Assert.True(fixture.Replica.Following.HasCaughtUp);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Follower_that_discards_its_log_has_not_caught_up(bool diverges)
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { FlushOnAck = true }, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 3, offset: 0, highWatermark: 9);
        var task = new FollowTask(fixture.Replica, _ => { })
        {
            Requested = FollowerPosition.From(fixture.Replica),
            HighWatermark = 9,
            LogStartOffset = 5,
            ResetsLog = !diverges,
            Diverging = diverges ? new EpochEntry(3, 0) : null,
        };
        fixture.Turn(task.Run);
        Assert.Equal((ErrorCode.None, 5L, false), (task.Error, fixture.View.LogEndOffset, fixture.Replica.Following.HasCaughtUp));
    }
}
