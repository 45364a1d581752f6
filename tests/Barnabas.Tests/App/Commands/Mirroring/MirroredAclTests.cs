using Barnabas.Client.Administering;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests the ACLs that a mirror copies and deletes.</summary>
[Trait("Category", "Slow")]
public sealed class MirroredAclTests : MirroredClusters
{
    protected override KeyValuePair<string, string>[] Settings =>
        [new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), new("super.users", "User:ANONYMOUS")];

    [Fact]
    public async Task Revoked_ACLs_return_neither_after_a_restart_nor_after_a_promotion_nor_after_a_failback()
    {
        var (early, late, kept) = (Read("early", "orders"), Read("late", "orders"), Read("kept", "orders"));
        var (denial, group, own) = (kept with { IsDenial = true }, late with { Resource = AclResource.Group }, Read("own", "orders"));
        await East.Admin.Acls.AddAsync([early, late, kept, denial, group]);
        await West.Admin.Acls.AddAsync([own]);
        await MirrorAsync("orders,new --acls");
        await AwaitAclsAsync(West, early, late, kept, denial, group, own);

        await West.Nodes.KillAsync(1);
        await East.Admin.Acls.RemoveAsync([early, denial]);
        await West.Nodes.RestartAsync(1);
        await AwaitAclsAsync(West, late, kept, group, own);

        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.RemoveAsync([late, group]);
        await CreateTopicAsync("new");
        await West.ExpectAsync("mirror status dr", "the ACLs of groups are not copied");
        await AwaitAclsAsync(West, kept, own);

        await East.AssertAsync(
            $"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}", "lacks it: allow User:late Read on Topic orders");
        await AwaitAclsAsync(East, kept, own);
    }

    [Fact]
    public async Task Wildcard_and_prefixed_ACLs_apply_only_to_the_mirrored_resources()
    {
        var (all, prefixed) = (Read("all", "*"), Read("some", "o") with { IsPrefix = true });
        var (denial, groups) = (prefixed with { Principal = "User:all", IsDenial = true }, all with { Resource = AclResource.Group });
        await West.AssertAsync("topic create payroll other");
        await East.CommitAsync("billing", "orders", 1);
        await East.Admin.Acls.AddAsync([all, prefixed, denial, groups, Read("all", "payroll") with { IsDenial = true }]);
        await MirrorAsync("orders --acls");
        Acl[] remaining = [Read("some", "orders"), Read("all", "orders") with { IsDenial = true }, groups with { Name = "billing" }];
        await AwaitAclsAsync(West, [Read("all", "orders"), .. remaining]);

        await East.Admin.Acls.RemoveAsync([all]);
        await AwaitAclsAsync(West, remaining);
        await West.Admin.Acls.AddAsync([prefixed]);
        await West.ExpectAsync("mirror status dr", "also applies to this cluster's own topic 'other'");
    }

    private static Acl Read(string user, string topic) => new(AclResource.Topic, topic, $"User:{user}", AclOperation.Read);

    private static Task AwaitAclsAsync(Site site, params Acl[] expected) =>
        OperatedCluster.UntilAsync(async () => (await site.Admin.Acls.ListAsync()).ToHashSet().SetEquals(expected));
}
