using Barnabas.Base;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks when producers wait for a follower that left the ISR five seconds ago, and has missed two records.</summary>
public sealed class ReturningFollowerTests : IDisposable
{
    private readonly ReplicaFixture _fixture = new(isr: [1, 2]);
    private bool _isFenced;

    public ReturningFollowerTests()
    {
        _fixture.Replica.Shard.IsEligibleForIsr = (_, _) => !_isFenced;
        Fetch(0);
        _fixture.UpdateState(state => state with { PartitionEpoch = 2, Isr = [1] });
        _fixture.Advance(5_000);
        _fixture.Append();
        _fixture.Append();
    }

    [Fact]
    public void Producers_do_not_wait_for_a_restarted_follower()
    {
        Fetch(0, brokerEpoch: 8);
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
    }

    [Fact]
    public void Producers_do_not_wait_for_a_backlog_of_several_fetches()
    {
        Fetch(0);
        Fetch(1);
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
    }

    [Fact]
    public void Follower_that_needs_one_fetch_joins_although_producers_keep_writing()
    {
        Fetch(0);
        Assert.Null(_fixture.Append().Result);
        Fetch(2);
        var isProposed = false;
        _fixture.Turn(() => isProposed = _fixture.Replica.Followers.TryPropose(2));
        Assert.True(isProposed);
    }

    [Fact]
    public void Wait_ends_one_second_after_the_last_fetch()
    {
        Fetch(0);
        _fixture.Advance(900);
        var produced = _fixture.Append();
        Assert.Null(produced.Result);
        _fixture.Advance(100);
        Assert.Equal(ErrorCode.None, produced.Result);
    }

    [Fact]
    public void Follower_that_has_just_fallen_behind_is_awaited_for_two_seconds()
    {
        Fetch(2);
        while (_fixture.Replica.View.LogEndOffset < 7)
        {
            _fixture.Append();
        }

        for (var offset = 3; offset < 6; offset++)
        {
            _fixture.Advance(600);
            Fetch(offset);
        }

        Assert.Equal(5, _fixture.Replica.View.HighWatermark);
        _fixture.Advance(200);
        Assert.Equal(7, _fixture.Replica.View.HighWatermark);
    }

    [Fact]
    public void Wait_ends_when_the_broker_is_fenced()
    {
        Fetch(0);
        var produced = _fixture.Append();
        Assert.Null(produced.Result);
        _isFenced = true;
        _fixture.Advance(100);
        Assert.Equal(ErrorCode.None, produced.Result);
    }

    [Fact]
    public void Fenced_follower_that_keeps_up_is_neither_awaited_nor_proposed_until_it_is_unfenced()
    {
        _isFenced = true;
        Fetch(2);
        _fixture.Turn(() => Assert.Null(_fixture.Replica.ProposeIsr()));
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
        Fetch(3);
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);

        _isFenced = false;
        Fetch(4);
        Assert.Null(_fixture.Append().Result);
        _fixture.Turn(() => Assert.NotNull(_fixture.Replica.ProposeIsr()));
    }

    [Fact]
    public void Follower_that_was_fenced_is_awaited_only_once_it_keeps_up_again()
    {
        CheckIsrWhileFenced();
        Fetch(0);
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
        Fetch(2);
        Assert.Null(_fixture.Append().Result);
    }

    [Fact]
    public void Follower_that_missed_records_while_fenced_between_two_ISR_checks_is_not_awaited()
    {
        _isFenced = true;
        _fixture.Append();
        _isFenced = false;
        Fetch(0);
        Assert.Equal(ErrorCode.None, _fixture.Append().Result);
    }

    [Fact]
    public void Lag_before_the_fencing_does_not_remove_a_follower_that_has_rejoined()
    {
        _fixture.UpdateState(state => state with { PartitionEpoch = 3, Isr = [1, 2] });
        _fixture.Turn(() => Assert.Null(_fixture.Replica.ProposeIsr()));
        _fixture.UpdateState(state => state with { PartitionEpoch = 4, Isr = [1] });
        CheckIsrWhileFenced();
        _fixture.Advance(60_000);
        _fixture.UpdateState(state => state with { PartitionEpoch = 5, Isr = [1, 2] });
        _fixture.Turn(() => Assert.Null(_fixture.Replica.ProposeIsr()));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Silent_follower_at_the_high_watermark_is_proposed_only_after_its_next_fetch(bool isIdle)
    {
        Fetch(2);
        _fixture.UpdateState(state => state with { ReplicaCount = 2, Config = state.Config with { MinInsyncReplicas = 2 } });
        if (!isIdle)
        {
            _fixture.Append(committed: false);
        }

        _fixture.Advance(30_000);
        Assert.Equal(2, _fixture.View.HighWatermark);
        _fixture.Turn(() => Assert.Null(_fixture.Replica.ProposeIsr()));
        Fetch(2);
        _fixture.Turn(() => Assert.NotNull(_fixture.Replica.ProposeIsr()));
    }

    public void Dispose() => _fixture.Dispose();

    private void CheckIsrWhileFenced()
    {
        _isFenced = true;
        _fixture.Turn(() => Assert.Null(_fixture.Replica.ProposeIsr()));
        _isFenced = false;
    }

    private void Fetch(long offset, long brokerEpoch = 7) => _fixture.Fetch(2, offset, offset == 0 ? -1 : 5, brokerEpoch: brokerEpoch);
}
