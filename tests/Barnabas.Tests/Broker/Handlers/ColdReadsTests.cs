using Barnabas.Base.Seams;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Log.Segments;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>
/// Tests reads that bypass the page cache: the memory held for responses is limited, and cached data is left to sendfile.
/// </summary>
public sealed class ColdReadsTests
{
    private readonly ColdFile _file = new();
    private readonly ColdReads _reads = new([], new PumpHost(), memoryBytes: 0);

    [Fact]
    public void Cached_slice_is_not_read()
    {
        _file.IsResident = true;
        Assert.Null(_reads.Read(Slice(100)));
        Assert.Equal((0L, 0, 0L), (_file.CachedBytes, _file.UncachedReads, _reads.HeldBytes));
    }

    [Fact]
    public void Bytes_are_held_until_the_last_response_releases_them()
    {
        var bytes = _reads.Read(Slice(100))!;
        bytes.Retain();
        bytes.Release();
        Assert.Equal(100, _reads.HeldBytes);
        bytes.Release();
        Assert.Equal((0L, 1), (_reads.HeldBytes, _file.UncachedReads));
    }

    [Fact]
    public void Reads_use_the_page_cache_once_the_memory_limit_is_reached()
    {
        var held = new List<ColdBytes>();
        while (_reads.Read(Slice(ColdReads.MaxResponseBytes)) is { } bytes)
        {
            held.Add(bytes);
            Assert.True(held.Count < 100, "the held memory is not limited");
        }

        Assert.Equal((16, ColdReads.MaxResponseBytes), (held.Count, _file.CachedBytes));
        Assert.Equal(64L << 20, _reads.HeldBytes);
        held[0].Release();
        using (var afterRelease = new Released(_reads.Read(Slice(ColdReads.MaxResponseBytes))))
        {
            Assert.NotNull(afterRelease.Bytes);
        }

        held[1..].ForEach(bytes => bytes.Release());
        Assert.Equal(0, _reads.HeldBytes);
    }

    [Fact]
    public void Cold_reads_cache_at_most_a_sixteenth_of_memory_per_minute()
    {
        const int ChunkBytes = 1_000_000;
        var clock = new PumpHost();
        var reads = new ColdReads([], clock, memoryBytes: 16 * 6 * ChunkBytes);
        long CachedBytesOfTenReads()
        {
            var (cached, uncached) = (_file.CachedBytes, _file.UncachedReads);
            for (var i = 0; i < 10; i++)
            {
                reads.Read(Slice(ChunkBytes))?.Release();
            }

            Assert.Equal(10, ((_file.CachedBytes - cached) / ChunkBytes) + _file.UncachedReads - uncached);
            return _file.CachedBytes - cached;
        }

        Assert.Equal((6 * ChunkBytes, 0), (CachedBytesOfTenReads(), CachedBytesOfTenReads()));
        clock.WallMs += 30_000;
        Assert.Equal(3 * ChunkBytes, CachedBytesOfTenReads());
        clock.WallMs += 3_600_000;
        Assert.Equal(6 * ChunkBytes, CachedBytesOfTenReads());
    }

    [Theory, InlineData(0), InlineData(1 << 30)]
    public void Short_file_throws_and_holds_no_memory(long memoryBytes)
    {
        var reads = new ColdReads([], new PumpHost(), memoryBytes);
        _file.EndsAfter = 60;
        var error = Assert.Throws<IOException>(() => reads.Read(Slice(100)));
        Assert.Contains("ends unexpectedly at byte 60", error.Message, StringComparison.Ordinal);
        Assert.Equal(0, reads.HeldBytes);
    }

    private FileSlice Slice(int length) => new(new SegmentLease(_file), 0, length);

    private readonly struct Released(ColdBytes? bytes) : IDisposable
    {
        public ColdBytes? Bytes => bytes;

        public void Dispose() => bytes?.Release();
    }

    /// <summary>A file of zeros that is not in the page cache and counts its reads.</summary>
    private sealed class ColdFile : IDiskFile
    {
        public string Path => "cold";

        public long Length => long.MaxValue;

        public bool IsResident { get; set; }

        public int EndsAfter { get; set; } = int.MaxValue;

        public long CachedBytes { get; private set; }

        public int UncachedReads { get; private set; }

        public int Read(Span<byte> buffer, long position)
        {
            var count = (int)Math.Min(buffer.Length, EndsAfter - position);
            CachedBytes += count;
            return count;
        }

        int IDiskFile.ReadUncached(Span<byte> buffer, long position)
        {
            UncachedReads++;
            return Math.Min(buffer.Length, EndsAfter);
        }

        bool IDiskFile.IsResident(long position, int length) => IsResident;

        public void Write(ReadOnlySpan<byte> bytes, long position) => throw new NotSupportedException();

        public void Write(ReadOnlySpan<BytePiece> pieces, long position) => throw new NotSupportedException();

        public void Truncate(long length) => throw new NotSupportedException();

        public void Reserve(long length) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
