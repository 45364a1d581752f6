using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log;
using Barnabas.Log.Segments;

namespace Barnabas.Tests.Log;

/// <summary>
/// Tests that a non-blocking read first checks page cache residency for everything that it will read, except for the log's tail.
/// </summary>
public sealed class ResidencyTests : IDisposable
{
    private readonly ResidencyRecordingDisk _disk = new();
    private readonly LogFixture _fixture;

    public ResidencyTests() =>
        _fixture = new LogFixture { Disk = _disk, Config = LogConfig.Default with { SegmentBytes = 64 << 20, IndexIntervalBytes = 4096 } };

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Residency_check_covers_the_scan_from_the_index_entry_to_the_offset()
    {
        var batchBytes = Fill(60, valueBytes: 900);
        _fixture.Log.Roll(_fixture.NowMs);
        Assert.True(TryRead(30, maxBytes: 2000));
        var (from, length) = Assert.Single(_disk.CheckedRanges);
        Assert.InRange(from, 1, 30 * batchBytes); // The range starts at an index entry before the batch.
        Assert.True(from + length >= (30 * batchBytes) + 2000);
        Assert.True(length >= 2000 + (8 << 10));

        _disk.IsCold = true;
        _disk.Reads = 0;
        Assert.False(TryRead(30, maxBytes: 2000));
        Assert.Equal(0, _disk.Reads);
    }

    [Fact]
    public void Non_blocking_read_does_not_load_an_index()
    {
        Fill(60, valueBytes: 900);
        _fixture.Log.Roll(_fixture.NowMs);
        _fixture.ReopenClean();
        _fixture.Log.Publish(_fixture.Log.LogEndOffset);
        _disk.Reads = 0;
        Assert.False(TryRead(30, maxBytes: 2000));
        Assert.Equal((0, 0), (_disk.Reads, _disk.CheckedRanges.Count));

        // A blocking read loads the index, after which the non-blocking read succeeds.
        var slice = _fixture.Log.View.Slice(30, 2000, ReadLimit.LogEnd, minOneBatch: true);
        Assert.Equal(30, LogFixture.ParseHeaders(LogFixture.ReadBytes(slice))[0].BaseOffset);
        Assert.True(TryRead(30, maxBytes: 2000));
    }

    [Fact]
    public void Residency_is_checked_except_for_the_tail_of_the_active_segment()
    {
        Fill(20, valueBytes: 10_000);
        _disk.IsCold = true;
        Assert.True(TryRead(19, maxBytes: 1 << 20));
        Assert.True(TryRead(14, maxBytes: 1 << 20));
        Assert.Empty(_disk.CheckedRanges);
        Assert.False(TryRead(13, maxBytes: 1 << 20));
        Assert.Single(_disk.CheckedRanges);

        // A sealed segment is always checked.
        _fixture.Log.Roll(_fixture.NowMs);
        Assert.False(TryRead(19, maxBytes: 1 << 20));
    }

    [Fact]
    public void Residency_check_reaches_the_end_of_a_slice_of_large_batches()
    {
        var batchBytes = Fill(10, valueBytes: 100_000);
        Assert.True(TryRead(4, maxBytes: 3 * batchBytes));
        var (from, length) = Assert.Single(_disk.CheckedRanges);
        Assert.True(from + length >= 7 * batchBytes);
    }

    [Fact]
    public void Slice_counts_as_cached_only_with_the_bytes_before_it()
    {
        var batchBytes = Fill(10, valueBytes: 100_000);
        var view = _fixture.Log.View;
        var slice = view.Slice(4, 2 * batchBytes, ReadLimit.LogEnd, minOneBatch: true);
        Assert.True(PageCacheResidency.IsResident(view, slice, 4));
        Assert.Equal((3L * batchBytes, 3 * batchBytes), Assert.Single(_disk.CheckedRanges));
        slice.Bytes.Release();
    }

    private int Fill(int batches, int valueBytes)
    {
        for (var i = 0; i < batches; i++)
        {
            _fixture.Append(1, valueBytes: valueBytes);
        }

        return (int)(_fixture.Log.View.SizeBytes / batches);
    }

    private bool TryRead(long offset, int maxBytes)
    {
        if (!_fixture.Log.View.TrySlice(offset, maxBytes, ReadLimit.LogEnd, minOneBatch: true, out var slice))
        {
            return false;
        }

        Assert.Equal(offset, LogFixture.ParseHeaders(LogFixture.ReadBytes(slice))[0].BaseOffset);
        return true;
    }

    /// <summary>A disk that records residency checks, and returns a configured result. Not thread-safe.</summary>
    private sealed class ResidencyRecordingDisk : IDisk
    {
        private readonly FileDisk _inner = new();

        public bool IsCold { get; set; }

        public int Reads { get; set; }

        public List<(long From, int Length)> CheckedRanges { get; } = [];

        public IDiskFile Open(string path, FileOpen mode)
        {
            Reads++;
            return new ResidencyRecordingFile(this, _inner.Open(path, mode));
        }

        public bool FileExists(string path) => _inner.FileExists(path);

        public bool DirectoryExists(string path) => _inner.DirectoryExists(path);

        public void CreateDirectory(string path) => _inner.CreateDirectory(path);

        public IReadOnlyList<DiskEntry> List(string path) => _inner.List(path);

        public void Rename(string from, string to) => _inner.Rename(from, to);

        public void Delete(string path) => _inner.Delete(path);

        public void DeleteDirectory(string path) => _inner.DeleteDirectory(path);

        public void SyncDirectory(string path) => _inner.SyncDirectory(path);

        public (long FreeBytes, long TotalBytes) GetSpace(string path) => _inner.GetSpace(path);

        public IDisposable? TryLock(string path) => _inner.TryLock(path);

        private sealed class ResidencyRecordingFile(ResidencyRecordingDisk disk, IDiskFile inner) : IDiskFile
        {
            public string Path => inner.Path;

            public long Length => inner.Length;

            public int Read(Span<byte> buffer, long position)
            {
                disk.Reads++;
                return inner.Read(buffer, position);
            }

            bool IDiskFile.IsResident(long position, int length)
            {
                disk.CheckedRanges.Add((position, length));
                return !disk.IsCold;
            }

            public void Write(ReadOnlySpan<byte> bytes, long position) => inner.Write(bytes, position);

            public void Write(ReadOnlySpan<BytePiece> pieces, long position) => inner.Write(pieces, position);

            public void Truncate(long length) => inner.Truncate(length);

            public void Reserve(long length) => inner.Reserve(length);

            public void Sync() => inner.Sync();

            public void Dispose() => inner.Dispose();
        }
    }
}
