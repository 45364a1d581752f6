using Barnabas.Cluster.Partitions;

namespace Barnabas.Tests.Cluster.LogManagement;

public sealed class LogCleanerTests : IDisposable
{
    private readonly CleanerFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Dirty_logs_are_compacted_and_their_old_files_removed()
    {
        var replica = _fixture.AddDirty("t");
        var before = LogBytes();
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        Assert.Equal(["a=7", "b=7", "c=7"], CleanerFixture.Read(replica));
        Assert.True(CleanerFixture.IsClean(replica));
        _fixture.Host.Advance(1);
        Assert.True(LogBytes() < before / 2);
        Assert.DoesNotContain(_fixture.Files("t"), f => f.EndsWith(".cleaned") || f.EndsWith(".swap") || f.EndsWith(".deleted"));
        Assert.Empty(_fixture.Errors);
        Assert.True(_fixture.Checkpoints >= 2);

        long LogBytes() => _fixture.Files("t").Where(f => f.EndsWith(".log")).Sum(f => new FileInfo(f).Length);
    }

    [Fact]
    public void Segments_left_unflushed_by_a_crash_are_compacted_without_new_writes()
    {
        var replica = _fixture.Crash(_fixture.AddDirty("t"));
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        Assert.Equal(["a=7", "b=7", "c=7"], CleanerFixture.Read(replica));
    }

    [Fact]
    public void Dirtiest_log_is_compacted_first()
    {
        var less = _fixture.AddDirty("a", "min.cleanable.dirty.ratio=0");
        var more = _fixture.AddDirty("b", "min.cleanable.dirty.ratio=0");
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        _fixture.Append(less, "a=9");
        _fixture.Roll(less);
        for (var i = 0; i < 20; i++)
        {
            _fixture.Append(more, $"a={i}", $"b={i}", "c=0");
        }

        _fixture.Roll(more);
        _fixture.Host.Advance(15_000, pumps: false);
        while (!CleanerFixture.IsClean(less) && !CleanerFixture.IsClean(more))
        {
            Assert.True(_fixture.Host.Step());
        }

        Assert.Equal((false, true), (CleanerFixture.IsClean(less), CleanerFixture.IsClean(more)));
        _fixture.Host.Pump();
        Assert.True(CleanerFixture.IsClean(less));
    }

    [Fact]
    public void Only_logs_with_the_compact_policy_are_compacted()
    {
        var deletes = _fixture.AddDirty("d", "cleanup.policy=delete");
        var neither = _fixture.AddDirty("n", "cleanup.policy=");
        var both = _fixture.AddDirty("b", "cleanup.policy=compact,delete");
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        Assert.Equal([24, 24, 3], new[] { deletes, neither, both }.Select(r => CleanerFixture.Read(r).Count));
    }

    [Fact]
    public void Uncleanable_log_is_reported_once_and_does_not_block_other_logs()
    {
        var corrupt = _fixture.AddDirty("r");
        using (var file = File.OpenWrite(_fixture.Files("r").Order().First(f => f.EndsWith(".log"))))
        {
            file.Position = 70;
            file.WriteByte(1);
        }

        var good = _fixture.AddDirty("g");
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        _fixture.Host.Advance(20_000);
        Assert.True(CleanerFixture.IsClean(good));
        Assert.Equal(-1, corrupt.View.FirstDirtyOffset);
        Assert.Contains("r-0", Assert.Single(_fixture.Reports));
        Assert.Null(corrupt.Failure);
    }

    [Fact]
    public void Disk_failure_during_compaction_takes_the_replica_offline()
    {
        var replica = _fixture.AddDirty("t");
        _fixture.Disk.FailAt = _fixture.Disk.Changes + 2;
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        Assert.NotNull(replica.Failure);
        Assert.NotEmpty(_fixture.Errors);
    }

    [Fact]
    public void Deleting_a_topic_aborts_its_compaction()
    {
        var replica = _fixture.AddDirty("t");
        _fixture.Cleaner.Start();
        for (var i = 0; i < 6; i++)
        {
            Assert.True(_fixture.Host.Step());
        }

        _fixture.Table.Remove(replica);
        _fixture.OnShard(() =>
        {
            replica.Fail(new ReplicaFailure(Barnabas.Base.ErrorCode.UnknownTopicOrPartition, "deleted"));
            replica.Log.Abandon();
        });
        _fixture.Host.Pump();
        Assert.Empty(_fixture.Errors);
        Assert.DoesNotContain(_fixture.Files("t"), f => f.EndsWith(".cleaned"));
    }

    [Theory, InlineData(0), InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5), InlineData(7), InlineData(12)]
    public void Stop_takes_effect_at_the_next_step_and_leaves_no_temporary_files(int steps)
    {
        _fixture.AddDirty("t", "file.delete.delay.ms=100000");
        _fixture.Cleaner.Start();
        for (var i = 0; i < steps && _fixture.Host.Step(); i++) { }

        var stops = 0;
        _fixture.Cleaner.Stop(() => stops++);
        _fixture.Host.Pump();
        _fixture.Host.Advance(100);
        Assert.Equal(1, stops);
        Assert.DoesNotContain(_fixture.Files("t"), f => f.EndsWith(".cleaned") || f.EndsWith(".swap"));
    }

    [Fact]
    public void Cleaner_that_was_never_started_can_be_stopped()
    {
        var stops = 0;
        _fixture.Cleaner.Stop(() => stops++);
        _fixture.Host.Pump();
        Assert.Equal(1, stops);
    }
}
