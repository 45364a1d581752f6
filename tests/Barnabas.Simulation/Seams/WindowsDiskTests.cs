using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Simulation.Crashes;

namespace Barnabas.Simulation.Seams;

/// <summary>Open files and partition names on a disk with the rules of Windows.</summary>
public sealed class WindowsDiskTests
{
    private static readonly TopicPartition Upper = new("Orders", 0),
        Lower = new("orders", 0);
    private static readonly Uuid UpperId = new(7, 1),
        LowerId = new(7, 2),
        Unique = new(3, 3);
    private readonly SimDisk _raw = new(new SimClock(), new Randomness(1), isWindows: true);
    private readonly WindowsDisk _disk;

    public WindowsDiskTests()
    {
        _disk = new WindowsDisk(_raw);
        LogDirectory.Format(_disk, "/data", new MetaProperties("cluster", 1, new Uuid(1, 1)));
    }

    [Theory]
    [InlineData("rename directory", "a"), InlineData("delete directory", "a"), InlineData("recreate", "a")]
    [InlineData("replace", "a"), InlineData("replace", "a.deleted")]
    public void A_change_that_Windows_denies_succeeds_and_the_open_file_keeps_its_contents(string change, string name)
    {
        using var held = _disk.TryLock("/data/.lock");
        using (Write(_raw, $"/data/t-0/{name}", "old"))
        {
            Assert.Throws<DiskAccessException>(() => Apply(_raw));
        }

        using var file = Write(_disk, $"/data/t-0/{name}", "old");
        Apply(_disk);
        Assert.Equal("old", Read(file));
        Assert.Equal(change.EndsWith("directory", StringComparison.Ordinal) ? null : "new", Read($"/data/t-0/{name}"));

        _disk.DeleteDirectory("/data/t-0");
        _disk.DeleteDirectory("/data/t-1");
        Assert.Equal("old", Read(file));
        Assert.Equal([".lock", "meta.properties"], _raw.List("/data").Select(entry => entry.Name));

        void Apply(IDisk disk)
        {
            switch (change)
            {
                case "rename directory":
                    disk.Rename("/data/t-0", "/data/t-1");
                    break;
                case "delete directory":
                    disk.DeleteDirectory("/data/t-0");
                    break;
                case "recreate":
                    disk.Delete($"/data/t-0/{name}");
                    Write(disk, $"/data/t-0/{name}", "new").Dispose();
                    break;
                default:
                    Write(disk, "/data/t-0/b", "new").Dispose();
                    disk.Rename("/data/t-0/b", $"/data/t-0/{name}");
                    break;
            }
        }
    }

    [Fact]
    public void A_crash_while_an_open_file_is_replaced_leaves_one_version_and_no_copy()
    {
        for (var (step, hasCrashed) = (1, true); hasCrashed; step++)
        {
            var disk = new WindowsDisk(_raw);
            using var held = disk.TryLock("/data/.lock");
            Assert.Equal(disk.List("/data"), _raw.List("/data"));
            using var old = Write(disk, "/data/a", "old");
            Write(disk, "/data/b", "new").Dispose();
            hasCrashed = CrashingDisk.RunUntilCrash(_raw, _raw.Operations + step, false, () => disk.Rename("/data/b", "/data/a"));
            Assert.Equal(_raw.FileExists("/data/b") ? "old" : "new", Read("/data/a"));
        }
    }

    [Fact]
    public void A_new_log_does_not_adopt_a_directory_with_another_spelling()
    {
        using var directory = Open();
        Assert.True(directory.IgnoresCase);
        _disk.CreateDirectory("/data/Orders-0");
        AssertRejected(() => directory.CreateLog(Lower, LowerId, LogConfig.Default, 0));
        directory.CreateLog(Upper, UpperId, LogConfig.Default, 0).Log.Close();
        AssertRejected(() => directory.CreateLog(Lower, LowerId, LogConfig.Default, 0));
    }

    [Fact]
    public void A_move_does_not_start_or_end_at_the_directory_of_another_topic()
    {
        using var directory = Open();
        var future = directory.CreateFuture(Lower, LowerId, Unique, LogConfig.Default, 0, 0).Log;
        future.Close();
        directory.CreateLog(Upper, UpperId, LogConfig.Default, 0).Log.Close();
        AssertRejected(() => directory.Promote(future, -1, 0));
        AssertRejected(() => directory.CreateFuture(Lower, LowerId, new Uuid(3, 4), LogConfig.Default, 0, 0));
    }

    [Fact]
    public void A_stray_is_not_restored_over_the_directory_of_another_topic()
    {
        using (var earlier = Open())
        {
            earlier.CreateLog(Lower, LowerId, LogConfig.Default, 0).Log.Close();
            earlier.SetAside("/data/orders-0", Lower, Unique, isDeleted: false);
            earlier.CreateLog(Upper, UpperId, LogConfig.Default, 0).Log.Close();
        }

        using var directory = Open();
        AssertRejected(() => directory.RestoreStray(Lower, LowerId, LogConfig.Default, 0));
    }

    [Theory]
    [InlineData("aux.events", "aux"), InlineData("NUL.", "null.x"), InlineData("Com1.a.b", "com.example")]
    public void A_device_name_is_rejected(string reserved, string similar)
    {
        using var directory = Open();
        AssertRejected(() => directory.CreateLog(new(reserved, 0), LowerId, LogConfig.Default, 0));
        directory.CreateLog(new(similar, 0), UpperId, LogConfig.Default, 0).Log.Close();
    }

    private static IDiskFile Write(IDisk disk, string path, string text)
    {
        disk.CreateDirectory(Path.GetDirectoryName(path)!);
        var file = disk.Open(path, FileOpen.CreateOrTruncate);
        file.Write(Encoding.UTF8.GetBytes(text), 0);
        return file;
    }

    private static string Read(IDiskFile file)
    {
        var bytes = new byte[file.Length];
        return Encoding.UTF8.GetString(bytes, 0, file.Read(bytes, 0));
    }

    private string? Read(string path)
    {
        using var file = _raw.FileExists(path) ? _raw.Open(path, FileOpen.Read) : null;
        return file is null ? null : Read(file);
    }

    private LogDirectory Open() => LogDirectory.Open(_disk, "/data", default);

    private void AssertRejected(Action action)
    {
        var (entries, owner) = (_raw.List("/data"), Read("/data/Orders-0/partition.metadata"));
        Assert.False(DirectoryHealth.IsDiskFailure(Assert.Throws<PartitionNameException>(action)));
        Assert.Equal(entries, _raw.List("/data"));
        Assert.Equal(owner, Read("/data/Orders-0/partition.metadata"));
    }
}
