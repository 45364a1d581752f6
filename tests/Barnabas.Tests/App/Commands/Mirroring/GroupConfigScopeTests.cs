using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests which groups get their configuration before a mirror creates a topic.</summary>
[Trait("Category", "Slow")]
public sealed class GroupConfigScopeTests : MirroredClusters
{
    private const string Isolation = "share.isolation.level";

    protected override KeyValuePair<string, string>[] Settings =>
        [
            new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            new("allow.everyone.if.no.acl.found", "true"),
        ];

    [Fact]
    public async Task Group_of_a_topic_that_the_mirror_may_not_copy_keeps_its_local_configuration()
    {
        await East.Admin.ShareGroups.SetOffsetsAsync("jobs", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 1 });
        await East.AssertAsync("acl add ANONYMOUS read topic:orders");
        await OperatedCluster.UntilAsync(async () => (await East.Admin.Acls.ListAsync()).Any(acl => acl.Name == "orders"));
        await West.AssertAsync($"config set group jobs {Isolation}=read_committed");
        await West.AssertAsync(
            $"config set broker all barnabas.mirror.dr.bootstrap.servers={East.Address} "
                + "barnabas.mirror.dr.topics=.* barnabas.mirror.dr.sync.interval.ms=50"
        );

        await OperatedCluster.UntilAsync(async () =>
            await West.RunAsync("mirror status dr") is var status
            && (status.Output + status.Errors).Contains("DescribeConfigs permission on the source topic", StringComparison.Ordinal)
        );
        Assert.Equal("read_committed", await GetIsolationAsync());
    }

    [Fact]
    public async Task Share_group_that_has_no_partitions_yet_is_configured_before_the_topic()
    {
        await East.AssertAsync($"config set group jobs {Isolation}=read_committed");
        await East.CommitAsync("billing", "orders", 1);
        using var client = new WireClient(East.Nodes.GetPort(1));
        var join = new ShareGroupHeartbeatRequest
        {
            GroupId = "jobs",
            MemberId = "first",
            SubscribedTopicNames = ["payments"],
        };
        Assert.Equal(ErrorCode.None, client.Call<ShareGroupHeartbeatResponse>(join, 1).ErrorCode);
        await CreateTopicAsync("payments");

        await MirrorAsync("payments");
        await West.WaitForValuesAsync("payments", "a b");
        Assert.Equal("read_committed", await GetIsolationAsync());
    }

    private async Task<string?> GetIsolationAsync() =>
        (await West.Admin.Configs.DescribeAsync(ConfigResource.Group("jobs"))).Single(entry => entry.Name == Isolation).Value;
}
