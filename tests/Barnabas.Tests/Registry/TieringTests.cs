using Barnabas.Client;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Tiering.Restoring;
using static Barnabas.Tests.Registry.TestRegistry;

namespace Barnabas.Tests.Registry;

[Trait("Category", "Slow")]
public sealed class TieringTests : RestoredNodes
{
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Restore_brings_back_the_schemas_and_skips_the_IDs_that_may_be_lost(bool hasBackup)
    {
        await StartWithHistoryAsync();
        await using (var lost = new TestRegistry(Node.Running))
        {
            await lost.RunAsync(
                """
                POST /subjects/old/versions {@a} -> ~
                DELETE /subjects/old -> [1]
                POST /subjects/s/versions {@b} -> ~
                PUT /config {"compatibility":"FULL"} -> ~
                """
            );
        }

        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 4);
        await LoseDisksAsync();
        if (!hasBackup)
        {
            File.Delete(FindBackup().Replace("brokers/1", "_schemas/0"));
        }

        Assert.Equal(!hasBackup, (await RestoreAsync()).Contains("_schemas has no backup"));
        await using var registry = new TestRegistry(Node.Running);
        await registry.RunAsync(
            hasBackup ? "GET /subjects -> [\"s\"]\nGET /schemas/ids/1 -> ~@a\nGET /config -> ~FULL" : "GET /subjects -> []"
        );
        Assert.True((await registry.RegisterAsync("s", Avro("c"))).Id > 100_000);
    }

    [Fact]
    public async Task Schemas_of_a_previous_owner_are_restored_with_its_generation()
    {
        Node.ClusterId = "Y29ycHVzLWNsdXN0ZXItMQ";
        await StartWithHistoryAsync();
        await RegisterAndLoseDisksAsync("a");
        await StartAsync();
        var generation = Transfer(Node).Split(' ', '\n').Single(word => word.Contains("-transfer")).Trim().TrimEnd('.');
        await RegisterAndLoseDisksAsync("b");
        Node.ClusterId = null;

        await RestoreAsync("--backup", generation);

        await using var restored = new TestRegistry(Node.Running);
        await restored.RunAsync("GET /schemas/ids/1 -> ~@a");

        async Task RegisterAndLoseDisksAsync(string name)
        {
            Assert.Equal(1, await RegisterAsync(name));
            Polling.Until(() => OpenBackups().ReadSchemas()?.Any(record => record.TryParseVersion()?.Subject == name) == true);

            await LoseDisksAsync();
        }
    }

    [Fact]
    public async Task Emptied_topic_neither_reuses_IDs_nor_replaces_the_last_copy_of_its_schemas()
    {
        await StartWithHistoryAsync();
        Assert.Equal(1, await RegisterAsync("a"));
        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 2);
        AwaitBackup();
        await Node.Stop();
        Directory.Delete(Node.At("data/_schemas-0"), recursive: true);
        await Node.Start();

        Assert.True(await RegisterAsync("b") > 100_000);
        Polling.Until(() => Node.Log.Contains("which is kept as"));
        await LoseDisksAsync();
        await RestoreAsync("--backup", Node.Log.Split(' ', ';').First(word => word.EndsWith("Z-schemas", StringComparison.Ordinal)));

        Assert.Equal(1, await RegisterAsync("a"));
    }

    [Fact]
    public async Task Doctor_reports_lost_schemas_until_they_are_imported()
    {
        await StartWithHistoryAsync();
        await RegisterAsync("a");
        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 2);
        AwaitBackup();
        await Node.Stop();
        Directory.Delete(Node.At("data/_schemas-0"), recursive: true);
        await Node.Start();
        AwaitFailure("lacks 1 version of its backup");

        await using var registry = new TestRegistry(Node.Running);
        await registry.RunAsync(
            """
            PUT /mode/a {"mode":"IMPORT"} -> ~
            POST /subjects/a/versions {@a,"id":1,"version":1} -> ~
            """
        );
        Polling.Until(() => !Diagnose().Contains("of its backup"));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Older_topic_does_not_reuse_the_IDs_in_its_backup(bool isStoreDown)
    {
        await StartWithHistoryAsync();
        await RegisterAsync("a");
        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 2);
        await Node.Stop();
        LiveFolder.Copy(Node.At("data/_schemas-0"), Node.At("older"));
        await Node.Start();
        Assert.Equal(2, await RegisterAsync("b"));
        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 3);
        await Node.Stop();
        Directory.Delete(Node.At("data/_schemas-0"), recursive: true);
        Directory.Move(Node.At("older"), Node.At("data/_schemas-0"));
        await Node.Start();
        Polling.Until(() => OpenBackups().ReadSchemas()?.Length == 2);
        if (isStoreDown)
        {
            Store.Fail();
        }

        Assert.True(await RegisterAsync("c") > 100_000);
    }

    [Fact]
    public async Task Unclean_election_does_not_reuse_the_IDs_of_lost_schemas()
    {
        Configure(Node, "offsets.topic.replication.factor=1");
        await Node.Start();
        await RegisterAsync("a");
        var (second, third) = (await JoinAsync(), await JoinAsync());
        await Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("_schemas", 0)] = [2, 3] });
        await Polling.Until(async () => await Admin.Topics.DescribeAsync("_schemas") is { Partitions: [{ Replicas.Count: 2 }] });
        await SetAsync("min.insync.replicas=1", "_schemas");
        await third.Stop();
        Assert.Equal(2, await RegisterAsync("b"));
        await second.Stop();
        await third.Start();

        await Admin.Replicas.ElectUncleanLeadersAsync([new("_schemas", 0)]);

        Assert.True(await RegisterAsync("c") > 100_000);
    }

    [Fact]
    public async Task Topic_gains_a_replica_when_a_broker_joins()
    {
        await Node.Start();
        await using var registry = new TestRegistry(Node.Running);
        await registry.RunAsync("POST /subjects/s/versions {@a} -> ~");
        await JoinAsync();
        await Polling.Until(async () =>
            await Admin.Topics.DescribeAsync("_schemas") is { IsInternal: false, Partitions: [{ Isr.Count: 2 }] }
        );
    }

    private async Task<int> RegisterAsync(string name)
    {
        await using var registry = new TestRegistry(Node.Running);
        return (await registry.RegisterAsync(name, Avro(name))).Id;
    }
}
