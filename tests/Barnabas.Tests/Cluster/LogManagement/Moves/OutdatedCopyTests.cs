using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks that a copy that a move leaves behind does not replace the current log.</summary>
public sealed class OutdatedCopyTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public OutdatedCopyTests()
    {
        _topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.ReportedAssignments.Clear();
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Partition_is_offline_until_its_assigned_directory_returns()
    {
        MoveAndLeaveCopy();
        Restart(hasB: false);
        AssertOffline();
        Assert.Empty(_fixture.ReportedAssignments);
        Restart();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 4));
    }

    [Fact]
    public void Partition_is_offline_if_its_current_log_cannot_be_opened()
    {
        MoveAndLeaveCopy();
        Restart(unopened: _fixture.Find()!.Log.DirectoryPath);
        AssertOffline();
        Assert.Equal(DirectoryIds.Lost, Assert.Single(_fixture.ReportedAssignments).DirectoryId);
    }

    [Fact]
    public void Lost_partition_is_offline_until_one_copy_remains()
    {
        MoveAndLeaveCopy();
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [DirectoryIds.Lost]));
        Restart();
        AssertOffline();
        Directory.Delete(_fixture.At("a/t-0"), recursive: true);
        Restart();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 4));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Only_copy_is_used_in_another_directory(bool isAssignedRemoved)
    {
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [isAssignedRemoved ? new Uuid(3, 3) : _fixture.B.Id]));
        Restart();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Fact]
    public void Follower_outside_the_ISR_may_use_an_outdated_copy()
    {
        MoveAndLeaveCopy();
        _fixture.Publish(
            Records.Change(_topic, 0, change =>
                (change.Replicas, change.Directories, change.Isr, change.Leader) = ([1, 2], [_fixture.B.Id, new Uuid(3, 3)], [2], 2)
            )
        );
        Restart(hasB: false);
        Assert.Equal(2, _fixture.Find()?.View.LogEndOffset);
    }

    [Fact]
    public void Denied_rename_is_retried()
    {
        MoveAndLeaveCopy();
        _fixture.Advance(30_000);
        _fixture.Disk.Before = null;
        _fixture.Advance(30_000);
        Assert.Empty(_fixture.ListDirectory("a"));
    }

    [Fact]
    public void Retry_spares_a_log_that_has_moved_back()
    {
        MoveAndLeaveCopy();
        _fixture.Disk.Before = null;
        Directory.Delete(_fixture.At("a/t-0"), recursive: true);
        _fixture.RequestMove(_fixture.A);
        _fixture.Advance(30_000);
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Crash_after_a_failed_promotion_loses_no_records(bool failsDisk)
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Disk.Before = (call, _) =>
        {
            if (call == "sync" && Directory.Exists(_fixture.At("b/t-0")))
            {
                _fixture.Disk.Before = null;
                throw failsDisk ? new IOException("the test") : new DiskAccessException("the test");
            }
        };
        _fixture.Respond();
        _fixture.WithholdsResponses = true;
        _fixture.Advance(1);
        var isWaiting = _fixture.Find()!.Failure is not null;
        _fixture.Respond();
        _fixture.Advance(1);
        _fixture.Fill(2);
        Restart();
        Assert.Equal(4, _fixture.Find()!.View.LogEndOffset);
        Assert.Equal(failsDisk, isWaiting);
    }

    private void MoveAndLeaveCopy()
    {
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == "rename" && Path.GetDirectoryName(path) == _fixture.At("a"))
            {
                throw new DiskAccessException($"{path} is open in another program");
            }
        };
        _fixture.RequestMove(_fixture.B);
        _fixture.Advance(1);
        _fixture.Fill(2);
    }

    private void Restart(bool hasB = true, string? unopened = null)
    {
        _fixture.Disk.Before = null;
        _fixture.Crash();
        _fixture.Start(hasB, unopened);
        _fixture.Advance(1);
    }

    private void AssertOffline()
    {
        Assert.Null(_fixture.Find()?.View.LogEndOffset);
        Assert.Equal(("t-0", "t-0"), (_fixture.ListDirectory("a").Single(), _fixture.ListDirectory("b").Single()));
        Assert.Contains(_fixture.Reports, report => report.StartsWith("t-0 is offline", StringComparison.Ordinal));
    }
}
