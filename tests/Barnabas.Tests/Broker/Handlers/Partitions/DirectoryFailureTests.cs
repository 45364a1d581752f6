using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>
/// Tests a failed, full or slow disk under one of a node's two log directories; the other holds the metadata. Clients see the same errors
/// for a failed directory as with Apache Kafka 4.3.1.
/// </summary>
public sealed class DirectoryFailureTests : IAsyncLifetime
{
    private const int Partitions = 8;

    // The shared journal does not take such a batch, so it is appended to its segment immediately.
    private const int LargeBytes = 200_000;
    private readonly TestNode _node = TestNode.With(["a", "b"], "replica.high.watermark.checkpoint.interval.ms=50");
    private readonly FaultyDisk _disk = new(new FileDisk());
    private int[] _inA = [],
        _inB = [];

    public async ValueTask InitializeAsync()
    {
        _node.Disk = _disk;
        await _node.Start();
        _node.CreateTopic("t", Partitions, "barnabas.flush.on.ack=true");
        _inA = ListPartitions("a");
        _inB = ListPartitions("b");
        Assert.Equal(Partitions / 2, _inB.Length);
        Assert.All(_inA.Concat(_inB), p => Assert.Equal(ErrorCode.None, Produce(p).ErrorCode));
    }

    public async ValueTask DisposeAsync()
    {
        _disk.Before = null;
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData("write", 0), InlineData("write", 30), InlineData("sync", 0)]
    public async Task Failed_directory_goes_offline_alone_and_recovers_acknowledged_records(string call, int bytesThrough)
    {
        _disk.PartialWriteBytes = bytesThrough;
        FailWhere(InB, call);
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(_inB[0]).ErrorCode);
        AssertOnlyBIsOffline();
        Assert.Equal(1, Count(_node.Log, "is offline;"));
        Assert.Contains("; the other directories remain online", _node.Log);

        _disk.Before = null;
        await _node.Stop();
        Assert.True(File.Exists(_node.At("a/.kafka_cleanshutdown")));
        Assert.False(File.Exists(_node.At("b/.kafka_cleanshutdown")));
        await _node.Start();

        // Unacknowledged records may or may not survive, because a failed sync leaves their state unknown.
        Assert.InRange(ProduceWhenLeader(_inB[0]).BaseOffset, 1, call == "sync" ? 2 : 1);
        Assert.All(_inB[1..], p => Assert.Equal((ErrorCode.None, 1L), ToResult(ProduceWhenLeader(p))));
    }

    [Fact]
    public async Task Failed_sync_is_not_retried_and_the_directory_is_no_longer_touched()
    {
        FailWhere(InB, "sync");
        Produce(_inB[0]);
        AssertOnlyBIsOffline();

        // The disk works again, but that does not make the earlier writes durable.
        _disk.Before = null;
        _disk.Calls.Clear();
        Assert.All(_inB, p => Assert.Equal(ErrorCode.KafkaStorageError, Produce(p).ErrorCode));
        Assert.Equal(ErrorCode.None, Produce(_inA[0]).ErrorCode);
        await _node.Stop();
        Assert.DoesNotContain(_disk.Calls, c => InB(c.Path));
    }

    [Theory]
    [InlineData("rename"), InlineData("sync-directory")]
    public void Failure_to_replace_a_checkpoint_takes_the_directory_offline(string call)
    {
        FailWhere(InB, call);
        Produce(_inB[0]);
        AssertOnlyBIsOffline();
    }

    [Theory]
    [InlineData("mkdir"), InlineData("sync-directory")]
    public void Failure_to_create_a_partition_takes_the_directory_offline_and_later_ones_use_the_other(string call)
    {
        FailWhere(path => InB(path) && (call == "sync-directory" || path.Contains("/u-", StringComparison.Ordinal)), call);
        _node.CreateTopic("u", partitions: 2);
        AssertOnlyBIsOffline();
        _node.CreateTopic("v", partitions: 2);
        Polling.Until(() => Produce(1, "v").ErrorCode == ErrorCode.None && Produce(0, "v").ErrorCode == ErrorCode.None);
    }

    [Theory]
    [InlineData("write"), InlineData("sync")]
    public async Task Failure_of_the_metadata_disk_fails_the_node(string call)
    {
        FailWhere(path => path.StartsWith(_node.At("a"), StringComparison.Ordinal), call);
        Produce(_inA[0]);
        Assert.Contains("the test fails it", (await _node.Failed.WaitAsync(TimeSpan.FromSeconds(30))).Message);
    }

    [Fact]
    public void Move_to_a_failing_directory_leaves_the_partition_in_place()
    {
        FailWhere(path => InB(path) && path.Contains("-future", StringComparison.Ordinal), "sync");
        using (var client = _node.Connect())
        {
            client.Call<AlterReplicaLogDirsResponse>(
                new AlterReplicaLogDirsRequest
                {
                    Dirs = [new() { Path = _node.At("b"), Topics = [new() { Name = "t", Partitions = [_inA[0]] }] }],
                },
                2
            );
        }

        AssertOnlyBIsOffline();
        Polling.Until(() => ToResult(Produce(_inA[0])) == (ErrorCode.None, 1L));
    }

    [Fact]
    [ConfigKey("barnabas.disk.reserve.bytes")]
    [Trait("Category", "Slow")]
    public void Below_the_disk_reserve_only_produce_is_rejected_until_space_is_freed()
    {
        _node.Set(4, "1", "barnabas.disk.reserve.bytes", "1000000");
        _disk.Free = path => InB(path) ? 999_999 : 10_000_000;
        Polling.Until(() => Produce(_inB[0]).ErrorCode == ErrorCode.KafkaStorageError);
        var rejected = Produce(_inB[1]);
        Assert.Equal(ErrorCode.KafkaStorageError, rejected.ErrorCode);
        Assert.Contains("barnabas.disk.reserve.bytes", rejected.ErrorMessage);
        Polling.Until(() => _node.Log.Contains("produce requests are rejected until 1125000 bytes are free", StringComparison.Ordinal));
        var stored = Fetch(_inB[1]);
        Assert.Equal(1, stored.HighWatermark);
        Assert.All(_inA, p => Assert.Equal(ErrorCode.None, Produce(p).ErrorCode));
        Assert.All(_inB, p => Assert.Equal(ErrorCode.None, Leader(p).ErrorCode));
        DeleteRecords(_inB[1]);
        _node.CreateTopic("u", partitions: 2);
        Assert.Equal([0, 1], ListPartitions("a", "u"));

        // Slightly more than the reserve is not enough; otherwise each deletion would admit one batch.
        _disk.Free = path => InB(path) ? 1_100_000 : 10_000_000;
        var spaceQueries = _disk.Calls.Count(c => c.Call == "space" && InB(c.Path));
        Polling.Until(() => _disk.Calls.Count(c => c.Call == "space" && InB(c.Path)) > spaceQueries + 1);
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(_inB[1]).ErrorCode);
        _disk.Free = path => 10_000_000;
        Polling.Until(() => Produce(_inB[1]).ErrorCode == ErrorCode.None);
        Polling.Until(() => _node.Log.Contains("produce requests are accepted again", StringComparison.Ordinal));
        AssertNothingIsOffline();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Topic_creation_is_rejected_while_every_directory_is_full()
    {
        using var client = _node.Connect();
        var attempts = 0;
        CreateTopicsResponse.CreatableTopicResult Create()
        {
            var request = QuorumFixture.CreateTopicRequest($"new-{attempts++}");
            request.TimeoutMs = 30_000;
            return client.Call<CreateTopicsResponse>(request, 7).Topics[0];
        }

        _disk.Free = _ => 1_000;
        Polling.Until(() => Create().ErrorCode != ErrorCode.None);
        var rejected = Create();
        Assert.Equal(
            (ErrorCode.KafkaStorageError, "The disk is full: free some space, then try again."),
            (rejected.ErrorCode, rejected.ErrorMessage)
        );
        _disk.Free = null;
        Polling.Until(() => Create().ErrorCode == ErrorCode.None);
        AssertNothingIsOffline();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Appends_stop_at_the_reserve_without_a_new_free_space_reading()
    {
        _node.CreateTopic("u", partitions: 2);
        _node.Set(4, "1", "barnabas.disk.reserve.bytes", "1000000");
        var spaceQueries = 0;
        _disk.Free = path => Interlocked.Increment(ref spaceQueries) < 0 ? 0 : 1_300_000;
        Polling.Until(() => spaceQueries > 4);

        // Free space queries hang from here on, so the broker must count the bytes that it writes.
        _disk.Before = (call, path) => SpinWait.SpinUntil(() => call != "space" || _disk.Before is null, Polling.Limit);
        var accepted = 0;
        while (Produce(0, "u", bytes: 20_000).ErrorCode == ErrorCode.None)
        {
            Assert.True(++accepted < 30);
        }

        Assert.True(accepted > 5);
        _disk.Before = null;
    }

    [Theory]
    [InlineData(0), InlineData(30)]
    [Trait("Category", "Slow")]
    public async Task Append_on_a_full_disk_is_rolled_back_and_the_partition_recovers(int bytesThrough)
    {
        _disk.PartialWriteBytes = bytesThrough;
        FillB();
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(_inB[0], bytes: LargeBytes).ErrorCode);
        Assert.Equal(ErrorCode.None, Produce(_inA[0]).ErrorCode);
        _disk.Before = null;
        Polling.Until(() => Produce(_inB[0]) is { ErrorCode: ErrorCode.None, BaseOffset: 1 });
        AssertNothingIsOffline();
        await _node.Stop();
        await _node.Start();
        Assert.Equal((ErrorCode.None, 2L), ToResult(ProduceWhenLeader(_inB[0])));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Batch_whose_sync_has_found_the_disk_full_is_acknowledged_when_space_is_available()
    {
        FillB();
        var earlierCalls = _disk.Calls.Count;
        var pending = Task.Run(() => Produce(_inB[0]));

        // After the journal, the replica tries its segment.
        var segment = _node.At($"b/t-{_inB[0]}/{0:D20}.log");
        Polling.Until(() => _disk.Calls.Skip(earlierCalls).Any(c => c.Call == "write" && c.Path == segment));
        Assert.Equal(ErrorCode.None, Produce(_inA[0]).ErrorCode);
        Assert.False(pending.IsCompleted);
        _disk.Before = null;
        Assert.Equal((ErrorCode.None, 1L), ToResult(await pending));
        AssertNothingIsOffline();
    }

    [Theory, InlineData(0), InlineData(7)]
    [Trait("Category", "Slow")]
    public void Batch_does_not_overtake_the_first_batch_that_a_full_disk_has_rejected(int firstSequence)
    {
        using var client = _node.Connect();
        ErrorCode Send(int index)
        {
            var options = new BatchOptions
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = firstSequence + index,
            };
            return client.Produce("t", _inB[0], PartitionServer.Batch(options, new string('x', LargeBytes))).ErrorCode;
        }

        FillB();
        Assert.Equal(ErrorCode.KafkaStorageError, Send(0));
        _disk.Before = null;
        Polling.Until(() => Produce(_inB[0]).ErrorCode == ErrorCode.None);
        Assert.Equal([ErrorCode.NotEnoughReplicas, ErrorCode.None, ErrorCode.None], [Send(1), Send(0), Send(1)]);
    }

    [Fact]
    public void Batch_does_not_overtake_the_first_batch_that_has_arrived_before_its_topic()
    {
        using var client = _node.Connect();
        ErrorCode Send(int sequence)
        {
            var options = new BatchOptions
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = sequence,
            };
            return client.Produce("u", 0, PartitionServer.Batch(options, $"{sequence}")).ErrorCode;
        }

        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Send(0));
        _node.CreateTopic("u", partitions: 1);
        Polling.Until(() => Produce(0, "u").ErrorCode == ErrorCode.None);
        Assert.Equal([ErrorCode.NotEnoughReplicas, ErrorCode.None, ErrorCode.None], [Send(1), Send(0), Send(1)]);
    }

    [Theory, InlineData(LargeBytes), InlineData(40_000)]
    public void Hung_disk_that_was_detected_as_slow_does_not_block_other_directories(int bytes)
    {
        // These writes take over 20 ms on I/O threads. On a busy host, the first ones may be attributed to scheduling delay.
        _disk.Before = (call, path) => SpinWait.SpinUntil(() => !(call == "write" && InB(path)), TimeSpan.FromMilliseconds(40));
        Polling.Until(() =>
        {
            Assert.Equal(ErrorCode.None, Produce(_inB[0], bytes: bytes).ErrorCode);
            return _node.Log.Contains("run on a dedicated thread", StringComparison.Ordinal);
        });

        // From now on, the writes hang.
        var release = new ManualResetEventSlim(); // Not disposed, because other threads can still wait after the test.
        var before = Writes();
        _disk.Before = (call, path) =>
        {
            if (call == "write" && InB(path))
            {
                release.Wait(TimeSpan.FromSeconds(60));
            }
        };
        var stuck = _inB.Select(p => Task.Run(() => Produce(p, bytes: bytes))).ToArray();
        Polling.Until(() => Writes() > before);

        // Cover connections on every I/O thread, and partitions of the other directory on each.
        for (var i = 0; i < 2 * Environment.ProcessorCount; i++)
        {
            Assert.All(_inA, p => Assert.Equal(ErrorCode.None, Produce(p).ErrorCode));
            Assert.Equal(ErrorCode.None, Leader(_inB[0]).ErrorCode);
        }

        Assert.All(stuck, s => Assert.False(s.IsCompleted));
        release.Set();
        Assert.All(stuck, s => Assert.Equal(ErrorCode.None, s.WaitAsync(Polling.Limit).GetAwaiter().GetResult().ErrorCode));
        AssertNothingIsOffline();

        int Writes() => _disk.Calls.Count(c => c.Call == "write" && InB(c.Path));
    }

    private static int Count(string text, string part) => text.Split(part).Length - 1;

    private static (ErrorCode Error, long Offset) ToResult(ProduceResponse.PartitionProduceResponse produced) =>
        (produced.ErrorCode, produced.BaseOffset);

    private bool InB(string path) => path.StartsWith(_node.At("b"), StringComparison.Ordinal);

    private void FailWhere(Func<string, bool> predicate, string call) =>
        _disk.Before = (operation, path) =>
        {
            if (operation == call && predicate(path))
            {
                throw new IOException($"{call} {path}: EIO, the test fails it", 5);
            }
        };

    private void AssertOnlyBIsOffline()
    {
        Polling.Until(() => _inB.All(p => Leader(p).ErrorCode == ErrorCode.LeaderNotAvailable));
        Assert.All(_inB, p => Assert.Equal((-1, 1), (Leader(p).LeaderId, Leader(p).OfflineReplicas.Single())));
        Assert.All(_inB, p => Assert.Equal(ErrorCode.KafkaStorageError, Produce(p).ErrorCode));
        Assert.All(_inB, p => Assert.Equal(ErrorCode.KafkaStorageError, Fetch(p).ErrorCode));
        Assert.All(_inA, p => Assert.Equal(ErrorCode.None, Leader(p).ErrorCode));
        Assert.All(_inA, p => Assert.Equal(ErrorCode.None, Fetch(p).ErrorCode));
        using var client = _node.Connect();
        var described = client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest { Topics = null }, 5).Results;
        Assert.Equal([ErrorCode.None, ErrorCode.KafkaStorageError], described.Select(r => r.ErrorCode));
        Assert.Equal([-1L, -1L], [described[1].TotalBytes, described[1].UsableBytes]);
    }

    private void FillB() =>
        _disk.Before = (call, path) =>
        {
            if (call == "write" && InB(path))
            {
                throw new DiskFullException($"{call} {path}: ENOSPC", 28);
            }
        };

    private void AssertNothingIsOffline()
    {
        using var client = _node.Connect();
        var described = client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest { Topics = null }, 5).Results;
        Assert.All(described, r => Assert.Equal(ErrorCode.None, r.ErrorCode));
    }

    private int[] ListPartitions(string directory, string topic = "t") =>
        [
            .. Directory
                .GetDirectories(_node.At(directory), $"{topic}-*")
                .Select(d => int.Parse(Path.GetFileName(d)[(topic.Length + 1)..], System.Globalization.CultureInfo.InvariantCulture))
                .Order(),
        ];

    private ProduceResponse.PartitionProduceResponse Produce(int partition, string topic = "t", int bytes = 10)
    {
        using var client = _node.Connect();
        return client.Produce(topic, partition, PartitionServer.Batch(new string('x', bytes)));
    }

    // After a startup, clients can connect before every replica has become the leader.
    private ProduceResponse.PartitionProduceResponse ProduceWhenLeader(int partition)
    {
        ProduceResponse.PartitionProduceResponse response = null!;
        Polling.Until(() => (response = Produce(partition)).ErrorCode != ErrorCode.NotLeaderOrFollower);
        return response;
    }

    private MetadataResponse.MetadataResponsePartition Leader(int partition)
    {
        using var client = _node.Connect();
        return client
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12)
            .Topics[0]
            .Partitions.Single(p => p.PartitionIndex == partition);
    }

    private void DeleteRecords(int partition)
    {
        using var client = _node.Connect();
        var response = client
            .Call<DeleteRecordsResponse>(
                new DeleteRecordsRequest
                {
                    TimeoutMs = 30_000,
                    Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = partition, Offset = -1 }] }],
                },
                2
            )
            .Topics[0]
            .Partitions[0];
        Assert.Equal((ErrorCode.None, 1L), (response.ErrorCode, response.LowWatermark));
    }

    private FetchResponse.PartitionData Fetch(int partition)
    {
        using var client = _node.Connect();
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxWaitMs = 0,
            MinBytes = 0,
            MaxBytes = 1 << 20,
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    Topic = "t",
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = 0,
                            PartitionMaxBytes = 1 << 20,
                            CurrentLeaderEpoch = -1,
                            LastFetchedEpoch = -1,
                        },
                    ],
                },
            ],
        };
        return client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
    }
}
