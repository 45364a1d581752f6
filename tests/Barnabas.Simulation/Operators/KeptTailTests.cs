using System.Buffers.Binary;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Operators;

/// <summary>Makes a follower truncate committed records of partition 0, which broker 1 leads at first. Owned by the test.</summary>
public sealed class KeptTailTests
{
    private const int LargeBytes = 200_000;
    private const long ReserveBytes = 10_000_000;

    private readonly OperatorWorld _world = new(1, ClusterLayout.OneController);

    public KeptTailTests()
    {
        foreach (var host in _world.Brokers)
        {
            host.Settings["barnabas.log.journal"] = "off";
            host.Settings["barnabas.disk.reserve.bytes"] = $"{ReserveBytes}";
        }

        _world.StartAll();
        _world.AddTopic("orders");
    }

    private OperatedHost First => _world.Brokers[0];

    private OperatedHost Second => _world.Brokers[1];

    [Theory, InlineData(1 << 20), InlineData(1 << 30)]
    public void Records_that_do_not_fit_twice_are_kept_without_using_the_reserve(int segmentBytes)
    {
        Configure(ConfigKind.Topic, "orders", ("segment.bytes", $"{segmentBytes}"));
        LoseRecords(20, LargeBytes);
        var capacity = MeasureUsedBytes() + ReserveBytes + 1_500_000;
        First.Disk.FreeBytes = capacity - MeasureUsedBytes();
        First.Start();
        _world.Require(
            () =>
            {
                First.Disk.FreeBytes = capacity - MeasureUsedBytes();
                Assert.True(First.Disk.FreeBytes > ReserveBytes);
                return Second.Node!.Find(_world.Topics[0].Id, 0)!.State.Isr.Length == 2;
            },
            "the follower joins the ISR"
        );
        AssertKept(First, 20);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Copy_that_is_deleted_before_its_end_starts_again(bool deletesDirectory)
    {
        LoseRecords(20, LargeBytes);
        First.Start();
        _world.Require(() => ListStrays(First) is [var path] && List(First, path).Any(file => file.Length > 0), "the copy begins");
        var stray = ListStrays(First)[0];
        var partial = Assert.Single(List(First, stray));
        Assert.InRange(partial.Length, 1, 10 * LargeBytes);
        if (deletesDirectory)
        {
            First.Disk.DeleteDirectory(stray);
        }
        else
        {
            First.Disk.Delete(Path.Join(stray, partial.Name));
        }

        _world.StartAll();
        AssertKept(First, 20);
    }

    [Fact]
    public void Segment_that_has_lost_records_is_reported_as_kept_in_part()
    {
        LoseRecords(20, LargeBytes);
        First.Start();
        _world.Require(() => ListStrays(First).Count > 0, "the copy begins");
        using (var file = First.Disk.Open(Path.Join(First.Directories[0], "orders-0", $"{0:D20}.log"), FileOpen.ReadWrite))
        {
            file.Truncate(15 * LargeBytes);
        }

        _world.StartAll();
        Assert.Contains("only some of them", Assert.Single(ListConditions(First)).Action);
    }

    [Fact]
    public void Condition_lasts_across_restarts_until_the_directory_is_deleted()
    {
        LoseRecords(3, 10);
        _world.StartAll();
        AssertKept(First, 3);
        First.Stop(isClean: true);
        _world.StartAll();
        AssertKept(First, 3);

        First.Disk.DeleteDirectory(ListStrays(First)[0]);
        _world.Require(() => ListConditions(First)[0].EndedMs >= 0, "the condition ends");
        Assert.Equal("the leader of orders-0 lacked the committed records from 1 to 3", ListConditions(First)[0].Cause);
    }

    [Fact]
    public void Epoch_that_the_leaders_cleaner_has_removed_is_not_reported()
    {
        Configure(ConfigKind.Topic, "orders", ("cleanup.policy", "compact"));
        First.Stop(isClean: true);
        _world.StartAll();
        Produce(Second, 3, 10);
        _world.RunFor(2000);
        First.Stop(isClean: true);
        Second.Stop(isClean: true);
        Second.Start();
        Produce(Second, 1, 10);
        Second.Stop(isClean: true);

        // This is the log of a broker that has replicated from Apache Kafka after its cleaner removed the offsets 1 to 3.
        var copy = Second.Copy()[0];
        var path = Path.Join("orders-0", $"{0:D20}.log");
        var batches = Split(copy.Files.Single(file => file.Path == path).Bytes);
        var epochs = $"0\n2\n0 0\n{BinaryPrimitives.ReadInt32BigEndian(batches[4].AsSpan(12))} 4\n";
        copy.Files.RemoveAll(file => Path.GetDirectoryName(file.Path) == "orders-0" && Path.GetExtension(file.Path) != ".metadata");
        copy.Files.Add((path, [.. batches[0], .. batches[4]]));
        copy.Files.Add((Path.Join("orders-0", "leader-epoch-checkpoint"), Encoding.UTF8.GetBytes(epochs)));
        Second.Replace(copy);

        _world.StartAll();
        _world.RunFor(1000);
        Assert.Equal(2, Split(First.Copy()[0].Files.Single(file => file.Path == path).Bytes).Count);
        Assert.Empty(ListConditions(First));
        Assert.Empty(ListStrays(First));
    }

    [Fact]
    public void Epoch_that_the_leader_of_a_compacted_topic_has_lost_is_reported()
    {
        Configure(ConfigKind.Topic, "orders", ("cleanup.policy", "compact"));
        Second.Stop(isClean: true);
        Produce(First, 5, 10);
        ElectUnclean(First, Second);
        Produce(Second, 2, 10);
        ElectUnclean(Second, First);
        Produce(First, 1, 10);
        _world.StartAll();
        _world.RunFor(1000);
        AssertKept(Second, 2);
    }

    [Fact]
    public void Follower_keeps_nothing_of_a_failback()
    {
        Produce(First, 3, 10);
        _world.RunFor(2000);
        Configure(
            ConfigKind.Broker,
            "",
            (MirrorKeys.GetBrokerKey("east", MirrorKeys.BootstrapServers), "n3:1"),
            (MirrorKeys.GetBrokerKey("east", MirrorKeys.Topics), "orders")
        );
        Configure(
            ConfigKind.Topic,
            "orders",
            (MirrorTopicSettings.NameKey, "east"),
            (MirrorTopicSettings.SourceKey, MirrorTopicSettings.FormatSource($"{new Uuid(7, 7)}", new Uuid(8, 8))),
            (MirrorTopicSettings.StateKey, "paused")
        );
        Configure(ConfigKind.Topic, "orders", (MirrorTopicSettings.StateKey, "truncating"), (MirrorTopicSettings.EndsKey, "1,1"));
        _world.Require(() => Second.Node!.Find(_world.Topics[0].Id, 0)!.View.LogEndOffset == 1, "the follower truncates");
        Assert.Empty(ListConditions(Second));
        Assert.Empty(ListStrays(Second));
    }

    private static IReadOnlyList<DiskEntry> List(OperatedHost host, string path)
    {
        host.Disk.IsInspected = true;
        var entries = host.Disk.List(path);
        host.Disk.IsInspected = false;
        return entries;
    }

    private static List<string> ListStrays(OperatedHost host) =>
        [
            .. List(host, host.Directories[0])
                .Where(entry => entry.Name.EndsWith("-stray", StringComparison.Ordinal))
                .Select(entry => Path.Join(host.Directories[0], entry.Name)),
        ];

    private static List<DescribeStatisticsResponse.Condition> ListConditions(OperatedHost host) =>
        host.Node!.Broker.Conditions.Describe().Conditions.FindAll(each => each.Kind == (sbyte)ConditionKind.RecordsTruncated);

    private static List<byte[]> Split(byte[] segment)
    {
        List<byte[]> batches = [];
        for (var position = 0; position < segment.Length; position += batches[^1].Length)
        {
            batches.Add(segment.AsSpan(position, 12 + BinaryPrimitives.ReadInt32BigEndian(segment.AsSpan(position + 8))).ToArray());
        }

        return batches;
    }

    // The records from offset 1 on must be in one directory, each once, and be reported.
    private static void AssertKept(OperatedHost host, int count)
    {
        var stray = Assert.Single(ListStrays(host));
        var files = host.Copy()[0].Files.Where(file => Path.GetDirectoryName(file.Path) == Path.GetFileName(stray));
        Assert.Equal(
            Enumerable.Range(1, count),
            files.SelectMany(file => Split(file.Bytes)).Select(batch => (int)BinaryPrimitives.ReadInt64BigEndian(batch))
        );
        var condition = Assert.Single(ListConditions(host));
        Assert.Equal($"the leader of orders-0 lacks the committed records from 1 to {count}", condition.Cause);
        Assert.Equal($"broker {host.Id} moved them from its log to {stray}", condition.Action);
        Assert.Equal(-1, condition.EndedMs);
    }

    private long MeasureUsedBytes() =>
        ListStrays(First).Append(Path.Join(First.Directories[0], "orders-0")).Sum(path => List(First, path).Sum(file => file.Length));

    private void LoseRecords(int count, int valueBytes)
    {
        Second.Stop(isClean: true);
        Produce(First, count, valueBytes);
        ElectUnclean(First, Second);
        Produce(Second, 1, 10);
    }

    private void ElectUnclean(OperatedHost leader, OperatedHost successor)
    {
        leader.Stop(isClean: true);
        successor.Start();
        _world.Require(() => successor.IsOpen, "the successor is ready");
        _world.Retry(() => _world.TryElectUnclean() && _world.ListOffline()[0].Partitions.Count == 0, "an unclean election");
    }

    private void Configure(ConfigKind kind, string name, params (string Key, string Value)[] settings)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = (sbyte)kind, ResourceName = name };
        Array.ForEach(settings, setting => resource.Configs.Add(new() { Name = setting.Key, Value = setting.Value }));
        var response = _world.Call<IncrementalAlterConfigsResponse>(First, new IncrementalAlterConfigsRequest { Resources = [resource] });
        Assert.True(response?.Responses[0].ErrorCode == ErrorCode.None, response?.Responses[0].ErrorMessage);
        _world.RunFor(500);
    }

    private void Produce(OperatedHost leader, int count, int valueBytes)
    {
        var topic = _world.Topics[0];
        _world.Require(() => leader.IsOpen && leader.Node!.Find(topic.Id, 0) is { State.IsLeader: true }, "the broker leads");
        _world.RunFor(1000);
        for (var i = 0; i < count; i++)
        {
            using var writer = new ByteWriter();
            using var builder = new RecordBatchBuilder(writer);
            builder.Begin(new BatchOptions());
            builder.Append(_world.Clock.WallMs, "key"u8.ToArray(), new byte[valueBytes]);
            builder.End();
            var data = new ProduceRequest.TopicProduceData
            {
                Name = topic.Name,
                TopicId = topic.Id,
                PartitionData = [new() { Index = 0, Records = writer.Written.ToArray() }],
            };
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 900,
                TopicData = [data],
            };
            Assert.Equal(ErrorCode.None, _world.Call<ProduceResponse>(leader, request)?.Responses[0].PartitionResponses[0].ErrorCode);
        }
    }
}
