using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ColdReading;
using Barnabas.Log.Segments;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests which cold reads bypass the page cache, what they read ahead, and the limits on their memory.</summary>
public sealed class ColdReadsTests : IDisposable
{
    private const int MiB = 1 << 20,
        MinBlocks = 16;

    private readonly PumpHost _host = new();
    private ColdReads _reads;

    public ColdReadsTests() => _reads = CreateReads(memoryBytes: 0);

    public void Dispose() => _reads.Blocks.Close();

    [Fact]
    public void Sequential_fetches_read_each_byte_once_and_find_it_read_ahead()
    {
        const int SliceBytes = 700_001;
        var file = new ColdFile(bytes: 40 * SliceBytes);
        for (var position = 0; position < file.Length; position += SliceBytes)
        {
            var before = file.UncachedBytes;
            Assert.True(Fetch(file, position, SliceBytes));
            Assert.Equal(position == 0 ? MiB : 0, file.UncachedBytes - before);
            _host.Pump();
        }

        Assert.Equal((file.Length, 0L), (file.UncachedBytes, file.PrefetchedBytes));
        Assert.Equal((MinBlocks, 0), _reads.Blocks.Count);
    }

    [Theory, InlineData(MiB - 10, 0), InlineData((2 * MiB) - 10, 90), InlineData(3 * MiB, 100)]
    public void Headers_come_from_the_blocks_as_far_as_these_reach(int position, int bytesFromFile)
    {
        // The read-ahead of the second block is still queued.
        var file = new ColdFile(bytes: 8 * MiB);
        Assert.True(Fetch(file, 0, MiB));
        var header = new byte[100];
        Assert.Equal(header.Length, _reads.Blocks.GetSource(file.Origin, file).Read(header, position));
        Assert.True(file.Matches(header, position));
        _host.Pump();
        Assert.Equal((2L * MiB, bytesFromFile, 0), (file.UncachedBytes, (int)file.CachedBytes, _reads.Blocks.Count.InUse));
    }

    [Fact]
    public void Consumers_at_nearly_the_same_position_share_the_disk_read()
    {
        var file = new ColdFile(bytes: 8 * MiB);
        for (var position = 0; position < file.Length; position += MiB)
        {
            Assert.True(Fetch(file, position, MiB) && Fetch(file, Math.Max(0, position - MiB - 5), MiB));
        }

        _host.Pump();
        Assert.Equal(file.Length, file.UncachedBytes);
    }

    [Fact]
    public void Consumer_that_lags_by_more_than_the_cache_catches_up_and_then_shares_the_disk_reads()
    {
        var file = new ColdFile(bytes: 1000 * MiB);
        int[] positions = [3 * MinBlocks * MiB, 0];

        // The disk limits both consumers equally: a turn ends with its first disk read.
        for (var turn = 0; turn < 400; turn++)
        {
            for (var before = file.UncachedBytes; file.UncachedBytes == before; positions[turn % 2] += MiB)
            {
                Assert.True(Fetch(file, positions[turn % 2], MiB));
                _host.Pump();
            }
        }

        Assert.InRange(positions[0] - positions[1], -MiB, MiB);
    }

    [Theory]
    [InlineData(1, 0, 1, true), InlineData(2, 0, 1, false), InlineData(2, 1_100, 1, true)]
    [InlineData(16, 0, 4, false), InlineData(17, 0, 1, true), InlineData(8, 0, 8, false), InlineData(9, 0, 8, true)]
    public void Read_ahead_pauses_only_for_an_active_consumer_that_can_catch_up(int lagMiB, int silenceMs, int segments, bool readsAhead)
    {
        for (var other = 1; other < segments; other++)
        {
            Consume(new ColdFile(bytes: 2 * MiB), 0, 2);
        }

        var file = new ColdFile(bytes: 100 * MiB);
        Assert.True(Fetch(file, 49 * MiB, MiB) && Fetch(file, (50 - lagMiB) * MiB, MiB));
        _host.Pump();
        _host.Advance(silenceMs);
        var before = file.UncachedBytes;
        Assert.True(Fetch(file, 50 * MiB, MiB));
        _host.Pump();
        Assert.Equal(readsAhead ? MiB : 0, file.UncachedBytes - before);
    }

    [Fact]
    public void Cache_grows_to_its_normal_size_only_if_a_consumer_is_behind()
    {
        _reads = CreateReads(memoryBytes: 16L << 30);
        var file = new ColdFile(bytes: 1000 * MiB);
        Consume(file, 400, 600);
        Assert.Equal(MinBlocks, _reads.Blocks.Count.Total);

        Consume(file, 0, 1);
        Consume(file, 600, 800);
        Assert.Equal(128, _reads.Blocks.Count.Total);
    }

    [Fact]
    public void Cache_grows_to_a_fifth_of_the_memory_only_while_a_consumer_is_close_behind()
    {
        _reads = CreateReads(memoryBytes: 200 * MiB);
        var (first, second) = (new ColdFile(bytes: 1000 * MiB), new ColdFile(bytes: 1000 * MiB));
        Consume(first, 100, 150);
        Consume(first, 0, 1);
        Consume(first, 150, 200);
        Assert.Equal(MinBlocks, _reads.Blocks.Count.Total);

        foreach (var file in (ColdFile[])[first, second])
        {
            // One consumer pauses after a block, and another passes it.
            Consume(file, 200, 201);
            Consume(file, 200, 230);
        }

        Assert.Equal(40, _reads.Blocks.Count.Total);

        // The blocks are not idle when the timer fires, but every nearby consumer has passed them.
        _host.Advance(ColdBlockCache.IdleMs - 100);
        Consume(first, 201, 230);
        Consume(second, 201, 230);
        _host.Advance(200);
        Assert.InRange(_reads.Blocks.Count.Total, 1, MinBlocks);
    }

    [Fact]
    public void Fetches_across_a_gap_larger_than_the_normal_cache_share_their_disk_reads()
    {
        _reads = CreateReads(memoryBytes: 200 * MiB);
        var (file, other) = (new ColdFile(bytes: 31 * MiB), new ColdFile(bytes: MiB));

        // These reads spend the budget for the page cache, so that the repeated reads below need the blocks.
        Assert.Equal(12, Enumerable.Range(0, 20).Count(_ => !Fetch(other, 0, MiB)));
        foreach (var position in (int[])[0, .. Enumerable.Range(0, 31), .. Enumerable.Range(1, 30)])
        {
            Assert.True(Fetch(file, position * MiB, MiB));
            _host.Pump();
        }

        Assert.Equal(file.Length, file.UncachedBytes);
        Assert.InRange(_reads.Blocks.Count.Total, MinBlocks + 1, 40);
    }

    [Fact]
    public void Segment_stops_counting_when_its_last_cursor_expires()
    {
        var (cursors, first, second) = (new ColdCursors(), new ColdFile(bytes: 100).Origin, new ColdFile(bytes: 100).Origin);
        cursors.Advance(first, 50, 60, nowUs: 1);
        cursors.Advance(first, 0, 10, nowUs: 2);
        cursors.Advance(second, 0, 10, nowUs: 3);
        foreach (var (usedBeforeUs, count) in ((int, int)[])[(0, 2), (1, 2), (2, 1), (3, 0)])
        {
            cursors.Expire(usedBeforeUs);
            Assert.Equal(count, cursors.SegmentCount);
        }
    }

    [Fact]
    public void Fetch_queues_neither_behind_read_ahead_nor_behind_a_fetch_that_waits_for_the_disk()
    {
        var stuck = new PumpHost();
        _reads = new([new Loop("cold-0", stuck, _host), new Loop("cold-1", _host, _host)], [new Loop("ahead", stuck, _host)], _host, 0);
        _reads.Post(new ActionTask(() => { }));
        var (file, served) = (new ColdFile(bytes: 10 * MiB), 0);
        for (var i = 0; i < 3; i++)
        {
            _reads.Post(new ActionTask(() => served += Fetch(file, 0, MiB) ? 1 : 0));
            _host.Pump();
        }

        Assert.Equal((3, MiB), (served, file.UncachedBytes));
        stuck.Pump();
    }

    [Fact]
    public void Read_ahead_does_not_run_on_the_loops_of_fetches()
    {
        var ahead = new PumpHost();
        _reads = new([new Loop("cold", _host, _host)], [new Loop("ahead", ahead, _host)], _host, memoryBytes: 0);
        var file = new ColdFile(bytes: 10 * MiB);
        Assert.True(Fetch(file, 0, MiB));
        _host.Pump();
        Assert.Equal(MiB, file.UncachedBytes);
        ahead.Pump();
        Assert.Equal(2 * MiB, file.UncachedBytes);
    }

    [Fact]
    public void Consumer_of_more_partitions_than_blocks_does_not_evict_its_own_read_ahead()
    {
        const int SliceBytes = 600_000,
            Rounds = 5;
        var files = Enumerable.Range(0, 3 * MinBlocks).Select(_ => new ColdFile(bytes: Rounds * SliceBytes)).ToList();
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var file in files)
            {
                Assert.True(Fetch(file, round * SliceBytes, SliceBytes));
                _host.Pump();
            }
        }

        Assert.All(files, file => Assert.Equal(file.Length, file.UncachedBytes));
    }

    [Fact]
    public void Reads_use_the_page_cache_while_all_blocks_are_in_use()
    {
        var file = new ColdFile(bytes: 100 * MiB);
        var held = _reads.Read(file.Slice(0, (MinBlocks - 1) * MiB), file.Origin, new(0, 0))!;
        _host.Pump();
        Assert.False(Fetch(file, 50 * MiB, 2 * MiB));
        Assert.Equal((2 * MiB, 2 * MiB), (file.PrefetchedBytes, file.CachedBytes));
        Assert.Equal((MinBlocks, MinBlocks - 1), _reads.Blocks.Count);
        held.ForEach(block => block.Release());
        Assert.True(Fetch(file, 60 * MiB, 2 * MiB));
    }

    [Fact]
    public void Only_repeated_reads_enter_the_page_cache_at_a_sixteenth_of_memory_per_minute()
    {
        const int SliceBytes = 1_000_000;
        _reads = CreateReads(memoryBytes: 16 * 6 * SliceBytes);
        var file = new ColdFile(bytes: 10 * SliceBytes);
        int CountCachedSlices() => Enumerable.Range(0, 10).Count(i => !Fetch(file, i * SliceBytes, SliceBytes));

        Assert.Equal((0, 6, 0), (CountCachedSlices(), CountCachedSlices(), CountCachedSlices()));
        Assert.Equal(6 * SliceBytes, file.PrefetchedBytes);
        _host.Advance(30_000);
        Assert.Equal(3, CountCachedSlices());
        _host.Advance(3_600_000);
        Assert.Equal((0, 6), (CountCachedSlices(), CountCachedSlices()));
    }

    [Fact]
    public void Idle_blocks_are_freed_but_referenced_ones_are_kept()
    {
        var file = new ColdFile(bytes: 10 * MiB);
        var held = Assert.Single(_reads.Read(file.Slice(0, 100), file.Origin, new(0, 0))!);
        _host.Pump();
        Assert.Equal((2, 1), _reads.Blocks.Count);
        _host.Advance(ColdBlockCache.IdleMs + 100);
        Assert.Equal((1, 1), _reads.Blocks.Count);
        Assert.True(file.Matches(held.InMemory, 0));
        held.Release();
        _host.Advance(ColdBlockCache.IdleMs + 100);
        Assert.Equal((0, 0), _reads.Blocks.Count);
    }

    [Fact]
    public void Closing_frees_each_block_when_it_is_released()
    {
        var file = new ColdFile(bytes: 10 * MiB);
        var held = Assert.Single(_reads.Read(file.Slice(0, 100), file.Origin, new(0, 0))!);
        _host.Pump();
        _reads.Blocks.Close();
        Assert.Equal((1, 1), _reads.Blocks.Count);
        held.Release();
        Assert.Equal((0, 0), _reads.Blocks.Count);
    }

    [Fact]
    public void Queued_read_ahead_neither_keeps_a_deleted_segment_open_nor_reads_it()
    {
        var file = new ColdFile(bytes: 10 * MiB);
        Assert.True(Fetch(file, 0, MiB));
        file.Lease.Release();
        Assert.True(file.IsClosed);
        _host.Pump();
        Assert.Equal((MiB, 0), (file.UncachedBytes, _reads.Blocks.Count.InUse));
    }

    [Fact]
    public void Failed_read_ahead_is_reported_by_the_fetch_that_needs_the_bytes()
    {
        var file = new ColdFile(bytes: 10 * MiB) { EndsAfter = MiB + 60 };
        Assert.True(Fetch(file, 0, MiB));
        _host.Pump();
        var error = Assert.Throws<CorruptLogException>(() => Fetch(file, MiB, 100));
        Assert.Contains($"ends unexpectedly at byte {MiB + 60}", error.Message, StringComparison.Ordinal);
        Assert.Equal(0, _reads.Blocks.Count.InUse);
    }

    [Fact]
    public void Short_file_fails_a_read_into_the_page_cache()
    {
        _reads = CreateReads(memoryBytes: 1 << 30);
        var file = new ColdFile(bytes: 100);
        Assert.True(Fetch(file, 0, 100));
        file.EndsAfter = 60;
        Assert.Contains("at byte 60", Assert.Throws<CorruptLogException>(() => Fetch(file, 0, 100)).Message, StringComparison.Ordinal);
    }

    private ColdReads CreateReads(long memoryBytes) =>
        new([new Loop("cold", _host, _host)], [new Loop("ahead", _host, _host)], _host, memoryBytes);

    /// <summary>Passes a range of a file through the block cache, without reading it.</summary>
    private void Consume(ColdFile file, int startMiB, int endMiB)
    {
        for (var position = startMiB * MiB; position < endMiB * MiB; position += MiB)
        {
            _reads.Blocks.TryAcquire(file.Origin, position, position + MiB)!.ForEach(block => block.Release());
            _host.Pump();
        }
    }

    /// <summary>Reads a slice, checks its bytes and releases them. Returns whether the read bypassed the page cache.</summary>
    private bool Fetch(ColdFile file, int position, int length)
    {
        if (_reads.Read(file.Slice(position, length), file.Origin, new(0, 0)) is not { } blocks)
        {
            return false;
        }

        var next = position;
        foreach (var block in blocks)
        {
            Assert.InRange(next, block.Start, block.End - 1);
            Assert.True(file.Matches(block.InMemory, block.Start));
            next = block.End;
            block.Release();
        }

        Assert.True(next >= position + length);
        return true;
    }

    /// <summary>A segment that is not in the page cache, whose bytes depend on their positions. It counts its reads.</summary>
    private sealed class ColdFile : IDiskFile
    {
        private const int Period = 251;
        private static readonly byte[] Pattern = [.. Enumerable.Range(0, MiB + Period).Select(i => (byte)(i % Period))];

        public ColdFile(int bytes) => (Length, EndsAfter, Lease) = (bytes, bytes, new SegmentLease(this));

        public string Path => "cold";

        public long Length { get; }

        public SegmentLease Lease { get; }

        public SliceOrigin Origin => new(this, (int)Length);

        public int EndsAfter { get; set; }

        public bool IsClosed { get; private set; }

        public long CachedBytes { get; private set; }

        public long UncachedBytes { get; private set; }

        public long PrefetchedBytes { get; private set; }

        public FileSlice Slice(int position, int length) => new(Lease, position, length);

        public bool Matches(ReadOnlySpan<byte> bytes, int position) =>
            position + bytes.Length <= Length && bytes.SequenceEqual(Pattern.AsSpan(position % Period, bytes.Length));

        public int Read(Span<byte> buffer, long position)
        {
            var count = Copy(buffer, position);
            CachedBytes += count;
            return count;
        }

        int IDiskFile.ReadUncached(Span<byte> buffer, long position)
        {
            UncachedBytes += buffer.Length;
            return Copy(buffer, position);
        }

        void IDiskFile.Prefetch(long position, int length) => PrefetchedBytes += length;

        public void Write(ReadOnlySpan<byte> bytes, long position) => throw new NotSupportedException();

        public void Write(ReadOnlySpan<BytePiece> pieces, long position) => throw new NotSupportedException();

        public void Truncate(long length) => throw new NotSupportedException();

        public void Reserve(long length) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        public void Dispose() => IsClosed = true;

        private int Copy(Span<byte> buffer, long position)
        {
            var count = (int)Math.Clamp(EndsAfter - position, 0, buffer.Length);
            Pattern.AsSpan((int)(position % Period), count).CopyTo(buffer);
            return count;
        }
    }
}
