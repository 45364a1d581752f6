using Barnabas.Broker.Config;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Partitions;

namespace Barnabas.Tests.Broker.Replication;

/// <summary>Checks how lagging partitions are scheduled to catch up.</summary>
public sealed class CatchUpSchedulerTests : IDisposable
{
    private const long Ms = 1000;
    private readonly ReplicaFixture _fixture = new(isr: [1, 2]);
    private readonly List<FollowedPartition> _resumed = [];
    private CatchUpScheduler _catchUp;

    public CatchUpSchedulerTests() => _catchUp = new CatchUpScheduler(new ReplicationConfig(BrokerConfig.FromSettings()), _resumed.Add);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Limited_partitions_catch_up_and_waiting_ones_resume_in_order()
    {
        var all = Enumerable.Range(0, 7).Select(_ => Follow()).ToList();
        Assert.Equal([0, 0, 0, 0, -1, -1, -1], all.Select(followed => OnFetch(followed, 0, 100, leaderEndOffset: 10_000)));
        Assert.Equal(0, OnFetch(all[1], 100, 200, leaderEndOffset: 10_000));
        Assert.Empty(_resumed);

        // One partition catches up, one active partition is removed, and one waiting partition is removed.
        _catchUp.Release(all[5]);
        OnFetch(all[1], 200, 10_000, leaderEndOffset: 10_000);
        _catchUp.Release(all[0]);
        Assert.Equal([all[4], all[6]], _resumed);
        Assert.Equal(0, OnFetch(all[4], 100, 200, leaderEndOffset: 10_000));
    }

    [Fact]
    public void Nearly_caught_up_partition_never_waits()
    {
        var all = Enumerable.Range(0, 7).Select(_ => Follow()).ToList();
        Assert.All(all, followed => Assert.Equal(0, OnFetch(followed, 0, 100, leaderEndOffset: 150)));
    }

    [Theory]
    [InlineData(0, 0)] // There are no writes.
    [InlineData(10, 20)]
    [InlineData(60, 0)] // With a backoff, the follower would catch up too slowly.
    public void Catch_up_backs_off_during_writes(long writtenBetween, long backoffMs)
    {
        var followed = Follow();
        Assert.Equal(0, OnFetch(followed, 0, 100, leaderEndOffset: 10_000));
        Assert.Equal(backoffMs, OnFetch(followed, 100, 200, leaderEndOffset: 10_000 + writtenBetween));
    }

    [Fact]
    [ConfigKey("barnabas.replica.catchup.max.partitions")]
    public void Configured_number_of_partitions_catches_up_concurrently()
    {
        Configure("barnabas.replica.catchup.max.partitions", "2");
        Assert.Equal([0, 0, -1, -1], Enumerable.Range(0, 4).Select(_ => OnFetch(Follow(), 0, 100, leaderEndOffset: 10_000)).ToList());
    }

    [Theory]
    [ConfigKey("barnabas.replica.catchup.backoff.ratio")]
    [ConfigKey("barnabas.replica.catchup.backoff.max.ms")]
    [InlineData("barnabas.replica.catchup.backoff.ratio", "0", 0)]
    [InlineData("barnabas.replica.catchup.backoff.ratio", "5", 50)]
    [InlineData("barnabas.replica.catchup.backoff.ratio", "100", 200)]
    [InlineData("barnabas.replica.catchup.backoff.max.ms", "7", 7)]
    public void Backoff_during_writes_follows_the_configuration(string key, string value, long backoffMs)
    {
        Configure(key, value);
        var followed = Follow();
        OnFetch(followed, 0, 100, leaderEndOffset: 10_000);
        Assert.Equal(backoffMs, OnFetch(followed, 100, 200, leaderEndOffset: 10_010));
    }

    private void Configure(string key, string value) =>
        _catchUp = new CatchUpScheduler(new ReplicationConfig(BrokerConfig.FromSettings([KeyValuePair.Create(key, value)])), _resumed.Add);

    private FollowedPartition Follow() => new(_fixture.Replica, 0, _ => { });

    private long OnFetch(FollowedPartition followed, long endBefore, long end, long leaderEndOffset) =>
        _catchUp.OnFetchResponse(followed, endBefore, end, leaderEndOffset, nowUs: 0, fetchDurationUs: 10 * Ms);
}
