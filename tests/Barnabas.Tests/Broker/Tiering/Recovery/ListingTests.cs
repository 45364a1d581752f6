using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Tiering.Recovery;

/// <summary>Tests the listing with which a leader searches the store for segments that the metadata lacks.</summary>
public sealed class ListingTests
{
    // The wrappers use the filters that the interfaces provide for a bucket and for a simulated disk.
    [Theory]
    [InlineData(false, false), InlineData(true, false), InlineData(false, true)]
    public void Listing_omits_exactly_the_objects_of_the_known_segments(bool wrapsStore, bool wrapsDisk)
    {
        using var folder = new TempFolder();
        using var directory = new DirectoryStore(wrapsDisk ? new FaultyDisk(new FileDisk()) : new FileDisk(), folder.Path);
        var store = wrapsStore ? new FaultyStore().Wrap(directory) : directory;
        var objects = new SegmentObjects(store, "prefix.1/", SegmentObjects.DefaultChunkBytes);
        var partition = new RemotePartition("a.b", new Uuid(1, 1), 0);
        var known = new RemoteSegment(partition, new Uuid(2, 1), 0, 5, []) { SizeBytes = 3, MaxTimestampMs = -1 };
        RemoteSegment[] unknown = [known with { Id = new Uuid(3, 1) }, known with { Id = new Uuid(2, 2), StartOffset = 5 }];
        foreach (var key in unknown.Append(known).SelectMany(objects.GetKeys))
        {
            store.Put(key, new MemorySource(new byte[3]), 3);
        }

        Assert.Equal(unknown.SelectMany(objects.GetKeys).ToDictionary(key => key, _ => 3L), objects.ListExcept(partition, [known]));
    }
}
