using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>
/// Breaks one partition of a node that has a single log directory. Unless the operating system reports an I/O error, the node must keep
/// serving the other partition, and <c>doctor</c> must name the failure.
/// </summary>
public sealed class ContainmentTests : IAsyncLifetime
{
    private const int Records = 30,
        ValueBytes = 100_000;
    private readonly FaultyDisk _disk = new(new FileDisk());
    private readonly TestNode _node = TestNode.With(
        ["data"],
        "log.segment.bytes=1048576",
        "offsets.topic.num.partitions=1",
        "log.initial.task.delay.ms=0",
        "log.retention.check.interval.ms=100"
    );

    private string FirstSegment => _node.At($"data/t-0/{0:D20}.log");

    public async ValueTask InitializeAsync()
    {
        _node.Disk = _disk;
        await _node.Start();
        _node.CreateTopic("t", partitions: 2);
        for (var i = 0; i < Records; i++)
        {
            Assert.Equal(ErrorCode.None, Produce(0, ValueBytes));
        }
    }

    public async ValueTask DisposeAsync() => await _node.DisposeAsync();

    [Theory, InlineData(true), InlineData(false)]
    public async Task Fetch_from_a_corrupt_segment_fails_and_skips_no_records(bool isShort)
    {
        using (var file = File.OpenWrite(FirstSegment))
        {
            file.SetLength(isShort ? 1000 : file.Length);
            file.Write(new byte[isShort ? 0 : file.Length]);
        }

        Assert.Equal(ErrorCode.CorruptMessage, Fetch(0, offset: 5).ErrorCode);
        Assert.NotEmpty(Fetch(0, offset: Records - 1).Records!);
        await AssertContained("reading t-0 failed on broker 1", FirstSegment);
    }

    [Fact]
    public async Task Segment_that_ends_while_it_is_sent_closes_only_that_connection()
    {
        using (var file = File.OpenWrite(FirstSegment))
        {
            file.SetLength(1000);
        }

        using var client = _node.Connect();
        client.SendMessage(PartitionServer.Fetch(0, (0, 0)), 12);
        await Polling.Until(() => _node.Log.Contains("a read of t-0 failed", StringComparison.Ordinal), () => Task.Delay(10));
        await AssertContained("reading t-0 failed on broker 1", $"{FirstSegment} ends unexpectedly");
    }

    [Theory, InlineData("missing"), InlineData("bug")]
    public async Task Exception_in_a_read_fails_only_that_partition_of_the_request(string cause)
    {
        _disk.BeforeRead = path => Throw(path, cause == "bug" ? new InvalidOperationException(cause) : new FileNotFoundException(cause));
        Assert.Equal(ErrorCode.KafkaStorageError, Fetch(0, offset: 5).ErrorCode);
        Assert.Equal(ErrorCode.KafkaStorageError, FindOffset(timestamp: 1));
        await AssertContained("reading t-0 failed on broker 1", cause);
        _disk.BeforeRead = null;
        Assert.Equal((ErrorCode.None, ErrorCode.None), (Fetch(0, offset: 5).ErrorCode, FindOffset(timestamp: 1)));
    }

    [Fact]
    public async Task Error_of_the_operating_system_takes_the_directory_offline()
    {
        _disk.BeforeRead = path => Throw(path, new IOException("EIO", 5));
        Assert.Equal(ErrorCode.KafkaStorageError, Fetch(0, offset: 5).ErrorCode);
        Assert.Equal("EIO", (await _node.Failed.WaitAsync(Polling.Limit)).Message);
    }

    [Fact]
    public async Task Exception_in_an_append_takes_the_replica_offline_until_a_restart_recovers_it()
    {
        // The flush of an earlier segment may still be running.
        _disk.Before = (call, path) =>
            Throw(call == "write" && path.EndsWith(".log", StringComparison.Ordinal) ? path : "", new InvalidOperationException("bug"));
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(0, ValueBytes));
        _disk.Before = null;
        await Polling.Until(() => FindLeader() == -1, () => Task.Delay(10));
        await AssertContained("t-0 is offline on broker 1", "InvalidOperationException: bug");
        await _node.Stop();
        Assert.False(File.Exists(_node.At("data/.kafka_cleanshutdown")));
        await _node.Start();
        await Polling.Until(() => Produce(0) == ErrorCode.None, () => Task.Delay(10));
        Assert.Equal(Records + 1, Fetch(0, offset: 0).HighWatermark);
    }

    [Theory, InlineData("denied", ""), InlineData("denied", ".log"), InlineData("bug", ""), InlineData("bug", ".log")]
    public async Task Exception_in_a_flush_takes_the_replica_offline_until_a_restart_recovers_it(string cause, string suffix)
    {
        _disk.Before = (call, path) =>
            Throw(
                call == "sync" && path.EndsWith(suffix, StringComparison.Ordinal) ? path : "",
                cause == "bug" ? new InvalidOperationException(cause) : new DiskAccessException(cause)
            );
        Produce(0, valueBytes: 1_000_000);
        await AssertContained("t-0 is offline on broker 1", cause);
        _disk.Before = null;
        await _node.Stop();
        Assert.False(File.Exists(_node.At("data/.kafka_cleanshutdown")));
        await _node.Start();
        await Polling.Until(() => Produce(0) == ErrorCode.None, () => Task.Delay(10));
    }

    [Fact]
    public async Task Exception_in_the_retention_check_leaves_the_partition_online()
    {
        // After a restart, the check loads the time index.
        await _node.Stop();
        _disk.BeforeRead = path =>
            Throw(path == Path.ChangeExtension(FirstSegment, "timeindex") ? path : "", new DiskAccessException("denied"));
        await _node.Start();
        await AssertContained("reading t-0 failed on broker 1", "denied");
        Assert.Equal(ErrorCode.None, Produce(0));
    }

    [PeerFact(Need.Unix)]
    public async Task Removed_partition_directory_fails_only_its_partition_and_its_topic_can_be_deleted()
    {
        Directory.Move(_node.At("data/t-0"), _node.At("removed"));
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(0, valueBytes: 1_000_000));
        await AssertContained("t-0 is offline on broker 1", "t-0");
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{_node.Port}" });
        await admin.Topics.DeleteAsync(["t"]);
        _node.CreateTopic("t", partitions: 2);
        await Polling.Until(() => Produce(0) == ErrorCode.None, () => Task.Delay(10));
    }

    [Fact]
    public async Task Foreign_file_in_the_place_of_the_next_segment_is_kept_and_fails_only_its_partition()
    {
        var path = _node.At($"data/t-0/{Records:D20}.log");
        await File.WriteAllTextAsync(path, "foreign");
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(0, valueBytes: 1_000_000));
        await AssertContained("t-0 is offline on broker 1", path);
        Assert.Equal("foreign", await File.ReadAllTextAsync(path));
    }

    [Fact]
    public async Task Log_that_cannot_be_recovered_leaves_the_other_partitions_online()
    {
        await _node.Stop();
        _disk.Before = (_, path) => Throw(path == FirstSegment ? path : "", new InvalidOperationException("bug"));
        await _node.Start();
        await AssertContained("t-0 is offline on broker 1", "bug");
    }

    [Fact]
    public async Task Exception_in_a_background_request_closes_only_its_connection()
    {
        _disk.Before = (call, _) =>
            Throw(
                call == "space" && Thread.CurrentThread.Name!.StartsWith("background", StringComparison.Ordinal) ? FirstSegment : "",
                new InvalidOperationException("bug")
            );
        using var client = _node.Connect();
        client.SendMessage(new DescribeLogDirsRequest(), 4);
        Assert.Null(client.Receive());
        _disk.Before = null;
        await AssertContained("a request failed on broker 1 in DescribeLogDirs version 4", "bug");
    }

    [PeerFact(Need.Unix)]
    public async Task Flushed_write_to_a_removed_partition_directory_is_not_acknowledged()
    {
        await _node.Stop();
        _node.Settings.Add("barnabas.log.journal=off");
        await _node.Start();
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{_node.Port}" });
        var configs = new Dictionary<string, string> { ["barnabas.flush.on.ack"] = "true" };
        await admin.Topics.CreateAsync(new NewTopic("flushed") { Configs = configs });
        using var client = _node.Connect();
        var batch = LogFixture.Batch(1, new BatchOptions(), timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        await Polling.Until(() => client.Produce("flushed", 0, batch).ErrorCode == ErrorCode.None, () => Task.Delay(10));
        Directory.Delete(_node.At("data/flushed-0"), recursive: true);
        Assert.Equal(ErrorCode.KafkaStorageError, client.Produce("flushed", 0, batch).ErrorCode);
        await AssertContained("flushed-0 is offline on broker 1", "flushed-0");
    }

    [PeerFact(Need.Unix)]
    public async Task Journal_stops_acknowledging_writes_to_a_removed_partition_directory()
    {
        await _node.Stop();
        _node.Settings.AddRange(["barnabas.log.journal=on", "barnabas.log.journal.checkpoint.ms=600000"]);
        await _node.Start();
        _node.CreateTopic("flushed", partitions: 1, "barnabas.flush.on.ack=true");
        using var client = _node.Connect();
        var batch = LogFixture.Batch(1, new BatchOptions(), timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        ErrorCode Write() => client.Produce("flushed", 0, batch).ErrorCode;
        long GetLength() => new FileInfo(_node.At($"data/flushed-0/{0:D20}.log")).Length;

        // The segment stops growing when the journal takes the writes.
        await Polling.Until(() => GetLength() is var length && Write() == ErrorCode.None && GetLength() == length, () => Task.Delay(10));
        Directory.Delete(_node.At("data/flushed-0"), recursive: true);
        await Polling.Until(() => Write() == ErrorCode.KafkaStorageError, () => Task.Delay(100));
        await AssertContained("flushed-0 is offline on broker 1", "the directory is missing");
    }

    [PeerFact(Need.Unix)]
    public async Task Topic_does_not_adopt_the_directory_of_another_topic()
    {
        // The flush of the rolled segments would change the fingerprint. It writes the producer snapshots and the leader epochs last.
        Directory.CreateSymbolicLink(_node.At("data/T-0"), _node.At("data/t-0"));
        var lastSnapshot = Path.ChangeExtension(Directory.GetFiles(_node.At("data/t-0"), "*.log").Max(StringComparer.Ordinal), ".snapshot");
        Polling.Until(() => File.Exists(lastSnapshot) && File.Exists(_node.At("data/t-0/leader-epoch-checkpoint")));
        var before = FolderFingerprint.Compute(_node.At("data/t-0"));
        _node.CreateTopic("T", partitions: 2);
        using var client = _node.Connect();
        var batch = LogFixture.Batch(1, new BatchOptions());
        await Polling.Until(() => client.Produce("T", 1, batch).ErrorCode == ErrorCode.None, () => Task.Delay(10));
        Assert.NotEqual(ErrorCode.None, client.Produce("T", 0, batch).ErrorCode);
        await AssertContained("creating T-0 failed on broker 1", "differ only in letter case");

        // The short timeout is for the offsets of T-0. On a stalled host, it can also end an earlier request.
        var errors = "";
        string[] delete = ["topic", "delete", "T", "--brokers", $"127.0.0.1:{_node.Port}", "-X", "default.api.timeout.ms=1000"];
        await Polling.Until(
            () => errors.Contains("cannot count the records of T", StringComparison.Ordinal),
            async () => errors = (await InProcessCommands.RunAsync(delete)).Errors
        );
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{_node.Port}" });
        await admin.Topics.DeleteAsync(["T"]);
        Assert.Equal(before, FolderFingerprint.Compute(_node.At("data/t-0")));
    }

    [PeerFact(Need.Linux)]
    public async Task Name_that_differs_only_in_case_is_rejected_on_a_disk_that_ignores_case()
    {
        await _node.Stop();
        File.CreateSymbolicLink(_node.At("data/META.PROPERTIES"), _node.At("data/meta.properties"));
        await _node.Start();
        var result = await InProcessCommands.RunAsync(["topic", "create", "T", "--brokers", $"127.0.0.1:{_node.Port}"]);
        Assert.Contains("'T' and 't' differ only in letter case", result.Errors);

        string[] names = ["Orders", "orders", "__Cluster_Metadata", "__Transaction_State"];
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            Topics =
            [
                .. names.Select(name => new CreateTopicsRequest.CreatableTopic
                {
                    Name = name,
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                }),
            ],
        };
        using var client = new WireClient(_node.Port);
        var topics = client.Call<CreateTopicsResponse>(request, 7).Topics;
        Assert.Equal(ErrorCode.None, topics[0].ErrorCode);
        Assert.All(topics[1..], topic => Assert.Contains("differ only in letter case", topic.ErrorMessage));
    }

    private static void Throw(string path, Exception exception)
    {
        if (path.Contains("/data/t-0", StringComparison.Ordinal))
        {
            throw exception;
        }
    }

    private async Task AssertContained(string finding, string cause)
    {
        var error = Produce(1);
        Assert.True(error == ErrorCode.None, $"{error}\n{_node.Log}");
        Assert.NotEmpty(Fetch(1, offset: 0).Records!);
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{_node.Port}" });
        var findings = new List<Finding>();
        await Polling.Until(
            () => findings.Exists(found => found.IsProblem && found.Message.StartsWith(finding, StringComparison.Ordinal)),
            async () => findings = await new ClusterDiagnosis(admin).RunAsync(default).ToListAsync()
        );
        Assert.Contains(cause, findings.Find(found => found.Message.StartsWith(finding, StringComparison.Ordinal))!.Message);
        Assert.Contains(cause, _node.Log);
        Assert.False(_node.Failed.IsCompleted, _node.Log);
    }

    private ErrorCode Produce(int partition, int valueBytes = 10)
    {
        using var client = _node.Connect();
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return client.Produce("t", partition, LogFixture.Batch(1, new BatchOptions(), valueBytes, nowMs)).ErrorCode;
    }

    private FetchResponse.PartitionData Fetch(int partition, long offset) =>
        Call<FetchResponse>(PartitionServer.Fetch(0, (partition, offset)), 12).Responses[0].Partitions[0];

    private ErrorCode FindOffset(long timestamp) =>
        Call<ListOffsetsResponse>(
            new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics = [new() { Name = "t", Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = timestamp }] }],
            },
            7
        )
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    private int FindLeader() =>
        Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12).Topics[0].Partitions[0].LeaderId;

    private TResponse Call<TResponse>(IMessage request, short version)
        where TResponse : IMessage<TResponse>
    {
        using var client = _node.Connect();
        return client.Call<TResponse>(request, version);
    }
}
