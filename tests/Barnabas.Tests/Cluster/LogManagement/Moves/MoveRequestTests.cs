using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks which moves start: requested moves, and moves left by the previous run.</summary>
public sealed class MoveRequestTests : IDisposable
{
    private readonly MovesFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Move_to_or_from_an_offline_directory_is_rejected()
    {
        _fixture.CreateTopic("t");
        _fixture.B.Health.Fail("the test", new IOException("the test"));
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.RequestMove(_fixture.B));
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.RequestMove(_fixture.A));
    }

    [Fact]
    public void Replica_on_a_failed_disk_is_not_moved()
    {
        _fixture.CreateTopic("t");
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Pump();
        Assert.Equal(ErrorCode.KafkaStorageError, _fixture.RequestMove(_fixture.B));
    }

    [Fact]
    public void Latest_move_request_determines_the_destination()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.B));
        Assert.False(move.IsCancelled);
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.A));
        Assert.True(move.IsCancelled);
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.B));
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
    }

    [Fact]
    public void No_move_starts_after_shutdown()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.StopMoves();
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.B));
        _fixture.Advance(1);
        Assert.Empty(_fixture.ListDirectory("b"));
    }

    [Fact]
    public void Preferred_directory_that_has_failed_is_ignored()
    {
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, _fixture.RequestMove(_fixture.B));
        _fixture.B.Health.Fail("the test", new IOException("the test"));
        _fixture.CreateTopic("t");
        Assert.Same(_fixture.A.Health, _fixture.Find()!.Shard.Health);
        Assert.Empty(_fixture.ListDirectory("b"));
    }

    [Fact]
    public void Preferred_directories_are_bounded_but_can_be_changed()
    {
        for (var partition = 0; partition < 10_000; partition++)
        {
            _fixture.RequestMove(_fixture.A, "w", partition);
        }

        _fixture.RequestMove(_fixture.B, "late");
        _fixture.RequestMove(_fixture.B, "w");
        _fixture.CreateTopic("late", id: 8);
        Assert.Equal(["late-0"], _fixture.ListDirectory("a"));
        _fixture.A.PartitionCount = 0;
        _fixture.CreateTopic("w", id: 9);
        Assert.Equal(["w-0"], _fixture.ListDirectory("b"));
    }

    [Fact]
    public void Leftover_future_log_with_another_topic_id_is_marked_stray()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.Stop();
        _fixture.CreateFutureLog("b", new Uuid(7, 8), 1);
        _fixture.Start();
        _fixture.Advance(1);
        Assert.EndsWith("-stray", Assert.Single(_fixture.ListDirectory("b")));
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
    }

    [Fact]
    public void Leftover_future_log_in_the_source_directory_is_deleted()
    {
        var topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.Stop();
        _fixture.CreateFutureLog("b", topic, 1);
        var future = _fixture.ListDirectory("b").Single();
        Directory.Move(_fixture.At($"b/{future}"), _fixture.At($"a/{future}"));
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
        Assert.True(_fixture.A.IsOnline);
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Fact]
    public void Only_one_of_two_leftover_future_logs_is_resumed()
    {
        var topic = _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.Stop();
        _fixture.CreateFutureLog("b", topic, 1);
        _fixture.CreateFutureLog("b", topic, 2);
        _fixture.WithholdsResponses = true;
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Single(_fixture.PendingAssignments);
        Assert.EndsWith("-future", Assert.Single(_fixture.ListDirectory("b")));
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Fact]
    public void Future_log_left_by_a_crash_is_copied_again()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(12);
        _fixture.MoveSlowly(_fixture.B);
        _fixture.Crash();

        // Simulate lost unflushed data in the middle of the file, with valid records after it.
        using (var file = File.OpenWrite(Directory.GetFiles(_fixture.At("b"), "*.log", SearchOption.AllDirectories).Single()))
        {
            file.Position = 400_000;
            file.Write(new byte[4_096]);
        }

        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 12));
    }

    [Fact]
    public void Shutdown_flushes_a_future_log_and_the_next_startup_resumes_it()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(12);
        _fixture.MoveSlowly(_fixture.B);
        var synced = new List<string>();
        _fixture.Disk.Before = (call, path) => synced.AddRange(call == "sync" ? [path] : []);
        _fixture.Stop();
        Assert.Contains(synced, path => path.Contains("-future", StringComparison.Ordinal) && path.EndsWith(".log"));
        var created = new List<string>();
        _fixture.Disk.Before = (call, path) => created.AddRange(call == "create" ? [path] : []);
        _fixture.Start();
        _fixture.Advance(1);
        Assert.DoesNotContain(created, path => path.EndsWith("-future/00000000000000000000.log"));
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 12));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Move_that_ends_before_it_opens_its_leftover_keeps_it_only_if_the_source_has_failed(bool hasFailed)
    {
        var topic = _fixture.CreateTopic("t");
        _fixture.Fill(12);
        _fixture.MoveSlowly(_fixture.B);
        _fixture.Stop();
        _fixture.Start();
        _fixture.B.Health.FreeSpace.MarkFull();
        _fixture.Pump();
        Assert.Null(_fixture.InProgress.Single().View);
        if (hasFailed)
        {
            _fixture.A.Health.Fail("the test", new IOException("the test"));
        }
        else
        {
            _fixture.DeleteTopic(topic);
        }

        _fixture.Advance(600);
        Assert.Empty(_fixture.InProgress);
        Assert.Equal(hasFailed ? 1 : 0, _fixture.ListDirectory("b").Length);
    }

    [Fact]
    public void Leftover_future_log_is_truncated_to_its_source()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(12);
        _fixture.MoveSlowly(_fixture.B);
        _fixture.Stop();
        _fixture.Truncate("a", 2);
        _fixture.WithholdsResponses = true;
        _fixture.Start();
        _fixture.Pump();
        Assert.Equal(2, _fixture.InProgress.Single().View!.Value.LogEndOffset);
        _fixture.Fill(2);
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 4));
    }

    [Fact]
    public void Move_waits_for_free_space()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
        _fixture.B.Health.FreeSpace.MarkFull();
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.B));
        _fixture.Advance(2_000);
        Assert.Single(_fixture.InProgress);
        Assert.Empty(_fixture.ListDirectory("b"));
        _fixture.B.Health.FreeSpace.OnMeasured(long.MaxValue, 0);
        _fixture.Advance(600);
        Assert.Equal(["t-0"], _fixture.ListDirectory("b"));
    }

    [Fact]
    public void Move_that_fills_the_disk_is_aborted_without_taking_anything_offline()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(12);
        var move = _fixture.MoveSlowly(_fixture.B);
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == "write" && path.Contains("-future", StringComparison.Ordinal))
            {
                throw new DiskFullException($"{call} {path}: ENOSPC", 28);
            }
        };
        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Advance(200);
        Assert.Empty(_fixture.InProgress);
        Assert.Equal((true, false), (_fixture.B.IsOnline, _fixture.B.Health.FreeSpace.IsAvailable));
        Assert.Contains("cannot move", Assert.Single(_fixture.Reports));
        Assert.Same(move.Source, _fixture.Find());
        Assert.Equal(ErrorCode.None, _fixture.Append());
    }
}
