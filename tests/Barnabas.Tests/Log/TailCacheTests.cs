using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log;

/// <summary>Tests that a read from the cache of recent writes returns the bytes of the file, or nothing.</summary>
public sealed class TailCacheTests : IDisposable
{
    private readonly LogFixture _first = new(),
        _second = new();
    private readonly TailCache _cache = new();

    public void Dispose() => Array.ForEach([_first, _second], fixture => fixture.Dispose());

    [Fact]
    public void Recent_writes_are_read_from_memory_until_the_ring_wraps()
    {
        Append(_first.Log, 1000, fill: 1);
        Append(_second.Log, 1000, fill: 2);
        Append(_first.Log, 1000, fill: 3);
        Assert.All([0, 1], offset => Assert.True(IsCached(_first.Log, offset)));
        for (var i = 0; i < 16; i++)
        {
            Append(_second.Log, 1000, fill: 4);
        }

        Assert.False(IsCached(_first.Log, 1));
    }

    [Fact]
    public void Truncation_forgets_the_bytes_at_positions_that_are_written_again()
    {
        Append(_first.Log, 100, fill: 1);
        Append(_first.Log, 100, fill: 2);
        _first.Log.TruncateTo(1);
        Append(_first.Log, 100, fill: 3, isCached: false);
        Assert.False(IsCached(_first.Log, 1));
    }

    [Fact]
    public void Any_range_that_is_cached_equals_the_file()
    {
        var (random, hits) = (new Random(1), 0);
        for (var step = 0; step < 3000; step++)
        {
            var log = random.Next(4) == 0 ? _second.Log : _first.Log;
            Append(log, random.Next(10) == 0 ? 5000 : random.Next(2000), (byte)step, isCached: random.Next(10) > 0);
            var segment = log.View.Segments[^1];
            var position = Math.Max(0, segment.SizeBytes - 1 - random.Next(6000));
            var cached = new byte[random.Next(segment.SizeBytes - position) + 1];
            if (segment.Lease.TryReadRecent(cached, position))
            {
                var stored = new byte[cached.Length];
                segment.Data.Read(stored, position);
                Assert.Equal(stored, cached);
                hits++;
            }
        }

        Assert.InRange(hits, 1000, 2900);
    }

    [Fact]
    public async Task Reader_never_gets_bytes_that_the_writer_is_overwriting()
    {
        var (address, hits) = (TailCache.None, 0);
        var reader = Task.Run(() =>
        {
            // The entry of this address is the oldest in the ring, so the next write overwrites it.
            for (var buffer = new byte[4000]; Volatile.Read(ref hits) < 20_000; )
            {
                if (_cache.TryRead(Volatile.Read(ref address), buffer, position: 0))
                {
                    Assert.Equal(-1, buffer.AsSpan().IndexOfAnyExcept(buffer[0]));
                    Interlocked.Increment(ref hits);
                }
            }
        });
        var (source, latest) = (LogFixture.Lease(new byte[4000]), new Queue<long>());
        for (byte fill = 0; !reader.IsCompleted; fill++)
        {
            source.Span.Fill(fill);
            latest.Enqueue(_cache.Add(TailCache.None, position: 0, 4000, [source.Piece(0, 4000)]));
            Volatile.Write(ref address, latest.Count > 3 ? latest.Dequeue() : TailCache.None);
        }

        source.Release();
        await reader;
    }

    private static bool IsCached(PartitionLog log, long offset)
    {
        var slice = log.View.Slice(offset, int.MaxValue, ReadLimit.LogEnd, minOneBatch: true);
        var cached = new byte[slice.Bytes.Length];
        var isCached = slice.Bytes.Lease.TryReadRecent(cached, slice.Bytes.Position);
        var stored = LogFixture.ReadBytes(slice);
        Assert.Equal(stored, isCached ? cached : stored);
        return isCached;
    }

    private void Append(PartitionLog log, int valueBytes, byte fill, bool isCached = true)
    {
        var batch = LogFixture.Batch(1, new BatchOptions(), valueBytes, fill: fill);
        var lease = LogFixture.Lease(batch);
        log.AppendAsLeader(lease.Piece(0, batch.Length), leaderEpoch: 0, nowMs: 1_000_000);
        log.WriteStaged(isCached ? _cache : null);
        log.Publish(log.LogEndOffset);
        lease.Release();
    }
}
