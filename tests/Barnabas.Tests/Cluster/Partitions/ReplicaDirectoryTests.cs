using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Directories;
using Barnabas.Shared;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>
/// Checks replica placement: a replica never reuses a deleted topic's log, and is not created while its directory is offline.
/// </summary>
public sealed class ReplicaDirectoryTests : IDisposable
{
    private static readonly Uuid Topic = new(3, 3),
        Deleted = new(4, 4);
    private readonly TempFolder _folder = new();
    private readonly FileDisk _disk = new();
    private readonly List<LogDirectory> _open = [];

    public void Dispose()
    {
        _open.ForEach(directory => directory.Dispose());
        _folder.Dispose();
    }

    [Fact]
    public void Recreated_topic_does_not_claim_the_log_of_the_deleted_topic()
    {
        var (first, second) = (CreateDirectory("one", 1), CreateDirectory("two", 2));
        using var deleted = new LogFixture();
        using var current = new LogFixture();
        var found = new FoundLogs(new ReplicaDirectories([first, second], [], _ => false));
        found.Add(new FoundLog(Deleted, deleted.Log, first));
        found.Add(new FoundLog(Topic, current.Log, second));
        var others = new List<FoundLog>();
        Assert.Same(current.Log, Assert.Single(found.Claim(LogFixture.Partition, Topic, others.Add)).Log);
        Assert.Same(deleted.Log, Assert.Single(others).Log);
    }

    [Fact]
    public void Replica_is_not_created_while_its_directory_is_offline_or_missing()
    {
        var (first, second) = (CreateDirectory("one", 1), CreateDirectory("two", 2));
        var inspector = new ReplicaInspector(1, [first.Files, second.Files], false)
        {
            HasFailed = files => files == first.Files && !first.IsOnline,
        };
        Assert.Equal(ReplicaAction.Create, Decide(inspector, first.Id, isr: 1));
        first.Health.Fail("the test", new IOException("the test"));
        Assert.Equal(ReplicaAction.StayOffline, Decide(inspector, first.Id, isr: 1));
        Assert.Equal(ReplicaAction.StayOffline, Decide(inspector, new Uuid(1, 9), isr: 1));
        Assert.Equal(ReplicaAction.Create, Decide(inspector, second.Id, isr: 1));
    }

    [Fact]
    public void Replica_that_other_brokers_have_is_recreated_after_a_disk_replacement()
    {
        var first = CreateDirectory("one", 1);
        var missing = new Uuid(1, 9);
        Assert.Equal(ReplicaAction.Create, Decide(new(1, [first.Files], hasUnopenedDirectory: false), missing, isr: 2));

        // The replica may be in the directory that cannot be opened.
        Assert.Equal(ReplicaAction.StayOffline, Decide(new(1, [first.Files], hasUnopenedDirectory: true), missing, isr: 2));
    }

    [Fact]
    public void New_replica_goes_to_the_least_loaded_directory_with_free_space()
    {
        var (first, second) = (CreateDirectory("one", 1), CreateDirectory("two", 2));
        var directories = new ReplicaDirectories([first, second], [], _ => false);
        first.PartitionCount = 1;
        Assert.Same(second, directories.FindLeastLoaded());
        second.Health.FreeSpace.MarkFull();
        Assert.Same(first, directories.FindLeastLoaded());

        // If all directories are full, the least loaded is chosen.
        first.Health.FreeSpace.MarkFull();
        Assert.Same(second, directories.FindLeastLoaded());
    }

    private static ReplicaAction Decide(ReplicaInspector inspector, Uuid assigned, int isr)
    {
        var partition = new PartitionImage
        {
            Replicas = [1, 2],
            Directories = [assigned, DirectoryIds.Unassigned],
            Isr = [isr],
            Leader = isr,
            LeaderEpoch = 0,
            PartitionEpoch = 0,
        };
        var facts = inspector.Inspect(MetadataImage.Empty, new TopicImage("t", Topic, [partition]), 0, [], hasClosedCopy: false);
        return ReplicaRules.Decide(facts).Action;
    }

    private ReplicaDirectory CreateDirectory(string name, ulong id)
    {
        var path = _folder.At(name);
        Directory.CreateDirectory(path);
        LogDirectory.Format(_disk, path, new MetaProperties("a-cluster", 1, new Uuid(1, id)));
        var files = LogDirectory.Open(_disk, path, new Uuid(9, id));
        _open.Add(files);
        return new ReplicaDirectory(files, new DirectoryHealth(path, (_, _) => { }), null!);
    }
}
