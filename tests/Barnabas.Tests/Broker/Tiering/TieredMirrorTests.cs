using Barnabas.Client.Administering;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Recovery;
using Barnabas.Log.Tiering;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands.Mirroring;
using Barnabas.Tests.Broker.Mirroring;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests the settings and the failback of tiered mirror topics.</summary>
[Trait("Category", "Slow")]
public sealed class TieredMirrorTests : TieredNodes
{
    [Fact]
    public async Task Target_with_a_store_gets_the_tiering_settings_and_one_without_warns()
    {
        await StartAsync("local.retention.ms=3600000 local.retention.bytes=500");
        await using var tiered = await MirrorSite.StartAsync($"{BrokerSettings} rsm.config.key.prefix=target/");
        await using var plain = await MirrorSite.StartAsync();
        foreach (var target in new[] { tiered, plain })
        {
            await target.SetMirrorAsync($"bootstrap.servers=127.0.0.1:{Node.Port} topics=t sync.interval.ms=50");
        }

        await plain.AwaitStatusAsync(status => status.FindNote("")?.Contains("topic t is tiered only on the source") == true);
        Assert.Equal(0, new TieredPartition(() => tiered.Nodes.GetPort(1)).Start);
        Polling.Until(() =>
            (Read("remote.storage.enable"), Read("local.retention.ms"), Read("local.retention.bytes")) == ("true", "3600000", "500")
        );

        await SetAsync("retention.ms=60000 remote.storage.enable=false remote.log.delete.on.disable=true");
        Polling.Until(() => Read("retention.ms") == "60000");
        Assert.Equal("true", Read("remote.storage.enable"));

        string? Read(string key) =>
            tiered.Admin.Configs.DescribeAsync(ConfigResource.Topic("t")).Result.Single(entry => entry.Name == key).Value;
    }

    // The common end is local, at the end of a remote segment, inside a later one, or inside the first.
    [Theory]
    [InlineData("abc", -2), InlineData("abcd", 0), InlineData("abc", 0), InlineData("a", 0)]
    public async Task Failback_discards_only_the_uploaded_records_after_the_common_end(string common, int localBytes)
    {
        var id = await StartAsync($"local.retention.bytes={localBytes}");
        var follower = await JoinAsync();
        await ReassignAsync(1, 2);
        await using var standby = await Site.StartAsync();
        var promoted = new TieredPartition(() => standby.Nodes.GetPort(1));
        Partition.Write(common);
        await standby.AssertAsync($"mirror create dr --from PLAINTEXT://127.0.0.1:{Node.Port} --topics t");
        Polling.Until(() => promoted.Read() == common);
        await standby.AssertAsync("mirror promote dr --idle-seconds 0 --execute");
        promoted.Write("VWXYZ");
        Partition.Write("1234567"[common.Length..]);
        Polling.Until(() => Partition.UploadedEnd == 6 && (localBytes < 0 || (Partition.LocalStart == 6 && ListLocal(follower) is [6])));
        var first = ListObjects(".log")[0];

        var result = Run($"mirror failback dr --from {standby.Address} --save {Node.At("tail.jsonl")} --idle-seconds 0 --execute");
        Assert.True(
            (result.Output + result.Errors).Contains($"saved {7 - common.Length} records") && result.Code == 0,
            result.Output + result.Errors
        );
        Polling.Until(() => Partition.GetOffset(SpecialOffsets.Latest) == common.Length + 5);
        await SetAsync("local.retention.ms=1");
        Polling.Until(() => Partition.LocalStart == common.Length + 5);
        Assert.Equal((id, true, $"{common}VWXYZ"), ((await Admin.Topics.DescribeAsync("t")).Id, File.Exists(first), Partition.Read()));
        await ReassignAsync(2);
        Assert.Equal($"{common}VWXYZ", new TieredPartition(() => follower.Port).Read());
    }

    [Fact]
    public async Task Prefix_inside_a_segment_has_the_producers_before_its_end()
    {
        var id = await StartAsync();
        Array.ForEach([0, 1, 2, 3, 4], producer => Partition.Write("a", options: Idempotent with { ProducerId = producer }));
        Polling.Until(() => Partition.LocalStart == 4);
        var tiered = Node.Replicas.Find(id, 0)!.Extensions.Find<TieredReplica>()!;
        var loaded = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        RemotePrefix? prefix = null;
        tiered.Tier.Workers.Run(
            TierWork.Maintenance,
            0,
            () => prefix = PrefixLoader.Load(tiered, tiered.Segments!.All[1], 0, 3),
            loaded.SetResult
        );
        Assert.Null(await loaded.Task);
        Assert.Equal([0, 1, 2], prefix!.DescribeProducers().Select(producer => producer.ProducerId).Order());
    }
}
