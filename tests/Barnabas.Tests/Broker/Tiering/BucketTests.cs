using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests a broker that tiers to a real S3 server, and its download cache.</summary>
[Trait("Category", "Slow")]
public sealed class BucketTests : TieredNodes
{
    private const string Cache = "rsm.config.fetch.chunk.cache";

    // Each record is one chunk, and the first 25 are a segment of six blocks.
    private const string Keys = "abcdefghijklmnopqrstuvwxyz";

    private readonly S3Proxy _proxy = new();

    public BucketTests() =>
        Configure(Node, $"rsm.config.storage.root {S3Server.GetSettings(_proxy.Endpoint)} remote.log.manager.task.interval.ms=50");

    private int Downloads => _proxy.Requests.Count(request => request.Is("GET", ".log"));

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _proxy.Dispose();
    }

    [PeerFact(Need.S3)]
    public async Task Outage_stops_only_remote_reads_and_reveals_no_credentials()
    {
        await StartWithHistoryAsync();
        _proxy.Respond = request => S3Proxy.CreateResponse(403, request.Head);
        await RestartAsync();
        Partition.Write("hi");
        Partition.AssertUnreadable(0);
        AwaitFailure("uploading t-0");
        var report = Diagnose();

        _proxy.Respond = null;
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal("abcdefghi", Partition.Read());
        var settings = Partition
            .Call<DescribeConfigsResponse>(
                new DescribeConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = 4,
                            ResourceName = "1",
                            ConfigurationKeys = null,
                        },
                    ],
                },
                4
            )
            .Results[0]
            .Configs;
        Assert.True(settings.Single(setting => setting.Name == BucketSettings.SecretKey).IsSensitive);
        string?[] texts =
        [
            report,
            Node.Log,
            .. settings.Select(setting => setting.Value),
            .. _proxy.Requests.Select(request => Decode(request.Body)),
        ];
        Assert.Contains(texts, text => text?.Contains("local.retention.bytes") == true && text.Contains("\"records\""));
        Assert.DoesNotMatch($"{S3Server.KeyId}|{S3Server.Secret}", string.Concat(texts));
    }

    [PeerFact(Need.S3)]
    public async Task Follower_starts_from_the_bucket_and_a_deleted_topic_leaves_no_objects()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var follower = await JoinAsync(
            $"rsm.config.storage.root {string.Join(' ', Node.Settings.Where(setting => setting.Contains("rsm.")))}"
        );
        await ReassignAsync(2);
        Assert.Equal([6], ListLocal(follower));
        Assert.Equal("abcdefg", new TieredPartition(() => follower.Port).Read());

        await Admin.Topics.DeleteAsync("t");
        var prefix = Node.Settings.Single(setting => setting.Contains("key.prefix")).Split('=')[1];
        Polling.Until(() => !Store.List(prefix).Any(each => each.Key.Contains("/t-")));
    }

    [ConfigKey("rsm.config.fetch.chunk.cache.prefetch.max.size")]
    [PeerTheory(Need.S3)]
    [InlineData(0, 1), InlineData(16 << 20, 5)]
    public async Task Blocks_are_read_ahead_and_downloaded_once_for_all_readers(int aheadBytes, int firstDownloads)
    {
        await StartWithBlocksAsync($"{Cache}.prefetch.max.size={aheadBytes}");
        Partition.Fetch(0);
        Polling.Until(() => Downloads >= firstDownloads);
        AwaitRounds();
        Assert.Equal(firstDownloads, Downloads);

        Assert.Equal([Keys, Keys], await Task.WhenAll(Task.Run(() => Partition.Read()), Task.Run(() => Partition.Read())));
        Assert.Equal(6, Downloads);
    }

    [ConfigKey("rsm.config.fetch.chunk.cache.size")]
    [ConfigKey("rsm.config.fetch.chunk.cache.path")]
    [PeerTheory(Need.S3)]
    [InlineData(0), InlineData(8 << 20), InlineData(9 << 20)]
    public async Task Cache_keeps_its_limit_and_deletes_only_its_own_files(int maxBytes)
    {
        var other = Path.Join(Directory.CreateDirectory(Node.At("cache")).FullName, "notes.txt");
        File.WriteAllText(other, "");
        await StartWithBlocksAsync($"{Cache}.size={maxBytes} {Cache}.path={Node.At("cache")}", "cache");

        Assert.Equal(Keys, Partition.Read());
        await Node.Stop();
        Assert.InRange(ListBlocks("cache").Sum(path => new FileInfo(path).Length), Math.Min(1, maxBytes), maxBytes);
        Assert.InRange(ListBlocks("cache").Length, 0, maxBytes >> 22);
        await Node.Start();
        Polling.Until(() => ListBlocks("cache") is []);
        Assert.True(File.Exists(other));
    }

    [ConfigKey("rsm.config.fetch.chunk.cache.retention.ms")]
    [PeerFact(Need.S3)]
    public async Task Unused_blocks_expire()
    {
        await StartWithBlocksAsync($"{Cache}.retention.ms=200");

        Assert.Equal(Keys, Partition.Read());
        Assert.Empty(Polling.Retry(() => ListBlocks(), found => found is not []));
    }

    [PeerTheory(Need.S3)]
    [InlineData(null), InlineData(10), InlineData(4 << 20)]
    public async Task Deleted_truncated_or_corrupt_blocks_do_not_reach_the_consumer(int? zeros)
    {
        await StartWithBlocksAsync();
        Partition.Fetch(0);
        Polling.Until(() => ListBlocks().Sum(path => new FileInfo(path).Length) == 5 << 22);
        AwaitRounds();
        Array.ForEach(ListBlocks(), zeros is null ? File.Delete : path => File.WriteAllBytes(path, new byte[zeros.Value]));

        Assert.Equal(Keys, Partition.Read());
        Assert.DoesNotContain("reading t-0", Node.Log);
        Assert.Equal(Keys.Length, Partition.Write("!"));
    }

    [PeerFact(Need.S3)]
    public async Task Cache_is_emptied_before_the_disk_reaches_its_reserve()
    {
        var disk = new FaultyDisk(new FileDisk());
        Node.Disk = disk;
        await StartWithBlocksAsync("barnabas.disk.reserve.bytes=1000000000");
        Partition.Fetch(0);
        Assert.NotEmpty(ListBlocks());

        disk.Free = _ => 1_500_000_000;
        AwaitFailure("above the disk reserve");
        Assert.Equal(Keys, Partition.Read());
        Assert.Empty(ListBlocks());
    }

    [PeerFact(Need.S3)]
    public async Task Slow_replay_of_many_partitions_downloads_little_more_than_it_delivers()
    {
        var time = new SkippingTime();
        Node.Time = time;
        Node.RemoteChunkBytes = 1000;
        await StartAsync("", $"{Cache}.size=200000 remote.log.manager.task.interval.ms=500", partitions: 24);
        await SetAsync("internal.segment.bytes=12000 local.retention.bytes=0");
        GetPartitions(24).ForEach(partition => partition.Write(new string('a', 13), bytes: 900));
        Polling.Until(() => GetPartitions(24).TrueForAll(partition => partition.LocalStart == 12));

        // Some clients use no session, and shuffle their partitions.
        var positions = Enumerable
            .Range(0, 24)
            .Select(index => new FetchRequest.FetchPartition { Partition = index, PartitionMaxBytes = 1000 })
            .ToArray();
        var random = new Random(1);
        var delivered = 0;
        while (delivered < 70_000)
        {
            random.Shuffle(positions);
            var request = new FetchRequest
            {
                MaxWaitMs = 600_000,
                MinBytes = 1,
                Topics = [new() { Topic = "t", Partitions = [.. positions] }],
            };
            foreach (var (position, result) in positions.Zip(Partition.Call<FetchResponse>(request, 12).Responses[0].Partitions))
            {
                delivered += result.Records!.Length;
                position.FetchOffset += Math.Sign(result.Records.Length);
            }

            time.Skip(seconds: 1);
        }

        Assert.InRange(Store.SegmentBytes, delivered * 0.9, delivered * 1.3);
    }

    [PeerTheory(Need.S3)]
    [InlineData("barnabas/", "checking the lifecycle rules"), InlineData(".log", "auditing the objects of t-0")]
    public async Task Lifecycle_rule_is_reported_before_it_deletes(string keys, string task)
    {
        const string Header = "\r\nx-amz-expiration: expiry-date=\"Fri, 01 Jan 2100 00:00:00 GMT\", rule-id=\"old\"\r\n\r\n";
        await StartWithHistoryAsync();
        _proxy.Respond = request =>
            request.Is("HEAD", keys)
                ? Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(request.Forward()).Replace("\r\n\r\n", Header))
                : null;
        await RestartAsync();
        AwaitFailure(task);
        AssertFails("on 2100-01-01", Run("tier status"));
        Assert.Equal(keys == "barnabas/", RunOffline(Node, "check").Errors.Contains("a lifecycle rule"));
    }

    [PeerFact(Need.S3)]
    public async Task Restore_continues_after_the_store_has_throttled_it()
    {
        await StartWithHistoryAsync();
        var backups = Store.Count("Put", "brokers/1.v1");
        Polling.Until(() => Store.Count("Put", "brokers/1.v1") > backups + 1);
        await Node.Stop();
        Directory.Delete(Node.Data, recursive: true);
        var rejections = 0;
        _proxy.Respond = request =>
            request.Is("GET", $"{2:D20}") && ++rejections <= 3 ? S3Proxy.CreateResponse(503, "<Error><Code>SlowDown</Code></Error>") : null;
        var result = RunOffline(Node, "restore");
        Assert.Matches("t +0 +0 +6 ", result.Output + result.Errors);
    }

    // A backup is compressed JSON, with metadata records in Base64.
    private static string Decode(byte[] body)
    {
        if (body is not [0x1f, 0x8b, ..])
        {
            return Encoding.ASCII.GetString(body);
        }

        using var gzip = new StreamReader(new GZipStream(new MemoryStream(body), CompressionMode.Decompress));
        var json = gzip.ReadToEnd();
        var records = (JsonNode.Parse(json) as JsonObject)?["records"]?.AsArray() ?? [];
        return json + string.Concat(records.Select(each => Encoding.ASCII.GetString(Convert.FromBase64String((string)each!))));
    }

    // The broker may delete the folder during the listing.
    private string[] ListBlocks(string parent = "data/.tiered-storage")
    {
        try
        {
            return Directory.GetFiles(Node.At(parent), "*.block", SearchOption.AllDirectories);
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    private async Task StartWithBlocksAsync(string broker = "", string parent = "data/.tiered-storage")
    {
        await StartAsync(broker: broker);
        await SetAsync("internal.segment.bytes=23000000");
        Partition.Write(Keys, bytes: 900_000);
        Polling.Until(() => Partition.LocalStart == 25 && Directory.GetDirectories(Node.At(parent)) is [_]);
    }
}
