using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Mirroring;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests a mirror topic whose replicas are all corrupt, while its source is intact.</summary>
public sealed class DamagedMirrorTests : MirroredClusters
{
    private const string Resync = "'barnabas mirror resync dr orders'",
        Damaged = "every in-sync replica of orders-0 is damaged";

    [Fact, Trait("Category", "Slow")]
    public async Task Report_trim_and_promotion_name_the_resync_which_repairs_the_topic()
    {
        await MirrorAndDamageAsync();
        await West.ExpectAsync("doctor", Resync, code: 1);
        await West.AssertAsync("topic trim orders --before 1 --execute", Resync, code: 1);
        Assert.Contains(Resync, await West.AssertAsync("mirror promote dr", Damaged, code: 1));
        await West.AssertAsync($"mirror promote dr {Now}", Damaged, code: 1);

        await West.ExpectAsync("mirror resync dr orders --execute", "copies it again");
        await West.WaitForValuesAsync("orders", "a b");

        // The report of a new fault lasts for at least a second.
        await West.ExpectAsync($"mirror promote dr {Now}", "promoted 1 topic");
    }

    [Fact, Trait("Category", "Slow")]
    public async Task Damage_ends_a_promotion_that_has_waited_and_a_forced_one_only_warns()
    {
        await MirrorAndDamageAsync();
        await West.ExpectAsync("mirror promote dr --force", $"Warning: {Damaged}");
        var promotion = new MirrorPromotion(new MirrorAdmin(West.Admin), "dr", _ => true) { IdleTime = TimeSpan.Zero };
        Assert.Contains(Damaged, (await Assert.ThrowsAsync<BarnabasException>(() => promotion.RunAsync(_ => { }, default))).Message);

        Assert.Contains("promoted 1 topic", await West.AssertAsync("mirror promote dr --force --execute", $"Warning: {Damaged}"));
        await West.AssertAsync($"mirror promote dr {Now}", "already promoted");
        Assert.DoesNotContain(Resync, await West.ExpectAsync("doctor", "follow 'When no copy is intact'", code: 1));
    }

    private async Task MirrorAndDamageAsync()
    {
        await MirrorAsync();
        await West.WaitForValuesAsync("orders", "a b");
        await West.Nodes.StopAsync(1);
        var segment = Directory
            .GetFiles(West.Nodes.DataDirectory, $"{0:D20}.log", SearchOption.AllDirectories)
            .Single(file => file.Contains("orders-0", StringComparison.Ordinal));
        var bytes = File.ReadAllBytes(segment);
        bytes[(bytes.Length / 2) - 2] ^= 1;
        File.WriteAllBytes(segment, bytes);

        // The scrubber skips a single replica, but a broker scans a segment without an index at startup.
        File.Delete(Path.ChangeExtension(segment, ".index"));
        await West.Nodes.RestartAsync(1);
    }
}

/// <summary>
/// Each character of an argument is an in-sync replica: damaged, intact, with ended damage, with a limited list, or on an old version.
/// </summary>
public sealed class MirrorDamageTests
{
    [Theory]
    [InlineData("ddd", "is"), InlineData("dl", "may be")]
    [InlineData("ddi", null), InlineData("dde", null), InlineData("ddo", null), InlineData("ooo", null), InlineData("", null)]
    public void Partition_is_damaged_only_if_all_in_sync_replicas_are(string replicas, string? verb)
    {
        var reports = replicas.Select(
            (kind, id) =>
                new ConditionReport(id, kind == 'o' ? ReportStatus.NotSupported : ReportStatus.Listed)
                {
                    LimitedKinds = kind == 'l' ? [ConditionKind.ReplicaDamaged] : [],
                    Conditions = kind is 'd' or 'e'
                        ?
                        [
                            new()
                            {
                                Kind = (sbyte)ConditionKind.ReplicaDamaged,
                                Topic = "t",
                                Partition = 0,
                                EndedMs = kind == 'e' ? 1 : -1,
                            },
                        ]
                        : [],
                }
        );
        var topic = TopicAdmin.ToInfo(
            new MetadataResponse.MetadataResponseTopic
            {
                Name = "t",
                Partitions = [new() { ReplicaNodes = [0, 1, 2], IsrNodes = [.. Enumerable.Range(0, replicas.Length)] }],
            }
        );
        Assert.Equal(verb is null ? [] : [("t", $"every in-sync replica of t-0 {verb} damaged")], MirrorDamage.Find([topic], [.. reports]));
    }
}
