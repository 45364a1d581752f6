using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Log;
using Barnabas.Log.Journal;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>Checks the replay of synced frames, each of which has one record for both of two partitions.</summary>
public sealed class SyncedReplayTests : IDisposable
{
    private readonly JournalFixture _fixture = new(JournalMode.Auto, partitions: 2, new LogConfig { FlushOnAck = true });
    private readonly string _file;

    public SyncedReplayTests()
    {
        _fixture.Append();
        _fixture.Append();
        _fixture.Append();
        _file = Directory.GetFiles(_fixture.JournalPath).Single();
    }

    [Fact]
    public void Replay_restores_the_records_and_removes_the_journal()
    {
        var result = Replay();
        Assert.Equal((0, false, false), (result.Warnings.Count, result.HasDamage, Directory.Exists(_fixture.JournalPath)));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(1).Offsets);
    }

    [Theory, InlineData(0), InlineData(9), InlineData(100)]
    public void Invalid_last_frame_is_reported_and_kept_aside(int position)
    {
        var frame = Corrupt(GetFrameStart(2) + position)[GetFrameStart(2)..GetFrameStart(3)];
        var result = Replay();
        Assert.False(result.HasDamage);
        Assert.Contains($"kept in {_fixture.JournalPath}.torn", Assert.Single(result.Warnings));
        Assert.Equal(frame, File.ReadAllBytes($"{_fixture.JournalPath}.torn")[..frame.Length]);
        Assert.Equal([0, 1, 2], _fixture.Recover(0).Offsets);
    }

    [Theory, InlineData(0), InlineData(1)]
    public void Invalid_frame_before_a_valid_one_is_damage_and_loses_only_its_own_records(int index)
    {
        var frame = Corrupt(GetFrameStart(index) + 100)[GetFrameStart(index)..GetFrameStart(index + 1)];
        var result = Replay();
        Assert.True(result.HasDamage);
        Assert.Contains("acknowledged records may be missing", Assert.Single(result.Warnings));
        Assert.Equal(frame, File.ReadAllBytes($"{_fixture.JournalPath}.damaged.1"));
        Assert.Equal([0, 2 - index, 3], _fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Lost_end_of_the_previous_file_is_damage()
    {
        HoldCheckpointAndAppend();
        using (var file = File.Open(_file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.SetLength(GetFrameStart(2));
        }

        Assert.True(Replay().HasDamage);
    }

    [Fact]
    public void Files_are_replayed_in_the_order_of_their_frames_and_not_of_their_names()
    {
        HoldCheckpointAndAppend();
        File.Move(_file, Path.Join(_fixture.JournalPath, JournalFormat.GetFileName(9)));
        Assert.Empty(Replay().Warnings);
        Assert.Equal([0, 1, 2, 3, 4], _fixture.Recover(0).Offsets);
    }

    [Theory, InlineData(0), InlineData(IDiskFile.BlockBytes)]
    public void One_corrupt_copy_of_the_header_is_harmless(int copy)
    {
        Corrupt(copy + 9);
        Assert.Empty(Replay().Warnings);
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Two_corrupt_copies_of_the_header_keep_the_journal()
    {
        Corrupt(9);
        Corrupt(IDiskFile.BlockBytes + 9);
        Assert.Contains("corrupt header", Assert.Throws<CorruptLogException>(Replay).Message);
        Assert.True(File.Exists(_file));
    }

    [Theory, InlineData(0), InlineData(10), InlineData(IDiskFile.BlockBytes)]
    public void File_whose_creation_was_interrupted_is_ignored(int length)
    {
        byte[] header = [.. File.ReadAllBytes(_file)[..10], .. new byte[IDiskFile.BlockBytes]];
        File.WriteAllBytes(Path.Join(_fixture.JournalPath, JournalFormat.GetFileName(9)), header[..length]);
        Assert.Empty(Replay().Warnings);
        Assert.False(Directory.Exists(_fixture.JournalPath));
    }

    public void Dispose() => _fixture.Dispose();

    private static int GetFrameStart(int index) => JournalFormat.SyncedHeaderBytes + (index * IDiskFile.BlockBytes);

    private JournalReplayResult Replay()
    {
        _fixture.Crash();
        return _fixture.Replay()!;
    }

    private byte[] Corrupt(int position)
    {
        var bytes = File.ReadAllBytes(_file);
        bytes[position] ^= 1;
        File.WriteAllBytes(_file, bytes);
        return bytes;
    }

    // The next file gets a frame, and the segments get nothing.
    private void HoldCheckpointAndAppend()
    {
        _fixture.Journal.RequestDrain();
        _fixture.Host.Run(_fixture.Journal.Loop);
        _fixture.Post();
        _fixture.Host.Run(_fixture.Shard.Loop);
        _fixture.Host.Run(_fixture.Journal.Writer.Loop);
        Assert.Equal(2, Directory.GetFiles(_fixture.JournalPath).Length);
    }
}
