using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Log;

public sealed class LogDirectoryTests : IDisposable
{
    private static readonly Uuid Topic = new(0x1234, 0x5678),
        Other = new(0x9999, 0x1111);
    private readonly TempFolder _folder = new();
    private readonly FileDisk _disk = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Empty_directory_can_be_formatted_and_an_unrelated_one_is_rejected()
    {
        Assert.Equal(DirectoryKind.Empty, LogDirectory.Inspect(_disk, _folder.At("none")));
        Assert.Equal(DirectoryKind.Empty, LogDirectory.Inspect(_disk, _folder.Path));
        Format();
        Assert.Equal(DirectoryKind.Kafka, LogDirectory.Inspect(_disk, _folder.Path));
        Directory.CreateDirectory(_folder.At("home"));
        File.WriteAllText(_folder.At("home/letter.txt"), "");
        var exception = Assert.Throws<LogDirectoryException>(() => LogDirectory.Inspect(_disk, _folder.At("home")));
        Assert.Contains("letter.txt", exception.Message);
        Assert.Throws<LogDirectoryException>(() => LogDirectory.Inspect(_disk, _folder.At("home/letter.txt")));
    }

    [Fact]
    public void Kafkas_meta_properties_are_read_and_a_missing_directory_id_is_added()
    {
        const string Text = "#\n#Sat Nov 21 10:00:00 UTC 2026\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\nversion=1\nnode.id=7\n";
        File.WriteAllText(_folder.At("meta.properties"), Text);
        using (var opened = LogDirectory.Open(_disk, _folder.Path, Other))
        {
            Assert.Equal(new MetaProperties("MkU3OEVBNTcwNTJENDM2Qg", 7, Other), opened.Meta);
            Assert.Equal(Text, File.ReadAllText(_folder.At("meta.properties")));
            opened.Accept();
        }

        using var reopened = LogDirectory.Open(_disk, _folder.Path, Topic);
        Assert.Equal(Other, reopened.Meta.DirectoryId);
    }

    [
        Theory,
        InlineData("version=0\nbroker.id=1\n"),
        InlineData("version=1\ncluster.id=x\n"),
        InlineData(""),
        InlineData("version=1\ncluster.id=x\nnode.id=1\ndirectory.id=zz\n")
    ]
    public void Invalid_meta_properties_are_reported_with_their_path(string text)
    {
        File.WriteAllText(_folder.At("meta.properties"), text);
        Assert.Contains(_folder.Path, Assert.Throws<LogDirectoryException>(() => LogDirectory.Open(_disk, _folder.Path, Other)).Message);
    }

    [Fact]
    public void Directory_is_locked_by_one_broker_at_a_time()
    {
        Format();
        using (LogDirectory.Open(_disk, _folder.Path, Other))
        {
            Assert.Throws<LogDirectoryException>(() => LogDirectory.Open(_disk, _folder.Path, Other));
        }

        LogDirectory.Open(_disk, _folder.Path, Other).Dispose();
    }

    [Fact]
    public void Clean_shutdown_marker_is_consumed_by_one_start()
    {
        Format();
        var first = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.Equal((false, -1L), (first.WasClean, first.PreviousBrokerEpoch));
        first.CloseClean(801);
        Assert.Equal("{\"version\":0,\"brokerEpoch\":801}", File.ReadAllText(_folder.At(".kafka_cleanshutdown")));
        Assert.False(File.Exists(_folder.At(".lock")));
        var second = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.Equal((true, 801L), (second.WasClean, second.PreviousBrokerEpoch));
        second.Dispose();

        // That start was aborted before any log was opened, so the marker remains.
        var third = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.True(third.WasClean);
        third.ClearCleanShutdown();
        third.Dispose();
        using var fourth = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.False(fourth.WasClean);
    }

    [Fact]
    public void Partitions_are_created_discovered_and_removed()
    {
        Format();
        var first = LogDirectory.Open(_disk, _folder.Path, Other);
        first.CreateLog(new("a", 0), Topic, LogConfig.Default, 1).Log.Close();
        first.CreateLog(new("b-c", 12), Topic, LogConfig.Default, 1).Log.Close();
        Assert.Equal($"version: 0\ntopic_id: {Topic}", File.ReadAllText(_folder.At("a-0/partition.metadata")));
        Assert.Equal(_folder.At("a-0.00000000000099990000000000001111-delete"), first.MarkDeleted(new("a", 0), Other));
        first.CreateLog(new("s", 3), Topic, LogConfig.Default, 1).Log.Abandon();
        Assert.EndsWith("-stray", first.SetAside(_folder.At("s-3"), new("s", 3), Other, isDeleted: false));
        first.Dispose();
        using var second = LogDirectory.Open(_disk, _folder.Path, Other);
        var found = Assert.Single(second.Partitions);
        Assert.Equal((new TopicPartition("b-c", 12), (Uuid?)Topic), (found.Partition, found.TopicId));
        second.Remove(Assert.Single(second.PendingDeletions));
        Assert.Equal(
            ["b-c-12", "s-3.00000000000099990000000000001111-stray"],
            Directory.GetDirectories(_folder.Path).Select(Path.GetFileName).Order()
        );
    }

    [Fact]
    public void Long_topic_name_is_shortened_to_fit_the_delete_suffix()
    {
        var name = DirectoryListing.CreateUniqueName(new(new string('x', 249), 0), Other, DirectoryListing.DeletedSuffix);
        Assert.Equal(255, name.Length);
        Assert.EndsWith(".00000000000099990000000000001111-delete", name);
    }

    [Fact]
    public void Future_log_with_a_long_topic_name_does_not_prevent_startup()
    {
        Directory.CreateDirectory(_folder.At(DirectoryListing.CreateUniqueName(new(new string('x', 249), 12), Other, "-future")));
        Assert.Equal(12, Assert.Single(DirectoryListing.Read(_disk, _folder.Path, null).Futures).Partition.Partition);
    }

    [Fact]
    public void Stray_with_a_long_topic_name_is_restored_only_for_its_topic_ID()
    {
        Format();
        var name = new TopicPartition(new string('x', 249), 12);
        using (var first = LogDirectory.Open(_disk, _folder.Path, Other))
        {
            first.CreateLog(name, Topic, LogConfig.Default, 1).Log.Close();
            first.SetAside(_folder.At($"{name}"), name, Other, isDeleted: false);
        }

        using var second = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.Null(second.RestoreStray(name, Other, LogConfig.Default, 1));
        second.RestoreStray(name, Topic, LogConfig.Default, 1)?.Log.Close();
        Assert.Equal([_folder.At($"{name}")], Directory.GetDirectories(_folder.Path));
    }

    [Fact]
    public void Subdirectory_that_is_not_a_partition_is_rejected_by_name()
    {
        Format();
        Directory.CreateDirectory(_folder.At("holiday pictures"));
        Assert.Contains("holiday", Assert.Throws<LogDirectoryException>(() => LogDirectory.Open(_disk, _folder.Path, Other)).Message);
        Assert.False(File.Exists(_folder.At(".lock")));
    }

    /// <summary>Otherwise one process could lock the unlinked file while another locks a new file.</summary>
    [Fact]
    public void Lock_file_is_kept_once_the_directory_was_used()
    {
        Format();
        var used = LogDirectory.Open(_disk, _folder.Path, Other);
        used.Accept();
        used.CloseClean(1);
        Assert.True(File.Exists(_folder.At(".lock")));
        LogDirectory.Open(_disk, _folder.Path, Other).Dispose();
        Assert.True(File.Exists(_folder.At(".lock")));
    }

    [PeerTheory(Need.Linux), InlineData(0), InlineData(0x100)]
    public void Unreadable_partition_is_reported_and_the_others_are_found(int mode)
    {
        Format();
        using (var first = LogDirectory.Open(_disk, _folder.Path, Other))
        {
            first.CreateLog(new("a", 0), Topic, LogConfig.Default, 1).Log.Close();
            first.CreateLog(new("a", 1), Topic, LogConfig.Default, 1).Log.Close();
        }

        _folder.SetMode("", 0x1FF);
        _folder.SetMode("a-0", mode);
        UnprivilegedUser.Run(() =>
        {
            using var second = LogDirectory.Open(_disk, _folder.Path, Other);
            Assert.Contains(_folder.At("a-0"), second.Partitions[0].Error);
            Assert.Null(second.Partitions[1].Error);
            Assert.Equal(Topic, second.Partitions[1].TopicId);
        });
        _folder.SetMode("a-0", 0x1C0);
    }

    /// <summary>This happens in containers, to directories that come from the image.</summary>
    [Fact]
    public void Directory_that_cannot_be_renamed_is_moved_file_by_file()
    {
        Format();
        var disk = new FailingDisk(_disk)
        {
            Before = (operation, path) =>
            {
                if (operation == "rename" && Directory.Exists(path))
                {
                    throw new CrossDeviceException("injected: cross-device rename");
                }
            },
        };
        using var directory = LogDirectory.Open(disk, _folder.Path, Other);
        directory.CreateLog(new("a", 0), Topic, LogConfig.Default, 1).Log.Close();
        directory.CreateLog(new("b", 0), Topic, LogConfig.Default, 1).Log.Close();
        var files = Directory.GetFiles(_folder.At("a-0")).Select(Path.GetFileName).Order().ToList();
        Assert.NotEmpty(files);
        var stray = directory.SetAside(_folder.At("a-0"), new("a", 0), Other, isDeleted: false);
        Assert.Equal(files, Directory.GetFiles(stray).Select(Path.GetFileName).Order());
        directory.Remove(directory.MarkDeleted(new("b", 0), Other));
        Assert.Equal([stray], Directory.GetDirectories(_folder.Path));
    }

    [Fact]
    public void Checkpoints_have_Kafkas_format_and_are_used_at_the_next_start()
    {
        Format();
        var first = LogDirectory.Open(_disk, _folder.Path, Other);
        first.CreateLog(new("a", 0), Topic, LogConfig.Default, 1).Log.Close();
        first.RecoveryPoints.Write([new(new("a", 0), 0), new(new("b", 1), 7)]);
        first.HighWatermarks.Write([new(new("b", 1), 5)]);
        first.LogStarts.Write([new(new("a", 0), 3)]);
        first.CloseClean(1);
        Assert.Equal("0\n2\na 0 0\nb 1 7\n", File.ReadAllText(_folder.At("recovery-point-offset-checkpoint")));
        File.WriteAllText(_folder.At("cleaner-offset-checkpoint"), "");
        using var second = LogDirectory.Open(_disk, _folder.Path, Other);
        Assert.Equal(5, second.HighWatermarks.FindLoaded(new("b", 1)));
        var log = second.OpenLog(second.Partitions[0], LogConfig.Default, 1).Log;
        Assert.Equal((3L, 3L), (log.View.LogStartOffset, log.View.LogEndOffset));
        log.Abandon();
    }

    [Fact]
    public void Checkpoint_entries_of_recreated_logs_are_dropped()
    {
        Format();
        var first = LogDirectory.Open(_disk, _folder.Path, Other);
        first.RecoveryPoints.Write([new(new("a", 0), 4), new(new("b", 1), 7)]);
        first.LogStarts.Write([new(new("a", 0), 3)]);
        first.Dispose();
        using (var second = LogDirectory.Open(_disk, _folder.Path, Other))
        {
            second.PruneCheckpoints(new HashSet<TopicPartition> { new("b", 1) });
        }

        Assert.Equal("0\n1\nb 1 7\n", File.ReadAllText(_folder.At("recovery-point-offset-checkpoint")));
        Assert.Equal("0\n0\n", File.ReadAllText(_folder.At("log-start-offset-checkpoint")));
    }

    [Fact]
    public void Malformed_log_start_checkpoint_is_an_IO_error()
    {
        Format();
        File.WriteAllText(_folder.At("log-start-offset-checkpoint"), "0\n2\na 0 1\n");
        Assert.Contains(
            "log-start-offset-checkpoint",
            Assert.ThrowsAny<IOException>(() => LogDirectory.Open(_disk, _folder.Path, Other)).Message
        );
        AssertUnlocked();
    }

    private void AssertUnlocked()
    {
        using var held = _disk.TryLock(_folder.At(".lock"));
        Assert.NotNull(held);
    }

    private void Format() => LogDirectory.Format(_disk, _folder.Path, new MetaProperties("MkU3OEVBNTcwNTJENDM2Qg", 1, Other));
}
