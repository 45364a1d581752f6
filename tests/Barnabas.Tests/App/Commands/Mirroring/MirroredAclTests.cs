using System.Diagnostics;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Shared;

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
            $"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}",
            "lacks it: allow User:late Read on Topic orders"
        );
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

    [Fact]
    public async Task Grant_for_a_future_group_is_copied_with_its_denials()
    {
        var (grant, denial) = (ReadGroup("app", "future"), ReadGroup("app", "fut") with { IsPrefix = true, IsDenial = true });
        await East.Admin.Acls.AddAsync([grant, denial, ReadGroup("other", "*")]);
        await MirrorAsync("orders --acls");
        await AwaitAclsAsync(West, grant, grant with { IsDenial = true });
    }

    [Fact]
    public async Task Failed_topic_loses_revoked_grants_and_gets_new_denials_but_no_new_grants()
    {
        var (early, late, group) = (Read("early", "orders"), Read("late", "orders"), ReadGroup("app", "*"));
        await East.CommitAsync("billing", "orders", 1);
        await East.Admin.Acls.AddAsync([early, group]);
        await MirrorAsync("orders --acls");
        await AwaitAclsAsync(West, early, group with { Name = "billing" });
        await East.Admin.Topics.DeleteAsync("orders");
        await West.ExpectAsync("mirror status dr", "the source topic was deleted");
        await West.CrashAsync();

        await East.Admin.Acls.AddAsync([late, early with { IsDenial = true }]);
        await East.Admin.Acls.RemoveAsync([early]);
        await AwaitAclsAsync(West, early with { IsDenial = true }, group with { Name = "billing" });
        await AwaitSynchronizationAsync();
        await AwaitAclsAsync(West, early with { IsDenial = true }, group with { Name = "billing" });
    }

    [Fact]
    public async Task Failback_is_rejected_while_a_prefixed_grant_would_restore_revoked_access_also_with_an_existing_mirror()
    {
        var (prefixed, failback) = (Read("app", "ord") with { IsPrefix = true }, $"mirror failback dr --from {West.Address} {Now} --save");
        await East.Admin.Acls.AddAsync([prefixed]);
        await MirrorAsync("orders --acls");
        await AwaitAclsAsync(West, Read("app", "orders"));
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.RemoveAsync([Read("app", "orders")]);
        await AwaitAclsAsync(West);
        await East.AssertAsync($"{failback} {At("1.jsonl")}", "allow User:app Read on Topic ord* from *", code: 1);

        await East.Admin.Acls.RemoveAsync([prefixed]);
        await AwaitAclsAsync(East);
        await East.AssertAsync($"{failback} {At("1.jsonl")}");
        await East.AssertAsync("mirror promote dr --force --execute");
        await West.AssertAsync($"mirror failback dr --from {East.Address} {Now} --save {At("2.jsonl")}");
        await West.AssertAsync("mirror promote dr --force --execute");

        // The mirror of the first failback still exists, and does not know these grants as copies.
        await East.Admin.Acls.AddAsync([prefixed, Read("other", "orders")]);
        await AwaitAclsAsync(East, prefixed, Read("other", "orders"));
        await East.AssertAsync($"{failback} {At("3.jsonl")}", "Topic ord*", code: 1);
        await West.Admin.Acls.AddAsync([Read("app", "orders")]);
        await AwaitAclsAsync(West, Read("app", "orders"));
        await East.AssertAsync($"{failback} {At("3.jsonl")}");
        await AwaitAclsAsync(East, prefixed);
    }

    [Fact]
    public async Task Producers_keep_their_grants_after_the_fencing_steps_of_the_runbook_and_a_missing_grant_is_named()
    {
        var write = Read("app", "orders") with { Operation = AclOperation.Write };
        await CreateTopicAsync("payments");
        await East.Admin.Acls.AddAsync([write]);
        await MirrorAsync("orders,payments --acls");
        await AwaitAclsAsync(West, write);
        await West.AssertAsync("mirror promote dr", "no ACL allows producers to write to payments in this cluster");

        await new MirrorAdmin(West.Admin).SetAsync("dr", "acls", "false", default);
        await AwaitSynchronizationAsync();
        await East.Admin.Acls.RemoveAsync([write]);
        await West.AssertAsync($"mirror promote dr {Now}");
        Assert.Equal([write], await West.Admin.Acls.ListAsync());
    }

    [Fact]
    public async Task Partial_promotion_keeps_the_group_ACLs_of_its_consumers_in_each_cluster()
    {
        Acl[] moved = [Read("moved", "orders"), ReadGroup("moved", "billing")];
        Acl[] staying = [Read("staying", "payments"), ReadGroup("staying", "audit")];
        await CreateTopicAsync("payments");
        await East.Admin.Acls.AddAsync([.. moved, .. staying]);
        await MirrorAsync("orders,payments --acls");
        await AwaitAclsAsync(West, [.. moved, .. staying]);
        await West.AssertAsync("mirror promote dr --topics orders --force --execute");

        await East.Admin.Acls.RemoveAsync([.. moved, staying[1]]);
        await AwaitAclsAsync(West, [.. moved, staying[0]]);
        await West.ExpectAsync("mirror status dr", "is kept, because its principal can read a promoted topic");

        await East.Admin.Acls.AddAsync([staying[1]]);
        await AwaitAclsAsync(East, staying);
        var plan = await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} --idle-seconds 0");
        Assert.DoesNotContain("ACL to remove", plan);
    }

    [Fact]
    public async Task Failback_removes_the_revoked_grants_of_topics_that_the_old_source_lacks()
    {
        await East.Admin.Acls.AddAsync([Read("app", "orders"), Read("app", "new")]);
        await MirrorAsync("orders,new --acls");
        await AwaitAclsAsync(West, Read("app", "orders"));
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.RemoveAsync([Read("app", "orders")]);
        await West.AssertAsync("topic create new");
        await East.Admin.Topics.DeleteAsync("orders");
        await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}", "ACL to remove");
        await AwaitAclsAsync(East);
    }

    [Fact]
    public async Task Demotion_removes_the_grants_that_the_source_lacks_and_keeps_those_for_local_topics()
    {
        Acl[] own = [Read("own", "local"), ReadGroup("own", "audit")];
        await MirrorAsync("orders --acls");
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.AddAsync([Read("app", "orders"), .. own]);
        await West.AssertAsync("topic create local");
        await West.AssertAsync($"mirror demote dr --from {East.Address} --save {At("tail.jsonl")} {Now}", "ACL to remove");
        await AwaitAclsAsync(West, own);
    }

    [Fact]
    public async Task Demotion_keeps_the_group_grants_for_the_topics_of_another_mirror()
    {
        Acl[] own = [Read("own", "clicks"), ReadGroup("own", "audit")];
        await CreateTopicAsync("clicks");
        await MirrorAsync("clicks", name: "other");
        await MirrorAsync("orders --acls");
        await West.Admin.Acls.AddAsync(own);
        await West.AssertAsync("mirror promote dr --force --execute");
        var output = await West.AssertAsync($"mirror demote dr --from {East.Address} --save {At("tail.jsonl")} {Now}");
        Assert.DoesNotContain("ACL to remove", output);
        await AwaitAclsAsync(West, own);
    }

    [Theory, InlineData("false"), InlineData(null)]
    public async Task Failback_and_demotion_need_a_decision_after_the_copying_of_ACLs_was_disabled(string? value)
    {
        await East.Admin.Acls.AddAsync([Read("app", "orders"), Read("kept", "orders")]);
        await MirrorAsync("orders --acls");
        await AwaitAclsAsync(West, Read("app", "orders"), Read("kept", "orders"));
        await new MirrorAdmin(West.Admin).SetAsync("dr", "acls", value, default);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.Admin.Acls.RemoveAsync([Read("app", "orders")]);

        var options = $"--save {At("tail.jsonl")} --idle-seconds 0";
        await East.AssertAsync($"mirror failback dr --from {West.Address} {options}", "--acls true", code: 1);
        await West.AssertAsync($"mirror demote dr --from {East.Address} {options}", "--acls true", code: 1);
        await West.AssertAsync($"mirror demote dr --from {East.Address} {options} --acls false");
        await East.AssertAsync($"mirror failback dr --from {West.Address} {options} --acls true --execute");
        await AwaitAclsAsync(East, Read("kept", "orders"));
    }

    private static Acl ReadGroup(string user, string group) => Read(user, group) with { Resource = AclResource.Group };

    private static Acl Read(string user, string topic) => new(AclResource.Topic, topic, $"User:{user}", AclOperation.Read);

    private static Task AwaitAclsAsync(Site site, params Acl[] expected) =>
        OperatedCluster.UntilAsync(async () => (await site.Admin.Acls.ListAsync()).ToHashSet().SetEquals(expected));

    private Task<MirrorStatus> AwaitSynchronizationAsync()
    {
        var start = Stopwatch.GetTimestamp();
        return new MirrorAdmin(West.Admin)
            .WaitAsync("dr", status => status.IsSynchronizedWithin(status.GetMsSince(start)) ? null : "", _ => { }, default)
            .WaitAsync(Polling.Limit);
    }
}
