using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.LogManagement;

/// <summary>Runs the file cache on real files, with so few descriptors that opening one file closes another.</summary>
public sealed class CachingDiskTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly List<IDisposable> _opened = [];
    private FaultyDisk _real = null!;
    private CachingDisk _disk = null!;

    public CachingDiskTests() => UseDisk(capacity: 1, canSyncFileSystem: true);

    public void Dispose()
    {
        _opened.ForEach(file => file.Dispose());
        Assert.Equal(0, _disk.OpenCount);
        _folder.Dispose();
    }

    [Fact]
    public void Open_files_stay_within_the_capacity()
    {
        UseDisk(capacity: 4, canSyncFileSystem: true);
        var files = Enumerable.Range(0, 50).Select(i => Create($"p/{i}", $"text {i}")).ToList();
        Assert.Equal(Enumerable.Range(0, 50).Select(i => $"text {i}"), files.Select(Read));
        Assert.Equal(4, _disk.OpenCount);
    }

    [Fact]
    public void Frequently_used_file_stays_open_during_a_scan_of_others()
    {
        UseDisk(capacity: 8, canSyncFileSystem: true);
        var cold = Enumerable.Range(0, 100).Select(i => Create($"p/{i}", "cold")).ToList();
        var hot = Create("p/hot", "hot");
        _real.Calls.Clear();
        cold.ForEach(file => Assert.Equal(("cold", "hot"), (Read(file), Read(hot))));
        Assert.DoesNotContain(_real.Calls, call => call.Path == hot.Path);
    }

    [Fact]
    public void Pinned_file_is_not_closed()
    {
        var file = (IPinnableFile)Create("p/a", "pinned");
        var open = file.Pin();
        Create("p/b", "other");
        Assert.Equal("pinned", Read(open));
        file.Unpin();
    }

    [Theory]
    [InlineData("rename"), InlineData("replace"), InlineData("delete"), InlineData("move")]
    [InlineData("rename directory"), InlineData("delete directory")]
    public void Closed_file_keeps_its_bytes_when_another_file_takes_its_path(string change)
    {
        var old = Create("p/a", "old");
        var other = Create("q/other", "other");
        File.WriteAllText(_folder.At("p/b"), "new");
        Action run = change switch
        {
            "rename" => () => _disk.Rename(_folder.At("p/a"), _folder.At("p/a.deleted")),
            "replace" => () => _disk.Rename(_folder.At("p/b"), _folder.At("p/a")),
            "delete" => () => _disk.Delete(_folder.At("p/a")),
            "move" => () => _disk.Rename(_folder.At("p/a"), _folder.At("q/a")),
            "rename directory" => () => _disk.Rename(_folder.At("p"), _folder.At("p-delete")),
            _ => () => _disk.DeleteDirectory(_folder.At("p")),
        };
        run();
        var successor = Create("p/a", "new");
        Assert.Equal(["other", "old", "new", "other", "old"], new[] { other, old, successor, other, old }.Select(Read));
    }

    [Fact]
    public void Mass_deletion_keeps_few_files_open_and_the_others_fail_temporarily()
    {
        var files = Enumerable.Range(0, 100).Select(i => Create($"p/{i}", "old")).ToList();
        Create("q/other", "other");
        _disk.DeleteDirectory(_folder.At("p"));
        Create("p/99", "new");
        Assert.Equal("old", Read(files[0]));
        Assert.InRange(_disk.OpenCount, 1, 65);
        Assert.Throws<ResourceExhaustedException>(() => Read(files[99]));
    }

    [Fact]
    public void File_that_was_closed_with_unsynced_data_reports_the_error_of_the_file_system()
    {
        var (first, second) = (Create("p/a", "a"), Create("p/b", "b"));
        Create("p/c", "c");
        FailOnce("sync-all");
        Assert.Throws<IOException>(first.Sync);
        Assert.Throws<IOException>(second.Sync);
    }

    [Fact]
    public void One_file_system_sync_covers_all_closed_files_but_no_later_write()
    {
        var files = Enumerable.Range(0, 10).Select(i => Create($"p/{i}", "text")).ToList();
        files.ForEach(file => file.Sync());
        Assert.Equal(["sync-all"], GetSyncs());
        files[0].Write("more"u8, 4);
        files[0].Sync();
        Assert.Equal(["sync-all", "sync"], GetSyncs());
    }

    [Fact]
    public void Without_a_file_system_sync_a_file_is_synced_before_it_is_closed_and_keeps_the_error()
    {
        UseDisk(capacity: 1, canSyncFileSystem: false);
        var file = Create("p/a", "a");
        FailOnce("sync");
        var other = Create("p/b", "b");
        Assert.Contains(("sync", file.Path), _real.Calls);
        Assert.Throws<IOException>(file.Sync);
        Assert.Throws<IOException>(() => file.Write("more"u8, 1));
        other.Sync();
    }

    [Theory]
    [InlineData(true, 10, 1), InlineData(true, 2, 4), InlineData(false, 10, 20)]
    public void Only_large_batches_share_one_sync(bool canSyncFileSystem, int count, int syncs)
    {
        UseDisk(capacity: 100, canSyncFileSystem);
        var files = Enumerable.Range(0, count).Select(i => Create($"{i}/a", "text")).ToList();
        _disk.SyncAll(files, [.. files.Select(file => Path.GetDirectoryName(file.Path)!)]);
        Assert.Equal(syncs, GetSyncs().Count);
    }

    [Fact]
    public void Lack_of_descriptors_closes_cached_files()
    {
        UseDisk(capacity: 100, canSyncFileSystem: true);
        _real.Before = (call, _) =>
        {
            if (call == "create" && _disk.OpenCount >= 10)
            {
                throw new ResourceExhaustedException("EMFILE", 24);
            }
        };
        Assert.All(Enumerable.Range(0, 30).Select(i => Create($"p/{i}", "text")).ToList(), file => Assert.Equal("text", Read(file)));
    }

    [Fact]
    public void Open_file_is_used_without_allocating()
    {
        using var disk = new CachingDisk(new FileDisk(), 1);
        using var file = disk.OpenCached(_folder.At("a"), FileOpen.OpenOrCreate);
        var buffer = new byte[4];
        Assert.Equal(
            0,
            Enumerable
                .Range(0, 100)
                .Min(_ =>
                {
                    var before = GC.GetAllocatedBytesForCurrentThread();
                    file.Write(buffer, 0);
                    file.Read(buffer, 0);
                    return GC.GetAllocatedBytesForCurrentThread() - before;
                })
        );
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Concurrent_readers_never_get_the_bytes_of_a_file_that_swapped_names(bool portable)
    {
        _opened.Add(_disk = new CachingDisk(new FileDisk(portable), 2));
        var files = Enumerable.Range(0, 6).Select(i => Create($"p/{i}", $"text {i}")).ToArray();
        using var stop = new CancellationTokenSource();
        var readers = Task.WhenAll(
            Enumerable
                .Range(0, 3)
                .Select(first =>
                    Task.Factory.StartNew(
                        () =>
                        {
                            for (var i = first; !stop.IsCancellationRequested; i = (i + 1) % files.Length)
                            {
                                Assert.Equal($"text {i}", Read(files[i]));
                            }
                        },
                        TaskCreationOptions.LongRunning
                    )
                )
        );
        for (var i = 0; (i < 2_000 || _disk.ReopenCount < 2_000) && !readers.IsCompleted; i++)
        {
            var (first, second) = (_folder.At($"p/{i % 6}"), _folder.At($"p/{(i + 1) % 6}"));
            _disk.Rename(first, _folder.At("p/swap"));
            _disk.Rename(second, first);
            _disk.Rename(_folder.At("p/swap"), second);
        }

        await stop.CancelAsync();
        await readers.WaitAsync(Polling.Limit);
    }

    private static string Read(IDiskFile file)
    {
        var bytes = new byte[32];
        return Encoding.UTF8.GetString(bytes, 0, file.Read(bytes, 0));
    }

    private void UseDisk(int capacity, bool canSyncFileSystem)
    {
        _real = new FaultyDisk(new FileDisk()) { CanSyncFileSystem = canSyncFileSystem };
        _opened.Add(_disk = new CachingDisk(_real, capacity, minSharedSync: 8));
    }

    private IDiskFile Create(string name, string text)
    {
        _disk.CreateDirectory(Path.GetDirectoryName(_folder.At(name))!);
        var file = _disk.OpenCached(_folder.At(name), FileOpen.OpenOrCreate);
        _opened.Add(file);
        file.Write(Encoding.UTF8.GetBytes(text), 0);
        return file;
    }

    private void FailOnce(string failing) =>
        _real.Before = (call, _) =>
        {
            if (call == failing)
            {
                _real.Before = null;
                throw new IOException("EIO");
            }
        };

    private List<string> GetSyncs() =>
        [.. _real.Calls.Select(call => call.Call).Where(call => call.StartsWith("sync", StringComparison.Ordinal))];
}
