using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;
namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>
/// Checks replica placement: a replica never reuses a deleted topic's log, and is not created while its directory is offline.
/// </summary>
public sealed class ReplicaPlaceTests : IDisposable
{
    private static readonly Uuid Topic = new(3, 3), Deleted = new(4, 4);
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
        var (one, two) = (Make("one", 1), Make("two", 2));
        using var deleted = new LogFixture();
        using var own = new LogFixture();
        var found = new FoundLogs(new ReplicaDirectories([one, two], [], _ => false));
        found.Add(new FoundLog(Deleted, deleted.Log, one));
        found.Add(new FoundLog(Topic, own.Log, two));
        var others = new List<FoundLog>();
        Assert.Same(own.Log, found.Claim(LogFixture.Partition, Topic, one.Id, others.Add)!.Log);
        Assert.Same(deleted.Log, Assert.Single(others).Log);
    }

    [Fact]
    public void Replica_is_not_created_while_its_directory_is_offline_or_missing()
    {
        var (one, two) = (Make("one", 1), Make("two", 2));
        var directories = new ReplicaDirectories([one, two], [], _ => false);
        Assert.Same(one, directories.PlaceFor(one.Id, canBeCopied: false));
        one.Health.Fail("the test", new IOException("the test"));
        Assert.Null(directories.PlaceFor(one.Id, canBeCopied: false));
        Assert.Null(directories.PlaceFor(new Uuid(1, 9), canBeCopied: false));
        Assert.Same(two, directories.PlaceFor(two.Id, canBeCopied: false));
    }

    [Fact]
    public void Replica_that_other_brokers_have_is_recreated_after_a_disk_replacement()
    {
        var one = Make("one", 1);
        var gone = new Uuid(1, 9);
        Assert.Same(one, new ReplicaDirectories([one], [], _ => false).PlaceFor(gone, canBeCopied: true));

        // The replica may be in the directory that cannot be opened.
        Assert.Null(new ReplicaDirectories([one], ["/two"], _ => false).PlaceFor(gone, canBeCopied: true));
    }

    [Fact]
    public void New_replica_goes_to_the_least_loaded_directory_with_free_space()
    {
        var (one, two) = (Make("one", 1), Make("two", 2));
        var directories = new ReplicaDirectories([one, two], [], _ => false);
        one.PartitionCount = 1;
        Assert.Same(two, directories.PlaceFor(DirectoryIds.Unassigned, canBeCopied: false));
        two.Health.Room.Exhaust();
        Assert.Same(one, directories.PlaceFor(DirectoryIds.Unassigned, canBeCopied: false));

        // If all directories are full, the least loaded is chosen.
        one.Health.Room.Exhaust();
        Assert.Same(two, directories.PlaceFor(DirectoryIds.Unassigned, canBeCopied: false));
    }

    private ReplicaDirectory Make(string name, ulong id)
    {
        var path = _folder.At(name);
        Directory.CreateDirectory(path);
        LogDirectory.Format(_disk, path, new MetaProperties("a-cluster", 1, new Uuid(1, id)));
        var files = LogDirectory.Open(_disk, path, new Uuid(9, id));
        _open.Add(files);
        return new ReplicaDirectory(files, new DirectoryHealth(path, (_, _) => { }), null!);
    }
}
