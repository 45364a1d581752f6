using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks leaving, listing, describing and deleting groups.</summary>
public sealed class GroupAdminTests
{
    private readonly GroupFixture _fixture = new();

    [Fact]
    public void Last_member_leaving_empties_the_group_in_a_new_generation()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        Assert.Equal(
            [ErrorCode.None, ErrorCode.UnknownMemberId],
            _fixture.Leave("g", (a, null), ("q", null)).Members.Select(m => m.ErrorCode)
        );
        Assert.Equal(("Empty", "consumer"), (_fixture.Describe("g").GroupState, _fixture.Describe("g").ProtocolType));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Leave("g", (a, null)).Members[0].ErrorCode);
        var joined = _fixture.Join(Request("g", type: "connect"), version: 3);
        _fixture.Advance(1);
        Assert.Equal(3, joined.Result.GenerationId);
    }

    [Fact]
    public void Leaving_fails_the_pending_join_or_sync_of_the_member()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        var b = _fixture.Join(Request("g"), version: 3, clientId: "b");
        var id = _fixture.Describe("g").Members.Single(m => m.MemberId != a).MemberId;
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (id, null)).Members[0].ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, b.Result.ErrorCode);
        Assert.True(_fixture.Join(Request("g", a)).HasValue);
        var sync = _fixture.Join(Request("g"), version: 3);
        _fixture.Join(Request("g", a));
        var pendingSync = _fixture.Sync(Assign("g", sync.Result.MemberId, sync.Result.GenerationId));
        _fixture.Leave("g", (sync.Result.MemberId, null));
        Assert.Equal(ErrorCode.UnknownMemberId, pendingSync.Result.ErrorCode);
    }

    [Fact]
    public void Pending_member_can_leave_before_joining()
    {
        var id = _fixture.Join(Request("g")).Result.MemberId;
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (id, null)).Members[0].ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("g", id)).Result.ErrorCode);
    }

    [Fact]
    public void Leaving_an_unknown_group_fails_per_member()
    {
        Assert.Equal(ErrorCode.InvalidGroupId, _fixture.Leave("", ("a", null)).ErrorCode);
        var unknown = _fixture.Leave("none", ("a", null));
        Assert.Equal((ErrorCode.None, ErrorCode.UnknownMemberId), (unknown.ErrorCode, unknown.Members[0].ErrorCode));
    }

    [Fact]
    public void State_and_type_filters_are_case_insensitive()
    {
        _fixture.CreateStableGroup("b");
        _fixture.CommitOffset("a", "t", 0, 1);
        Assert.Equal(["a", "b"], _fixture.List().Select(g => g.GroupId));
        var stable = Assert.Single(_fixture.List(["stable"], ["CLASSIC"]));
        Assert.Equal(("b", "consumer", "Stable", "classic"), (stable.GroupId, stable.ProtocolType, stable.GroupState, stable.GroupType));
        Assert.Equal("", Assert.Single(_fixture.List(["Empty"])).ProtocolType);
        Assert.Empty(_fixture.List(types: ["share"]));
        Assert.Empty(_fixture.List(["foo"]));
    }

    [Fact]
    public void Unknown_group_is_described_as_dead()
    {
        var newer = _fixture.Describe("g");
        Assert.Equal(("Dead", ErrorCode.GroupIdNotFound, "Group g not found."), (newer.GroupState, newer.ErrorCode, newer.ErrorMessage));
        var older = _fixture.Describe("g", version: 5);
        Assert.Equal(("Dead", ErrorCode.None), (older.GroupState, older.ErrorCode));
    }

    [Fact]
    public void Only_empty_groups_are_deleted_along_with_their_offsets()
    {
        var fixture = new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 0, MaxRecordsPerDecision = 3 });
        var (a, generation) = fixture.CreateStableGroup("g");
        for (var partition = 0; partition < 10; partition++)
        {
            fixture.CommitOffset("g", "t", partition, 1, a, generation);
        }

        Assert.Equal(ErrorCode.NonEmptyGroup, fixture.Delete("g"));
        Assert.Equal(ErrorCode.GroupIdNotFound, fixture.Delete("none"));
        fixture.Leave("g", (a, null));
        Assert.Equal(ErrorCode.None, fixture.Delete("g"));
        Assert.Equal("Dead", fixture.Describe("g").GroupState);
        Assert.Empty(fixture.FetchAll("g").Result.Topics);
        Assert.Equal(new GroupMetadataRecord("g", null), fixture.Log.Records[^1]);
        fixture.Unload(ErrorCode.NotCoordinator);
        fixture.Load();
        Assert.Empty(fixture.List());
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("a", 47)]
    [InlineData("st472705", 42)]
    [InlineData("off417409", 6)]
    [InlineData("sub417409", 29)]
    public void Group_maps_to_the_same_partition_as_in_Kafka(string group, int partition) =>
        Assert.Equal(partition, CoordinatorPartition.GetPartition(group, 50));
}
