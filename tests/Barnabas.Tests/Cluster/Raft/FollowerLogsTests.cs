using Barnabas.Base;
using Barnabas.Cluster.Raft;

namespace Barnabas.Tests.Cluster.Raft;

public sealed class FollowerLogsTests
{
    private static readonly ReplicaKey Two = new(2, new Uuid(8, 8));
    private readonly FollowerLogs _logs = new();

    [Fact]
    public void Follower_at_the_previous_log_end_was_caught_up_at_its_previous_fetch()
    {
        _logs.OnFetch(Two, 5, 10, 1000);
        Assert.Equal((5L, 1000L, -1L), GetProgress(1000));
        _logs.OnFetch(Two, 10, 20, 2000);
        Assert.Equal((10L, 2000L, 1000L), GetProgress(2000));
        _logs.OnFetch(Two, 15, 30, 3000);
        Assert.Equal((15L, 3000L, 1000L), GetProgress(3000));
        _logs.OnFetch(Two, 30, 30, 4000);
        Assert.Equal((30L, 4000L, 4000L), GetProgress(4000));
    }

    [Fact]
    public void Follower_is_forgotten_five_minutes_after_its_last_fetch()
    {
        _logs.OnFetch(Two, 5, 10, 1000);
        _logs.OnFetch(new ReplicaKey(1, new Uuid(9, 9)), 5, 10, 2000);
        Assert.Equal([1, 2], _logs.List(301_000).Select(log => log.Key.Id));
        Assert.Equal([1], _logs.List(301_001).Select(log => log.Key.Id));
    }

    [Fact]
    public void Number_of_tracked_followers_is_bounded()
    {
        for (var id = 0; id < 2000; id++)
        {
            _logs.OnFetch(new ReplicaKey(id, Uuid.Zero), 5, 10, 1000);
        }

        Assert.Equal(1000, _logs.List(1000).Count);
        _logs.OnFetch(new ReplicaKey(2, Uuid.Zero), 6, 10, 1000);
        Assert.Equal(6, _logs.List(1000)[2].EndOffset);
        _logs.OnFetch(new ReplicaKey(3000, Uuid.Zero), 5, 10, 400_000);
        Assert.Equal(3000, Assert.Single(_logs.List(400_000)).Key.Id);
    }

    private (long EndOffset, long FetchedMs, long CaughtUpMs) GetProgress(long nowMs)
    {
        var log = _logs.List(nowMs).Single();
        return (log.EndOffset, log.FetchedMs, log.CaughtUpMs);
    }
}
