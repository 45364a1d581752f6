using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks which old offsets and groups are exempt from expiry.</summary>
public sealed class ExpiryTests
{
    private static readonly GroupConfig Config = new()
    {
        InitialRebalanceDelayMs = 0,
        MinSessionTimeoutMs = 1_000,
        OffsetsRetentionMs = 2_000,
        OffsetsRetentionCheckIntervalMs = 5_000,
        MaxRecordsPerDecision = 4,
    };

    private readonly GroupFixture _fixture = new(Config) { Image = ConsumerFixture.Topics(("t", 1)) };

    [Fact]
    public void Offsets_do_not_expire_during_a_rebalance()
    {
        var (a, generation) = _fixture.CreateStableGroup("g", Request("g", sessionMs: 100_000, rebalanceMs: 60_000));
        _fixture.CommitOffset("g", "left", 0, 5, a, generation);
        _fixture.Join(Request("g", sessionMs: 100_000, rebalanceMs: 60_000), version: 3);
        _fixture.Advance(20_000);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(5, _fixture.Fetch("g", "left", 0).CommittedOffset);
    }

    [Fact]
    public void Offsets_do_not_expire_if_subscriptions_are_unknown()
    {
        var (a, generation) = _fixture.CreateStableGroup("g", Request("g", type: "connect", sessionMs: 100_000));
        _fixture.CommitOffset("g", "t", 0, 5, a, generation);
        _fixture.Advance(20_000);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }

    [Fact]
    public void Only_unsubscribed_offsets_of_a_consumer_group_expire()
    {
        _fixture.JoinConsumerGroup("g", "m", "t");
        _fixture.CommitOffset("g", "t", 0, 5, "m", 2);
        _fixture.CommitOffset("g", "left", 0, 5, "m", 2);
        _fixture.Advance(20_000);
        Assert.Equal((5, -1), (_fixture.Fetch("g", "t", 0).CommittedOffset, _fixture.Fetch("g", "left", 0).CommittedOffset));
    }

    [Fact]
    public void Group_with_members_but_no_offsets_does_not_expire()
    {
        _fixture.CreateStableGroup("g", Request("g", sessionMs: 100_000));
        _fixture.JoinConsumerGroup("c", "m", "t");
        _fixture.Advance(20_000);
        Assert.Equal(["c", "g"], _fixture.List().Select(group => group.GroupId));
    }

    [Fact]
    public void Expiry_uses_the_commit_time_if_the_state_timestamp_is_unknown()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.Add(
            new GroupMetadataRecord(
                "g",
                new()
                {
                    ProtocolType = "consumer",
                    Generation = 3,
                    CurrentStateTimestamp = -1,
                }
            )
        );
        _fixture.Log.Records.Add(new OffsetRecord("g", "t", 0, new(5, -1, "", _fixture.WallMs + 4_000, -1, Uuid.Zero)));
        _fixture.Load();
        _fixture.Advance(5_500);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
        _fixture.Advance(5_000);
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Tombstones_per_turn_are_limited()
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

        _fixture.Run(() => _fixture.Coordinator.OnTopicDeleted("t", TopicId("t")));
        Assert.Empty(_fixture.FetchAll("g").Result.Topics);

        // The group's tombstone is written together with its last offsets.
        Assert.InRange(_fixture.Log.MaxAppendCount, 4, 5);
    }

    [Fact]
    public void Deleting_a_missing_offset_writes_no_record()
    {
        _fixture.CommitOffset("g", "t", 0, 5);
        var records = _fixture.Log.Records.Count;
        Assert.Equal(ErrorCode.None, _fixture.DeleteOffset("g", "t", 1).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(records, _fixture.Log.Records.Count);
    }
}
