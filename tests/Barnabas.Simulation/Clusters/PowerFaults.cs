using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Journal;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Injects the faults that only a cluster that syncs must survive. Each ends with a power loss of all nodes at once. Owned by the
/// simulator's thread.
/// </summary>
/// <param name="world">Advances the simulation.</param>
/// <param name="faults">Picks and times the faults of leaders.</param>
internal sealed class PowerFaults(WholeClusterWorld world, ClusterFaultInjector faults)
{
    public const string Blackout = "blackout",
        BlackoutInRecovery = "blackout during recovery",
        ElectionDuringSync = "election during a slow sync",
        SyncFailed = "failed sync",
        MetadataSyncFailed = "failed sync of the metadata log";

    private Randomness Random => world.Random;

    /// <summary>Injects one round of faults into a healthy cluster.</summary>
    public void Inject()
    {
        switch (Random.Next(3))
        {
            case 0:
                ElectDuringSlowSyncs();
                break;
            case 1:
                FailSync();
                break;
            default:
                faults.AwaitUnreplicatedRecords(faults.PickLeader());
                CutPower();
                break;
        }
    }

    /// <summary>Moves the leadership while some replicas wait for their syncs, and cuts the power before or soon after those end.</summary>
    public void ElectDuringSlowSyncs()
    {
        var leader = faults.PickLeader();
        var led = faults.GetLedReplicas(leader).ConvertAll(replica => replica.Partition);
        world.RunUnderLoad(50);
        for (var count = 1 + Random.Next(2); count > 0; count--)
        {
            var slow = world.Hosts[Random.Next(world.Size)];
            slow.Loops.DiskDelayUs = 100_000 + Random.Next(1_000_000);
            world.Log($"each sync of node {slow.Id} takes {slow.Loops.DiskDelayUs} µs");
        }

        world.RunUnderLoad(Random.Next(100));
        leader.Stop(Random.Chance(0.5) ? StopKind.ProcessCrash : StopKind.PowerLoss);
        world.RunUnderLoad(WholeClusterWorld.SettledMs, HasMoved);
        if (HasMoved())
        {
            world.Faults.Add(ElectionDuringSync);
        }

        world.RunUnderLoad(Random.Next(300));
        CutPower();

        bool HasMoved() => world.Hosts.Any(host => faults.GetLedReplicas(host).Exists(replica => led.Contains(replica.Partition)));
    }

    /// <summary>Fails a sync, restarts that process on the same page cache, lets it catch up, and then cuts the power.</summary>
    public void FailSync()
    {
        var host = Random.Chance(0.5) ? faults.PickLeader() : world.Hosts[Random.Next(world.Hosts.Count)];
        var choice = host.Id > world.Size ? 0 : Random.Next(5);
        host.Disk.FailsWriteBack = path =>
        {
            var isMetadata = path.Contains(MetadataLog.DirectoryName, StringComparison.Ordinal);
            var hasRecords =
                path.EndsWith(".log", StringComparison.Ordinal) || path.Contains(JournalFormat.DirectoryName, StringComparison.Ordinal);
            var fails = choice switch
            {
                0 => isMetadata && hasRecords,
                1 => !hasRecords,
                _ => !isMetadata && hasRecords,
            };
            if (fails)
            {
                host.Disk.FailsWriteBack = _ => false;
                world.LastShortageUs = world.Clock.MonotonicUs;
                world.Faults.Add(choice == 0 ? MetadataSyncFailed : SyncFailed);
                world.Log($"node {host.Id} fails to sync {path}");
            }

            return fails;
        };
        if (choice == 0 && world.Hosts.Take(world.Size).First(other => other != host) is var restarted)
        {
            // A healthy cluster rarely writes metadata.
            restarted.Stop(StopKind.ProcessCrash);
            restarted.Start();
        }

        world.RunUnderLoad(1_000, () => host.Disk.HasFailedWriteBack);
        host.Disk.FailsWriteBack = _ => false;
        world.RunUnderLoad(Random.Next(100));
        host.Stop(StopKind.ProcessCrash);
        host.Start();
        world.RunFor(WholeClusterWorld.SettledMs, world.AreInSync);
        world.RunUnderLoad(Random.Next(500));
        CutPower();
    }

    /// <summary>Cuts the power of all nodes, and starts them in any order. Sometimes the power fails again while they recover.</summary>
    public void CutPower()
    {
        CutPowerOnce(Blackout);
        if (Random.Chance(0.3))
        {
            world.RunUnderLoad(Random.Next(1_000));
            CutPowerOnce(BlackoutInRecovery);
        }
    }

    private void CutPowerOnce(string kind)
    {
        if (Random.Chance(0.3))
        {
            world.Hosts[Random.Next(world.Hosts.Count)].CrashDuringDiskIo(StopKind.PowerLoss);
        }

        world.Faults.Add(kind);
        world.Log("all nodes lose power");
        foreach (var host in world.Hosts)
        {
            host.Loops.DiskDelayUs = 0;
            host.Stop(StopKind.PowerLoss);
        }

        foreach (var host in world.Hosts.OrderBy(_ => Random.Next(1_000)).ToList())
        {
            world.RunFor(Random.Next(Random.Chance(0.8) ? 100 : 3_000));
            host.Start();
        }
    }
}
