using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Log.Journal;

namespace Barnabas.Tests.Cluster.Journal;

/// <summary>Checks the replay of a journal with three frames, each with one record for both of two partitions.</summary>
public sealed class JournalReplayTests : IDisposable
{
    private readonly JournalFixture _fixture = new(JournalMode.On, partitions: 2);
    private readonly string _file;
    private readonly byte[] _bytes;

    public JournalReplayTests()
    {
        _fixture.Append();
        _fixture.Append();
        _fixture.Append();
        _fixture.Crash();
        _file = Directory.GetFiles(_fixture.JournalPath).Single();
        _bytes = File.ReadAllBytes(_file);
    }

    private int FrameBytes => (_bytes.Length - JournalFormat.FileHeaderBytes) / 3;

    [Fact]
    public void Replay_restores_the_records_and_removes_the_journal()
    {
        var result = _fixture.Replay()!;
        Assert.Equal((2, 0, false), (result.PartitionCount, result.Warnings.Count, Directory.Exists(_fixture.JournalPath)));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(1).Offsets);
        Assert.Null(_fixture.Replay());
    }

    [Fact]
    public void Incomplete_last_frame_is_ignored()
    {
        File.WriteAllBytes(_file, [.. _bytes[..^2], .. new byte[500]]);
        Assert.Empty(_fixture.Replay()!.Warnings);
        Assert.Equal([0, 1, 2], _fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Frames_after_an_unfinished_write_of_another_shard_are_replayed()
    {
        var second = JournalFormat.FileHeaderBytes + FrameBytes;
        File.WriteAllBytes(_file, [.. _bytes[..(second + 30)], .. new byte[3 << 20], .. _bytes[second..]]);
        Assert.Contains("incomplete or corrupt writes", Assert.Single(_fixture.Replay()!.Warnings));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(0).Offsets);
    }

    [Fact]
    public void Corrupt_frame_loses_only_its_own_records_and_is_reported()
    {
        _bytes[JournalFormat.FileHeaderBytes + FrameBytes + 100] ^= 1;
        File.WriteAllBytes(_file, _bytes);
        Assert.Single(_fixture.Replay()!.Warnings);
        var (offsets, report) = _fixture.Recover(0);
        Assert.Equal([0, 1, 3], offsets);
        Assert.Equal(2, Assert.Single(report.Lost).FirstOffset);
    }

    [Fact]
    public void Log_ends_where_a_power_failure_cut_its_unflushed_segment()
    {
        File.WriteAllBytes(_fixture.GetSegmentPath(0), []);
        Assert.Contains("lost its end", Assert.Single(_fixture.Replay()!.Warnings));
        Assert.Empty(_fixture.Recover(0).Offsets);
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(1).Offsets);
    }

    [Fact]
    public void Records_of_a_missing_partition_are_discarded_only_on_request()
    {
        Directory.Delete(Path.GetDirectoryName(_fixture.GetSegmentPath(0))!, recursive: true);
        Assert.Contains("barnabas log replay --discard-missing", Assert.Throws<CorruptLogException>(() => _fixture.Replay()).Message);
        Assert.Equal(_bytes, File.ReadAllBytes(_file));
        Assert.Contains("discarded", Assert.Single(_fixture.Replay(discardsMissing: true)!.Warnings));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(1).Offsets);
    }

    [Theory]
    [InlineData(9, false, "corrupt header"), InlineData(7, true, "journal format 3")]
    public void Unreadable_header_keeps_the_journal(int position, bool fixesChecksum, string message)
    {
        _bytes[position] ^= 2;
        if (fixesChecksum)
        {
            System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(_bytes.AsSpan(16), Crc32C.Compute(_bytes.AsSpan(0, 16)));
        }

        File.WriteAllBytes(_file, _bytes);
        Assert.Contains(message, Assert.Throws<CorruptLogException>(() => _fixture.Replay()).Message);
        Assert.True(File.Exists(_file));
    }

    [Fact]
    public void Reader_returns_only_intact_frames_of_a_randomly_corrupted_file()
    {
        var random = new Randomness(7);
        var intact = ReadFrames(_bytes);
        Assert.Equal(3, intact.Count);
        for (var round = 0; round < 500; round++)
        {
            var bytes = _bytes[..(_bytes.Length - random.Next(40))];
            for (var changes = 1 + random.Next(2); changes > 0; changes--)
            {
                bytes[JournalFormat.FileHeaderBytes + random.Next(bytes.Length - JournalFormat.FileHeaderBytes)] = (byte)random.Next(256);
            }

            var untouched = Enumerable
                .Range(0, 3)
                .Where(frame =>
                    JournalFormat.FileHeaderBytes + (frame * FrameBytes) is var start
                    && start + FrameBytes <= bytes.Length
                    && bytes.AsSpan(start, FrameBytes).SequenceEqual(_bytes.AsSpan(start, FrameBytes))
                );
            Assert.Equal(untouched.Select(frame => intact[frame]), ReadFrames(bytes));
        }
    }

    [Fact]
    public void Foreign_file_is_kept_and_reported_but_a_renamed_journal_file_stops_the_replay()
    {
        var path = Path.Join(_fixture.JournalPath, "notes.txt");
        File.Move(_file, path);
        Assert.Contains(path, Assert.Throws<CorruptLogException>(() => _fixture.Replay()).Message);
        File.Move(path, _file);

        File.WriteAllText(path, new string('x', 100));
        Assert.Contains(path, Assert.Single(_fixture.Replay()!.Warnings));
        Assert.Equal([0, 1, 2, 3], _fixture.Recover(1).Offsets);
        Assert.Equal([path], Directory.GetFiles(_fixture.JournalPath));
    }

    public void Dispose() => _fixture.Dispose();

    private List<byte[]> ReadFrames(byte[] bytes)
    {
        using var file = _fixture.Disk.Open(_file, FileOpen.ReadWrite);
        file.Write(bytes, 0);
        file.Truncate(bytes.Length);
        var (reader, frames) = (new JournalReader(file), new List<byte[]>());
        while (reader.ReadFrame() is { IsEmpty: false } frame)
        {
            frames.Add(frame.ToArray());
        }

        return frames;
    }
}
