using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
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

    [Theory, InlineData("a"), InlineData("b")]
    public void Empty_mount_point_does_not_let_the_other_copy_win(string current)
    {
        if (current == "b")
        {
            MoveAndLeaveCopy();
        }
        else
        {
            FailPromotion(failsDisk: true);
        }

        RestartWithEmpty(current);
        Assert.Null(_fixture.Find()?.View.LogEndOffset);
        Assert.Empty(_fixture.ReportedAssignments);
        Assert.Contains(_fixture.Reports, report => report.Contains("barnabas-moved"));
        Restart(change: () =>
        {
            Directory.Delete(_fixture.At(current), recursive: true);
            Directory.Move(_fixture.At("unmounted"), _fixture.At(current));
        });
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 4));
    }

    [Fact]
    public void Deleting_the_marker_accepts_the_old_copy()
    {
        MoveAndLeaveCopy();
        RestartWithEmpty("b");
        File.Delete(_fixture.At("a/t-0/barnabas-moved"));
        Restart();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Theory, InlineData("completed"), InlineData("rejected"), InlineData("crashed")]
    public void Current_copy_loses_its_marker(string outcome)
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        Assert.Equal(2, ListMarkers().Length);
        _fixture.Respond(outcome == "rejected" ? ErrorCode.StaleBrokerEpoch : ErrorCode.None);
        if (outcome == "crashed")
        {
            Restart(change: () => Directory.Delete(_fixture.At($"b/{_fixture.ListDirectory("b").Single()}"), recursive: true));
        }

        _fixture.Advance(1);
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
        Assert.Empty(ListMarkers());
        Assert.Equal(outcome == "rejected", _fixture.Reports.Exists(report => report.Contains("the controller responded")));

        string[] ListMarkers() => Directory.GetFiles(_fixture.At(""), MoveMarker.FileName, SearchOption.AllDirectories);
    }

    [Fact]
    public void Move_fails_if_it_cannot_mark_its_source()
    {
        _fixture.Disk.BeforeOpen = path =>
        {
            if (path == _fixture.At("a/t-0/barnabas-moved"))
            {
                throw new DiskAccessException("the test");
            }
        };
        _fixture.RequestMove(_fixture.B);
        _fixture.Advance(1);
        _fixture.Fill(1);
        Assert.Empty(_fixture.ListDirectory("b"));
        Assert.StartsWith("cannot move t-0", Assert.Single(_fixture.Reports));
    }

    [Fact]
    public void Move_waits_until_a_full_source_has_space_for_its_marker()
    {
        _fixture.Disk.BeforeOpen = path =>
        {
            if (path == _fixture.At("a/t-0/barnabas-moved"))
            {
                throw new DiskFullException("the test", 28);
            }
        };
        _fixture.RequestMove(_fixture.B);
        _fixture.Advance(1000);
        Assert.Single(_fixture.InProgress);
        Assert.Contains("space for an empty file", Assert.Single(_fixture.Reports));
        _fixture.Disk.BeforeOpen = null;
        _fixture.Advance(1000);
        Assert.Equal(["t-0"], _fixture.ListDirectory("b"));
    }

    [Fact]
    public void Aborted_move_reports_its_source_before_the_image_names_the_destination()
    {
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [_fixture.A.Id]));
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.B.Health.Fail("the test", new IOException());
        _fixture.PendingAssignments.Single().Respond(ErrorCode.None);
        _fixture.Advance(1);
        _fixture.Fill(1);
        Assert.Equal(_fixture.A.Id, Assert.Single(_fixture.ReportedAssignments).DirectoryId);
    }

    [Fact]
    public void Move_does_not_make_a_restored_replica_electable()
    {
        _fixture.Fill(6);
        _fixture.MoveSlowly(_fixture.B);
        _fixture.WithholdsResponses = true;
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [DirectoryIds.Outdated]));
        Restart();
        Assert.Empty(_fixture.PendingAssignments);
        Assert.EndsWith("-stray", _fixture.ListDirectory("b").Single());
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.RequestMove(_fixture.B));
    }

    [Fact]
    public void Move_request_does_not_recreate_a_missing_replica()
    {
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [_fixture.A.Id]));
        RestartWithEmpty("a");
        _fixture.RequestMove(_fixture.B);
        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [DirectoryIds.Missing]));
        _fixture.Advance(1);
        Assert.Empty(_fixture.ListDirectory("b"));
    }

    [Fact]
    public void Interrupted_move_does_not_replace_an_unmounted_source_by_an_empty_log()
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Respond();
        RestartWithEmpty("a");
        Assert.Null(_fixture.Find()?.View.LogEndOffset);
        Assert.Equal(DirectoryIds.Missing, Assert.Single(_fixture.ReportedAssignments).DirectoryId);

        // The controller has not committed the report yet.
        Restart();
        Assert.Null(_fixture.Find()?.View.LogEndOffset);

        _fixture.Publish(Records.Change(_topic, 0, change => change.Directories = [DirectoryIds.Missing]));
        Directory.Move(_fixture.At($"b/{_fixture.ListDirectory("b").Single()}"), _fixture.At("b/t-0"));
        File.Delete(_fixture.At("b/t-0/barnabas-moved"));
        Restart();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Fact]
    public void Failed_last_leader_is_not_recreated_while_a_peer_has_records()
    {
        _fixture.Publish(
            Records.Change(_topic, 0, change =>
                (change.Replicas, change.Directories, change.Isr, change.Leader) = ([1, 2], [DirectoryIds.Lost, new Uuid(3, 3)], [], -1)
            )
        );
        Restart(change: () => Directory.Delete(_fixture.At("a/t-0"), recursive: true));
        Assert.Equal(DirectoryIds.Missing, Assert.Single(_fixture.ReportedAssignments).DirectoryId);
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
        FailPromotion(failsDisk);
        Restart();
        Assert.Equal(4, _fixture.Find()!.View.LogEndOffset);
    }

    [Fact]
    public void Source_returns_after_a_failed_promotion_although_the_controller_was_full()
    {
        FailPromotion(failsDisk: true, ErrorCode.KafkaStorageError);
        Assert.Null(_fixture.Find()!.Failure);
    }

    private void FailPromotion(bool failsDisk, ErrorCode firstResponse = ErrorCode.None)
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Disk.Before = (call, _) =>
        {
            if (call == "sync-directory" && Directory.Exists(_fixture.At("b/t-0")))
            {
                _fixture.Disk.Before = null;
                throw failsDisk ? new IOException("the test") : new DiskAccessException("the test");
            }
        };
        _fixture.Respond();
        _fixture.WithholdsResponses = true;
        _fixture.Advance(1);
        var isWaiting = _fixture.Find()!.Failure is not null;
        _fixture.Respond(firstResponse);
        _fixture.Advance(firstResponse == ErrorCode.None ? 1 : 1_000);
        _fixture.Fill(2);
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
        _fixture.ReportedAssignments.Clear();
    }

    private void RestartWithEmpty(string name) =>
        Restart(change: () =>
        {
            _fixture.ReportedAssignments.Clear();
            Directory.Move(_fixture.At(name), _fixture.At("unmounted"));
            Directory.CreateDirectory(_fixture.At(name));
            LogDirectory.Format(_fixture.Disk, _fixture.At(name), new MetaProperties("a-cluster", 1, new Uuid(4, 4)));
        });

    private void Restart(bool hasB = true, string? unopened = null, Action? change = null)
    {
        _fixture.Disk.Before = null;
        _fixture.Crash();
        change?.Invoke();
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
