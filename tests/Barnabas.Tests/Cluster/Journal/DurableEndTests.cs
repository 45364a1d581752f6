using Barnabas.Cluster.Journal;
using Barnabas.Log;
using Barnabas.Log.Journal;
using Barnabas.Log.Recovery;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>
/// Checks the recovery of a log that syncs, has no other replica, and has the offsets 0 to 4. The checkpoint of durable end offsets was
/// written before offset 3.
/// </summary>
public sealed class DurableEndTests
{
    [Theory, InlineData(1), InlineData(3)]
    public void Changed_bit_before_a_valid_batch_is_corruption_and_is_kept(int offset)
    {
        using var fixture = CreateCrashed(JournalMode.Off);
        var bytes = Corrupt(fixture, offset);
        fixture.Replay();
        var report = fixture.Open(0).Report;
        Assert.Equal((offset, 0, null), (Assert.Single(report.CorruptRanges).FirstOffset, report.Lost.Count, report.HoleOffset));
        Assert.Equal(bytes, File.ReadAllBytes(fixture.GetSegmentPath(0)));
    }

    [Fact]
    public void Hole_above_the_durable_end_ends_the_log_and_the_rest_is_kept_aside()
    {
        using var fixture = CreateCrashed(JournalMode.Off);
        var bytes = File.ReadAllBytes(fixture.GetSegmentPath(0));
        Array.Clear(bytes, bytes.Length / 5 * 3, bytes.Length / 5);
        File.WriteAllBytes(fixture.GetSegmentPath(0), bytes);
        fixture.Replay();
        var (offsets, report) = fixture.Recover(0);
        Assert.Equal([0, 1, 2], offsets);
        Assert.Equal(bytes[(bytes.Length / 5 * 3)..], File.ReadAllBytes(report.SavedTail!));
        Assert.Null(report.LostTail);
    }

    [Fact]
    public void Hole_also_ends_a_log_that_is_newer_than_the_checkpoint()
    {
        using var fixture = new JournalFixture(JournalMode.Off, partitions: 2, new LogConfig { FlushOnAck = true });
        fixture.WriteCheckpoints(first: 1);
        fixture.Append();
        fixture.Append();
        fixture.Crash();
        var bytes = File.ReadAllBytes(fixture.GetSegmentPath(0));
        Array.Clear(bytes, bytes.Length / 3, bytes.Length / 3);
        File.WriteAllBytes(fixture.GetSegmentPath(0), bytes);
        fixture.Replay();
        Assert.Equal([0], fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Invalid_last_batch_below_the_durable_end_is_reported_and_kept_aside()
    {
        using var fixture = CreateCrashed(JournalMode.Off);
        fixture.WriteCheckpoints();
        var bytes = Corrupt(fixture, offset: 4);
        fixture.Replay();
        var report = fixture.Open(0).Report;
        Assert.Equal((4, new LostRecords(4, 5)), (report.HoleOffset, report.LostTail));
        Assert.Equal(bytes[(bytes.Length / 5 * 4)..], File.ReadAllBytes(report.SavedTail!));
    }

    [Fact]
    public void Segment_that_ends_at_a_batch_below_the_durable_end_has_lost_records()
    {
        using var fixture = CreateCrashed(JournalMode.Off);
        var bytes = File.ReadAllBytes(fixture.GetSegmentPath(0));
        File.WriteAllBytes(fixture.GetSegmentPath(0), bytes[..(bytes.Length / 5)]);
        fixture.Replay();
        Assert.Equal(new LostRecords(1, 3), fixture.Open(0).Report.LostTail);
    }

    [Fact]
    public void Records_after_a_damaged_frame_of_the_journal_stay_in_the_log()
    {
        using var fixture = CreateCrashed(JournalMode.Auto);
        var path = Directory.GetFiles(fixture.JournalPath).Single();
        var bytes = File.ReadAllBytes(path);
        bytes[JournalFormat.SyncedHeaderBytes + (2 * 4096) + 100] ^= 1;
        File.WriteAllBytes(path, bytes);
        fixture.Replay();

        // The broker may crash again before it opens the log.
        fixture.Replay();
        Assert.Equal([0, 1, 2, 4], fixture.Recover(0).Offsets);
    }

    private static JournalFixture CreateCrashed(JournalMode mode)
    {
        var fixture = new JournalFixture(mode, partitions: 1, new LogConfig { FlushOnAck = true });
        fixture.Append();
        fixture.Append();
        fixture.WriteCheckpoints();
        fixture.Append();
        fixture.Append();
        fixture.Crash();
        return fixture;
    }

    private static byte[] Corrupt(JournalFixture fixture, int offset)
    {
        var bytes = File.ReadAllBytes(fixture.GetSegmentPath(0));
        bytes[(bytes.Length / 5 * (offset + 1)) - 1] ^= 1;
        File.WriteAllBytes(fixture.GetSegmentPath(0), bytes);
        return bytes;
    }
}
