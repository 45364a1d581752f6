using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests the brokers' part in promotions and failbacks.</summary>
public sealed class MirrorPromotionTests : MirrorSites
{
    private const string CorpusName = "barnabas-0.1.0-mirror1-killed";

    private static readonly BatchOptions FirstProducer = new()
    {
        ProducerId = 0,
        ProducerEpoch = 0,
        BaseSequence = 0,
    };

    [Theory, InlineData(false), InlineData(true)]
    [ConfigKey("barnabas.mirror.promoted.ends")]
    [Trait("Category", "Slow")]
    public async Task First_record_of_a_new_producer_with_an_ID_of_the_source_is_stored_once(bool crashes)
    {
        await East.CreateTopicAsync();
        East.Produce(East.CreateBatch(FirstProducer, "a=east"));
        await West.MirrorAsync(East);
        await West.PromoteAsync();
        var batch = West.CreateBatch(FirstProducer, "a=west");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            if (crashes)
            {
                await West.KillAsync();
                await West.RestartAsync();
            }

            Assert.Equal(1, West.Produce(batch).BaseOffset);
        }

        Assert.Equal(2, West.CountRecords());
    }

    [Fact]
    [ConfigKey("barnabas.mirror.forced")]
    public async Task Planned_promotion_waits_for_the_group_offsets_and_forced_promotion_aborts_open_transactions()
    {
        await StartMirrorAsync();
        await using var open = await East.BeginTransactionAsync("open");
        await West.AwaitCaughtUpAsync(East);
        East.Nodes.GetFaults(1).Add(ApiKey.ListGroups, new RequestFault { DropsConnection = true }, int.MaxValue);
        await West.SetTopicAsync("barnabas.mirror.state=promoting");
        await West.AwaitStatusAsync(status => status.Error?.StartsWith("the promotion waits", StringComparison.Ordinal) == true);
        await Assert.ThrowsAsync<AdminException>(() => West.Admin.Topics.SetPartitionCountAsync(Topic, 2));

        var settings = await West.PromoteAsync(isForced: true);
        var committed = West.Fetch(0, isReadCommitted: true);
        Assert.Equal((4, 5, 5), (settings.Ends.Single(), settings.PromotedEnds.Single(), committed.LastStableOffset));
        Assert.Equal(3, Assert.Single(committed.AbortedTransactions!).FirstOffset);
        await open.AbortAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Promotion_copies_the_latest_offsets_without_waiting_for_the_interval()
    {
        await StartMirrorAsync();
        await West.SetMirrorAsync("paused=true");
        await East.CommitAsync("g", new GroupOffset(3));
        await West.PromoteAsync();
        Assert.Equal(new GroupOffset(3), await West.GetOffsetAsync("g"));
    }

    [Fact]
    [ConfigKey("barnabas.mirror.ends")]
    [Trait("Category", "Slow")]
    public async Task Failback_truncates_the_tail_drops_late_markers_and_can_be_promoted_again()
    {
        await StartMirrorAsync();
        await West.PromoteAsync();
        West.Write("west=3");
        await using var open = await East.BeginTransactionAsync("tail");
        await FreezeEastAsync();
        await open.CommitAsync();
        await OperatedCluster.UntilAsync(async () => $"{(await East.Admin.Transactions.DescribeAsync("tail")).State}" == "CompleteCommit");
        Assert.Equal(4, East.Fetch(0).HighWatermark);

        await East.SetTopicAsync("barnabas.mirror.state=truncating barnabas.mirror.ends=3");
        await East.SetMirrorAsync("paused");
        await East.AwaitCaughtUpAsync(West);
        Assert.Equal(West.ReadBatches(), East.ReadBatches());
        Assert.Equal([4], (await East.PromoteAsync()).PromotedEnds);
        East.Write("east=4");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Retry_of_a_state_change_succeeds_after_the_brokers_have_completed_it()
    {
        await StartMirrorAsync();
        await West.PromoteAsync();
        await new MirrorAdmin(West.Admin).SetStateAsync([Topic], MirrorState.Promoting, _ => [], default);
        await new MirrorAdmin(West.Admin).SetStateAsync(
            [Topic],
            MirrorState.Promoting,
            _ => [new(MirrorTopicSettings.ForcedKey, "true")],
            default
        );
        await Assert.ThrowsAsync<AdminException>(() =>
            new MirrorAdmin(East.Admin).SetStateAsync([Topic], MirrorState.Promoting, _ => [], default)
        );
        await FreezeEastAsync();
        await TruncateAsync(failbacks: 1);
        await East.AwaitTopicAsync(topic => topic.Settings.State == MirrorState.Mirroring);
        await TruncateAsync(failbacks: 1);
        await Assert.ThrowsAsync<AdminException>(() => TruncateAsync(failbacks: 2));

        Task TruncateAsync(int failbacks) =>
            new MirrorAdmin(East.Admin).SetStateAsync(
                [Topic],
                MirrorState.Truncating,
                _ => [new(MirrorTopicSettings.EndsKey, "3"), new(MirrorTopicSettings.FailbacksKey, $"{failbacks}")],
                default
            );
    }

    [Theory]
    [InlineData("", 9, "its log ends at 6")]
    [InlineData("", 4, "that offset is inside a batch")]
    [InlineData("cleanup.policy=compact segment.ms=1 min.compaction.lag.ms=999999999", 3, "its log may be compacted up to 5")]
    [InlineData("cleanup.policy=compact", 3, "its log may be compacted up to 6", true)]
    [Trait("Category", "Slow")]
    public async Task Failback_truncates_nothing_if_the_result_could_differ_from_the_source(
        string settings,
        long end,
        string reason,
        bool hasNewLeader = false
    )
    {
        await StartMirrorAsync(settings);
        await West.PromoteAsync();
        East.Produce(East.CreateBatch(new BatchOptions(), "a=3", "b=4"));
        East.Write("c=5");
        if (hasNewLeader)
        {
            await East.KillAsync();
            await East.RestartAsync();
        }

        await FreezeEastAsync();
        await East.SetTopicAsync($"barnabas.mirror.state=truncating barnabas.mirror.ends={end}");

        Assert.Contains(reason, await East.AwaitFailureAsync(), StringComparison.Ordinal);
        Assert.Equal(6, East.CountRecords());
    }

    /// <summary>BARNABAS_MAKE_CORPUS_MIRROR=1 creates the archive, which must never be regenerated.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Archived_directory_keeps_its_promoted_and_its_read_only_topic()
    {
        using var folder = new TempFolder();
        if (Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS_MIRROR") is not null)
        {
            await CreateArchiveAsync(folder.At("new"));
        }

        var entry = Corpus.Unpack(CorpusName, folder.At("corpus"));
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { DataDirectory = entry.DataDirectory });
        using var client = new WireClient(broker.Port);
        Assert.Equal((ErrorCode.None, 1L), Produce(Topic));
        Assert.Equal(ErrorCode.PolicyViolation, Produce("kept").Error);

        (ErrorCode Error, long Offset) Produce(string topic)
        {
            var data = new ProduceRequest.PartitionProduceData { Records = West.CreateBatch(FirstProducer, "a=west") };
            var request = new ProduceRequest { Acks = 1, TopicData = [new() { Name = topic, PartitionData = [data] }] };
            var response = Polling.Retry(
                () => client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses[0],
                result => result.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition
            );
            return (response.ErrorCode, response.BaseOffset);
        }
    }

    private async Task CreateArchiveAsync(string directory)
    {
        foreach (var topic in (string[])[Topic, "kept"])
        {
            await East.CreateTopicAsync("retention.ms=-1", topic);
            East.Produce(East.CreateBatch(FirstProducer, "a=east"), topic);
        }

        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions { DataDirectory = directory, Config = HistorySettings.BrokerSettings }
        );
        string[] commands = [$"create dr --from {East.Nodes.BootstrapServers} --topics .*", "promote dr --topics t --execute", "pause dr"];
        foreach (var command in commands)
        {
            Assert.Equal(0, (await InProcessCommands.RunAsync(["mirror", .. command.Split(' '), "-b", broker.BootstrapServers])).Code);
        }

        var dump = BrokerDump.Capture(broker.Port);
        Corpus.Pack(CorpusName, directory, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), dump);
    }

    private async Task FreezeEastAsync()
    {
        var source = MirrorTopicSettings.FormatSource(West.Nodes.ClusterId, (await West.Admin.Topics.DescribeAsync(Topic)).Id);
        await East.SetMirrorAsync($"bootstrap.servers={West.Nodes.BootstrapServers} topics={Topic} sync.interval.ms=50 paused=true");
        await East.PauseAsync($"barnabas.mirror.name={Mirror} barnabas.mirror.source={source}");
    }
}
