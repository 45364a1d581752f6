using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks the removal of a partition, and the creation of another with the same name.</summary>
public sealed class LeavingTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public LeavingTests()
    {
        _topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void One_of_the_same_name_waits_until_the_jobs_that_name_its_files_have_run()
    {
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8, pumps: false);
        _fixture.Pump(all: false);
        Assert.Null(_fixture.Find());
        Assert.Equal(["t-0"], _fixture.Held("a"));
        _fixture.Advance(1);
        Assert.Equal((next, 0L), (_fixture.Find()!.TopicId, _fixture.Find()!.View.LogEndOffset));
        Assert.Contains(_fixture.Told, told => told.TopicId == next);
    }

    [Fact]
    public void A_removal_that_is_due_and_not_begun_at_a_stop_is_left_to_the_next_start()
    {
        _fixture.DeleteTopic(_topic);
        _fixture.Pump();
        _fixture.Replicas.Stop(() => { });
        _fixture.Advance(1);
        Assert.EndsWith("-delete", Assert.Single(_fixture.Held("a")), StringComparison.Ordinal);
        _fixture.Stop();
        _fixture.Start();
        _fixture.Pump();
        _fixture.Advance(1);
        Assert.Empty(_fixture.Held("a"));
    }

    [Fact]
    public void One_that_is_not_made_yet_is_left_to_the_next_start()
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
    public void One_of_the_same_name_waits_until_a_move_has_ended()
    {
        _fixture.MoveUntilAsked(_fixture.B);
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8);
        _fixture.Advance(1_000);
        Assert.Null(_fixture.Find());
        _fixture.Answer();
        _fixture.Advance(1);
        Assert.Equal((next, 0L), (_fixture.Find()!.TopicId, _fixture.Find()!.View.LogEndOffset));
        Assert.Equal(1, _fixture.Held("a").Length + _fixture.Held("b").Length);
    }

    [Fact]
    public void A_replica_that_other_brokers_have_now_says_so_and_comes_back_empty()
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
    public void One_that_comes_back_and_goes_again_before_its_directory_has_gone_is_not_made()
    {
        Assign(2);
        Assign(1);
        _fixture.Pump(all: false);
        Assign(2);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
    }

    [Fact]
    public void A_directory_counts_what_lies_in_it()
    {
        Assert.Equal((1, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
        _fixture.DeleteTopic(_topic);
        _fixture.Pump();
        Assert.Equal((0, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
    }

    [Fact]
    public void One_of_the_same_name_that_is_deleted_too_is_not_made()
    {
        _fixture.DeleteTopic(_topic);
        var next = _fixture.CreateTopic("t", id: 8, pumps: false);
        _fixture.Pump(all: false);
        _fixture.DeleteTopic(next);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
        Assert.Empty(_fixture.Held("a"));
        Assert.Empty(_fixture.Held("b"));
    }

    [Fact]
    public void What_is_deleted_is_removed_after_the_delay_but_not_once_the_directory_is_offline_or_the_broker_has_stopped()
    {
        _fixture.Config = _fixture.Config with { FileDeleteDelayMs = 1_000 };
        var (inB, inA) = (_fixture.CreateTopic("inB", 11), _fixture.CreateTopic("inA", 12));
        Assert.Equal((2, 1), (_fixture.Held("a").Length, _fixture.Held("b").Length));
        _fixture.DeleteTopic(inA);
        _fixture.DeleteTopic(inB);
        _fixture.Advance(500);
        Assert.Equal((2, 1), (_fixture.Held("a").Length, _fixture.Held("b").Length));
        _fixture.B.Health.Fail("the test", new IOException("the test"));
        _fixture.Advance(600);
        Assert.Equal((1, 1), (_fixture.Held("a").Length, _fixture.Held("b").Length));

        _fixture.DeleteTopic(_fixture.CreateTopic("last", 13));
        _fixture.Advance(1);
        _fixture.Stop();
        _fixture.Advance(2_000);
        Assert.EndsWith("-delete", _fixture.Held("a")[0]);
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal(["t-0"], _fixture.Held("a"));
        Assert.Empty(_fixture.Held("b"));
    }

    [Fact]
    public void A_partition_for_which_there_is_no_room_is_made_once_there_is_unless_its_topic_has_gone()
    {
        _fixture.Disk.IsFull = true;
        _fixture.CreateTopic("late", 11);
        var gone = _fixture.CreateTopic("gone", 12);
        Assert.Null(_fixture.Find("late"));
        _fixture.DeleteTopic(gone);
        _fixture.Pump();
        _fixture.Disk.IsFull = false;
        _fixture.Advance(1_000);
        Assert.NotNull(_fixture.Find("late"));
        Assert.Null(_fixture.Find("gone"));
        Assert.True(_fixture.A.IsOnline && _fixture.B.IsOnline);
    }

    [Fact]
    public void Nothing_is_made_once_the_replicas_have_stopped()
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
    public void A_stop_waits_for_what_is_under_way(bool isMove)
    {
        if (isMove)
        {
            _fixture.MoveUntilAsked(_fixture.B);
            _fixture.Answer();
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
        Assert.DoesNotContain("t-0", _fixture.Held("a"));
    }

    [Fact]
    public void An_append_that_finds_no_room_brings_no_deleted_partition_back()
    {
        var replica = _fixture.Find()!;
        _fixture.DeleteTopic(_topic);
        RunOutOfRoom();
        _fixture.Advance(1);
        Assert.NotNull(replica.Failure);
        Assert.Null(_fixture.Find());
        Assert.Empty(_fixture.Held("a"));
    }

    [Fact]
    public void An_append_that_finds_no_room_is_taken_back_unless_the_directory_has_failed_since()
    {
        RunOutOfRoom();
        _fixture.Pump();
        Assert.Null(_fixture.Find()!.Failure);
        Assert.True(MovesFixture.IsWhole(_fixture.Find()!, 2));

        // A shard can report a full disk after another shard has failed the directory.
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        _fixture.A.Health.RanOutOfRoom!(_fixture.Find()!);
        _fixture.Pump();
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_directory_in_which_nothing_can_be_renamed_or_cut_is_offline(bool isDeletion)
    {
        if (isDeletion)
        {
            _fixture.DeleteTopic(_topic);
        }
        else
        {
            RunOutOfRoom();
        }

        _fixture.Disk.FailAt = 0;
        _fixture.Pump();
        Assert.Equal((false, true), (_fixture.A.IsOnline, _fixture.B.IsOnline));
        _fixture.Disk.FailAt = int.MaxValue;
    }

    [Fact]
    public void Nothing_is_done_to_a_directory_that_is_offline()
    {
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        _fixture.DeleteTopic(_topic);
        _fixture.Advance(1);
        Assert.Null(_fixture.Find());
        Assert.Equal(["t-0"], _fixture.Held("a"));
    }

    // Appends while the disk is full, without running the resulting work.
    private void RunOutOfRoom()
    {
        _fixture.Disk.IsFull = true;
        _fixture.Append();
        _fixture.Disk.IsFull = false;
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.Find()!.Failure!.Error);
    }

    private void Assign(int broker) => _fixture.Publish(Records.Change(_topic, 0, change =>
        (change.Replicas, change.Isr, change.Leader, change.Directories) = ([broker], [broker], broker, [DirectoryIds.Unassigned])));
}
