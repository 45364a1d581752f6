using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests the synchronization of committed offsets.</summary>
public sealed class MirrorGroupTests : MirrorSites
{
    [Fact]
    public async Task Offsets_of_idle_groups_are_exact_and_follow_a_rewind()
    {
        await East.CreateTopicAsync();
        East.Write("a=0", "b=1", "c=2");
        await East.CommitAsync("idle", new GroupOffset(2, "note"));
        await East.CommitAsync("other", new GroupOffset(2));
        await West.MirrorAsync(East, "groups=id.*");
        await West.AwaitOffsetAsync("idle", new GroupOffset(2, "note"));
        await West.AwaitSynchronizationAsync();

        await East.CommitAsync("idle", new GroupOffset(1));
        await West.AwaitOffsetAsync("idle", new GroupOffset(1));
        Assert.Null(await West.GetOffsetAsync("other"));
    }

    [Fact]
    public async Task Offset_never_exceeds_the_mirrored_records_so_lag_is_never_negative()
    {
        await StartMirrorAsync();
        await East.CommitAsync("g", new GroupOffset(5));
        await OperatedCluster.UntilAsync(async () => await West.GetOffsetAsync("g") is not null);
        Assert.Equal(new GroupOffset(3), await West.GetOffsetAsync("g"));

        East.Write("d=3", "e=4", "f=5");
        await West.AwaitOffsetAsync("g", new GroupOffset(5));
    }

    [Fact]
    public async Task Empty_partition_gets_the_end_offset_and_the_group_offset_of_the_source()
    {
        await East.CreateTopicAsync();
        East.Write("a=0", "b=1", "c=2");
        await East.CommitAsync("g", new GroupOffset(3));
        await East.DeleteRecordsAsync(3);
        await West.MirrorAsync(East);
        await West.PromoteAsync();

        Assert.Equal((3, new GroupOffset(3)), (West.GetStart(), await West.GetOffsetAsync("g")));
        Assert.Equal(3, West.Produce(West.CreateBatch(new BatchOptions(), "d=3")).BaseOffset);
    }

    [Fact]
    public async Task Local_offsets_are_never_lowered_and_groups_with_local_members_are_left_alone()
    {
        await StartMirrorAsync();
        await West.CommitAsync("ahead", new GroupOffset(3));
        using var client = new WireClient(West.Nodes.GetPort(1));
        var join = new JoinGroupRequest
        {
            GroupId = "active",
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = 600_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = [] }],
        };
        Assert.Equal(ErrorCode.None, client.Call<JoinGroupResponse>(join, 3).ErrorCode);
        await East.CommitAsync("ahead", new GroupOffset(1));
        await East.CommitAsync("active", new GroupOffset(1));
        var status = await West.AwaitStatusAsync(found => found.Synchronizer?.Notes.Count > 0);

        Assert.Equal((new GroupOffset(3), null), (await West.GetOffsetAsync("ahead"), await West.GetOffsetAsync("active")));
        Assert.Contains("'active'", Assert.Single(status.Synchronizer!.Notes).Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Rewind_during_a_restart_of_the_synchronizer_is_followed_and_a_deleted_group_is_named()
    {
        await StartMirrorAsync();
        foreach (var group in (string[])["rewound", "deleted"])
        {
            await East.CommitAsync(group, new GroupOffset(3));
            await West.AwaitOffsetAsync(group, new GroupOffset(3));
        }

        await West.KillAsync();
        await East.CommitAsync("rewound", new GroupOffset(1));
        await East.Admin.Groups.DeleteAsync("deleted");
        await West.RestartAsync();

        await West.AwaitOffsetAsync("rewound", new GroupOffset(1));
        await West.AwaitNoteAsync("the group 'deleted' has offsets of 't' only in this cluster");
    }

    [Fact]
    public async Task Copy_of_a_deleted_offset_is_deleted()
    {
        await StartMirrorAsync();
        await East.CommitAsync("g", new GroupOffset(3));
        await West.AwaitOffsetAsync("g", new GroupOffset(3));
        await West.AwaitSynchronizationAsync();
        await East.Admin.Groups.DeleteAsync("g");
        await OperatedCluster.UntilAsync(async () => await West.GetOffsetAsync("g") is null);
    }

    [Fact]
    public async Task Group_that_has_read_further_locally_is_named_and_a_switch_ends_with_the_offset_of_the_source()
    {
        await StartMirrorAsync();
        await West.CommitAsync("g", new GroupOffset(0));
        using var client = new WireClient(West.Nodes.GetPort(1));
        var commit = new OffsetCommitRequest
        {
            GroupId = "g",
            Topics = [new() { Name = Topic, Partitions = [new() { CommittedOffset = 3, CommittedLeaderEpoch = 0 }] }],
        };
        Assert.Equal(ErrorCode.None, client.Call<OffsetCommitResponse>(commit, 8).Topics[0].Partitions[0].ErrorCode);
        await East.CommitAsync("g", new GroupOffset(1));
        await West.AwaitNoteAsync("the group 'g' has read further");
        Assert.Equal(3, (await West.GetOffsetAsync("g"))!.Offset);

        await West.PromoteAsync();
        Assert.Equal(new GroupOffset(1), await West.GetOffsetAsync("g"));
    }
}
