using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Shared;

namespace Barnabas.Tests.Base.Bytes;

public sealed class BufferPoolTests
{
    [Fact]
    public void Buffer_returns_to_the_pool_when_the_last_reference_is_released()
    {
        var pool = new BufferPool(1024, 4);
        var lease = pool.Rent();
        Assert.True(lease.IsExclusive);
        lease.Span.Fill(7);
        lease.Retain();
        Assert.False(lease.IsExclusive);
        lease.Release();
        Assert.True(lease.IsExclusive);
        Assert.Equal(7, lease.Span[1023]);
        lease.Release();
        Assert.Same(lease, pool.Rent());
        Assert.NotSame(lease, pool.Rent());
    }

    [Fact]
    public void Returned_buffer_is_poisoned()
    {
        var pool = new BufferPool(1024, 4);
        var lease = pool.Rent();
        lease.Span.Fill(7);
        lease.Release();
        Assert.Equal(-1, pool.Rent().Span.IndexOfAnyExcept((byte)0xDB));
    }

    [Fact]
    public void Pool_retains_at_most_its_limit()
    {
        var pool = new BufferPool(64, 2);
        var first = Enumerable.Range(0, 5).Select(_ => pool.Rent()).ToList();
        first.ForEach(lease => lease.Release());
        var second = Enumerable.Range(0, 5).Select(_ => pool.Rent()).ToList();
        Assert.Equal(2, second.Count(lease => first.Contains(lease)));
        second.ForEach(lease => lease.Release());
        pool.Trim();
        Assert.DoesNotContain(pool.Rent(), second);
    }

    [Fact]
    public void Most_recently_returned_buffer_is_reused_first()
    {
        var pool = new BufferPool(64, 4);
        Enumerable.Range(0, 4).Select(_ => pool.Rent()).ToList().ForEach(lease => lease.Release());
        var first = pool.Rent();
        first.Release();
        Assert.Same(first, pool.Rent());
    }

    [Theory, InlineData(64 << 10), InlineData(1 << 20), InlineData(64 << 20)]
    public unsafe void Large_buffer_starts_in_the_middle_of_a_page(int bytes)
    {
        var lease = BufferPool.RentUnpooled(bytes);
        Assert.Equal(2048, (long)lease.Pointer % 4096);
        lease.Release();
    }

    [Theory, InlineData(100), InlineData(100_000)]
    public void Resizing_an_unpooled_buffer_preserves_its_contents(int bytes)
    {
        var lease = BufferPool.RentUnpooled(bytes);
        lease.Span.Fill(9);
        BufferPool.Resize(lease, 1_000_000);
        Assert.Equal(1_000_000, lease.CapacityBytes);
        Assert.Equal(-1, lease.Span[..bytes].IndexOfAnyExcept((byte)9));
        lease.Release();
    }

    [Fact]
    public void Concurrent_threads_never_share_a_buffer()
    {
        var pool = new BufferPool(256, 8);
        var conflicts = 0;
        var threads = Enumerable
            .Range(1, 4)
            .Select(mark => new Thread(() =>
            {
                for (var i = 0; i < 50_000; i++)
                {
                    var lease = pool.Rent();
                    lease.Span.Fill((byte)mark);
                    if (lease.Span.IndexOfAnyExcept((byte)mark) >= 0)
                    {
                        Interlocked.Increment(ref conflicts);
                    }

                    lease.Release();
                }
            }))
            .ToList();
        threads.ForEach(thread => thread.Start());
        Assert.All(threads, thread => Assert.True(thread.Join(Polling.Limit)));
        Assert.Equal(0, conflicts);
    }

    [Theory]
    [InlineData("release")]
    [InlineData("retain")]
    [InlineData("read")]
    public void Using_a_released_buffer_fails_a_check(string operation)
    {
        var pool = new BufferPool(64, 1);
        var lease = pool.Rent();
        lease.Release();
        Check.OnFailure = _ => { };
        Assert.Throws<CheckFailedException>(() =>
        {
            switch (operation)
            {
                case "release":
                    lease.Release();
                    break;
                case "retain":
                    lease.Retain();
                    break;
                default:
                    _ = lease.Span.Length;
                    break;
            }
        });
    }
}
