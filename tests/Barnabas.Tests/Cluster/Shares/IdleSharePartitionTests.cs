using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.ShareState;
using Barnabas.Tests.Broker.Handlers;
using Records = Barnabas.Tests.Cluster.Metadata.Records;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>Tests that a share session visits only the partitions that have changed, and misses none of them.</summary>
public sealed class IdleSharePartitionTests : IDisposable
{
    private const int HourMs = 3_600_000;

    private readonly ShareFixture _share = new(records: 0, segmentBytes: 10_000);
    private readonly List<Replica> _replicas;

    public IdleSharePartitionTests()
    {
        _replicas = [_share.Topic, .. "abcdefghijklmnopqr".Select(name => AddTopic($"{name}"))];
        Open("a");
    }

    [Theory, InlineData(1), InlineData(10)]
    public void Idle_partitions_add_no_visits(int minBytes)
    {
        var wide = CountVisits();
        Fetch("a", forgotten: _replicas[1..]);
        Assert.Equal(CountVisits(), wide);

        int CountVisits()
        {
            var before = _share.Visits;
            var waiting = Fetch("a", HourMs, minBytes);
            _share.Append(1);
            Assert.Equal("t", waiting.Topics);
            Assert.Equal("", Fetch("a").Result);
            Assert.True(_share.Visits > before);
            return _share.Visits - before;
        }
    }

    [Fact]
    public void Waiting_and_unrelated_metadata_cause_no_visits_and_no_timer_per_partition()
    {
        var before = _share.Visits;
        AddTopic("z");
        _share.Publish(Records.Config(ConfigKind.Group, "other", "share.isolation.level", "read_committed"), Records.Register(5, 5));
        var waiting = Fetch("a", 5_000);

        // The fetch has its timeout, and the group has its recheck.
        Assert.Equal(2, CountTimers());
        _share.Host.Advance(2_000);
        _share.Host.Advance(4_000);
        Assert.Equal(("", before, 0), (waiting.Result, _share.Visits, CountTimers()));
    }

    [Fact]
    public void Each_record_wakes_only_the_oldest_fetch()
    {
        string[] members = ["d", "b", "e", "a", "c"];
        members.Order().ToList().ForEach(Open);
        var waiting = Array.ConvertAll(members, member => Fetch(member, HourMs));
        var visits = new List<int>();
        for (var offset = 0; offset < members.Length - 1; offset++)
        {
            var before = _share.Visits;
            _share.Append(1);
            Assert.Equal($"{offset}-{offset}#1", waiting[offset].Result);
            visits.Add(_share.Visits - before);
        }

        Assert.Null(waiting[^1].Result);
        Assert.Single(visits.Distinct());
    }

    [Fact]
    public void Busy_partitions_are_served_in_turn()
    {
        _replicas[1..4].ForEach(replica => _share.Logs.Append(replica, "k=1", "k=2", "k=3"));
        for (var round = 0; round < 3; round++)
        {
            Assert.Equal(["a", "b", "c"], Enumerable.Range(0, 3).Select(_ => Fetch("a", maxRecords: 1).Topics).Order());
        }
    }

    [Fact]
    public void Fetch_without_a_wait_finds_new_and_released_records()
    {
        Open("b");
        _share.Append(1);
        Assert.Equal("0-0#1", Fetch("a").Result);
        Assert.Equal("", Fetch("b").Result);
        _share.Acknowledge("a", 0, 0, AcknowledgeType.Release);
        Assert.Equal("0-0#2", Fetch("b").Result);
    }

    [Fact]
    public void Minimum_size_is_reached_by_appends_to_several_partitions()
    {
        var waiting = Fetch("a", HourMs, minBytes: 180);
        Array.ForEach([1, 2, 1], index => _share.Logs.Append(_replicas[index], "k=v"));
        Assert.Equal("0-1#1 0-0#1", waiting.Result);
    }

    [Fact]
    public void Idle_partition_reports_a_revoked_permission_until_it_is_granted_again()
    {
        _share.DeniedTopic = "t";
        Assert.Equal("TopicAuthorizationFailed", Fetch("a", HourMs).Result);
        _share.Append(1);
        Assert.Equal("TopicAuthorizationFailed", Fetch("a", HourMs).Result);
        _share.DeniedTopic = null;
        Assert.Equal("0-0#1", Fetch("a").Result);
    }

    [Fact]
    public void Idle_partition_reports_its_deletion()
    {
        _share.Publish(GroupServer.Remove(_share.Topic.TopicId));
        _share.Logs.OnShard(() => _share.Topic.Fail(new ReplicaFailure(ErrorCode.UnknownTopicOrPartition, "the topic was deleted")));
        Assert.Equal("UnknownTopicId", Fetch("a", HourMs).Result);
    }

    [Fact]
    public void Idle_partition_reports_a_lost_leadership_until_it_is_forgotten()
    {
        Open("b");
        var waiting = Fetch("a", HourMs);
        _share.ChangeLeader(_share.Topic, isLeader: false);
        Assert.All([waiting, Fetch("a"), Fetch("b")], fetch => Assert.Equal("NotLeaderOrFollower", fetch.Result));
        Assert.Equal("", Fetch("a", forgotten: [_share.Topic]).Result);
    }

    [Fact]
    public void Forgotten_partition_stays_out_of_the_session_when_it_changes()
    {
        Fetch("a", forgotten: [_share.Topic]);
        _share.Append(1);
        Assert.Equal("", Fetch("a").Result);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Higher_lock_limit_applies_to_an_idle_partition(bool isWaiting)
    {
        _share.Configure("share.partition.max.record.locks", "100");
        _share.Append(101);
        Assert.Equal("0-99#1", Fetch("a").Result);
        Assert.Equal("100-100#1", FetchAround(isWaiting, () => _share.Configure("share.partition.max.record.locks", "200")));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Idle_partition_delivers_when_the_controller_session_returns(bool isWaiting)
    {
        _share.HasValidSession = false;
        _share.Append(1);
        Assert.Equal("0-0#1", FetchAround(isWaiting, () => _share.HasValidSession = true));
    }

    public void Dispose() => _share.Dispose();

    private static List<(Uuid, int)> GetKeys(List<Replica>? replicas) => replicas?.ConvertAll(replica => (replica.TopicId, 0)) ?? [];

    private string? FetchAround(bool isWaiting, Action change)
    {
        Assert.Equal("", Fetch("a").Result);
        var waiting = isWaiting ? Fetch("a", HourMs) : null;
        change();
        _share.Host.Advance(isWaiting ? 1_000 : 0);
        return (waiting ?? Fetch("a")).Result;
    }

    private int CountTimers()
    {
        var count = -1;
        _share.Shard.Loop.PostOrRun(new ActionTask(() => count = _share.Shard.Loop.Timers.Count));
        return count;
    }

    private Replica AddTopic(string name)
    {
        var replica = _share.Logs.Add(name);
        _share.Publish(Records.Topic(name, replica.TopicId), Records.Partition(replica.TopicId, 0));
        _share.Call(ShareStateRequest.Initialize(new SharePartitionKey(ShareFixture.Group, replica.TopicId, 0), stateEpoch: 1, 0));
        return replica;
    }

    // The first fetch loads the partitions, and the second one finds them idle.
    private void Open(string member) => Assert.Equal(("", ""), (Fetch(member, added: _replicas).Result, Fetch(member).Result));

    private ShareFixture.TestCall Fetch(
        string member,
        int maxWaitMs = 0,
        int minBytes = 1,
        int maxRecords = 500,
        List<Replica>? added = null,
        List<Replica>? forgotten = null
    ) => _share.Fetch(member, maxRecords, isExact: true, minBytes, maxWaitMs, (GetKeys(added), GetKeys(forgotten)));
}
