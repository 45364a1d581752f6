using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests what a promotion reports about the groups that it cannot synchronize.</summary>
[Trait("Category", "Slow")]
public sealed class GroupNoteTests : MirroredClusters
{
    [Fact]
    public async Task Offset_that_the_target_always_rejects_blocks_only_its_topic_and_the_remedy_is_named()
    {
        await using var strict = await Site.StartAsync(new KeyValuePair<string, string>("offset.metadata.max.bytes", "1"));
        await CreateTopicAsync("payments");
        await East.Admin.Groups.SetOffsetsAsync(
            "billing",
            new Dictionary<TopicPartition, GroupOffset> { [new("orders", 0)] = new(1, "long") }
        );
        await strict.AssertAsync(
            $"config set broker all barnabas.mirror.dr.bootstrap.servers={East.Address} "
                + "barnabas.mirror.dr.topics=.* barnabas.mirror.dr.sync.interval.ms=50"
        );

        await strict.ExpectAsync("mirror promote dr", "group 'billing': OFFSET_METADATA_TOO_LARGE. Raise offset.metadata.max.bytes", 1);
        await strict.AssertAsync($"mirror promote dr --topics payments {Now}", "promoted 1 topic");
        await strict.AssertAsync("mirror promote dr --force --execute", "at the promotion, the group offsets were not all synchronized");
        await strict.AssertAsync("mirror promote dr --force --execute", "the group 'billing' may lack offsets of 'orders'");
    }

    [Fact]
    public async Task Group_that_only_the_last_synchronization_finds_in_use_is_named()
    {
        await MirrorAsync();
        await West.AssertAsync("config set broker all barnabas.mirror.dr.sync.interval.ms=3600000");
        await West.CommitAsync("active", "orders", 0);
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
        await East.CommitAsync("active", "orders", 1);

        // A planned promotion of the command would wait for another round, and a forced one limits the time of the last round.
        await West.AssertAsync("config set topic orders barnabas.mirror.state=promoting");
        await West.AssertAsync($"mirror promote dr {Now}", "at the promotion, the offsets of the group 'active' are not synchronized");
    }
}
