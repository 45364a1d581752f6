using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Xunit;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks which old offsets and groups are exempt from expiry.</summary>
public sealed class ExpiryTests
{
    private static readonly GroupConfig Config = new()
    {
        InitialRebalanceDelayMs = 0, SessionTimeoutMinMs = 1_000, OffsetsRetentionMs = 2_000, OffsetsRetentionCheckIntervalMs = 5_000,
        RecordsPerDecisionMax = 4,
    };

    private readonly GroupFixture _fixture = new(Config) { Image = ConsumerFixture.Topics(("t", 1)) };

    [Fact]
    public void Of_a_group_that_rebalances_nothing_expires()
    {
        var (a, generation) = _fixture.Stable("g", Request("g", sessionMs: 100_000, rebalanceMs: 60_000));
        _fixture.CommitOffset("g", "left", 0, 5, a, generation);
        _fixture.Join(Request("g", sessionMs: 100_000, rebalanceMs: 60_000), version: 3);
        _fixture.Advance(20_000);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(5, _fixture.Fetch("g", "left", 0).CommittedOffset);
    }

    [Fact]
    public void Of_members_whose_work_is_not_known_nothing_expires()
    {
        var (a, generation) = _fixture.Stable("g", Request("g", type: "connect", sessionMs: 100_000));
        _fixture.CommitOffset("g", "t", 0, 5, a, generation);
        _fixture.Advance(20_000);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }

    [Fact]
    public void What_members_of_a_consumer_group_read_does_not_expire_and_what_they_do_not_read_does()
    {
        _fixture.Enter("g", "m", "t");
        _fixture.CommitOffset("g", "t", 0, 5, "m", 2);
        _fixture.CommitOffset("g", "left", 0, 5, "m", 2);
        _fixture.Advance(20_000);
        Assert.Equal((5, -1), (_fixture.Fetch("g", "t", 0).CommittedOffset, _fixture.Fetch("g", "left", 0).CommittedOffset));
    }

    [Fact]
    public void A_group_with_members_stays_though_it_has_no_offsets()
    {
        _fixture.Stable("g", Request("g", sessionMs: 100_000));
        _fixture.Enter("c", "m", "t");
        _fixture.Advance(20_000);
        Assert.Equal(["c", "g"], _fixture.List().Select(group => group.GroupId));
    }

    [Fact]
    public void Of_protocols_that_are_not_run_here_nothing_expires_nor_is_deleted()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.Add(new ForeignRecord("g", ForeignKind.Share, null, IsTombstone: false));
        _fixture.Log.Records.Add(new OffsetRecord("g", "t", 0, new(5, -1, "", _fixture.WallMs, -1, Uuid.Zero)));
        _fixture.Load();
        _fixture.Advance(20_000);
        Assert.Equal(ErrorCode.NonEmptyGroup, _fixture.DeleteOffset("g", "t", 0).ErrorCode);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }

    [Fact]
    public void Where_it_is_not_known_when_a_group_became_empty_the_commit_counts()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.Add(
            new GroupMetadataRecord("g", new() { ProtocolType = "consumer", Generation = 3, CurrentStateTimestamp = -1 }));
        _fixture.Log.Records.Add(new OffsetRecord("g", "t", 0, new(5, -1, "", _fixture.WallMs + 4_000, -1, Uuid.Zero)));
        _fixture.Load();
        _fixture.Advance(5_500);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
        _fixture.Advance(5_000);
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Only_some_are_written_in_a_turn()
    {
        for (var i = 0; i < 10; i++)
        {
            _fixture.CommitOffset("g", "t", i, 1);
        }

        _fixture.Advance(6_000);
        Assert.Empty(_fixture.List());
        for (var i = 0; i < 10; i++)
        {
            _fixture.CommitOffset("g", "t", i, 1);
        }

        _fixture.Run(() => _fixture.Coordinator.ForgetTopic("t", TopicId("t")));
        Assert.Empty(_fixture.FetchAll("g").Now.Topics);

        // The group's tombstone is written together with its last offsets.
        Assert.InRange(_fixture.Log.AppendMax, 4, 5);
    }

    [Fact]
    public void What_is_not_there_is_not_deleted_by_a_record()
    {
        _fixture.CommitOffset("g", "t", 0, 5);
        var records = _fixture.Log.Records.Count;
        Assert.Equal(ErrorCode.None, _fixture.DeleteOffset("g", "t", 1).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(records, _fixture.Log.Records.Count);
    }
}
