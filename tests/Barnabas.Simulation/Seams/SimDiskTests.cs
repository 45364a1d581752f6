using Barnabas.Base.Seams;
using Barnabas.Simulation.Crashes;

namespace Barnabas.Simulation.Seams;

/// <summary>Checks that the simulated disk loses data in the ways that a real one does, and in no other.</summary>
public sealed class SimDiskTests
{
    private const int Sector = SimPageCache.PageBytes;

    [Fact]
    public void Power_loss_keeps_any_subset_of_overwritten_sectors_and_all_synced_ones()
    {
        var outcomes = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 0UL; seed < 300; seed++)
        {
            var disk = Create(seed, "aaaa");
            Write(disk, "bbb", sector: 1);
            disk.Restart(isPowerLoss: true);
            outcomes.Add(Read(disk));
        }

        Assert.Equal(["aaaa", "aaab", "aaba", "aabb", "abaa", "abab", "abba", "abbb"], outcomes);
    }

    [Fact]
    public void Power_loss_leaves_holes_in_appended_data()
    {
        var outcomes = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 0UL; seed < 300; seed++)
        {
            var disk = Create(seed, "a");
            Write(disk, "b", sector: 1);
            Write(disk, "c", sector: 2);
            disk.Restart(isPowerLoss: true);
            outcomes.Add(Read(disk));
        }

        Assert.Equal(["a", "a0", "a00", "a0c", "ab", "ab0", "abc"], outcomes);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Page_of_a_failed_sync_is_readable_until_it_leaves_the_cache_and_is_never_written(bool isPowerLoss)
    {
        var disk = CreateWithFailedPage();
        disk.Restart(isPowerLoss: false);
        Write(disk, "c", sector: 2).Sync();
        Assert.Equal("abc", Read(disk));
        if (isPowerLoss)
        {
            disk.Restart(isPowerLoss);
        }
        else
        {
            disk.Open("/f", FileOpen.Read).DropCachedPages();
        }

        Assert.Equal("a0c", Read(disk));
    }

    [Fact]
    public void Write_to_a_part_of_a_failed_page_makes_the_whole_page_dirty()
    {
        var disk = CreateWithFailedPage();
        var file = disk.Open("/f", FileOpen.ReadWrite);
        file.Write("b"u8, Sector + 7);
        file.Sync();
        disk.Restart(isPowerLoss: true);
        Assert.Equal("ab", Read(disk));
    }

    [Fact]
    public void Dropping_cached_pages_keeps_dirty_ones()
    {
        var disk = Create(0, "a");
        var file = Write(disk, "b", sector: 1);
        file.DropCachedPages();
        Assert.Equal((false, true), (file.IsResident(0, 1), file.IsResident(Sector, 1)));
        Assert.Equal("ab", Read(disk));
    }

    private static SimDisk CreateWithFailedPage()
    {
        var disk = Create(0, "a");
        disk.FailsWriteBack = _ => true;
        Assert.Throws<IOException>(Write(disk, "b", sector: 1).Sync);
        disk.FailsWriteBack = _ => false;
        return disk;
    }

    private static SimDisk Create(ulong seed, string sectors)
    {
        var disk = CrashingDisk.Create(seed);
        disk.ReordersWrites = true;
        Write(disk, sectors, sector: 0);
        disk.SyncAll();
        return disk;
    }

    // Each letter fills one sector.
    private static IDiskFile Write(SimDisk disk, string sectors, int sector)
    {
        var file = disk.Open("/f", FileOpen.OpenOrCreate);
        file.Write(sectors.SelectMany(letter => Enumerable.Repeat((byte)letter, Sector)).ToArray(), sector * Sector);
        return file;
    }

    private static string Read(SimDisk disk) =>
        string.Concat(
            Log.SmallFile.Read(disk, "/f")
                .Chunk(Sector)
                .Select(bytes => bytes.Distinct().Single() is > 0 and var letter ? (char)letter : '0')
        );
}
