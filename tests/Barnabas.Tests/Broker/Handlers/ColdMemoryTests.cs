using Barnabas.Base.Bytes;
using Barnabas.Broker.ColdReading;

namespace Barnabas.Tests.Broker.Handlers;

public sealed class ColdMemoryTests
{
    [Fact]
    public void Blocks_never_overlap_and_only_pages_without_a_used_block_are_freed()
    {
        var (allocator, random, used, peak) = (new CountingAllocator(), new Random(1), new List<nint>(), 0);
        var memory = new ColdMemory(allocator);
        for (var step = 0; step < 5000; step++)
        {
            if (random.Next(40) >= used.Count)
            {
                var block = memory.Rent();
                Assert.DoesNotContain(block, used);
                Assert.Contains(GetPage(block), allocator.Pages);
                used.Add(block);
                peak = Math.Max(peak, used.Count);
                Assert.InRange(allocator.Pages.Count, 1, (peak + 1) / 2);
            }
            else
            {
                var index = random.Next(used.Count);
                memory.Return(used[index]);
                used.RemoveAt(index);
            }

            if (step % 50 == 0)
            {
                memory.Trim();
                Assert.Equal(used.Select(GetPage).ToHashSet(), allocator.Pages);
            }
        }

        used.ForEach(memory.Return);
        memory.Trim();
        Assert.Empty(allocator.Pages);
    }

    [Fact]
    public void Block_comes_from_a_page_that_is_in_use()
    {
        var memory = new ColdMemory(new CountingAllocator());
        nint[] blocks = [memory.Rent(), memory.Rent(), memory.Rent(), memory.Rent()];
        Array.ForEach(blocks[..3], memory.Return);
        Assert.Equal(blocks[2], memory.Rent());
    }

    private static nint GetPage(nint block) => block & -PageAllocator.PageBytes;

    private sealed class CountingAllocator : PageAllocator
    {
        private nint _last;

        public HashSet<nint> Pages { get; } = [];

        public override nint Allocate()
        {
            Pages.Add(_last += PageBytes);
            return _last;
        }

        public override void Free(nint address) => Assert.True(Pages.Remove(address));
    }
}
