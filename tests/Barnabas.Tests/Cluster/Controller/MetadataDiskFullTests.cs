using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests a full metadata disk: changes are rejected or delayed, and resume when space is available.</summary>
public sealed class MetadataDiskFullTests
{
    private readonly FaultyDisk _disk = new(new FileDisk());

    [Theory]
    [InlineData(0), InlineData(30)]
    public void Change_on_a_full_disk_is_rejected_without_effect(int bytesThrough)
    {
        using var fixture = StartController(new MetadataLogConfig());
        _disk.PartialWriteBytes = bytesThrough;
        var before = fixture.Fingerprint();
        FailWithDiskFull((call, path) => call == "write" && path.EndsWith(".log", StringComparison.Ordinal));
        Assert.Equal(ErrorCode.KafkaStorageError, Create(fixture, "refused").Error);
        Assert.Equal(ErrorCode.KafkaStorageError, Create(fixture, "refused").Error);
        Assert.Equal(before, fixture.Fingerprint());
        _disk.Before = null;
        Assert.Equal(ErrorCode.None, Create(fixture, "taken").Error);
        Assert.Empty(fixture.Failures);
        fixture.Stop();
        fixture.Start();
        Assert.Null(fixture.Image.Topics.Find("refused"));
        Assert.NotNull(fixture.Image.Topics.Find("taken"));
    }

    [Fact]
    public void Change_commits_although_a_later_change_is_rejected_during_its_flush()
    {
        using var fixture = StartController(new MetadataLogConfig());
        var writes = 0;
        FailWithDiskFull((call, path) => call == "write" && path.EndsWith(".log", StringComparison.Ordinal) && ++writes > 1);
        fixture.BeginSend<CreateTopicsResponse>(QuorumFixture.CreateTopicRequest("taken"), (_, _) => { });
        Create(fixture, "refused");
        Assert.Equal(2, writes);
        Assert.NotNull(fixture.Image.Topics.Find("taken"));
    }

    [Theory, InlineData("create"), InlineData("cut"), InlineData("write")]
    public void Failed_roll_does_not_hide_later_changes(string failingCall)
    {
        using var fixture = StartController(new MetadataLogConfig(SegmentBytes: 10_000));
        var calls = 0;
        FailWithDiskFull((call, path) => call == failingCall && path.EndsWith(".log", StringComparison.Ordinal) && ++calls == 1);
        fixture.BeginSend<CreateTopicsResponse>(QuorumFixture.CreateTopicRequest("refused", partitions: 200), (_, _) => { });
        fixture.Host.Pump();
        _disk.Before = null;
        Assert.Equal(ErrorCode.None, Create(fixture, "taken").Error);
        Assert.Empty(fixture.Failures);
        Assert.True(calls > 0);
        fixture.Stop();
        fixture.Start();
        Assert.Null(fixture.Image.Topics.Find("refused"));
        Assert.NotNull(fixture.Image.Topics.Find("taken"));
    }

    [Fact]
    public void Log_space_is_reserved_in_advance_and_a_failed_reservation_blocks_nothing()
    {
        var reservations = 0;
        _disk.Before = (call, path) => reservations += call == "reserve" && path.EndsWith(".log", StringComparison.Ordinal) ? 1 : 0;
        using var fixture = StartController(new MetadataLogConfig());
        Assert.Equal((ErrorCode.None, 1), (Create(fixture, "a").Error, reservations));
        fixture.Stop();
        FailWithDiskFull((call, path) => call == "reserve");
        fixture.Start();
        Assert.Equal(ErrorCode.None, Create(fixture, "b").Error);
        Assert.Empty(fixture.Failures);
    }

    [Fact]
    public void Change_that_needs_a_new_file_completes_when_space_is_available()
    {
        using var fixture = StartController(new MetadataLogConfig(SegmentBytes: 1000));
        FailWithDiskFull((call, path) => call == "create" && path.EndsWith(".tmp", StringComparison.Ordinal));
        var last = 0;
        while (Create(fixture, $"t-{last}").HasResponse)
        {
            Assert.True(++last < 100, "no segment was rolled");
        }

        fixture.Host.Advance(600);
        Assert.Null(fixture.Image.Topics.Find($"t-{last}"));
        _disk.Before = null;
        fixture.Host.Advance(600);
        Assert.NotNull(fixture.Image.Topics.Find($"t-{last}"));
        Assert.Empty(fixture.Failures);
    }

    [Fact]
    public void Snapshot_on_a_full_disk_is_retried_and_leaves_no_partial_file()
    {
        using var fixture = StartController(new MetadataLogConfig(SnapshotAfterBytes: 700));
        FailWithDiskFull((call, path) => call == "write" && path.EndsWith(".part", StringComparison.Ordinal));
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(ErrorCode.None, Create(fixture, $"t-{i}").Error);
        }

        Assert.Empty(Directory.GetFiles(fixture.MetadataDirectory, "*.part"));
        var before = Directory.GetFiles(fixture.MetadataDirectory, "*.checkpoint").Length;
        _disk.Before = null;
        fixture.Host.Advance(61_000);
        Assert.Equal(before + 1, Directory.GetFiles(fixture.MetadataDirectory, "*.checkpoint").Length);
        Assert.Empty(fixture.Failures);
    }

    [Theory]
    [InlineData("create", "quorum-state.tmp"), InlineData("write", ".log"), InlineData("create", "leader-epoch-checkpoint.tmp")]
    public void Startup_on_a_full_disk_fails_with_DiskFullException(string call, string file)
    {
        using var fixture = StartController(new MetadataLogConfig());
        fixture.Stop();
        FailWithDiskFull((now, path) => now == call && path.EndsWith(file, StringComparison.Ordinal));
        fixture.Start(pump: false);
        fixture.Host.Pump();
        Assert.False(fixture.IsReady);
        Assert.IsType<DiskFullException>(fixture.Failures[0]);
        fixture.Stop();
        _disk.Before = null;
        fixture.Start();
    }

    [Fact]
    public void Other_disk_errors_stop_the_node()
    {
        using var fixture = StartController(new MetadataLogConfig());
        _disk.Before = (call, path) =>
        {
            if (call == "write")
            {
                throw new IOException($"{call} {path}: EIO", 5);
            }
        };
        Assert.Equal(ErrorCode.KafkaStorageError, Create(fixture, "t").Error);
        Assert.Equal(5, Assert.Single(fixture.Failures).HResult);
        Assert.Equal(ErrorCode.NotController, Create(fixture, "t").Error);
    }

    [Fact]
    public void Partition_capacity_is_enforced_per_topic()
    {
        using var fixture = StartController(new MetadataLogConfig(), maxPartitions: 5);
        var request = QuorumFixture.CreateTopicRequest("a", 3);
        request.Topics.AddRange(QuorumFixture.CreateTopicRequest("b", 3).Topics);
        request.Topics.AddRange(QuorumFixture.CreateTopicRequest("c", 2).Topics);
        var results = fixture.Send<CreateTopicsResponse>(request).Topics;
        Assert.Equal([ErrorCode.None, ErrorCode.PolicyViolation, ErrorCode.None], results.Select(topic => topic.ErrorCode));
        Assert.Equal("no room", results[1].ErrorMessage);
        var more = new CreatePartitionsRequest
        {
            Topics =
            [
                new()
                {
                    Name = "a",
                    Count = 9,
                    Assignments = null,
                },
                new()
                {
                    Name = "c",
                    Count = 4,
                    Assignments = null,
                },
            ],
        };
        var extended = fixture.Send<CreatePartitionsResponse>(more).Results;
        Assert.Equal([ErrorCode.PolicyViolation, ErrorCode.None], extended.Select(topic => topic.ErrorCode));
        Assert.Equal([3, 4], new[] { "a", "c" }.Select(name => fixture.Image.Topics.Find(name)!.Partitions.Length));
    }

    private static (ErrorCode Error, bool HasResponse) Create(QuorumFixture fixture, string name)
    {
        var (error, hasResponse) = (ErrorCode.UnknownServerError, false);
        var request = QuorumFixture.CreateTopicRequest(name);
        fixture.BeginSend<CreateTopicsResponse>(request, (code, reply) =>
            (error, hasResponse) = (reply?.Topics[0].ErrorCode ?? code, true)
        );
        fixture.Host.Pump();
        return (error, hasResponse);
    }

    private QuorumFixture StartController(MetadataLogConfig log, int maxPartitions = int.MaxValue)
    {
        var fixture = new QuorumFixture(log: log) { Disk = _disk };
        fixture.Settings = fixture.Settings with
        {
            ValidateCapacity = partitions =>
                partitions > maxPartitions ? new ApiError(ErrorCode.PolicyViolation, "no room") : ApiError.None,
        };
        fixture.Format().Start();
        fixture.Register();
        return fixture;
    }

    private void FailWithDiskFull(Func<string, string, bool> predicate) =>
        _disk.Before = (call, path) =>
        {
            if (predicate(call, path))
            {
                throw new DiskFullException($"{call} {path}: ENOSPC", 28);
            }
        };
}
