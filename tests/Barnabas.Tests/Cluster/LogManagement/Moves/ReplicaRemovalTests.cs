using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks the removal of a partition, and the creation of another with the same name.</summary>
public sealed class ReplicaRemovalTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public ReplicaRemovalTests()
    {
        _topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Recreated_partition_waits_for_the_jobs_of_the_deleted_one()
    {
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8, pumps: false);
        _fixture.Pump(all: false);
        Assert.Null(_fixture.Find());
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
        _fixture.Advance(1);
        Assert.Equal((next, 0L), (_fixture.Find()!.TopicId, _fixture.Find()!.View.LogEndOffset));
        Assert.Contains(_fixture.ReportedAssignments, assignment => assignment.TopicId == next);
    }

    [Fact]
    public void Removal_not_started_at_shutdown_is_left_to_the_next_startup()
    {
        _fixture.DeleteTopic(_topic);
        _fixture.Pump();
        _fixture.Replicas.Stop(() => { });
        _fixture.Advance(1);
        Assert.EndsWith("-delete", Assert.Single(_fixture.ListDirectory("a")), StringComparison.Ordinal);
        _fixture.Stop();
        _fixture.Start();
        _fixture.Pump();
        _fixture.Advance(1);
        Assert.Empty(_fixture.ListDirectory("a"));
    }

    [Fact]
    public void Partition_not_created_at_shutdown_is_left_to_the_next_startup()
    {
        _fixture.CreateTopic("u", id: 8, pumps: false);
        _fixture.Replicas.Stop(() => { });
        _fixture.Pump();
        Assert.Null(_fixture.Find("u"));
        _fixture.Stop();
        _fixture.Start();
        _fixture.Pump();
        Assert.Equal(ErrorCode.None, _fixture.Append("u"));
    }

    [Fact]
    public void Recreated_partition_waits_for_a_move_of_the_deleted_one()
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8);
        _fixture.Advance(1_000);
        Assert.Null(_fixture.Find());
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((next, 0L), (_fixture.Find()!.TopicId, _fixture.Find()!.View.LogEndOffset));
        Assert.Equal(1, _fixture.ListDirectory("a").Length + _fixture.ListDirectory("b").Length);
    }

    [Fact]
    public void Reassigned_replica_returns_not_leader_and_is_empty_when_assigned_again()
    {
        var before = _fixture.Find()!;
        Assign(2);
        _fixture.Pump();
        Assert.Equal((ErrorCode.NotLeaderOrFollower, null), (before.Failure!.Error, _fixture.Find()));
        Assign(1);
        _fixture.Advance(1);
        Assert.Equal((_topic, 0L), (_fixture.Find()!.TopicId, _fixture.Find()!.View.LogEndOffset));
    }

    [Fact]
    public void Replica_reassigned_twice_before_its_directory_is_removed_is_not_created()
    {
        Assign(2);
        Assign(1);
        _fixture.Pump(all: false);
        Assign(2);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
    }

    [Fact]
    public void Deleting_a_topic_updates_the_partition_count_of_its_directory()
    {
        Assert.Equal((1, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
        _fixture.DeleteTopic(_topic);
        _fixture.Pump();
        Assert.Equal((0, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
    }

    [Fact]
    public void Recreated_topic_that_is_deleted_again_is_not_created()
    {
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8, pumps: false);
        _fixture.Pump(all: false);
        _fixture.DeleteTopic(next);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
        Assert.Empty(_fixture.ListDirectory("a"));
        Assert.Empty(_fixture.ListDirectory("b"));
    }

    [Fact]
    public void Deleted_partition_is_removed_after_the_delay_unless_the_directory_is_offline_or_stopped()
    {
        _fixture.Config = _fixture.Config with { FileDeleteDelayMs = 1_000 };
        var (inB, inA) = (_fixture.CreateTopic("inB", 11), _fixture.CreateTopic("inA", 12));
        Assert.Equal((2, 1), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Length));
        _fixture.DeleteTopic(inA);
        _fixture.DeleteTopic(inB);
        _fixture.Advance(500);
        Assert.Equal((2, 1), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Length));
        _fixture.B.Health.Fail("the test", new IOException("the test"));
        _fixture.Advance(600);
        Assert.Equal((1, 1), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Length));

        _fixture.DeleteTopic(_fixture.CreateTopic("last", 13));
        _fixture.Advance(1);
        _fixture.Stop();
        _fixture.Advance(2_000);
        Assert.EndsWith("-delete", _fixture.ListDirectory("a")[0]);
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
        Assert.Empty(_fixture.ListDirectory("b"));
    }

    [Fact]
    public void Partition_creation_on_a_full_disk_is_retried_unless_the_topic_is_deleted()
    {
        _fixture.Disk.IsFull = true;
        _fixture.CreateTopic("late", 11);
        var deleted = _fixture.CreateTopic("gone", 12);
        Assert.Null(_fixture.Find("late"));
        _fixture.DeleteTopic(deleted);
        _fixture.Pump();
        _fixture.Disk.IsFull = false;
        _fixture.Advance(1_000);
        Assert.NotNull(_fixture.Find("late"));
        Assert.Null(_fixture.Find("gone"));
        Assert.True(_fixture.A.IsOnline && _fixture.B.IsOnline);
    }

    [Fact]
    public void No_partition_is_created_after_shutdown()
    {
        _fixture.Disk.IsFull = true;
        _fixture.CreateTopic("late", 11);
        _fixture.Disk.IsFull = false;
        _fixture.Replicas.Stop(() => { });
        _fixture.Pump();
        _fixture.CreateTopic("next", 12);
        _fixture.Advance(2_000);
        Assert.Null(_fixture.Find("late"));
        Assert.Null(_fixture.Find("next"));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Shutdown_waits_for_a_move_or_deletion_in_progress(bool isMove)
    {
        if (isMove)
        {
            _fixture.MoveUntilAssigning(_fixture.B);
            _fixture.Respond();
        }
        else
        {
            _fixture.DeleteTopic(_topic);
        }

        _fixture.Pump(all: false);
        var hasStopped = false;
        _fixture.Replicas.Stop(() => hasStopped = true);
        _fixture.Pump(all: false);
        Assert.False(hasStopped);
        _fixture.Pump();
        Assert.True(hasStopped);
        Assert.DoesNotContain("t-0", _fixture.ListDirectory("a"));
    }

    [Fact]
    public void Append_on_a_full_disk_does_not_restore_a_deleted_partition()
    {
        var replica = _fixture.Find()!;
        _fixture.DeleteTopic(_topic);
        AppendOnFullDisk();
        _fixture.Advance(1);
        Assert.NotNull(replica.Failure);
        Assert.Null(_fixture.Find());
        Assert.Empty(_fixture.ListDirectory("a"));
    }

    [Fact]
    public void Append_on_a_full_disk_is_rolled_back_unless_the_directory_has_failed()
    {
        AppendOnFullDisk();
        _fixture.Pump();
        Assert.Null(_fixture.Find()!.Failure);
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));

        // A shard can report a full disk after another shard has failed the directory.
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        _fixture.A.Health.OutOfSpace!(_fixture.Find()!);
        _fixture.Pump();
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Failed_rename_or_truncation_takes_the_directory_offline(bool isDeletion)
    {
        if (isDeletion)
        {
            _fixture.DeleteTopic(_topic);
        }
        else
        {
            AppendOnFullDisk();
        }

        _fixture.Disk.FailAt = 0;
        _fixture.Pump();
        Assert.Equal((false, true), (_fixture.A.IsOnline, _fixture.B.IsOnline));
        _fixture.Disk.FailAt = int.MaxValue;
    }

    [Fact]
    public void Offline_directory_is_not_modified()
    {
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        _fixture.DeleteTopic(_topic);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
    }

    [Fact]
    public void Append_on_a_full_disk_does_not_restore_a_log_that_has_failed_meanwhile()
    {
        AppendOnFullDisk();
        _fixture.Find()!.Log.Fail();
        _fixture.Pump();
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    // Appends while the disk is full, without running the resulting work.
    private void AppendOnFullDisk()
    {
        _fixture.Disk.IsFull = true;
        _fixture.Append();
        _fixture.Disk.IsFull = false;
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.Find()!.Failure!.Error);
    }

    private void Assign(int broker) =>
        _fixture.Publish(
            Records.Change(_topic, 0, change =>
                (change.Replicas, change.Isr, change.Leader, change.Directories) = ([broker], [broker], broker, [DirectoryIds.Unassigned])
            )
        );
}
