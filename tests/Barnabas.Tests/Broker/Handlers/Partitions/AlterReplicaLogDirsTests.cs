using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests AlterReplicaLogDirs on a whole node. The error codes are those of Apache Kafka 4.3.1.</summary>
public sealed class AlterReplicaLogDirsTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.With(["a", "b"]);

    public async ValueTask InitializeAsync() => await _node.Start();

    public async ValueTask DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData(1), InlineData(2)]
    public void Move_keeps_all_records_and_the_partition_stays_writable(short version)
    {
        _node.CreateTopic("t", configs: ["segment.bytes=1048576", "file.delete.delay.ms=0"]);
        var values = Fill(40);
        var (from, to) = GetSourceAndTarget();
        Assert.Equal([(0, ErrorCode.None)], Move(to, "t", version, 0));
        Polling.Until(() => ListPartitions(to).Contains("t-0") && ListPartitions(from).Length == 0);
        Assert.Equal(values, Read("t"));
        values.AddRange(Fill(2));
        Assert.Equal(values, Read("t"));
        Assert.Equal([0, 1], Describe().Select(r => r.Topics.Count).Order());
        Assert.All(Describe().SelectMany(r => r.Topics), t => Assert.False(t.Partitions.Single().IsFutureKey));
    }

    [Fact]
    public async Task Moved_partition_and_its_producer_state_survive_a_restart()
    {
        _node.CreateTopic("t");
        Fill(3);
        var (_, to) = GetSourceAndTarget();
        using (var client = _node.Connect())
        {
            client.Produce("t", 0, CreateIdempotentBatch(0));
        }

        Move(to, "t", 2, 0);
        Polling.Until(() => ListPartitions(to).Contains("t-0"));
        using (var client = _node.Connect())
        {
            Polling.Until(() => ProduceBatch(client, CreateIdempotentBatch(0)) == (ErrorCode.None, 3L));
            Assert.Equal((ErrorCode.None, 4L), ProduceBatch(client, CreateIdempotentBatch(1)));
        }

        await _node.Stop();
        await _node.Start();
        Assert.Equal(5, Read("t").Count);
        Assert.Contains("t-0", ListPartitions(to));
    }

    [Fact]
    public void Produce_and_fetch_continue_during_a_move()
    {
        _node.CreateTopic("t", configs: ["segment.bytes=1048576"]);
        var sent = new List<string>();
        using var client = _node.Connect();
        for (var round = 0; round < 6; round++)
        {
            var (from, to) = GetSourceAndTarget();
            Move(to, "t", 2, 0);
            var watch = Stopwatch.StartNew();
            while (!ListPartitions(to).Contains("t-0") || ListPartitions(from).Contains("t-0"))
            {
                Assert.True(watch.Elapsed < TimeSpan.FromSeconds(60), "the partition did not move");
                var value = $"{sent.Count}";
                Assert.Equal(ErrorCode.None, client.Produce("t", 0, PartitionServer.Batch(value)).ErrorCode);
                sent.Add(value);
            }
        }

        Polling.Until(() => Metadata("t").ErrorCode == ErrorCode.None);
        Assert.Equal(sent, Read("t"));
    }

    [Fact]
    public async Task Pipelined_batches_succeed_in_order_during_moves()
    {
        const int InFlight = 5;
        _node.CreateTopic("t");
        using var client = _node.Connect();
        var moves = Task.Run(() =>
        {
            var (from, to) = GetSourceAndTarget();
            for (var round = 0; round < 20; round++, (from, to) = (to, from))
            {
                Move(to, "t", 2, 0);
                Polling.Until(() => ListPartitions(to).Contains("t-0") && !ListPartitions(from).Contains("t-0"));
            }
        });
        var sent = 0;
        for (var received = 0; !moves.IsCompleted; received++)
        {
            while (sent < received + InFlight)
            {
                client.SendMessage(PartitionServer.Produce(acks: -1, (0, CreateIdempotentBatch(sent++))), 9);
            }

            var result = client.ReceiveMessage<ProduceResponse>(9).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, received), (result.ErrorCode, result.BaseOffset));
        }

        await moves;
    }

    [Fact]
    [ConfigKey("replica.alter.log.dirs.io.max.bytes.per.second")]
    public async Task Throttled_move_reports_its_lag_and_resumes_after_a_restart()
    {
        _node.CreateTopic("t");
        var values = Fill(40);
        var (from, to) = GetSourceAndTarget();
        _node.Set(4, "1", Throttle, "1");
        Move(to, "t", 2, 0);
        Polling.Until(() => FindFutureLog(to) is { PartitionSize: > 0 });
        var copy = FindFutureLog(to)!;
        Assert.True(copy.OffsetLag is > 0 and < 40);
        Assert.True(copy.PartitionSize < Describe().Single(r => r.LogDir == _node.At(from)).Topics[0].Partitions[0].PartitionSize);
        var name = ListPartitions(to).Single();
        Assert.EndsWith("-future", name);
        await _node.Stop();

        await _node.Start();
        Assert.Equal(values, Read("t"));
        Polling.Until(() => FindFutureLog(to) is { PartitionSize: > 0 });
        Assert.Equal([name], ListPartitions(to));
        Assert.InRange(FindFutureLog(to)!.PartitionSize, copy.PartitionSize, 40 * 100_000);
        await _node.Stop();

        await _node.Start();
        _node.Set(4, "1", Throttle, "1000000000");
        Polling.Until(() => ListPartitions(to).Contains("t-0"));
        Assert.Equal(values, Read("t"));
    }

    [Fact]
    public void Moving_back_cancels_a_move()
    {
        _node.CreateTopic("t");
        var values = Fill(40);
        var (from, to) = GetSourceAndTarget();
        _node.Set(4, "1", Throttle, "1");
        Move(to, "t", 2, 0);
        Polling.Until(() => FindFutureLog(to) is { PartitionSize: > 0 });
        Assert.Equal([(0, ErrorCode.None)], Move(from, "t", 2, 0));
        Polling.Until(() => ListPartitions(to).Length == 0);
        Assert.Null(FindFutureLog(to));
        Assert.Equal(values, Read("t"));
        Assert.Equal(["t-0"], ListPartitions(from));
    }

    [Fact]
    public async Task Move_back_that_is_too_late_to_cancel_starts_a_new_move()
    {
        var disk = new FaultyDisk(new FileDisk());
        await _node.Stop();
        _node.Disk = disk;
        await _node.Start();
        _node.CreateTopic("t");
        var values = Fill(3);
        var (from, to) = GetSourceAndTarget();
        var renames = 0;
        disk.Before = (call, path) =>
        {
            // The future log is being renamed: the move can no longer be canceled, but has not completed.
            if (call == "rename" && path.EndsWith("-future", StringComparison.Ordinal) && Interlocked.Increment(ref renames) == 1)
            {
                Assert.Equal([(0, ErrorCode.None)], Move(from, "t", 2, 0));
            }
        };
        Move(to, "t", 2, 0);
        Polling.Until(() => Volatile.Read(ref renames) == 2 && ListPartitions(from).Contains("t-0") && !ListPartitions(to).Contains("t-0"));
        Assert.Equal(values, Read("t"));
    }

    [Fact]
    public void Deleting_the_topic_cancels_its_move_and_frees_the_name()
    {
        _node.CreateTopic("t");
        Fill(40);
        var (from, to) = GetSourceAndTarget();
        _node.Set(4, "1", Throttle, "1");
        Move(to, "t", 2, 0);
        Polling.Until(() => FindFutureLog(to) is { PartitionSize: > 0 });
        using var client = _node.Connect();
        client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TopicNames = ["t"], TimeoutMs = 30_000 }, 5);
        _node.CreateTopic("t");
        Polling.Until(() => !ListPartitions(to).Any(entry => entry.EndsWith("-future", StringComparison.Ordinal)));
        Assert.Empty(Read("t"));
    }

    /// <summary>From one call on, every disk call fails, as if the process had crashed there. The node is then restarted.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Crash_between_any_two_disk_calls_of_a_move_loses_nothing()
    {
        var disk = new FaultyDisk(new FileDisk());
        _node.CreateTopic("t", configs: ["segment.bytes=1048576", "file.delete.delay.ms=0"]);
        var values = Fill(12);
        await _node.Stop();
        _node.Disk = disk;
        var (stops, moved) = (0, 0);
        var stoppedAt = new HashSet<string>();
        for (var last = 1; moved < 2; last++)
        {
            await _node.Start();
            Assert.Equal(values, Read("t"));

            // The interrupted move resumes automatically. It must end first, or this round would count only its remaining calls.
            Polling.Until(() => ListPartitions("a").Concat(ListPartitions("b")).Count(IsCurrentOrFuture) == 1);
            Assert.Equal(values, Read("t"));
            var (_, to) = GetSourceAndTarget();
            var calls = 0;
            var hasEnded = false;
            string? first = null;
            disk.Before = (call, path) =>
            {
                // The first crash happens at the move's first call, whatever else the node is doing.
                var isOther = call is "list" or "open" or "space" || (last == 1 && call != "mkdir" && !Volatile.Read(ref hasEnded));
                var number = isOther ? 0 : Interlocked.Increment(ref calls);
                if (number >= last)
                {
                    hasEnded = true;
                    first ??= call;
                    throw new IOException($"{call} {path}: the test ends here");
                }
            };
            Move(to, "t", 2, 0);
            Polling.Until(() => hasEnded || (ListPartitions(to).Contains("t-0") && Metadata("t").ErrorCode == ErrorCode.None));
            _ = hasEnded ? stops++ : moved++;
            await _node.Stop();
            disk.Before = null;
            stoppedAt.Add(first ?? "");
        }

        // The number of calls depends on how they are batched, but every kind of call must have been a crash point.
        Assert.Superset(new HashSet<string> { "mkdir", "create", "write", "sync", "rename", "sync-directory" }, stoppedAt);
        Assert.True(stops > 10, $"{stops} stops");
        await _node.Start();
        Assert.Equal(values, Read("t"));

        static bool IsCurrentOrFuture(string entry) => entry == "t-0" || entry.EndsWith("-future", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failure_to_write_a_clean_shutdown_marker_does_not_block_the_shutdown()
    {
        var disk = new FaultyDisk(new FileDisk());
        await _node.Stop();
        _node.Disk = disk;
        await _node.Start();
        _node.CreateTopic("t");
        var values = Fill(3);
        disk.Before = (call, path) =>
        {
            if (path.StartsWith(_node.At("a"), StringComparison.Ordinal) && path.Contains("cleanshutdown", StringComparison.Ordinal))
            {
                throw new IOException($"{call} {path}: no space left");
            }
        };
        await _node.Stop();
        disk.Before = null;
        Assert.False(File.Exists(Path.Join(_node.At("a"), ".kafka_cleanshutdown")));
        Assert.True(File.Exists(Path.Join(_node.At("b"), ".kafka_cleanshutdown")));
        await _node.Start();
        Assert.Equal(values, Read("t"));
    }

    [Fact]
    public void Invalid_moves_are_rejected_with_Kafkas_errors()
    {
        _node.CreateTopic("t", partitions: 2);
        Assert.Equal([(1, ErrorCode.LogDirNotFound), (0, ErrorCode.LogDirNotFound)], MoveTo("/nowhere", "t", 2, 1, 0));
        Assert.Equal([(0, ErrorCode.LogDirNotFound)], MoveTo("a", "t", 2, 0));
        Assert.Equal([(7, ErrorCode.UnknownTopicOrPartition)], Move("a", "t", 2, 7));
        Assert.Equal([(0, ErrorCode.UnknownTopicOrPartition)], Move("a", "__cluster_metadata", 2, 0));
        _node.Set(4, "1", "cordoned.log.dirs", _node.At("a"));
        var inA = int.Parse(ListPartitions("a").Single()[2..], System.Globalization.CultureInfo.InvariantCulture);
        Assert.Equal([(inA, ErrorCode.None)], Move("a", "t", 2, inA));
        Assert.Equal([(1 - inA, ErrorCode.InvalidReplicaAssignment)], Move("a", "t", 2, 1 - inA));
    }

    [Fact]
    public void Partition_created_later_uses_the_requested_directory()
    {
        Assert.Equal(
            [(0, ErrorCode.UnknownTopicOrPartition), (1, ErrorCode.UnknownTopicOrPartition), (2, ErrorCode.UnknownTopicOrPartition)],
            Move("b", "t", 2, 0, 1, 2)
        );
        _node.CreateTopic("t", partitions: 3);
        Assert.Equal([0, 3], [ListPartitions("a").Length, ListPartitions("b").Length]);
    }

    private const string Throttle = "replica.alter.log.dirs.io.max.bytes.per.second";

    private static byte[] CreateIdempotentBatch(int sequence) =>
        PartitionServer.Batch(
            new BatchOptions
            {
                ProducerId = 4,
                ProducerEpoch = 0,
                BaseSequence = sequence,
            },
            $"i{sequence}"
        );

    private static (ErrorCode Error, long Offset) ProduceBatch(TestClient client, byte[] batch)
    {
        var response = client.Produce("t", 0, batch);
        return (response.ErrorCode, response.BaseOffset);
    }

    // Produces this many records of 100 KB each.
    private List<string> Fill(int records)
    {
        using var client = _node.Connect();
        var values = Enumerable.Range(0, records).Select(i => $"{i}{new string('x', 100_000)}").ToList();
        values.ForEach(value => Assert.Equal(ErrorCode.None, client.Produce("t", 0, PartitionServer.Batch(value)).ErrorCode));
        return values;
    }

    private (string From, string To) GetSourceAndTarget() => ListPartitions("a").Contains("t-0") ? ("a", "b") : ("b", "a");

    private string[] ListPartitions(string directory) =>
        [.. Directory.GetDirectories(_node.At(directory)).Select(d => Path.GetFileName(d)!).Where(d => d[0] != '_').Order()];

    private DescribeLogDirsResponse.DescribeLogDirsPartition? FindFutureLog(string directory) =>
        Describe().Single(r => r.LogDir == _node.At(directory)).Topics.SelectMany(t => t.Partitions).FirstOrDefault(p => p.IsFutureKey);

    private List<(int Partition, ErrorCode Error)> Move(string directory, string topic, short version, params int[] partitions) =>
        MoveTo(_node.At(directory), topic, version, partitions);

    private List<(int Partition, ErrorCode Error)> MoveTo(string path, string topic, short version, params int[] partitions)
    {
        using var client = _node.Connect();
        var response = client.Call<AlterReplicaLogDirsResponse>(
            new AlterReplicaLogDirsRequest
            {
                Dirs = [new() { Path = path, Topics = [new() { Name = topic, Partitions = [.. partitions] }] }],
            },
            version
        );
        return [.. response.Results.Single().Partitions.Select(p => (p.PartitionIndex, p.ErrorCode))];
    }

    private List<DescribeLogDirsResponse.DescribeLogDirsResult> Describe()
    {
        using var client = _node.Connect();
        return client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest { Topics = null }, 5).Results;
    }

    private MetadataResponse.MetadataResponsePartition Metadata(string topic)
    {
        using var client = _node.Connect();
        return client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }] }, 12).Topics[0].Partitions[0];
    }

    private List<string> Read(string topic)
    {
        using var client = _node.Connect();
        var values = new List<string>();
        while (true)
        {
            var request = new FetchRequest
            {
                ReplicaId = -1,
                MaxWaitMs = 0,
                MinBytes = 0,
                MaxBytes = 50 << 20,
                SessionEpoch = -1,
                Topics =
                [
                    new()
                    {
                        Topic = topic,
                        Partitions =
                        [
                            new()
                            {
                                Partition = 0,
                                FetchOffset = values.Count,
                                PartitionMaxBytes = 10 << 20,
                                CurrentLeaderEpoch = -1,
                                LastFetchedEpoch = -1,
                            },
                        ],
                    },
                ],
            };
            var response = client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
            if (response.ErrorCode == ErrorCode.NotLeaderOrFollower)
            {
                // The partition briefly has no leader at the end of a move.
                continue;
            }

            Assert.Equal(ErrorCode.None, response.ErrorCode);
            var read = PartitionServer.Values(response.Records!);
            if (read.Count == 0)
            {
                Assert.Equal(response.HighWatermark, values.Count);
                return values;
            }

            values.AddRange(read);
        }
    }
}
