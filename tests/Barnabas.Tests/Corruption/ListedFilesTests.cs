using Barnabas.Shared;

namespace Barnabas.Tests.Corruption;

/// <summary>
/// Tests each kind of unknown or corrupt file. The broker handles them as Kafka does, except that a corrupt auxiliary file never causes the
/// loss of records or topics.
/// </summary>
public sealed class ListedFilesTests : IDisposable
{
    private const string Clean = "barnabas-0.1.0-first-clean",
        Killed = "barnabas-0.1.0-first-killed";
    private const string Rolling = "rolling-4-0",
        Metadata = "__cluster_metadata-0";
    private OpenedDirectory? _opened;

    public void Dispose() => _opened?.Dispose();

    [Theory, InlineData(Clean), InlineData(Killed)]
    public async Task Unknown_files_are_left_untouched(string corpus)
    {
        var directory = Unpack(corpus);
        string[] names = ["letter.txt", $"{Rolling}/letter.txt", $"{Rolling}/letter.tmp", $"{Rolling}/42.log", $"{Metadata}/letter.txt"];
        foreach (var name in names)
        {
            directory.Write(name, "Dear Milena");
        }

        Assert.Equal("", await directory.OpenAsync());
        Assert.All(names, name => Assert.Equal("Dear Milena", File.ReadAllText(directory.At(name))));
    }

    [Fact]
    public async Task Directory_that_is_not_a_partition_fails_startup()
    {
        var directory = Unpack(Clean);
        Directory.CreateDirectory(directory.At("holiday pictures"));
        Assert.Contains(directory.At("holiday pictures"), await directory.GetStartupErrorAsync());
    }

    [Fact]
    public async Task Partition_of_an_unknown_topic_is_renamed_as_stray()
    {
        var directory = Unpack(Clean);
        LiveFolder.Copy(directory.At(Rolling), directory.At("unknown-7"));
        Assert.Equal("", await directory.OpenAsync());
        var stray = Assert.Single(Directory.GetDirectories(directory.At(""), "unknown-7.*-stray"));
        Assert.NotEmpty(Directory.GetFiles(stray, "*.log"));
        Assert.Contains(stray, directory.Log);
    }

    [Fact]
    public async Task Deleted_directories_are_removed_and_orphaned_future_replicas_become_strays()
    {
        var directory = Unpack(Clean);
        string[] suffixes = ["delete", "stray", "future"];
        var names = suffixes.ToDictionary(suffix => suffix, suffix => $"gone-0.0123456789abcdef0123456789abcdef-{suffix}");
        foreach (var name in names.Values)
        {
            LiveFolder.Copy(directory.At(Rolling), directory.At(name));
        }

        Assert.Equal("", await directory.OpenAsync());
        Assert.False(Directory.Exists(directory.At(names["delete"])));
        Assert.True(Directory.Exists(directory.At(names["stray"])));
        Assert.False(Directory.Exists(directory.At(names["future"])));
        Assert.Equal(2, Directory.GetDirectories(directory.At(""), "gone-0.*-stray").Length);
    }

    [Theory]
    [InlineData("recovery-point-offset-checkpoint"), InlineData("replication-offset-checkpoint"), InlineData("cleaner-offset-checkpoint")]
    public async Task Empty_checkpoint_has_no_entries(string name)
    {
        var directory = Unpack(Clean);
        directory.Write(name, "");
        Assert.Equal("", await directory.OpenAsync());
    }

    [Theory]
    [InlineData(Clean, "recovery-point"), InlineData(Killed, "recovery-point"), InlineData(Killed, "replication")]
    [InlineData(Clean, "cleaner")]
    public async Task Malformed_checkpoint_that_the_logs_can_replace_is_reported_and_ignored(string corpus, string kind)
    {
        var (directory, name) = (Unpack(corpus), $"{kind}-offset-checkpoint");
        directory.Write(name, "0\n2\nrolling 0 five\n");
        Assert.Equal("", await directory.OpenAsync());
        Assert.Contains(directory.At(name), directory.Log);
    }

    [Fact]
    public async Task Malformed_log_start_checkpoint_fails_startup_with_its_path()
    {
        var (directory, name) = (Unpack(Clean), "log-start-offset-checkpoint");
        directory.Write(name, "0\n2\nrolling 0 five\n");
        Assert.Contains(directory.At(name), await directory.GetStartupErrorAsync());
    }

    [Theory]
    [InlineData(Clean, ".index"), InlineData(Clean, ".timeindex"), InlineData(Killed, ".index"), InlineData(Killed, ".timeindex")]
    [Trait("Category", "Slow")]
    public async Task Missing_or_wrongly_sized_indexes_are_rebuilt(string corpus, string suffix)
    {
        var directory = Unpack(corpus);
        var files = Directory.GetFiles(directory.At(Rolling), "*" + suffix).Order().ToList();
        Assert.NotEmpty(files);
        File.Delete(files[0]);
        File.AppendAllText(files[^1], "x");
        Assert.Equal("", await directory.OpenAsync());
        Assert.Contains(files[0], directory.Log);
    }

    [Theory, InlineData(Clean), InlineData(Killed)]
    public async Task Corrupt_epoch_checkpoints_and_producer_snapshots_are_rebuilt(string corpus)
    {
        var directory = Unpack(corpus);
        directory.Write($"{Rolling}/leader-epoch-checkpoint", "0\nfive\n");
        foreach (var snapshot in Directory.GetFiles(directory.At(Rolling), "*.snapshot"))
        {
            File.WriteAllText(snapshot, "snapshot");
        }

        Assert.Equal("", await directory.OpenAsync());
        Assert.Contains(directory.At($"{Rolling}/leader-epoch-checkpoint"), directory.Log);
    }

    [Theory, InlineData(Clean), InlineData(Killed)]
    public async Task Trailing_zeros_are_truncated(string corpus)
    {
        // A power loss and log.preallocate both leave trailing zeros.
        var directory = Unpack(corpus);
        foreach (var name in new[] { Rolling, Metadata })
        {
            var last = Directory.GetFiles(directory.At(name), "*.log").Order().Last();
            directory.Change(Path.GetRelativePath(directory.At(""), last), bytes => [.. bytes, .. new byte[100_000]]);
        }

        Assert.Equal("", await directory.OpenAsync());
        Assert.Contains($"{Rolling}: truncated 100000 bytes", directory.Log);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Corruption_inside_a_log_is_reported_and_later_records_are_kept(bool wasFlushed)
    {
        var directory = Unpack(Killed);
        var files = Directory.GetFiles(directory.At(Rolling), "*.log").Order().ToList();
        var first = Path.GetFileNameWithoutExtension(files[0]);
        var lengths = files.Select(file => new FileInfo(file).Length).ToList();
        directory.Flip($"{Rolling}/{first}.log", 70);
        File.Delete(directory.At($"{Rolling}/{first}.index")); // Forces a scan of the segment.
        if (!wasFlushed)
        {
            File.Delete(directory.At("recovery-point-offset-checkpoint"));
        }

        var served = await directory.PictureAsync();
        var records = served.Where(line => line.StartsWith($"record {Rolling} ", StringComparison.Ordinal)).ToList();
        if (wasFlushed)
        {
            // Corrupt flushed data is kept, and consumers that read it get an error.
            Assert.Contains($"{Rolling} is corrupt", directory.Log);
            Assert.StartsWith($"record {Rolling} 0: CorruptMessage", Assert.Single(records));
            Assert.Equal(lengths, files.Select(file => new FileInfo(file).Length));
        }
        else
        {
            // A power loss can leave a gap in unflushed data. Recovery removes the gap and keeps the records after it.
            Assert.Contains($"{Rolling} lost the records from 0 to ", directory.Log);
            Assert.Contains(directory.Written.Last(line => line.StartsWith($"record {Rolling} ", StringComparison.Ordinal)), records);
            Assert.Empty(records.Except(directory.Written));
        }
    }

    [Fact]
    public async Task Corrupt_quorum_state_fails_startup_with_its_path()
    {
        var directory = Unpack(Clean);
        directory.Write($"{Metadata}/quorum-state", "{\"leaderId\":1,\"lead");
        Assert.Contains(directory.At($"{Metadata}/quorum-state"), await directory.GetStartupErrorAsync());
    }

    [Fact]
    public async Task Corruption_inside_the_metadata_log_fails_startup_with_its_path()
    {
        var directory = Unpack(Clean);
        var log = Path.Join(Metadata, "00000000000000000000.log");
        var length = new FileInfo(directory.At(log)).Length;
        directory.Flip(log, (int)(length / 2));
        Assert.Contains(directory.At(Metadata), await directory.GetStartupErrorAsync());
        Assert.Equal(length, new FileInfo(directory.At(log)).Length);
    }

    [Fact]
    public async Task Torn_write_in_the_metadata_log_is_truncated_and_logged()
    {
        var directory = Unpack(Killed);
        directory.Change(Path.Join(Metadata, "00000000000000000000.log"), bytes => [.. bytes, .. bytes[..50]]);
        Assert.Equal("", await directory.OpenAsync());
        Assert.Contains("truncated 50 bytes", directory.Log);
    }

    [Fact]
    public async Task Missing_metadata_log_fails_startup_if_partitions_exist()
    {
        var directory = Unpack(Clean);
        foreach (var file in Directory.GetFiles(directory.At(Metadata), "0*.*"))
        {
            File.Delete(file);
        }

        Assert.Contains(directory.At(Metadata), await directory.GetStartupErrorAsync());
        Assert.True(Directory.Exists(directory.At(Rolling)));
    }

    private OpenedDirectory Unpack(string corpus) => _opened = new OpenedDirectory(corpus);
}
