using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks that a move ends with the replica in either its destination or its source directory.</summary>
public sealed class MoveEndTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public MoveEndTests()
    {
        _topic = _fixture.CreateTopic("t");
        _fixture.ReportedAssignments.Clear();
        _fixture.Fill(12);
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Records_appended_before_the_controller_responds_are_all_moved()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Fill(10);
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 22));

        // A reader that still holds the old view must retry.
        Assert.True(move.Source.View.IsClosed);
        Assert.Equal((0, 1), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
    }

    [Fact]
    public void Future_log_is_flushed_before_the_controller_is_notified()
    {
        var synced = new HashSet<string>();
        _fixture.Disk.Before = (call, path) => synced.UnionWith(call == "sync" ? [path] : []);
        _fixture.MoveUntilAssigning(_fixture.B);
        var files = Directory.GetFiles(_fixture.At("b"), "*.log", SearchOption.AllDirectories);
        Assert.Equal(3, files.Length);
        Assert.Superset(files.ToHashSet(), synced);
    }

    [Fact]
    public void Rejected_assignment_keeps_the_replica_and_reports_its_old_directory()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Respond(ErrorCode.UnknownServerError);
        AssertStays(move);
        Assert.Equal([_fixture.A.Id], _fixture.ReportedAssignments.Select(assignment => assignment.DirectoryId));
    }

    [Fact]
    public void Move_cancelled_while_waiting_for_the_controller_is_aborted()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.A));
        _fixture.Respond();
        AssertStays(move);
    }

    [Fact]
    public void Move_cancelled_while_copying_leaves_no_files()
    {
        var move = _fixture.MoveSlowly(_fixture.B);
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.A));
        _fixture.Advance(200);
        AssertStays(move);
    }

    [Fact]
    public void Move_to_a_failed_directory_is_aborted()
    {
        var move = _fixture.MoveSlowly(_fixture.B);
        _fixture.B.Health.Fail("the test", new IOException("the test"));
        _fixture.Advance(200);
        Assert.Empty(_fixture.InProgress);
        Assert.Same(move.Source, _fixture.Find());
        Assert.Equal(ErrorCode.None, _fixture.Append());
    }

    [Fact]
    public void Future_log_is_kept_when_the_source_fails_and_resumed_after_a_restart()
    {
        var move = _fixture.MoveSlowly(_fixture.B);
        var synced = new List<string>();
        _fixture.Disk.Before = (call, path) => synced.AddRange(call == "sync" ? [path] : []);
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Advance(200);
        Assert.Empty(_fixture.InProgress);
        Assert.EndsWith("-future", Assert.Single(_fixture.ListDirectory("b")));

        // The directory shuts down cleanly, so the next startup trusts its contents.
        Assert.Contains(synced, path => path.Contains("-future", StringComparison.Ordinal) && path.EndsWith(".log"));
        Assert.True(move.View!.Value.IsClosed);
        _fixture.Stop();
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 12));
    }

    [Fact]
    public void Short_source_segment_fails_only_the_move()
    {
        var move = _fixture.MoveSlowly(_fixture.B);
        var path = Directory.GetFiles(_fixture.At("a/t-0"), "*.log").Order().ElementAt(1);
        using (var file = File.OpenWrite(path))
        {
            file.SetLength(100);
        }

        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Advance(200);
        Assert.Equal((true, true), (_fixture.A.IsOnline, _fixture.B.IsOnline));
        Assert.Contains(path, Assert.Single(_fixture.Reports));
        Assert.Equal(FailureKind.Read, Assert.Single(_fixture.A.Health.Failures.List()).Kind);
        AssertStays(move);
    }

    [Fact]
    public void Corrupt_log_is_reported_for_a_repair_instead_of_being_moved()
    {
        var move = _fixture.MoveSlowly(_fixture.B);
        var path = Directory.GetFiles(_fixture.At("a/t-0"), "*.log").Order().ElementAt(1);
        using (var file = File.OpenWrite(path))
        {
            file.Position = 400_000;
            file.Write(new byte[100]);
        }

        List<Replica> suspects = [];
        _fixture.A.Health.Suspected = (replica, _) => suspects.Add(replica);
        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Advance(200);
        Assert.Contains("the log contains an invalid batch", Assert.Single(_fixture.Reports));
        Assert.Equal([move.Source], suspects);
        AssertStays(move);
    }

    [Theory, InlineData(true, 0), InlineData(true, 20), InlineData(false, 0), InlineData(false, 20)]
    public void Moved_log_has_the_records_that_replaced_truncated_ones(bool isCopying, int appended)
    {
        var source = (isCopying ? _fixture.MoveSlowly(_fixture.B) : _fixture.MoveUntilAssigning(_fixture.B)).Source;
        MovesFixture.OnShard(source, () =>
        {
            source.Log.TruncateTo(1);
            source.OnLogTruncated();
        });
        for (var i = 0; i < appended; i++)
        {
            _fixture.Append(source, LogFixture.Batch(1, new BatchOptions(), valueBytes: 7));
        }

        var expected = LogFixture.ReadAll(source.View, 0).ConvertAll(batch => (batch.BaseOffset, batch.Crc));
        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Respond();
        _fixture.Advance(200);
        Assert.Same(_fixture.B.Health, _fixture.Find()!.Shard.Health);
        Assert.Equal(expected, LogFixture.ReadAll(_fixture.Find()!.View, 0).ConvertAll(batch => (batch.BaseOffset, batch.Crc)));
    }

    [Fact]
    public void Shutdown_neither_completes_nor_aborts_a_move()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.StopMoves();
        Assert.Empty(_fixture.ReportedAssignments);
        Assert.Same(move.Source, _fixture.Find());
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Null(move.Source.Failure);
        Assert.EndsWith("-future", Assert.Single(_fixture.ListDirectory("b")));
    }

    [Fact]
    public void Move_that_waits_for_the_throttle_leaves_a_future_log_for_the_next_startup()
    {
        _fixture.MoveSlowly(_fixture.B);
        _fixture.CreateTopic("u", id: 8);
        var (to, name) = _fixture.Find("u")!.Shard.Health == _fixture.A.Health ? (_fixture.B, "b") : (_fixture.A, "a");
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(to, "u"));
        _fixture.Pump();
        _fixture.StopMoves();
        Assert.Contains(_fixture.ListDirectory(name), log =>
            log.StartsWith("u-0.", StringComparison.Ordinal) && log.EndsWith("-future", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Topic_deletion_aborts_a_move_that_is_copying()
    {
        _fixture.MoveSlowly(_fixture.B);
        _fixture.DeleteTopic(_topic);
        _fixture.Advance(200);
        AssertNothingIsLeft();
    }

    [Fact]
    public void Topic_deletion_at_the_end_of_a_move_removes_both_logs()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Respond();
        _fixture.StepUntil(() => move.Source.Failure is not null);
        _fixture.DeleteTopic(_topic);
        _fixture.StepUntil(() => move.Stage == MoveStage.Ended);
        Assert.Equal(["t-0"], _fixture.ListDirectory("b"));
        AssertNothingIsLeft();
    }

    [Fact]
    public void Failed_final_rename_keeps_the_replica_in_its_source_directory()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        FailPromotion();
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal(MoveStage.Frozen, move.LastActiveStage);
        Assert.Equal((true, false), (_fixture.A.IsOnline, _fixture.B.IsOnline));
        Assert.Same(_fixture.A.Health, _fixture.Find()!.Shard.Health);
        Assert.Equal(ErrorCode.None, _fixture.Append());
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 13));
        Assert.Equal([_fixture.A.Id], _fixture.ReportedAssignments.Select(assignment => assignment.DirectoryId));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Retries_of_the_last_five_batches_are_recognized_after_a_move(bool isAborted)
    {
        AppendBatches();
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        if (isAborted)
        {
            FailPromotion();
        }

        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal(MoveStage.Frozen, move.LastActiveStage);
        Assert.Same((isAborted ? _fixture.A : _fixture.B).Health, _fixture.Find()!.Shard.Health);
        AppendBatches();
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 17));

        void AppendBatches() => Assert.All(Enumerable.Range(0, 5), sequence =>
            {
                var options = new BatchOptions
                {
                    ProducerId = 9,
                    ProducerEpoch = 0,
                    BaseSequence = sequence,
                };
                Assert.Equal(ErrorCode.None, _fixture.Append(_fixture.Find()!, LogFixture.Batch(1, options, 10, _fixture.Host.WallMs)));
            });
    }

    [Fact]
    public void Replica_stays_offline_if_both_directories_fail_at_the_end_of_a_move()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        FailPromotion();
        _fixture.Respond();
        _fixture.StepUntil(() => move.Source.Failure is not null);
        _fixture.A.Health.Fail("the test", new IOException("the test"));
        _fixture.Advance(1);
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    [Fact]
    public void Replica_that_is_offline_before_the_final_copy_is_not_moved()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        var other = new ReplicaFailure(ErrorCode.NotLeaderOrFollower, "the test");
        MovesFixture.OnShard(move.Source, () => move.Source.Fail(other));
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Same(other, _fixture.Find()!.Failure);
        Assert.Empty(_fixture.ListDirectory("b"));
        Assert.NotEqual(MoveStage.Frozen, move.LastActiveStage);
    }

    [Fact]
    public void Log_that_ends_with_an_offset_gap_moves_after_the_next_append()
    {
        _fixture.Config = _fixture.Config with { Cleanup = CleanupPolicy.Compact };
        MovesFixture.OnShard(_fixture.Find()!, () => _fixture.Find()!.Log.Roll(_fixture.Host.WallMs));
        _fixture.Crash();

        // Remove the last batch of a sealed segment, with nothing after it. Such a gap is valid in a compacted log.
        var files = Directory.GetFiles(_fixture.At("a/t-0"), "*.log").Order().ToArray();
        Assert.Equal(0, new FileInfo(files[^1]).Length);
        var bytes = File.ReadAllBytes(files[^2]);
        File.WriteAllBytes(files[^2], bytes[..^(int)LogFixture.ParseHeaders(bytes)[^1].SizeBytes]);

        _fixture.Start();
        _fixture.Pump();
        var view = _fixture.Find()!.View;
        Assert.Equal((11L, 12L), (LogFixture.ReadAll(view, 0)[^1].NextOffset, view.LogEndOffset));
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.B));
        _fixture.Advance(1);
        Assert.Same(_fixture.A.Health, _fixture.Find()!.Shard.Health);
        Assert.Equal(ErrorCode.None, _fixture.Append());
        _fixture.Advance(600);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.Equal(13, _fixture.Find()!.View.LogEndOffset);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Log_with_all_records_deleted_is_moved(bool atTheEnd)
    {
        if (atTheEnd)
        {
            _fixture.MoveUntilAssigning(_fixture.B);
        }
        else
        {
            _fixture.MoveSlowly(_fixture.B);
        }

        MovesFixture.OnShard(_fixture.Find()!, () => Assert.Equal((ErrorCode.None, 12L), _fixture.Find()!.DeleteRecords(-1)));
        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Respond();
        _fixture.Advance(200);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.Equal((12L, 12L), (_fixture.Find()!.View.LogStartOffset, _fixture.Find()!.View.LogEndOffset));
        Assert.Equal(ErrorCode.None, _fixture.Append());
    }

    [Fact]
    public void Jobs_on_the_old_files_run_before_the_old_directory_is_removed()
    {
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Respond();
        _fixture.Pump(all: false);
        Assert.Equal(["t-0"], _fixture.ListDirectory("b"));
        Assert.Equal(["t-0"], _fixture.ListDirectory("a"));
        _fixture.Advance(1);
        Assert.Empty(_fixture.ListDirectory("a"));
    }

    [Fact]
    public void Aborted_move_does_not_restore_a_log_that_has_failed_meanwhile()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        FailPromotion();
        _fixture.Respond();
        _fixture.StepUntil(() => move.Source.Failure is not null);
        move.Source.Log.Fail();
        _fixture.Advance(1);
        Assert.NotNull(_fixture.Find()!.Failure);
        Assert.Equal([DirectoryIds.Lost], _fixture.ReportedAssignments.Select(assignment => assignment.DirectoryId));
    }

    private void AssertStays(ReplicaMove move)
    {
        _fixture.Advance(1);
        Assert.Empty(_fixture.InProgress);
        Assert.Same(move.Source, _fixture.Find());
        Assert.Empty(_fixture.ListDirectory("b"));
        Assert.Equal((1, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
        Assert.True(move.View!.Value.IsClosed);
        Assert.Equal(ErrorCode.None, _fixture.Append());
    }

    private void AssertNothingIsLeft()
    {
        _fixture.Advance(1);
        Assert.Empty(_fixture.InProgress);
        Assert.Empty(_fixture.ListDirectory("a"));
        Assert.Empty(_fixture.ListDirectory("b"));
        Assert.Equal((0, 0), (_fixture.A.PartitionCount, _fixture.B.PartitionCount));
    }

    private void FailPromotion() =>
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == "rename" && path.EndsWith("-future", StringComparison.Ordinal))
            {
                throw new IOException($"{call} {path}: the test fails it");
            }
        };
}
