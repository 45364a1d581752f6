using System.Diagnostics;
using System.Net;
using System.Text;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>
/// The tests of <see cref="UserReportTests"/> that need three nodes. Elections need the real clock, so records wait by the topic's default
/// delay of a day, and a test makes them due by setting that delay to 0. Node 1 is the preferred leader of the schedule topic.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ClusterUserReportTests : IAsyncLifetime
{
    private static readonly TopicPartition Schedule = new(Later, 0);

    private EmbeddedCluster _cluster = null!;
    private Admin _admin = null!;
    private Producer<string, string> _producer = null!;
    private int _targetNode;

    public async ValueTask InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync();
        _admin = new Admin(new AdminOptions { BootstrapServers = _cluster.BootstrapServers });
        _producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = _cluster.BootstrapServers });
    }

    public async ValueTask DisposeAsync()
    {
        await _producer.DisposeAsync();
        await _admin.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    // https://github.com/apache/rocketmq/issues/3473
    [Fact]
    public async Task Kill_of_the_leader_after_an_unacknowledged_release_delivers_one_copy()
    {
        await CreateTopics(targetNode: 2);
        await Send("a");
        _cluster.GetFaults(2).Add(ApiKey.Produce, new RequestFault { LosesResponse = true }, int.MaxValue);
        await MakeDue();
        Polling.Until(() => ReadTarget().Contains("a"));
        await _cluster.KillAsync(1);
        _cluster.GetFaults(2).Clear();
        Assert.Equal(["a", "last"], await SendAndRead("last"));
    }

    // https://github.com/apache/rocketmq/issues/7927
    [Fact]
    public async Task Release_outlasts_errors_and_an_outage_of_the_target()
    {
        await CreateTopics(targetNode: 2);
        await Send("a");
        var faults = _cluster.GetFaults(2);
        ErrorCode[] errors =
        [
            ErrorCode.NotEnoughReplicas,
            ErrorCode.KafkaStorageError,
            ErrorCode.RequestTimedOut,
            ErrorCode.UnknownServerError,
        ];
        Array.ForEach(errors, error => faults.Add(ApiKey.Produce, new RequestFault { Error = error }));
        faults.Add(ApiKey.Produce, new RequestFault { DropsConnection = true }, int.MaxValue - errors.Length);
        await MakeDue();
        Polling.Until(() => faults.Pending < int.MaxValue - errors.Length);
        await _cluster.StopAsync(2);
        await Send("b");
        faults.Clear();
        await _cluster.RestartAsync(2);
        Assert.Equal(["a", "b", "last"], await SendAndRead("last"));
    }

    // https://github.com/apache/rocketmq/issues/10668
    [Fact]
    public async Task Index_follows_a_truncated_log()
    {
        await CreateTopics(targetNode: 1);
        await Send("before");
        _cluster.Isolate(1);
        Polling.Until(() => GetLeader(askedNode: 2) is 2 or 3);

        // Node 1 still acts as the leader of both topics. It stores records that are due, but that it can never commit.
        using (var deposed = Connect(1))
        {
            TextRecord[] records = [TextRecord.Delayed("truncated", 0), new("truncated", "truncated too")];
            var batch = TextRecord.Encode(records, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), new BatchOptions());
            var request = new ProduceRequest
            {
                Acks = 1,
                TopicData = [new() { Name = Later, PartitionData = [new() { Records = batch }] }],
            };
            var error = deposed.Call<ProduceResponse>(request, 12).Responses[0].PartitionResponses[0].ErrorCode;
            Assert.Contains(error, (ErrorCode[])[ErrorCode.None, ErrorCode.NotLeaderOrFollower]);
        }

        _cluster.Heal();
        Polling.Until(() => GetLeader(askedNode: 1) is 2 or 3);
        await Send("at the same offset");
        await Polling.Until(() => GetLeader(askedNode: 1) == 1, ElectNode1);

        // This comes first, because a change of the default delay rebuilds even a stale index.
        Assert.Equal(["first"], await SendAndRead("first"));
        await MakeDue();
        Polling.Until(() => ReadTarget().Contains("at the same offset"));
        Assert.Equal(["first", "before", "at the same offset", "last"], await SendAndRead("last"));
    }

    // https://github.com/nats-io/nats-server/issues/8423
    [Fact]
    public async Task Release_of_a_later_offset_spares_earlier_ones_on_all_replicas()
    {
        await CreateTopics(targetNode: 2);
        await Send("earlier offset");
        Assert.Equal(["later offset"], await SendAndRead("later offset"));
        await _cluster.StopAsync(1);
        await MakeDue();
        Polling.Until(() => ReadTarget().Contains("earlier offset"));
        Assert.Equal(["later offset", "earlier offset", "last"], await SendAndRead("last"));
    }

    [Fact]
    public async Task Purge_is_on_the_disk_of_every_replica_when_it_is_acknowledged()
    {
        await CreateTopics(targetNode: 2);
        await Send("purged");
        await _admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [Schedule] = -1 });
        var checkpoints = Directory.GetFiles(_cluster.DataDirectory, "log-start-offset-checkpoint", SearchOption.AllDirectories);
        Assert.Equal(3, checkpoints.Count(path => File.ReadAllLines(path).Contains($"{Later} 0 1")));
        int[] nodes = [1, 2, 3];
        await Task.WhenAll(nodes.Select(node => _cluster.KillAsync(node)));
        await Task.WhenAll(nodes.Select(_cluster.RestartAsync));
        await MakeDue();
        Assert.Equal(["last"], await SendAndRead("last"));
    }

    [Fact]
    public async Task Resend_that_the_target_has_stored_is_not_parked_after_its_limits_change()
    {
        await CreateTopics(targetNode: 2);
        var large = new string('v', 5_000);
        await _producer.SendAsync(Later, null!, large);
        var faults = _cluster.GetFaults(2);
        faults.Add(ApiKey.Produce, new RequestFault { LosesResponse = true }, int.MaxValue);
        await MakeDue();
        Polling.Until(() => ReadTarget().Contains(large));
        await _admin.Configs.SetAsync(ConfigResource.Topic(Orders), Parse("max.message.bytes=2000")!);
        var pending = faults.Pending;
        Polling.Until(() => faults.Pending < pending - 1);
        faults.Clear();
        Assert.Equal([large, "last"], await SendAndRead("last"));
        Assert.False(await _admin.Schedules.ListRecordsAsync(Later, new() { State = ScheduledRecordState.Parked }).AnyAsync());
    }

    [Fact]
    public async Task Record_that_needs_a_raised_limit_waits_for_the_other_broker()
    {
        await CreateTopics(targetNode: 2, "max.message.bytes=2000");
        await SendAndRead("first");
        var sinceRaise = Stopwatch.StartNew();
        await _admin.Configs.SetAsync(ConfigResource.Topic(Orders), Parse("max.message.bytes=20000")!);
        var metadata = _cluster.GetNode(1).Running!.Core.Metadata;
        Polling.Until(() => metadata.Live.GetLogConfig(metadata.Driver.Publisher.Image, Orders).MaxMessageBytes == 20_000);
        var large = new string('v', 5_000);
        Assert.Equal(["first", large], await SendAndRead(large));

        // A slow host can only lengthen the wait.
        Assert.True(sinceRaise.Elapsed.TotalMicroseconds > AppliedLimits.RemoteLagUs / 2);
    }

    [Theory]
    [InlineData(ErrorCode.NotEnoughReplicas), InlineData(ErrorCode.TopicAuthorizationFailed)]
    public async Task Failing_check_does_not_block_releases_and_is_repeated(ErrorCode error)
    {
        await CreateTopics(targetNode: 2);
        await _admin.Topics.CreateAsync(
            new NewTopic(Checks)
            {
                ReplicaAssignment =
                [
                    [3],
                ],
            }
        );
        await _admin.Configs.SetAsync(ConfigResource.Topic(Later), Parse($"{WithChecks} barnabas.schedule.check.after.ms=0")!);
        var faults = _cluster.GetFaults(3);
        faults.Add(ApiKey.Produce, new RequestFault { Error = error }, int.MaxValue);
        using var leader = Connect(1);
        var hold = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = Later, PartitionData = [new() { Records = TextRecord.Encode([TextRecord.Held("a")], 0, new()) }] }],
        };
        Polling.Until(() => leader.Call<ProduceResponse>(hold, 12).Responses[0].PartitionResponses[0].ErrorCode == ErrorCode.None);
        Polling.Until(() => faults.Pending < int.MaxValue);
        Assert.Equal(["released"], await SendAndRead("released"));

        faults.Clear();
        using var checks = Connect(3);
        Polling.Until(() => checks.GetOffset(Checks, 0, timestamp: -1) > 0);
        Assert.Equal("1", checks.ReadFrom(Checks, 0, offset: 0)[0].GetHeader("barnabas.check.attempt"));
    }

    private async Task CreateTopics(int targetNode, string targetSettings = "")
    {
        _targetNode = targetNode;
        await _admin.Topics.CreateAsync(
            new NewTopic(Orders)
            {
                ReplicaAssignment =
                [
                    [targetNode],
                ],
                Configs = Parse($"min.insync.replicas=1 {targetSettings}"),
            }
        );
        await _admin.Topics.CreateAsync(
            new NewTopic(Later)
            {
                ReplicaAssignment =
                [
                    [1, 3, 2],
                ],
                Configs = Parse($"barnabas.schedule.target={Orders} barnabas.schedule.delay.ms={Day}"),
            }
        );
    }

    private Task MakeDue() => _admin.Configs.SetAsync(ConfigResource.Topic(Later), Parse("barnabas.schedule.delay.ms=0")!);

    private async Task Send(string value) => await _producer.SendAsync(Later, value, value);

    // Sends a record without a delay, and returns the target's values once it has arrived.
    private async Task<List<string?>> SendAndRead(string value)
    {
        await _producer.SendAsync(
            new ProduceRecord<string, string>(Later, value, value) { Headers = [new("barnabas.delay.ms", Encoding.UTF8.GetBytes("0"))] }
        );
        Polling.Until(() => ReadTarget().Contains(value));
        return ReadTarget();
    }

    private List<string?> ReadTarget()
    {
        using var client = Connect(_targetNode);
        return [.. client.ReadFrom(Orders, 0, offset: 0).Select(record => record.Value)];
    }

    private int? GetLeader(int askedNode)
    {
        using var client = Connect(askedNode);
        var request = new MetadataRequest { Topics = [new() { Name = Later }], AllowAutoTopicCreation = false };
        return client.Call<MetadataResponse>(request, 12).Topics[0].Partitions.FirstOrDefault()?.LeaderId;
    }

    private async Task ElectNode1()
    {
        await Task.Delay(20);
        if ((await _admin.Topics.DescribeAsync(Later)).Partitions[0].Isr.Contains(1))
        {
            try
            {
                await _admin.Replicas.ElectPreferredLeadersAsync([Schedule]);
            }
            catch (AdminException)
            {
                // The metadata was stale, and node 1 is not in the ISR yet.
            }
        }
    }

    private TestClient Connect(int node) => new(new IPEndPoint(IPAddress.Loopback, _cluster.GetPort(node)));
}
