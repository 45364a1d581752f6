using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Reading;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers.Transactions;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests the readers of remote records.</summary>
public sealed class TieredReadTests : TieredNodes
{
    [Fact]
    public async Task Fetches_cross_chunks_and_segments_and_share_their_downloads()
    {
        const string Keys = "abcdefghijklmnopqrstu";
        await StartAsync();
        await SetAsync("internal.segment.bytes=3100000 max.message.bytes=3000000");
        Partition.Write(Keys[..14], bytes: 300_000);
        Partition.Write(Keys[14..15], bytes: 1_500_000);
        Partition.Write(Keys[15..], bytes: 300_000);
        Polling.Until(() => Partition.LocalStart == 16);
        Assert.Equal(Keys, Partition.Read());
        var downloads = Store.Count("Read", ".log");
        Assert.Equal(Keys[5..], Partition.Read(5, maxBytes: 1));
        Assert.InRange(downloads, 6, 8);
        Assert.Equal(downloads, Store.Count("Read", ".log"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Fetches_pass_the_gaps_of_a_formerly_compacted_topic()
    {
        Configure(Node, "log.cleaner.backoff.ms=20");
        await Node.Start();
        Node.CreateTopic("t", 1, "internal.segment.bytes=1024", "min.cleanable.dirty.ratio=0");
        Partition.Write("xaxxbxcxd");
        await SetAsync("cleanup.policy=compact");
        Polling.Until(() => Partition.Read() == "abcxd");
        await SetAsync("cleanup.policy=delete remote.storage.enable=true local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal(["abcxd", "bcxd", "bcxd", "cxd"], new[] { 0, 2, 3, 5 }.Select(offset => Partition.Read(offset)));
    }

    [Theory]
    [InlineData("", 7), InlineData("hi", 10)]
    [Trait("Category", "Slow")]
    public async Task Read_committed_finds_an_abort_marker_in_a_later_segment(string afterMarker, long localStart)
    {
        await StartAsync();
        using var client = Node.Connect();
        var producer = client.Begin("x");
        Assert.Equal(ErrorCode.None, client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0).ErrorCode);
        Partition.Write("abcdefg");
        AwaitRounds();
        Assert.Empty(ListObjects());
        client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: false);
        client.AwaitMarkers("x");
        foreach (var key in afterMarker)
        {
            Partition.Write($"{key}");
        }

        Polling.Until(() => Partition.LocalStart == localStart);
        await RestartAsync();
        Assert.All([0, 3], offset =>
        {
            var aborted = Assert.Single(Partition.Fetch(offset, isReadCommitted: true).AbortedTransactions!);
            Assert.Equal((producer.ProducerId, 0), (aborted.ProducerId, aborted.FirstOffset));
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Read_committed_does_not_download_the_indexes_of_segments_without_aborts()
    {
        await StartWithHistoryAsync();
        var before = Store.Count("Read", $"{4:D20}");
        Assert.NotEmpty(Partition.Fetch(0, isReadCommitted: true).Records!);
        Assert.Equal(before, Store.Count("Read", $"{4:D20}"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Timestamp_lookups_cover_both_tiers()
    {
        await StartAsync();
        var baseMs = TieredPartition.NowMs;
        Array.ForEach([10, 30, 90, 80, 20, 50, 60], ms => Partition.Write("a", baseMs + ms));
        Polling.Until(() => Partition.LocalStart == 6);
        Assert.Equal([0, 1, 2, 2, -1], new[] { 0, 11, 55, 90, 91 }.Select(ms => Partition.GetOffset(baseMs + ms)));
        Assert.Equal(2, Partition.GetOffset(SpecialOffsets.MaxTimestamp));
        Partition.DeleteBefore(3);
        Assert.Equal((3, -1), (Partition.GetOffset(SpecialOffsets.MaxTimestamp), Partition.GetOffset(baseMs + 85)));
        Partition.DeleteBefore(4);
        Assert.Equal((6, 6), (Partition.GetOffset(SpecialOffsets.MaxTimestamp), Partition.GetOffset(baseMs + 55)));
    }

    [ConfigKey("remote.list.offsets.request.timeout.ms")]
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Timestamp_lookup_times_out_while_the_store_hangs()
    {
        await StartWithHistoryAsync("remote.list.offsets.request.timeout.ms=50");
        Store.Stall("Read", ".log");
        Assert.Equal(ErrorCode.RequestTimedOut, Partition.ListOffset(0).ErrorCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Download_outlives_its_fetch()
    {
        await StartWithHistoryAsync();
        Store.Stall("Read", ".log");
        Polling.Until(() => Partition.Fetch(4, waitMs: 10).Records is [] && Store.Stalled == 1);
        Store.Heal();
        Assert.Equal(("efg", 1), (Partition.Read(4), Store.Count("Read", ".log")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Fetch_session_reads_many_remote_partitions_while_one_hangs()
    {
        await StartWithHistoryAsync(partitions: 7);
        Store.Stall("Read", "/0/");
        var keys = Enumerable.Repeat("", 7).ToArray();
        var changed = Enumerable.Range(0, 7).ToList();
        var request = new FetchRequest
        {
            MaxWaitMs = 600_000,
            MinBytes = 1,
            SessionEpoch = 0,
        };
        using var client = new WireClient(Node.Port);
        Polling.Until(() => Fetch() == 6);
        Store.Heal();
        Polling.Until(() => Fetch() == 7);

        // Returns the number of partitions that have been read completely.
        int Fetch()
        {
            var positions = changed.ConvertAll(i => new FetchRequest.FetchPartition
            {
                Partition = i,
                FetchOffset = keys[i].Length,
                PartitionMaxBytes = 1 << 20,
            });
            request.Topics = [new() { Topic = "t", Partitions = positions }];
            var response = client.Call<FetchResponse>(request, 12);
            Assert.NotEqual(0, request.SessionId = response.SessionId);
            request.SessionEpoch++;
            changed.Clear();
            foreach (var result in response.Responses.SelectMany(topic => topic.Partitions).Where(each => each.Records is [_, ..]))
            {
                keys[result.PartitionIndex] += string.Concat(TextRecord.Decode(result.Records).Select(record => record.Key));
                changed.Add(result.PartitionIndex);
            }

            return keys.Count(read => read == "abcdefg");
        }
    }

    [Theory]
    [InlineData("earliest", 0), InlineData("by_duration:PT1H", 3)]
    [Trait("Category", "Slow")]
    public async Task Share_group_skips_nothing_in_an_outage_and_copies_a_remote_dead_letter(string reset, int first)
    {
        var id = await StartAsync();
        Partition.Write("abc", TieredPartition.NowMs - (2 * HourMs));
        Partition.Write("defg");
        Polling.Until(() => Partition.LocalStart == 6);
        await Admin.Cluster.SetFeatureAsync("share.version", 2);
        Node.CreateTopic("dlq.t", 1, "errors.deadletterqueue.group.enable=true");
        using var client = new WireClient(Node.Port);
        ShareSessionClient.Configure(
            client,
            "g",
            ("share.auto.offset.reset", reset),
            ("errors.deadletterqueue.topic.name", "dlq.t"),
            ("errors.deadletterqueue.copy.record.enable", "true")
        );
        ShareSessionClient.Initialize(client, "g", id, -1);
        using var member = new ShareSessionClient(Node.Port, "g", "a", id);
        var acquired = new List<long>();
        Store.Fail("Read", ".log");
        Polling.Until(() => Acquire(20) == 0 && Store.Count("Read", ".log") > 0);
        Store.Heal();
        Polling.Until(() => Acquire(600_000) >= 7 - first);
        Assert.Equal(Enumerable.Sequence<long>(first, 6, 1), acquired);
        Assert.Equal(ErrorCode.None, member.Acknowledge(3, 4, ShareSessionClient.Reject));
        Polling.Until(() => GetPartition("dlq.t").Read() == "de");

        int Acquire(int waitMs)
        {
            acquired.AddRange(
                member
                    .Fetch(request => request.MaxWaitMs = waitMs)
                    .Responses.SelectMany(topic => topic.Partitions)
                    .SelectMany(partition => partition.AcquiredRecords)
                    .SelectMany(range => Enumerable.Sequence(range.FirstOffset, range.LastOffset, 1))
            );
            return acquired.Count;
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Lag_scrape_estimates_the_age_without_a_download()
    {
        await StartAsync(broker: $"barnabas.http.listen={Ports.Take()}");
        Partition.Write("abc", TieredPartition.NowMs - (5 * HourMs / 2));
        Polling.Until(() => Partition.LocalStart == 2);
        await Admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new("t", 0)] = new(1) });
        using var http = new HttpClient();
        Assert.Equal(2, (int)double.Parse(Polling.Retry(Scrape, line => line is null)!.Split(' ')[^1]) / 3600);
        Assert.Equal(0, Store.Count("Read", ".log") + Store.Count("Read", ".indexes"));

        string? Scrape() =>
            http.GetStringAsync(new Uri($"http://127.0.0.1:{Node.HttpEndPoint!.Port}/metrics"))
                .Result.Split('\n')
                .FirstOrDefault(line => line.Contains("group_lag_seconds{"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task History_that_exceeds_the_largest_cache_is_read_and_evicted()
    {
        await StartAsync();
        await SetAsync("internal.segment.bytes=14500000");
        var keys = new string('a', 141);
        Partition.Write(keys, bytes: 1_000_000);
        Polling.Until(() => Partition.LocalStart == 140);
        Assert.Equal(keys, Partition.Read());
        Store.Fail("Read");
        Partition.AssertUnreadable(0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Share_group_with_read_committed_omits_aborted_remote_records()
    {
        var id = await StartAsync();
        using var client = Node.Connect();
        var producer = client.Begin("x");
        client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0);
        Partition.Write("abcde");
        client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: false);
        client.AwaitMarkers("x");
        Partition.Write("fgh");
        Polling.Until(() => Partition.LocalStart >= 7);
        using var connection = new WireClient(Node.Port);
        ShareSessionClient.Configure(connection, "g", ("share.isolation.level", "read_committed"));
        ShareSessionClient.Initialize(connection, "g", id, 0);
        using var member = new ShareSessionClient(Node.Port, "g", "a", id);
        Assert.StartsWith("1-", Polling.Retry(() => ShareSessionClient.FormatAcquired(member.Fetch()), ranges => ranges == ""));
    }

    [ConfigKey("remote.fetch.max.wait.ms")]
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Fetch_without_a_wait_still_waits_for_its_download()
    {
        await StartWithHistoryAsync("remote.fetch.max.wait.ms=600000");
        Store.Stall("Read", ".log");
        var fetch = Task.Run(() => Partition.Fetch(0, waitMs: 0));
        Polling.Until(() => Store.Stalled > 0);
        AwaitRounds();
        Store.Heal();
        Assert.NotEmpty((await fetch).Records!);
    }
}
