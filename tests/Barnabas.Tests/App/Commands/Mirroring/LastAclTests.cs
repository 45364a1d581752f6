using Barnabas.Client.Administering;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests mirrors between clusters that allow every operation on a resource without ACLs.</summary>
[Trait("Category", "Slow")]
public sealed class LastAclTests : MirroredClusters
{
    private static readonly Acl[] Grants =
    [
        new(AclResource.Topic, "orders", "User:app", AclOperation.Read),
        new(AclResource.Group, "billing", "User:app", AclOperation.Read),
    ];

    protected override KeyValuePair<string, string>[] Settings =>
        [
            new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            new("super.users", "User:ANONYMOUS"),
            new("allow.everyone.if.no.acl.found", "true"),
        ];

    [Fact]
    public async Task Resource_stays_closed_after_its_last_copy_is_revoked_until_it_has_another_grant()
    {
        await MirrorGrantsAsync();
        await East.Admin.Acls.RemoveAsync(Grants);
        await AssertClosedAsync(West);
        await West.ExpectAsync("mirror status dr", "allow.everyone.if.no.acl.found");
        await East.Admin.Acls.AddAsync(Grants);
        await AwaitCopiesAsync();
    }

    [Fact]
    public async Task Resource_stays_closed_after_a_failback_removes_its_last_grant()
    {
        await MirrorGrantsAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.RemoveAsync(Grants);
        var output = await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}");
        await AssertClosedAsync(East);
        Assert.Contains("ACL to add", output);
    }

    private static async Task AssertClosedAsync(Site site)
    {
        await OperatedCluster.UntilAsync(async () => (await site.Admin.Acls.ListAsync()).All(acl => acl.IsDenial));
        Assert.Equal(["billing", "orders"], (await site.Admin.Acls.ListAsync()).Select(acl => acl.Name).Order());
    }

    private async Task MirrorGrantsAsync()
    {
        await East.Admin.Acls.AddAsync(Grants);
        await MirrorAsync("orders --acls");
        await AwaitCopiesAsync();
    }

    private Task AwaitCopiesAsync() =>
        OperatedCluster.UntilAsync(async () => (await West.Admin.Acls.ListAsync()).ToHashSet().SetEquals(Grants));
}
