using System.Runtime;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Partitions;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>These tests run alone, because any broker thread of the process can claim a collection that is due.</summary>
[Collection(nameof(WholeProcess))]
public sealed class GcTriggerTests
{
    [Fact]
    public void Exceeding_the_budget_triggers_a_generation_0_collection()
    {
        GcTrigger.Start();
        var before = GC.CollectionCount(0);
        for (long allocated = 0; allocated <= GcTrigger.BudgetBytes; allocated += 10_000)
        {
            GC.KeepAlive(new byte[10_000]);
        }

        GcTrigger.CollectIfDue();
        Assert.True(GC.CollectionCount(0) > before);
    }

    [Fact]
    public void Large_heap_enables_background_collections()
    {
        GcTrigger.Start();
        var retained = GC.AllocateUninitializedArray<byte>(80 << 20);
        Polling.Until(() =>
        {
            GC.KeepAlive(new byte[1 << 20]);
            GcTrigger.CollectIfDue();
            return GCSettings.LatencyMode == GCLatencyMode.Interactive;
        });
        GC.KeepAlive(retained);
    }

    [Fact]
    public void Many_changed_objects_trigger_a_generation_1_collection()
    {
        GcTrigger.Start();
        var periods = new int[GcTrigger.MaxChangedObjects];
        for (var round = 0; round < 2; round++)
        {
            var before = GC.CollectionCount(1);
            foreach (ref var period in periods.AsSpan())
            {
                ChangedObjects.Add(ref period);
            }

            GcTrigger.CollectIfDue();
            Assert.True(GC.CollectionCount(1) > before);
            Assert.InRange(ChangedObjects.Count, 0, periods.Length / 2);
        }
    }

    [Fact]
    public void Generation_1_is_collected_once_it_has_reached_its_limit()
    {
        GC.Collect();
        List<byte[]> survivors = [];

        // The runtime need not promote every survivor, for example next to a pinned object.
        do
        {
            GcTrigger.Start();
            survivors.AddRange(Enumerable.Range(0, (int)GcTrigger.MaxGeneration1Bytes / 10_000 + 1).Select(_ => new byte[10_000]));
            GC.Collect(0);
        } while (GC.GetGCMemoryInfo().GenerationInfo[1].SizeAfterBytes < GcTrigger.MaxGeneration1Bytes);

        var before = GC.CollectionCount(1);
        for (long allocated = 0; allocated <= GcTrigger.BudgetBytes; allocated += 10_000)
        {
            GC.KeepAlive(new byte[10_000]);
        }

        // A remaining broker thread may have claimed the collection.
        GcTrigger.CollectIfDue();
        Polling.Until(() => GC.CollectionCount(1) > before);
        GC.KeepAlive(survivors);
    }

    [Fact]
    public void Object_that_changes_repeatedly_counts_once()
    {
        var period = 0;
        ChangedObjects.Reset();
        for (var i = 0; i < 10_000; i++)
        {
            ChangedObjects.Add(ref period);
        }

        Assert.InRange(ChangedObjects.Count, 1, 1000);
    }

    [Fact]
    public void Written_replica_and_opened_file_count_as_changed()
    {
        using var folder = new TempFolder();
        using var replica = new ReplicaFixture(isr: [1]);
        using var disk = new CachingDisk(new FileDisk(), 1);
        ChangedObjects.Reset();
        replica.Append();
        Assert.NotEqual(0, ChangedObjects.Count);

        ChangedObjects.Reset();
        using var file = disk.OpenCached(folder.At("a"), FileOpen.OpenOrCreate);
        Assert.NotEqual(0, ChangedObjects.Count);
    }

    [Fact]
    public void Longest_pause_survives_later_collections()
    {
        GC.Collect();
        var longest = GcPauses.Sample();
        Assert.InRange(longest, TimeSpan.FromTicks(1), GC.GetTotalPauseDuration());
        GC.Collect(0);
        Assert.True(GcPauses.Sample() >= longest);
    }
}
