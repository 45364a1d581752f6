using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Log.Epochs;
using Barnabas.Log.Journal;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>Checks when topics that do not sync use the shared journal, and what a broker serves and delays meanwhile.</summary>
public sealed class SharedJournalTests
{
    [Fact]
    public void Turn_writes_once_and_readers_get_the_batches_from_the_cache()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 8);
        Assert.All([.. fixture.Append(), .. fixture.Append()], append => Assert.Equal(ErrorCode.None, append.Result));
        Assert.Equal((0, 2), fixture.Count("write"));
        Assert.All(fixture.Replicas, replica => Assert.Equal([0, 1, 2], JournalFixture.Read(replica.View)));

        // Bytes that are in the segment can still be sent with sendfile.
        Assert.IsAssignableFrom<IKernelFile>(GetSource(offset: 0));
        Assert.IsType<JournaledFile>(GetSource(offset: 1));

        IDiskFile GetSource(long offset)
        {
            var bytes = fixture.Replicas[0].View.Slice(offset, 1, ReadLimit.LogEnd, minOneBatch: true).Bytes;
            var source = bytes.Data;
            bytes.Release();
            return source;
        }
    }

    [Fact]
    public void Checkpoint_writes_each_segment_once_and_an_idle_journal_disappears()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 8);
        Repeat(10, () => fixture.Append());
        fixture.Count("write");
        fixture.Host.Advance(JournalFixture.CheckpointMs);
        Assert.Equal(8, fixture.Count("write").Segments);
        Assert.Equal("00000000000000000002.journal", Path.GetFileName(Assert.Single(Directory.GetFiles(fixture.JournalPath))));
        fixture.Host.Advance(JournalFixture.CheckpointMs);
        Assert.False(Directory.Exists(fixture.JournalPath));
        Assert.All(fixture.Replicas, replica => Assert.Equal(replica.View.SizeBytes, new FileInfo(fixture.GetSegmentPath(0)).Length));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Cache_and_file_stay_within_their_limits()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 4, shardCacheBytes: 1024);
        for (var i = 0; i < 1500; i++)
        {
            fixture.Append();
            Assert.InRange(
                fixture.Replicas.Sum(r => r.View.SizeBytes - new FileInfo(fixture.GetSegmentPath(r.Partition.Partition)).Length),
                0,
                1024
            );
            Assert.InRange(fixture.Journal.SizeBytes, 1, 256 << 10);
        }

        Assert.All(fixture.Replicas, replica => Assert.Equal(1501, JournalFixture.Read(replica.View).Length));
    }

    [Theory]
    [InlineData(JournalMode.Auto, 2, false), InlineData(JournalMode.Auto, 8, true), InlineData(JournalMode.Off, 8, false)]
    public void Auto_uses_the_journal_only_for_many_small_writes_per_turn(JournalMode mode, int partitions, bool usesJournal)
    {
        using var fixture = new JournalFixture(mode, partitions);
        Repeat(50, () => fixture.Append());
        fixture.Count("write");
        fixture.Append();
        Assert.Equal(usesJournal ? (0, 1) : (partitions, 0), fixture.Count("write"));
        Assert.Equal(usesJournal, Directory.Exists(fixture.JournalPath));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Auto_pauses_when_the_cache_is_too_small_to_combine_writes()
    {
        using var fixture = new JournalFixture(JournalMode.Auto, partitions: 250, shardCacheBytes: 32 << 10);
        Repeat(3, () => fixture.Append());
        fixture.Count("write");
        fixture.Append();
        Assert.Equal(0, fixture.Count("write").Journal);
        fixture.Host.Advance(30_000);
        Repeat(2, () => fixture.Append());
        Assert.NotEqual(0, fixture.Count("write").Journal);
    }

    [Fact]
    public void Full_journal_disk_falls_back_to_the_segments()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 2);
        fixture.Append();
        fixture.Disk.PartialWriteBytes = 100;
        fixture.FailWrites(".journal");
        Assert.All(fixture.Append(), append => Assert.Equal(ErrorCode.None, append.Result));
        fixture.Crash();
        fixture.Disk.Before = null;
        fixture.Replay();
        Assert.Equal([0, 1, 2], fixture.Recover(1).Offsets);
    }

    [Fact]
    public void Checkpoint_on_a_full_disk_keeps_serving_and_waits_for_space()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 2);
        fixture.Append();
        var first = Assert.Single(Directory.GetFiles(fixture.JournalPath));
        fixture.FailWrites(".log");
        fixture.Host.Advance(JournalFixture.CheckpointMs);
        fixture.Host.Advance(JournalFixture.CheckpointMs);
        Assert.True(File.Exists(first));
        Assert.Equal([0, 1], JournalFixture.Read(fixture.Replicas[1].View));
        fixture.Disk.Before = null;
        fixture.Host.Advance(1_000);
        Assert.False(File.Exists(first));
        Assert.Null(fixture.Health.Failure);
        Assert.Equal(fixture.Replicas[1].View.SizeBytes, new FileInfo(fixture.GetSegmentPath(1)).Length);
    }

    [Theory, InlineData("checkpoint"), InlineData("shutdown"), InlineData("crash")]
    public void Reserve_makes_room_for_the_cached_bytes_on_a_full_disk(string next)
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 2);
        fixture.Append();
        var reserve = Path.Join(fixture.Path, JournalReserve.FileName);
        Assert.True(File.Exists(reserve));
        fixture.Disk.Before = (call, _) =>
        {
            if (call == "write" ? File.Exists(reserve) : call == "reserve")
            {
                throw new DiskFullException("no space", 28);
            }
        };
        switch (next)
        {
            case "checkpoint":
                fixture.Host.Advance(JournalFixture.CheckpointMs);
                break;
            case "shutdown":
                Assert.True(fixture.Stop());
                break;
            default:
                fixture.Crash();
                fixture.Replay();
                break;
        }

        Assert.Equal((null, false, false), (fixture.Health.Failure, Directory.Exists(fixture.JournalPath), File.Exists(reserve)));
        Assert.Equal(fixture.Replicas[1].View.SizeBytes, new FileInfo(fixture.GetSegmentPath(1)).Length);
    }

    [Fact]
    public void Shutdown_on_a_full_disk_leaves_the_journal_for_the_next_startup()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 2);
        fixture.Append();
        fixture.FailWrites(".log");
        Assert.True(fixture.Stop());
        Assert.NotNull(fixture.Health.Failure);
        Assert.True(fixture.Journal.HasLeftFile);
        fixture.Crash();
        fixture.Disk.Before = null;
        fixture.Replay();
        Assert.Equal([0, 1], fixture.Recover(1).Offsets);
    }

    [Fact]
    public void Truncation_waits_until_the_journal_has_no_entries_for_the_log()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 1);
        var replica = fixture.Replicas[0];
        Repeat(2, () => fixture.Append());
        fixture.Turn(() => replica.UpdateState(replica.State with { LeaderId = 2, IsLeader = false, LeaderEpoch = 6, PartitionEpoch = 2 }));
        List<ErrorCode> results = [];
        Repeat(2, () =>
            fixture.Turn(() => results.Add(replica.Following.Truncate(new LeaderResponse(6, 3, 5, default, 0, 0), new EpochEntry(5, 1))))
        );
        Assert.Equal([ErrorCode.ReplicaNotAvailable, ErrorCode.None], results);
        fixture.Crash();
        fixture.Replay();
        Assert.Equal([0], fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Segment_is_not_compacted_while_the_journal_has_entries_for_it()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 1);
        var replica = fixture.Replicas[0];
        fixture.Append();
        fixture.Turn(() =>
        {
            replica.Log.Roll(fixture.Host.WallMs);
            replica.Touch();
        });
        Assert.Null(BeginCompaction());
        fixture.Host.Advance(JournalFixture.CheckpointMs);
        using var job = BeginCompaction();
        Assert.NotNull(job);

        CompactionJob? BeginCompaction() =>
            replica.Log.Compaction.Begin(
                CompactionPlan.Create(replica.View, replica.State.Config, fixture.Host.WallMs)!,
                new CompactionOptions(replica.State.Config, fixture.Host.WallMs, CompactedLog.Small, new KeyHash(1, 2))
            );
    }

    [Fact]
    public void Removed_log_keeps_its_directory_until_the_journal_has_no_entries_for_it()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 1);
        fixture.Append();
        var first = Assert.Single(Directory.GetFiles(fixture.JournalPath));
        bool? hadEntries = null;
        fixture.Replicas[0].Log.Abandon();
        fixture.Shard.AfterLogRemoved(fixture.Replicas[0].Log, () => hadEntries = File.Exists(first));
        fixture.Host.Pump();
        Assert.False(hadEntries);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Concurrent_readers_never_see_the_bytes_of_a_reused_cache()
    {
        using var fixture = new JournalFixture(JournalMode.On, partitions: 2, shardCacheBytes: 8 << 10);
        using var done = new CancellationTokenSource();

        // More readers than cores, so that some are suspended in the middle of a copy.
        var readers = Enumerable
            .Range(0, Environment.ProcessorCount + 1)
            .Select(i => Task.Factory.StartNew(() => ReadTail(fixture.Replicas[i % 2], done.Token), TaskCreationOptions.LongRunning))
            .ToList();
        for (var i = 0; i < 30_000 && !readers.Exists(reader => reader.IsCompleted); i++)
        {
            fixture.Append(i % 3 == 0 ? [1, 0] : [0]);
        }

        await done.CancelAsync();
        await Task.WhenAll(readers);
    }

    // All batches have the same size, so the position of each offset is known.
    private static void ReadTail(Replica replica, CancellationToken cancellationToken)
    {
        var buffer = new byte[8 << 10];
        while (!cancellationToken.IsCancellationRequested)
        {
            var view = replica.View;
            var (batchBytes, count) = ((int)(view.SizeBytes / view.LogEndOffset), (int)Math.Min(view.LogEndOffset, 16));
            var first = view.LogEndOffset - count;
            Assert.Equal(count * batchBytes, view.Segments[0].Data.Read(buffer.AsSpan(0, count * batchBytes), first * batchBytes));
            for (var i = 0; i < count; i++)
            {
                Assert.True(first + i == BinaryPrimitives.ReadInt64BigEndian(buffer.AsSpan(i * batchBytes)));
            }
        }
    }

    private static void Repeat(int count, Action action)
    {
        for (var i = 0; i < count; i++)
        {
            action();
        }
    }
}
