using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks committed offsets against the observed responses of Apache Kafka 4.3.1.</summary>
public sealed class OffsetTests
{
    private const long DayMs = 24L * 3600 * 1000;
    private readonly GroupFixture _fixture = new();

    [Fact]
    public void Commit_without_membership_creates_a_simple_group()
    {
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
        Assert.Equal(ErrorCode.None, GetError(_fixture.CommitOffset("g", "t", 0, 5, metadata: "meta")));
        var fetched = _fixture.Fetch("g", "t", 0);
        Assert.Equal((5, "meta", ErrorCode.None), (fetched.CommittedOffset, fetched.Metadata, fetched.ErrorCode));
        Assert.Equal(("Empty", ""), (_fixture.Describe("g").GroupState, _fixture.Describe("g").ProtocolType));
        Assert.Equal(("", -1), (_fixture.Fetch("g", "t", 1).Metadata, _fixture.Fetch("g", "t", 1).CommittedOffset));
        Assert.Equal(["t"], _fixture.FetchAll("g").Result.Topics.Select(t => t.Name));
        Assert.Empty(_fixture.FetchAll("h").Result.Topics);
    }

    [Theory]
    [InlineData("none", "", 4, 9, ErrorCode.GroupIdNotFound)]
    [InlineData("none", "", 4, 8, ErrorCode.IllegalGeneration)]
    [InlineData("none", "m", -1, 9, ErrorCode.None)]
    [InlineData("none", "", -2, 9, ErrorCode.None)]
    [InlineData("empty", "", 3, 9, ErrorCode.UnknownMemberId)]
    [InlineData("empty", "m", -1, 9, ErrorCode.None)]
    [InlineData("g", "", -1, 9, ErrorCode.UnknownMemberId)]
    [InlineData("g", "u", 1, 9, ErrorCode.UnknownMemberId)]
    [InlineData("g", "$", 2, 9, ErrorCode.IllegalGeneration)]
    [InlineData("g", "$", -1, 9, ErrorCode.IllegalGeneration)]
    [InlineData("g", "$", 1, 9, ErrorCode.None)]
    public void Commit_validates_member_id_and_generation(string group, string member, int generation, short version, ErrorCode expected)
    {
        _fixture.CommitOffset("empty", "t", 0, 1);
        var (a, _) = _fixture.CreateStableGroup("g");
        member = member == "$" ? a : member;
        Assert.Equal(expected, GetError(_fixture.CommitOffset(group, "t", 0, 1, member, generation, version: version)));
    }

    [Fact]
    public void Commit_is_allowed_while_preparing_but_not_while_completing_a_rebalance()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        var b = _fixture.Join(Request("g"), version: 3);
        Assert.Equal(ErrorCode.None, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 1)));
        _fixture.Join(Request("g", a));
        Assert.Equal(ErrorCode.RebalanceInProgress, GetError(_fixture.CommitOffset("g", "t", 0, 1, b.Result.MemberId, 2)));
        Assert.Equal(ErrorCode.IllegalGeneration, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 1)));
    }

    [Fact]
    public void Commit_validates_the_instance_id_of_static_members()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", instance: "i1"));
        Assert.Equal(ErrorCode.FencedInstanceId, GetError(_fixture.CommitOffset("g", "t", 0, 1, "x", 1, instance: "i1")));
        Assert.Equal(ErrorCode.UnknownMemberId, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 1, instance: "i2")));
        Assert.Equal(ErrorCode.None, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 1, instance: "i1")));
    }

    [Fact]
    public void Fetch_returns_only_committed_offsets()
    {
        _fixture.AutoCommit = false;
        var commit = _fixture.CommitOffset("g", "t", 0, 5);
        var fetch = _fixture.FetchAll("g");
        Assert.False(commit.HasValue || fetch.HasValue);
        _fixture.Commit();
        Assert.Equal(5, fetch.Result.Topics[0].Partitions[0].CommittedOffset);
    }

    [Theory]
    [InlineData(ErrorCode.MessageTooLarge, ErrorCode.InvalidCommitOffsetSize)]
    [InlineData(ErrorCode.NotEnoughReplicas, ErrorCode.CoordinatorNotAvailable)]
    [InlineData(ErrorCode.NotLeaderOrFollower, ErrorCode.NotCoordinator)]
    [InlineData(ErrorCode.KafkaStorageError, ErrorCode.NotCoordinator)]
    public void Log_errors_are_mapped_to_coordinator_errors(ErrorCode log, ErrorCode expected)
    {
        _fixture.Log.Fails = new(log, -1);
        Assert.Equal(expected, GetError(_fixture.CommitOffset("g", "t", 0, 5)));
        _fixture.Log.Fails = null;
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }

    [Fact]
    public void Oversized_offset_metadata_is_rejected()
    {
        Assert.Equal(ErrorCode.OffsetMetadataTooLarge, GetError(_fixture.CommitOffset("g", "t", 0, 5, metadata: new string('x', 4_097))));
        Assert.Equal(ErrorCode.None, GetError(_fixture.CommitOffset("g", "t", 0, 5, metadata: new string('x', 4_096))));
    }

    [Fact]
    public void Offset_of_a_recreated_topic_is_ignored()
    {
        _fixture.CommitOffset("g", "t", 0, 5);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0, topicId: TopicId("t")).CommittedOffset);
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0, topicId: new Uuid(1, 1)).CommittedOffset);
        _fixture.CommitOffset("h", "t", 0, 6);
        _fixture.Run(() => _fixture.Coordinator.OnTopicDeleted("t", new Uuid(1, 1)));
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
        _fixture.Run(() => _fixture.Coordinator.OnTopicDeleted("t", TopicId("t")));
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
        Assert.Equal(-1, _fixture.Fetch("h", "t", 0).CommittedOffset);
    }

    [Fact]
    public void Offsets_of_a_deleted_topic_are_removed_in_batches()
    {
        var fixture = new GroupFixture(new GroupConfig { MaxRecordsPerDecision = 4 });
        for (var i = 0; i < 10; i++)
        {
            fixture.CommitOffset("g" + (i % 3), "t", i, 1);
        }

        fixture.Run(() => fixture.Coordinator.OnTopicDeleted("t", TopicId("t")));
        Assert.Equal(20, fixture.Log.EndOffset);
        Assert.Empty(fixture.FetchAll("g0").Result.Topics);
    }

    [Fact]
    public void Offsets_of_subscribed_topics_cannot_be_deleted()
    {
        var (a, generation) = _fixture.CreateStableGroup("g");
        _fixture.CommitOffset("g", "t", 0, 5, a, generation);
        _fixture.CommitOffset("g", "other", 0, 5, a, generation);
        Assert.Equal(ErrorCode.GroupSubscribedToTopic, DeleteOffset("g", "t"));
        Assert.Equal(ErrorCode.None, DeleteOffset("g", "other"));
        Assert.Equal(-1, _fixture.Fetch("g", "other", 0).CommittedOffset);
        _fixture.Leave("g", (a, null));
        Assert.Equal(ErrorCode.None, DeleteOffset("g", "t"));
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);

        _fixture.CreateStableGroup("odd", Request("odd", protocols: ("range", [0xFF])));
        Assert.Equal(ErrorCode.GroupSubscribedToTopic, DeleteOffset("odd", "t"));
        _fixture.CreateStableGroup("connect", Request("connect", type: "connect"));
        Assert.Equal(ErrorCode.NonEmptyGroup, _fixture.DeleteOffset("connect", "t", 0).ErrorCode);
        Assert.Equal(ErrorCode.GroupIdNotFound, _fixture.DeleteOffset("none", "t", 0).ErrorCode);
        Assert.Equal(ErrorCode.InvalidGroupId, _fixture.DeleteOffset("", "t", 0).ErrorCode);
    }

    [Fact]
    public void Unused_offsets_expire_and_then_their_group()
    {
        _fixture.CommitOffset("simple", "t", 0, 5);
        var (a, generation) = _fixture.CreateStableGroup("live", Request("live", sessionMs: 1_800_000, protocols: ("range", Topics("t"))));
        _fixture.CommitOffset("live", "t", 0, 5, a, generation);
        _fixture.CommitOffset("live", "left", 0, 5, a, generation);
        KeepAlive(a, 4 * DayMs);
        _fixture.CommitOffset("simple", "t", 1, 5);
        KeepAlive(a, (3 * DayMs) + (DayMs / 24));
        Assert.Equal(-1, _fixture.Fetch("simple", "t", 0).CommittedOffset);
        Assert.Equal(5, _fixture.Fetch("simple", "t", 1).CommittedOffset);
        Assert.Equal(5, _fixture.Fetch("live", "t", 0).CommittedOffset);
        Assert.Equal(-1, _fixture.Fetch("live", "left", 0).CommittedOffset);
        KeepAlive(a, 5 * DayMs);
        Assert.Equal("Dead", _fixture.Describe("simple").GroupState);

        // Retention counts from when the group became empty, not from the commit.
        _fixture.Leave("live", (a, null));
        _fixture.Advance(6 * DayMs);
        Assert.Equal(5, _fixture.Fetch("live", "t", 0).CommittedOffset);
        _fixture.Advance(2 * DayMs);
        Assert.Equal("Dead", _fixture.Describe("live").GroupState);
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Old_clients_can_set_their_own_offset_retention()
    {
        _fixture.CommitOffset("g", "t", 0, 5, version: 2, retentionMs: 1000);
        _fixture.CommitOffset("g", "t", 1, 5, version: 2, retentionMs: 20 * DayMs);
        _fixture.Advance(601_000);
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
        _fixture.Advance(10 * DayMs);
        Assert.Equal(5, _fixture.Fetch("g", "t", 1).CommittedOffset);
    }

    [Fact]
    public void Expiry_runs_in_batches_and_repeats_at_the_next_interval()
    {
        var fixture = new GroupFixture(new GroupConfig { MaxRecordsPerDecision = 7, OffsetsRetentionMs = 1000 });
        for (var i = 0; i < 1_200; i++)
        {
            fixture.CommitOffset("g" + i, "t", i % 2, 1);
        }

        fixture.Advance(600_001);
        Assert.Empty(fixture.List());
        fixture.CommitOffset("g", "t", 0, 1);
        fixture.Advance(600_001);
        Assert.Empty(fixture.List());
    }

    [Fact]
    public void Group_that_never_had_members_is_deleted_at_the_next_check()
    {
        _fixture.Join(Request("g"));
        Assert.Single(_fixture.List());
        _fixture.Advance(600_001);
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Transactional_offsets_take_effect_at_commit()
    {
        var log = GroupFixture.NewLog();
        log.Records.AddRange([
            Offset("g", 0, 1),
            Offset("g", 0, 2, producer: 8),
            Offset("g", 1, 3, producer: 8),
            Offset("g", 2, 4, producer: 9),
            Offset("g", 1, 5),
            new TransactionEndRecord(9, false),
            Offset("h", 0, 6, producer: 7),
            Offset("g", 3, 7, producer: 7),
            new TransactionEndRecord(8, true),
        ]);
        log.HighWatermark = log.EndOffset;
        var fixture = new GroupFixture(log: log);
        Assert.Equal([2L, 5L, -1L, -1L], Enumerable.Range(0, 4).Select(p => fixture.Fetch("g", "t", p).CommittedOffset));
        Assert.Equal(ErrorCode.UnstableOffsetCommit, fixture.Fetch("g", "t", 3, stable: true).ErrorCode);
        Assert.Equal(ErrorCode.None, fixture.Fetch("g", "t", 0, stable: true).ErrorCode);
        fixture.Advance(30 * DayMs);
        Assert.Equal(["g", "h"], fixture.List().Select(g => g.GroupId));
        Assert.Equal(ErrorCode.None, fixture.Delete("g"));
        Assert.Equal(ErrorCode.None, fixture.Fetch("g", "t", 3, stable: true).ErrorCode);
    }

    private static OffsetRecord Offset(string group, int partition, long offset, long producer = -1) =>
        new(group, "t", partition, new(offset, -1, "", 1_000_000_000, -1, Uuid.Zero), producer);

    private ErrorCode DeleteOffset(string group, string topic) => _fixture.DeleteOffset(group, topic, 0).Topics[0].Partitions[0].ErrorCode;

    private void KeepAlive(string member, long ms)
    {
        for (long passed = 0; passed < ms; passed += 1_000_000)
        {
            _fixture.Advance(Math.Min(1_000_000, ms - passed));
            Assert.Equal(ErrorCode.None, _fixture.Heartbeat("live", member, 1));
        }
    }
}
