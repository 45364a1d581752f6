using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Tests.Cluster.Partitions;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>Checks how the shared journal makes the records of topics that sync durable, and when they are acknowledged.</summary>
public sealed class SyncedJournalTests : IDisposable
{
    private readonly JournalFixture _fixture = new(JournalMode.Auto, partitions: 8, new LogConfig { FlushOnAck = true });

    private Replica First => _fixture.Replicas[0];

    [Fact]
    public void Partitions_share_one_sync_and_wait_for_it()
    {
        var appends = _fixture.Post();
        _fixture.Host.Run(_fixture.Shard.Loop);
        Assert.All(appends, append => Assert.Null(append.Result));

        // Followers can fetch the records during the leader's sync.
        Assert.Equal((2L, 1L), (First.View.LogEndOffset, First.View.HighWatermark));
        _fixture.Host.Pump();
        Assert.All(appends, append => Assert.Equal(ErrorCode.None, append.Result));
        Assert.Equal((0, 1), _fixture.Count("sync"));
    }

    [Fact]
    public void Append_that_is_published_in_the_middle_of_a_turn_uses_the_journal_too()
    {
        var append = _fixture.Post(0)[0];
        _fixture.Turn(First.PublishStaged);
        Assert.Equal((ErrorCode.None, (0, 1)), (append.Result, _fixture.Count("sync")));
    }

    [Fact]
    public void Checkpoint_syncs_the_segments_before_it_empties_the_file_for_its_next_use()
    {
        _fixture.Append();
        var first = Assert.Single(Directory.GetFiles(_fixture.JournalPath));
        var length = new FileInfo(first).Length;
        _fixture.Disk.Calls.Clear();
        _fixture.Host.Advance(JournalFixture.CheckpointMs);
        var beforeReset = _fixture.Disk.Calls.TakeWhile(made => made != ("write", first));
        Assert.Equal(8, beforeReset.Count(made => made is ("sync", [.., 'l', 'o', 'g'])));

        _fixture.Append();
        _fixture.Host.Advance(JournalFixture.CheckpointMs);
        _fixture.Disk.Calls.Clear();
        _fixture.Append();
        Assert.Equal([("write", first), ("sync", first)], _fixture.Disk.Calls);
        Assert.Equal((2, length), (Directory.GetFiles(_fixture.JournalPath).Length, new FileInfo(first).Length));

        _fixture.Crash();
        var replay = _fixture.Replay()!;
        Assert.Equal((_fixture.Replicas.Sum(replica => replica.View.SizeBytes) / 4, 0), (replay.Bytes, replay.Warnings.Count));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(7).Offsets);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Idle_or_stopped_journal_deletes_all_its_files(bool stops)
    {
        _fixture.Append();
        _fixture.Host.Advance(JournalFixture.CheckpointMs);
        if (stops)
        {
            Assert.True(_fixture.Stop());
        }

        _fixture.Host.Advance(JournalFixture.CheckpointMs);
        Assert.DoesNotContain(Directory.GetFileSystemEntries(_fixture.Path), path => path.Contains("journal", StringComparison.Ordinal));
        Assert.Equal(First.View.SizeBytes, new FileInfo(_fixture.GetSegmentPath(0)).Length);
    }

    [Fact]
    public void Sync_of_the_journal_does_not_acknowledge_records_that_follow_an_unsynced_direct_write()
    {
        _fixture.Mode = JournalMode.Off;
        var direct = _fixture.Post(0)[0];
        _fixture.Host.Run(_fixture.Shard.Loop);
        _fixture.Mode = JournalMode.Auto;
        var journaled = _fixture.Post(0)[0];
        RunShardAndWriter();
        Assert.Equal((null, null, (0, 1)), (direct.Result, journaled.Result, _fixture.Count("sync")));
        _fixture.Host.Pump();
        Assert.Equal((ErrorCode.None, ErrorCode.None), (direct.Result, journaled.Result));
    }

    [Fact]
    public void Failed_sync_acknowledges_nothing_and_keeps_the_journal()
    {
        _fixture.Disk.Before = (call, _) => _ = call == "sync" ? throw new IOException("I/O error") : "";
        Assert.All(_fixture.Append(), append => Assert.NotEqual(ErrorCode.None, append.Result));
        Assert.NotNull(_fixture.Health.Failure);
        Assert.True(_fixture.Stop());
        Assert.Single(Directory.GetFiles(_fixture.JournalPath));
    }

    [Fact]
    public void Entry_that_finds_the_disk_full_is_synced_in_its_segment_even_if_the_next_one_succeeds()
    {
        _fixture.FailWrites(".journal");
        var failed = _fixture.Post(0)[0];
        _fixture.Host.Run(_fixture.Shard.Loop);
        var next = new ReplicaFixture.Produced(First, committed: true, timeoutMs: int.MaxValue);
        _fixture.Shard.Loop.Post(next.Task);
        _fixture.Host.Run(_fixture.Journal.Writer.Loop);
        _fixture.Disk.Before = null;
        _fixture.Health.FreeSpace.OnMeasured(long.MaxValue, 0);
        RunShardAndWriter();
        Assert.Equal((null, null, (0, 1)), (failed.Result, next.Result, _fixture.Count("sync")));
        _fixture.Host.Pump();
        Assert.Equal((ErrorCode.None, ErrorCode.None, (1, 0)), (failed.Result, next.Result, _fixture.Count("sync")));
    }

    [Fact]
    public void Entry_that_reaches_the_writer_after_a_switch_delays_a_truncation_until_the_next_checkpoint()
    {
        _fixture.Journal.RequestDrain();
        _fixture.Host.Run(_fixture.Journal.Loop);
        _fixture.Append(0);
        Assert.True(First.Log.IsInJournal);

        _fixture.Turn(() => First.UpdateState(First.State with { LeaderId = 2, IsLeader = false, LeaderEpoch = 6, PartitionEpoch = 2 }));
        Assert.Equal([ErrorCode.ReplicaNotAvailable, ErrorCode.None], [Truncate(), Truncate()]);
        _fixture.Crash();
        _fixture.Replay();
        Assert.Equal([0], _fixture.Recover(0).Offsets);

        ErrorCode Truncate()
        {
            var error = ErrorCode.UnknownServerError;
            _fixture.Turn(() => error = First.Following.Truncate(new LeaderResponse(6, 2, 5, default, 0, 0), new EpochEntry(5, 1)));
            return error;
        }
    }

    [Fact]
    public void Entry_of_the_turn_in_which_the_journal_closes_is_still_synced_and_retired()
    {
        var append = _fixture.Post(0)[0];
        _fixture.Shard.Loop.Post(
            new ActionTask(() =>
            {
                First.PublishStaged();
                _fixture.Journal.Stop(() => { });
                _fixture.Host.Run(_fixture.Journal.Loop);
            })
        );
        _fixture.Host.Pump();
        Assert.Equal((ErrorCode.None, false, false), (append.Result, First.Log.IsInJournal, Directory.Exists(_fixture.JournalPath)));
    }

    [Fact]
    public void Topic_that_switches_between_synced_and_unsynced_entries_is_replayed_in_order()
    {
        _fixture.Mode = JournalMode.On;
        foreach (var syncs in (bool[])[false, false, true, false, true])
        {
            _fixture.Turn(() => First.UpdateState(First.State with { Config = new LogConfig { FlushOnAck = syncs } }));
            Assert.Equal(ErrorCode.None, _fixture.Append(0)[0].Result);
        }

        _fixture.Crash();
        Assert.Empty(_fixture.Replay()!.Warnings);
        Assert.Equal([0, 1, 2, 3, 4, 5], _fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Entry_that_is_only_in_memory_is_not_acknowledged_when_its_topic_gives_up_syncing()
    {
        var append = _fixture.Post(0)[0];
        _fixture.Host.Run(_fixture.Shard.Loop);
        _fixture.Shard.Loop.Post(new ActionTask(() => First.UpdateState(First.State with { Config = LogConfig.Default })));
        _fixture.Host.Run(_fixture.Shard.Loop);
        Assert.Null(append.Result);
        _fixture.Host.Pump();
        Assert.Equal(ErrorCode.None, append.Result);
    }

    [Fact]
    public void Entries_that_wait_for_a_slow_disk_use_limited_memory()
    {
        while (new FileInfo(_fixture.GetSegmentPath(1)).Length < 2 * JournalWriter.FullFrameBytes)
        {
            _fixture.Post([.. Enumerable.Repeat(1, 200)]);
            _fixture.Host.Run(_fixture.Shard.Loop);
        }

        _fixture.Host.Pump();
        Assert.InRange(_fixture.Journal.SizeBytes, 1, JournalWriter.FullFrameBytes + (8 * IDiskFile.BlockBytes));
        Assert.Equal(_fixture.Replicas[1].View.LogEndOffset, _fixture.Replicas[1].View.HighWatermark);
    }

    public void Dispose() => _fixture.Dispose();

    private void RunShardAndWriter()
    {
        _fixture.Host.Run(_fixture.Shard.Loop);
        _fixture.Host.Run(_fixture.Journal.Writer.Loop);
        _fixture.Host.Run(_fixture.Shard.Loop);
    }
}
