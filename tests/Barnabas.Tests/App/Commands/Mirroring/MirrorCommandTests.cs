using Barnabas.App;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>The conformance tests follow the pages about mirroring, which covers the ordinary use of these commands.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorCommandTests : MirroredClusters
{
    [Fact]
    public async Task Mistakes_fail_with_advice_and_store_nothing()
    {
        await CreateTopicAsync("payments");
        await West.AssertAsync("topic create payments");
        File.WriteAllText(At("trusting.properties"), "security.protocol=SSL\nenable.ssl.certificate.verification=false\n");
        var create = $"mirror create dr --from {East.Address} --topics";
        foreach (
            var (line, message) in new[]
            {
                ($"mirror create d.r --from {East.Address} --topics orders", "'d.r' is not a name for a mirror"),
                ($"mirror create dr --from {West.Address} --topics .*", "the source and the target have the same cluster ID"),
                ("mirror create dr --from 127.0.0.1:x --topics orders", "--from: '127.0.0.1:x' is not a list of brokers"),
                ($"{create} *", "in which .* matches any text"),
                ($"{create} ,", "the value of --topics is empty"),
                ($"{create} ord*", "no topic of the source matches 'ord*'; did you mean 'ord.*'?"),
                ($"{create} ordres", "did you mean 'orders'?"),
                ($"{create} orders --exclude o.*", "--exclude omits every topic"),
                ($"{create} .*", "this cluster already has the topic payments"),
                ($"{create} orders --acls", "--acls needs an authorizer in the source"),
                ($"{create} orders --throttle fast", "--throttle fast: expected"),
                ($"{create} orders --from-config {At("missing.properties")}", "missing.properties"),
                ($"{create} orders --from-config {At("trusting.properties")}", "a mirror always verifies the source's certificate"),
                ("mirror status dr", "A mirror is stored in its target cluster"),
                ("mirror promote dr --force --idle-seconds 1", "cannot be combined"),
            }
        )
        {
            await West.AssertAsync(line, message, code: 1);
        }

        Assert.DoesNotContain(await West.Admin.Configs.DescribeAsync(ConfigResource.AllBrokers), entry => entry.Name.Contains("mirror"));
    }

    [Fact]
    public async Task Mirror_is_listed_paused_changed_and_deleted()
    {
        await MirrorAsync("orders,pay.*");
        await West.AssertAsync($"mirror create dr --from {East.Address} --topics orders", "already exists; add --replace", code: 1);
        await West.AssertAsync("mirror pause rd", "there is no mirror 'rd'", code: 1);
        Assert.Equal(
            $$"""{"mirror":"dr","source":"{{East.Address}}","state":"mirroring","topics":1,"patterns":"orders,pay.*"}""",
            $"{Assert.Single(await West.QueryAsync("mirror list"))}"
        );
        Polling.Until(() =>
            CommandLine.CreateRoot().Parse($"mirror pause -b {West.Address} ").GetCompletions().Any(item => item.Label == "dr")
        );
        var rejected = await Assert.ThrowsAnyAsync<BarnabasException>(() => West.WriteAsync("orders", "x"));
        Assert.Equal(ErrorCode.PolicyViolation, rejected.Error);

        await West.AssertAsync("mirror pause dr");
        Assert.True((await new MirrorAdmin(West.Admin).DescribeAsync("dr", default)).Synchronizer!.IsPaused);
        await East.WriteAsync("orders", "c");
        await West.AssertAsync("mirror status -o jsonl", "\"topic\":\"orders\",\"state\":\"paused\",\"lag\":null");
        await West.AssertAsync("mirror promote dr --execute", "the mirror is paused, so it may lack records", code: 1);
        await West.AssertAsync("mirror resync dr orders --execute", "the mirror is paused", code: 1);
        Assert.Equal("a b", await West.ReadAsync("orders"));
        await West.AssertAsync("mirror resume dr");
        await West.ExpectAsync(
            "mirror status dr --partitions -o jsonl",
            "\"partition\":0,\"state\":\"mirroring\",\"end\":3,\"sourceEnd\":3"
        );

        await West.AssertAsync("topic create payments");
        await CreateTopicAsync("payments");
        await West.ExpectAsync("mirror status dr -o jsonl", "\"topic\":\"payments\",\"state\":\"skipped\"");
        await West.AssertAsync("mirror promote dr --execute", "this cluster lacks the source's topic payments", code: 1);
        await West.AssertAsync($"mirror create dr --from {East.Address} --topics orders --throttle 1MB --replace", "changed mirror dr");
        Assert.Equal("1000000", (await new MirrorAdmin(West.Admin).FindAsync("dr", default)).Find("max.bytes.per.second"));
        var replace = $"mirror create dr --from {East.Address} --topics orders --replace";
        await West.AssertAsync($"{replace} --own-retention", "have their defaults again: max.bytes.per.second");
        await West.AssertAsync(replace, "keeps records that the source has deleted", code: 1);
        await West.AssertAsync($"{replace} --own-retention false", "changed mirror dr");

        await West.AssertAsync("mirror delete dr --execute", "mirror dr still has orders", code: 1);
        await West.ExpectAsync("mirror promote dr", "Nothing was changed");
        await West.AssertAsync("mirror promote dr --topics x", "has no topic that matches 'x'", code: 1);
        await West.AssertAsync("mirror promote dr --idle-seconds 0 --execute", "promoted 1 topic");
        await West.AssertAsync("mirror resync dr orders --execute", "may have records that the source lacks", code: 1);
        await West.AssertAsync("mirror delete dr", "Nothing was changed");
        await West.AssertAsync("mirror delete dr --execute", "deleted mirror dr");
        Assert.Empty(await West.QueryAsync("mirror list"));
        await West.WriteAsync("orders", "d");
        Assert.Equal("a b c d", await West.ReadAsync("orders"));
    }

    [Fact]
    public async Task Failed_topics_name_their_reason_and_resync_never_deletes_the_only_copy()
    {
        await CreateTopicAsync("trimmed");
        await MirrorAsync("orders,trimmed");
        await West.AssertAsync("mirror pause dr");
        await East.WriteAsync("trimmed", "c", "d");
        await East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("trimmed", 0)] = 3 });
        await East.Admin.Topics.DeleteAsync("orders");
        await West.AssertAsync("mirror resume dr");

        await West.ExpectAsync("mirror status dr -o jsonl", "\"topic\":\"orders\",\"state\":\"failed\"");
        await West.ExpectAsync("mirror status dr -o jsonl", "\"topic\":\"trimmed\",\"state\":\"failed\"");
        Assert.Contains("mirror topic trimmed has failed, because the source has deleted the offsets 2 to 2", await West.DiagnoseAsync());
        await West.AssertAsync("mirror promote dr --execute", "topic orders has failed", code: 1);
        await West.ExpectAsync("mirror resync dr orders --execute", "the source has no topic orders", code: 1);
        await West.ExpectAsync("mirror resync dr trimmed", "Nothing was changed");
        Assert.Equal(("a b", "a b"), (await West.ReadAsync("orders"), await West.ReadAsync("trimmed")));

        await West.AssertAsync("mirror resync dr trimmed --execute");
        await West.WaitForEndAsync("trimmed", 4);
        Assert.Equal("d", await West.ReadAsync("trimmed"));

        await East.Nodes.KillAsync(1);
        await West.ExpectAsync("mirror status dr -o jsonl", "\"topic\":\"trimmed\",\"state\":\"retrying\",\"lag\":null");
        await West.ExpectAsync("mirror status dr", "dr: retrying: ");
        Assert.Contains("mirror dr does not advance", await West.DiagnoseAsync());
        await West.ExpectAsync("mirror resync dr trimmed --execute", "the brokers have no contact with the source", code: 1);
        await West.AssertAsync($"mirror create second --from {East.Address} --topics x", "cannot connect to", code: 1);
    }

    [Fact]
    public async Task Pattern_does_not_select_the_metadata_of_tiered_storage()
    {
        await East.AssertAsync("topic create __remote_log_metadata");
        await West.AssertAsync("topic create __remote_log_metadata");
        await West.AssertAsync($"mirror create dr --from {East.Address} --topics .*", "of 1 topic");
    }

    [Fact]
    public async Task Resync_does_not_trust_a_synchronization_from_before_its_start()
    {
        await MirrorAsync();
        await West.AssertAsync("config set broker all barnabas.mirror.dr.sync.interval.ms=2000");
        await West.AssertAsync("mirror resync dr orders", "Nothing was changed");
        await East.Admin.Topics.DeleteAsync("orders");

        await West.AssertAsync("mirror resync dr orders --execute", "the source has no topic orders", code: 1);
        Assert.Equal("a b", await West.ReadAsync("orders"));
    }

    [Fact]
    public async Task Topics_fail_if_the_source_is_another_cluster_until_they_are_resynced()
    {
        await MirrorAsync();
        await using var other = await Site.StartAsync();
        await other.AssertAsync("topic create orders");
        await other.WriteAsync("orders", "x", "y", "z");

        await West.AssertAsync($"config set broker all barnabas.mirror.dr.bootstrap.servers={other.Address}");
        await West.ExpectAsync("mirror status dr -o jsonl", "\"topic\":\"orders\",\"state\":\"failed\"");
        Assert.Equal("a b", await West.ReadAsync("orders"));
        await West.ExpectAsync("mirror resync dr orders", "only copy of records that the source lacks");
        await West.ExpectAsync("mirror resync dr orders --execute", "copies it again");
        await West.WaitForEndAsync("orders", 3);
        Assert.Equal("x y z", await West.ReadAsync("orders"));
    }
}
