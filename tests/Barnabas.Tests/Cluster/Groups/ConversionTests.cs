using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.ConsumerFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Checks what happens to negotiated protocols and assignments when a group converts between the classic and consumer protocols.
/// </summary>
public sealed class ConversionTests
{
    private readonly GroupFixture _fixture = new() { Image = Topics(("a", 4)) };

    [Theory, InlineData(false), InlineData(true)]
    public void Downgrade_selects_an_assignor_that_all_members_support(bool isLoaded)
    {
        CreateMixedGroup(("m1", ["roundrobin", "range"]), ("m2", ["range"]));
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        if (isLoaded)
        {
            Reload();
        }

        var first = _fixture.Join(Subscribe("m2", ["range"]));
        var second = _fixture.Join(Subscribe("m1", ["roundrobin", "range"]));
        Assert.Equal((ErrorCode.None, "range"), (first.Result.ErrorCode, first.Result.ProtocolName));
        Assert.Equal((ErrorCode.None, "range"), (second.Result.ErrorCode, second.Result.ProtocolName));
    }

    [Fact]
    public void Downgrade_keeps_all_supported_assignors()
    {
        CreateMixedGroup(("m1", ["roundrobin", "range"]), ("m2", ["roundrobin", "range"]));
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Assert.False(_fixture.Join(Subscribe("", ["range"]), version: 3).HasValue);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(Subscribe("", ["sticky"]), version: 3).Result.ErrorCode);
    }

    [Fact]
    public void Member_between_join_and_sync_must_rejoin_after_a_downgrade()
    {
        CreateMixedGroup(("m1", ["roundrobin", "range"]), ("m2", ["range"]));
        var joined = _fixture.Join(Subscribe("m1", ["roundrobin", "range"])).Result;
        Assert.Equal("roundrobin", joined.ProtocolName);
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Assert.Equal(ErrorCode.RebalanceInProgress, Sync("m1", joined.GenerationId, "roundrobin"));
    }

    [Fact]
    public void Joined_member_can_sync_after_a_downgrade_and_upgrade_in_one_turn()
    {
        CreateMixedGroup(("m1", ["roundrobin", "range"]), ("m2", ["range"]));
        var joined = _fixture.Join(Subscribe("m1", ["roundrobin", "range"])).Result;
        _fixture.Run(() =>
        {
            Submit(
                new()
                {
                    GroupId = "g",
                    MemberId = "c1",
                    MemberEpoch = -1,
                }
            );
            Submit(
                new()
                {
                    GroupId = "g",
                    MemberId = "c2",
                    RebalanceTimeoutMs = 5_000,
                    TopicPartitions = [],
                    SubscribedTopicNames = ["a"],
                }
            );
        });
        Assert.Contains(_fixture.DescribeConsumerGroup("g").Members, member => member.MemberId == "c2");
        Assert.Equal(ErrorCode.None, Sync("m1", joined.GenerationId, "roundrobin"));

        void Submit(ConsumerGroupHeartbeatRequest request) =>
            _fixture.Host.Submit(
                new ConsumerHeartbeatOperation(request, new GroupCaller("cl", "/127.0.0.1", 1), _ => { }),
                _fixture.WallMs
            );
    }

    [Fact]
    public void Member_between_join_and_sync_can_sync_after_an_upgrade()
    {
        var first = _fixture.Join(Subscribe("", ["roundrobin", "range"]), version: 3);
        _fixture.Advance(1);
        var m1 = first.Result.MemberId;
        _fixture.Sync(GroupFixture.Assign("g", m1, 1), version: 4);
        _fixture.Join(Subscribe("", ["range"]), version: 3);
        var joined = _fixture.Join(Subscribe(m1, ["roundrobin", "range"])).Result;
        Assert.Equal((2, "range"), (joined.GenerationId, joined.ProtocolName));
        _fixture.JoinConsumerGroup("g", "c1", "a");
        Assert.Equal(ErrorCode.None, Sync(m1, 2, "range"));
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, Sync(m1, 2, "sticky"));
    }

    [Fact]
    public void Loading_a_just_downgraded_group_triggers_a_rebalance()
    {
        CreateMixedGroup(("m1", ["range"]));
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(member => member.MemberId == "m1").MemberEpoch;
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Reload();
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", "m1", epoch));

        // Each reload triggers the rebalance again until one has completed.
        Reload();
        var joined = _fixture.Join(Subscribe("m1", ["range"])).Result;
        Assert.Equal((epoch + 1, "m1"), (joined.GenerationId, joined.Leader));
        Assert.Equal(ErrorCode.None, Sync("m1", epoch + 1, "range"));
        Reload();
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", "m1", epoch + 1));
    }

    [Fact]
    public void Member_keeps_unrevoked_partitions_across_a_downgrade_and_upgrade()
    {
        var joined = _fixture.Join(Subscribe("", ["range"]), version: 3);
        _fixture.Advance(1);
        var m = joined.Result.MemberId;
        var sync = GroupFixture.Assign("g", m, 1);
        sync.Assignments.Add(new() { MemberId = m, Assignment = EncodeFullAssignment() });
        _fixture.Sync(sync);
        _fixture.JoinConsumerGroup("g", "c1", "a");
        _fixture.Join(Subscribe(m, ["range"], 0, 1, 2, 3));
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "c1", 2, []).Summarize());
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Assert.Equal("3 []", _fixture.JoinConsumerGroup("g", "c2", "a").Summarize());
        _fixture.Join(Subscribe(m, ["range"], 0, 1, 2, 3));
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "c2", 3, null).Summarize());
        _fixture.Join(Subscribe(m, ["range"], 0, 1));
        Assert.Equal("3 [a 2 3]", _fixture.ConsumerHeartbeat("g", "c2", 3, null).Summarize("a"));
    }

    // Creates a consumer group with one consumer protocol member and these classic members, all fully reconciled.
    private void CreateMixedGroup(params (string Member, string[] Assignors)[] members)
    {
        _fixture.JoinConsumerGroup("g", "c1", "a");
        foreach (var (member, assignors) in members)
        {
            _fixture.Join(Subscribe(member, assignors));
        }

        for (var i = 0; i < 4; i++)
        {
            _fixture.Advance(1_000);
            _fixture.ConsumerHeartbeat(
                "g",
                "c1",
                _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.MemberId == "c1").MemberEpoch,
                []
            );
            foreach (var (member, assignors) in members)
            {
                _fixture.Join(Subscribe(member, assignors));
            }
        }

        var described = _fixture.DescribeConsumerGroup("g");
        Assert.All(described.Members, member => Assert.Equal(described.GroupEpoch, member.MemberEpoch));
    }

    private void Reload()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
    }

    private ErrorCode Sync(string member, int generation, string protocol)
    {
        var request = GroupFixture.Assign("g", member, generation);
        request.ProtocolName = protocol;
        return _fixture.Sync(request).Result.ErrorCode;
    }

    private static JoinGroupRequest Subscribe(string member, string[] assignors, params int[] owned)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        new ConsumerProtocolSubscription
        {
            Topics = ["a"],
            OwnedPartitions = owned.Length > 0 ? [new() { Topic = "a", Partitions = [.. owned] }] : [],
        }.Write(writer, 3);
        return GroupFixture.Request("g", member, protocols: [.. assignors.Select(name => (name, writer.Written.ToArray()))]);
    }

    private static byte[] EncodeFullAssignment()
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "a", Partitions = [0, 1, 2, 3] }] }.Write(writer, 3);
        return writer.Written.ToArray();
    }
}
