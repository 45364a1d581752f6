using System.Runtime.InteropServices;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Embedding;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Shared;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>
/// Compares the reported page cache residency with <c>mincore</c>, so that the result does not depend on the kernel version or memory
/// pressure. The file is next to the test binary, because the temporary directory may be in memory.
/// </summary>
public sealed unsafe partial class PageCacheTests : IDisposable
{
    private const int FileBytes = 8 << 20,
        DontNeed = 4,
        DoNotCache = 0x80,
        CacheStat = 451;
    private readonly string _path = Path.Combine(AppContext.BaseDirectory, $"page-cache-{Environment.ProcessId}");
    private readonly byte[] _bytes = new byte[FileBytes];
    private readonly IDiskFile _file;

    public PageCacheTests()
    {
        new Random(4).NextBytes(_bytes);
        _file = new FileDisk().Open(_path, FileOpen.CreateOrTruncate);
        _file.Write(_bytes, 0);
        _file.Sync();
    }

    private int Descriptor => ((FileDiskFile)_file).Descriptor;

    public void Dispose()
    {
        _file.Dispose();
        File.Delete(_path);
    }

    [PeerFact(Need.Linux)]
    public void Residency_matches_mincore()
    {
        AssertMatchesMincore(0, FileBytes);
        DropAll();
        AssertMatchesMincore(4 << 20, 1);
        AssertMatchesMincore(0, FileBytes);
        Assert.Equal(1 << 20, _file.Read(new byte[1 << 20], 0));
        AssertMatchesMincore(0, FileBytes);
        Assert.Equal(FileBytes, _file.Read(new byte[FileBytes], 0));
        AssertMatchesMincore(0, FileBytes);
        AssertMatchesMincore((1 << 20) + 1, 2 << 20);
        Assert.True(_file.IsResident(0, 0));
    }

    [PeerTheory(Need.Linux), InlineData(false), InlineData(true)]
    public void Cached_pages_are_dropped_through_the_wrappers_of_a_broker(bool portable)
    {
        DropAll();
        Assert.SkipUnless(CountResidentPages(0, FileBytes) == 0, "needs a file system on a disk");
        var lifetime = new NodeLifetime(1, new NetworkPartitions([]));
        using var disk = new CachingDisk(new KillableDisk(new FileDisk(portable), lifetime), capacity: 1);
        using var file = disk.OpenCached(_path, FileOpen.ReadWrite);
        file.Read(new byte[FileBytes], 0);
        file.DropCachedPages();
        Assert.Equal(0, CountResidentPages(0, FileBytes));
    }

    [PeerFact(Need.Linux)]
    public void Uncached_read_returns_the_same_bytes()
    {
        DropAll();
        var read = new byte[3 << 20];
        Assert.Equal(read.Length, _file.ReadUncached(read, 1));
        Assert.Equal(_bytes[1..((3 << 20) + 1)], read);
        Assert.Equal(5, _file.ReadUncached(read, FileBytes - 5));
        Assert.Equal(_bytes[^5..], read[..5]);
        Assert.Equal(0, _file.ReadUncached(read, FileBytes));
    }

    [PeerTheory(Need.Linux)]
    [InlineData(0, 1 << 20), InlineData(4096, 500_001), InlineData(1, 1 << 20), InlineData(FileBytes - 8192, 1 << 20)]
    public void Read_into_a_huge_page_returns_the_same_bytes_and_writes_no_others(int position, int length)
    {
        // Neither the end of the file nor its name exists in the usual form.
        _file.Truncate(FileBytes - 5);
        _file.Sync();
        File.Delete(_path);
        DropAll();
        WithHugePage(page =>
        {
            page.Clear();
            var expected = _bytes.AsSpan(position, Math.Min(length, FileBytes - 5 - position));
            Assert.Equal(expected.Length, _file.ReadUncached(page[..length], position));
            Assert.True(page.StartsWith(expected) && !page[length..].ContainsAnyExcept((byte)0));
        });
    }

    [PeerTheory(Need.Linux), InlineData(false), InlineData(true)]
    public void Read_bypasses_the_page_cache_unless_the_file_has_a_recent_append(bool isAppended)
    {
        const int Length = 1 << 20;
        DropAll();
        Assert.SkipUnless(
            HugePages.AreAvailable && !_file.IsResident(FileBytes - 1, 1) && File.Exists("/proc/thread-self/io"),
            "needs transparent huge pages, cachestat, I/O accounting and a file system on a disk"
        );
        if (isAppended)
        {
            _file.Write([1], FileBytes);
        }

        // Only a direct read fetches from the disk what the page cache has, and it must see the bytes that are not yet on the disk.
        _bytes.AsSpan(0, Length).Reverse();
        _file.Write(_bytes.AsSpan(0, Length), 0);
        WithHugePage(page =>
        {
            var before = CountBytesFromDisk();
            Assert.Equal(Length, _file.ReadUncached(page[..Length], 0));
            Assert.Equal(!isAppended, CountBytesFromDisk() - before >= Length);
            Assert.True(page.StartsWith(_bytes.AsSpan(0, Length)));
        });

        static long CountBytesFromDisk() =>
            long.Parse(
                File.ReadLines("/proc/thread-self/io").Single(line => line.StartsWith("read_bytes", StringComparison.Ordinal))[11..],
                provider: null
            );
    }

    [PeerFact(Need.Linux)]
    public void Page_asks_the_kernel_for_a_huge_page()
    {
        Assert.SkipUnless(HugePages.AreAvailable, "needs transparent huge pages");
        var pages = new HugePages();
        var page = pages.Allocate();

        // The kernel merges adjacent mappings, and lists them in ascending order.
        var flags = File.ReadLines("/proc/self/smaps")
            .SkipWhile(line => !char.IsAsciiHexDigitLower(line[0]) || Convert.ToInt64(line.Split('-', ' ')[1], 16) <= page)
            .First(line => line.StartsWith("VmFlags", StringComparison.Ordinal));
        pages.Free(page);
        Assert.Contains("hg", flags.Split(' '));
    }

    [PeerFact(Need.Linux)]
    public void Failed_direct_read_leaves_the_work_to_an_ordinary_one() =>
        WithHugePage(page => Assert.Equal((0, 0), (DirectRead.Read(-1, page, 0), DirectRead.Read(Descriptor, page, -4096))));

    [PeerFact(Need.Linux)]
    public void Failed_residency_query_counts_as_resident_and_does_not_disable_later_queries()
    {
        Assert.True(PageCache.IsResident(-1, 0, 1));
        DropAll();
        AssertMatchesMincore(0, FileBytes);
    }

    /// <summary>An in-memory file does not support uncached reads.</summary>
    [PeerFact(Need.Linux)]
    public void Unsupported_uncached_read_falls_back_to_a_normal_read()
    {
        using var file = new SafeFileHandle(MakeInMemory("page-cache", 0), ownsHandle: true);
        var descriptor = (int)file.DangerousGetHandle();
        RandomAccess.Write(file, _bytes.AsSpan(0, 3 << 20), 0);
        var read = new byte[2 << 20];
        Assert.Equal(read.Length, PageCache.ReadUncached(descriptor, read, 1, "in memory"));
        Assert.Equal(_bytes[1..((2 << 20) + 1)], read);
        Assert.Equal(5, PageCache.ReadUncached(descriptor, read, (3 << 20) - 5, "in memory"));
    }

    [PeerFact(Need.Linux)]
    public void Uncached_read_leaves_the_cache_unchanged_if_the_system_supports_it()
    {
        var (minPages, maxPages) = (long.MaxValue, 0L);
        for (var round = 0; round < 5; round++)
        {
            var (bySystem, byFile) = (PagesAfter(ReadUncachedBySystem), PagesAfter(() => _file.ReadUncached(new byte[FileBytes], 0)));
            maxPages = Math.Max(maxPages, bySystem);
            minPages = Math.Min(minPages, byFile);
        }

        // Without system support, both reads leave all pages cached. With it, read-ahead may still cache some.
        maxPages = Math.Max(maxPages, FileBytes / Environment.SystemPageSize / 2);
        Assert.True(minPages <= maxPages, $"{minPages} pages remain cached, compared with {maxPages} after a direct system call");
    }

    [PeerFact(Need.Linux)]
    public void Reading_a_prefetched_range_caches_nothing_after_it()
    {
        const int RangeBytes = 2 << 20;
        DropAll();
        var before = CountResidentPages(RangeBytes, FileBytes - RangeBytes);
        _file.Prefetch(0, RangeBytes);
        var chunk = new byte[128 << 10];
        for (var position = 0; position < RangeBytes; position += chunk.Length)
        {
            Assert.Equal(chunk.Length, _file.Read(chunk, position));
        }

        Assert.InRange(CountResidentPages(RangeBytes, FileBytes - RangeBytes), 0, before);
    }

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int descriptor, long position, long length, int advice);

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint Map(nint address, nuint length, int protection, int flags, int descriptor, long position);

    [LibraryImport("libc", EntryPoint = "memfd_create", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MakeInMemory(string name, uint flags);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nuint length);

    [LibraryImport("libc", EntryPoint = "mincore")]
    private static partial int InCore(nint address, nuint length, byte* pages);

    [LibraryImport("libc", EntryPoint = "preadv2")]
    private static partial nint PReadV2(int descriptor, Vector* vectors, int count, long position, int flags);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint Call(nint number, int descriptor, ulong* range, ulong* pages, uint flags);

    private static void WithHugePage(Action<Span<byte>> use)
    {
        var pages = new HugePages();
        var page = pages.Allocate();
        Assert.Equal(0, page % PageAllocator.PageBytes);
        use(new Span<byte>((void*)page, PageAllocator.PageBytes));
        pages.Free(page);
    }

    private void DropAll() => Assert.Equal(0, Advise(Descriptor, 0, 0, DontNeed));

    private long PagesAfter(Action read)
    {
        DropAll();
        read();
        return CountResidentPages(0, FileBytes);
    }

    private void ReadUncachedBySystem()
    {
        fixed (byte* start = new byte[FileBytes])
        {
            var vector = new Vector { Start = start, Length = FileBytes };
            if (PReadV2(Descriptor, &vector, 1, 0, DoNotCache) < 0)
            {
                Assert.Equal(FileBytes, _file.Read(new Span<byte>(start, FileBytes), 0));
            }
        }
    }

    /// <summary>Asserts that the reported residency matches mincore, and retries if it changes during the check.</summary>
    private void AssertMatchesMincore(long position, int length)
    {
        var first = position / Environment.SystemPageSize;
        var pageCount = ((position + length - 1) / Environment.SystemPageSize) - first + 1;
        bool before,
            reported,
            after;
        do
        {
            before = CountResidentPages(position, length) == pageCount;
            reported = _file.IsResident(position, length);
            after = CountResidentPages(position, length) == pageCount;
        } while (before != after);
        Assert.Equal(before || !SupportsCacheStat() || !PageCache.ReportsResidency(AppContext.BaseDirectory), reported);
    }

    /// <summary>Returns how many pages of the range mincore reports as resident.</summary>
    private long CountResidentPages(long position, int length)
    {
        var address = Map(0, FileBytes, 1, 1, Descriptor, 0);
        Assert.NotEqual(-1, address);
        try
        {
            var pages = new byte[FileBytes / Environment.SystemPageSize];
            fixed (byte* start = pages)
            {
                Assert.Equal(0, InCore(address, FileBytes, start));
            }

            var first = (int)(position / Environment.SystemPageSize);
            var last = (int)((position + length - 1) / Environment.SystemPageSize);
            return pages[first..(last + 1)].Count(page => (page & 1) != 0);
        }
        finally
        {
            _ = Unmap(address, FileBytes);
        }
    }

    /// <summary>Returns whether the kernel supports cachestat. Without it, everything counts as resident.</summary>
    private bool SupportsCacheStat()
    {
        var range = stackalloc ulong[2] { 0, FileBytes };
        var pages = stackalloc ulong[5];
        return Call(CacheStat, Descriptor, range, pages, 0) == 0;
    }

    private struct Vector
    {
        public byte* Start;
        public nuint Length;
    }
}
