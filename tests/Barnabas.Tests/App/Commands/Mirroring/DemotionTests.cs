using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.RecordSearch;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests the commands after a promotion that the clients have not followed.</summary>
[Trait("Category", "Slow")]
public sealed class DemotionTests : MirroredClusters
{
    private string Demote => $"mirror demote dr --from {East.Address} --save {At("west.jsonl")} {Now}";

    [Fact]
    public async Task Failback_rejects_a_source_with_producers_and_each_hint_leads_to_the_demotion()
    {
        await MirrorAsync();
        await using var till = East.CreateProducer("till");
        var transaction = await till.BeginTransactionAsync();
        await Site.WriteAsync(till, "orders", "open");
        await West.WaitForEndAsync("orders", 3);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "stray");
        await transaction.CommitAsync();

        await West.AssertAsync("mirror resume dr", "barnabas mirror demote dr", code: 1);
        await West.AssertAsync("mirror resync dr orders", "barnabas mirror demote dr", code: 1);
        await West.AssertAsync(Demote.Replace("demote", "failback"), "barnabas mirror demote dr", code: 1);
        var failback = East.AssertAsync(
            $"mirror failback dr --from {West.Address} --save {At("east.jsonl")} --execute",
            "orders still receives records",
            code: 1
        );
        await using var producer = East.CreateProducer();
        while (!failback.IsCompleted)
        {
            await Site.WriteAsync(producer, "orders", "live");
        }

        await failback;
        await West.AssertAsync(Demote, "saved 1 record");
        Assert.Contains("stray", File.ReadAllText(At("west.jsonl")));
        await West.WaitForValuesAsync("orders", await East.ReadAsync("orders"));
        await West.AssertAsync($"mirror promote dr {Now}", "promoted 1 topic");
        await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("east.jsonl")} {Now}", "saved 0 records");
    }

    [Fact]
    public async Task Demotion_resumes_after_a_kill()
    {
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await Task.WhenAll(East.WriteAsync("orders", "east"), West.WriteAsync("orders", "west"));
        West.Nodes.GetFaults(1).Add(ApiKey.IncrementalAlterConfigs, new RequestFault(), 2);
        West.Nodes.GetFaults(1).Add(ApiKey.IncrementalAlterConfigs, RequestFault.WithError(ErrorCode.UnknownServerError), int.MaxValue);
        await West.AssertAsync(Demote, "Run the command again", code: 1);
        West.Nodes.GetFaults(1).Clear();
        await West.CrashAsync();

        await West.AssertAsync(Demote, "saved 1 record");
        await West.WaitForValuesAsync("orders", "a b east");
    }

    [Fact]
    public async Task Demotion_saves_the_mirrored_records_beyond_the_end_of_the_source()
    {
        await East.WriteAsync("orders", "c", "d", "e");
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.LoseRecordsAsync("orders", 3);

        var output = await West.AssertAsync(Demote, "saved 2 records");
        Assert.Equal(["d", "e"], ReadTail("west.jsonl"));
        Assert.DoesNotContain("move the clients back", output);
        await East.WriteAsync("orders", "x");
        await West.WaitForValuesAsync("orders", "a b c x");
    }

    [Fact]
    public async Task Stale_standby_is_a_problem_although_it_mirrors_a_new_topic()
    {
        await MirrorAsync(".*");
        await West.AssertAsync("mirror promote dr --force --execute");
        await CreateTopicAsync("new");
        await West.ExpectAsync("mirror status dr", "mirroring");
        Finding? found = null;
        await OperatedCluster.UntilAsync(async () => (found = await FindSeparatedAsync()) is not null);
        Assert.True(found!.IsProblem);

        await West.AssertAsync("config set broker all barnabas.mirror.dr.exclude=orders");
        await OperatedCluster.UntilAsync(async () => await FindSeparatedAsync() is null);

        static bool IsSeparated(Finding finding) => finding.Message.Contains("has not followed orders", StringComparison.Ordinal);

        async Task<Finding?> FindSeparatedAsync() => (await MirrorDiagnosis.RunAsync(West.Admin, default)).Find(IsSeparated);
    }

    [Fact]
    [ConfigKey("barnabas.mirror.promoted.ms")]
    public async Task Standby_that_was_not_restored_after_a_drill_is_reported()
    {
        await MirrorAsync();
        await West.AssertAsync($"mirror promote dr {Now}");
        await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("east.jsonl")} {Now}");
        await OperatedCluster.UntilAsync(async () => await West.DiagnoseAsync() == "");
        await West.AssertAsync(Demote, "mirrors this cluster", code: 1);
        await East.AssertAsync($"mirror promote dr {Now}");
        await West.AssertAsync(Demote, "run 'barnabas mirror failback dr' instead", code: 1);

        var promotedMs = (await West.QueryAsync("mirror promote dr")).Single().GetProperty("promotedMs").GetInt64();
        var time = RecordTime.Format(promotedMs);
        await OperatedCluster.UntilAsync(async () =>
            (await West.DiagnoseAsync()).Contains($"has not followed orders since the promotion at {time}", StringComparison.Ordinal)
        );
        await West.AssertAsync("mirror status dr", $"promoted at {time}");
        var output = await West.AssertAsync("mirror promote dr --force --execute", $"orders was already promoted at {time}");
        Assert.DoesNotContain("restart the clients", output);

        await West.AssertAsync(Demote.Replace("demote", "failback"));
        await OperatedCluster.UntilAsync(async () => await West.DiagnoseAsync() == "");
    }
}
