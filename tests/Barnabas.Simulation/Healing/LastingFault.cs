using Barnabas.Base.Loops;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Healing;

/// <summary>A fault of one broker that lasts until the round ends.</summary>
public enum LastingFault
{
    /// <summary>The logs and the metadata are on a disk that hangs.</summary>
    HungDisk,

    /// <summary>The logs' disk hangs, and heartbeats continue.</summary>
    HungDataDisk,

    /// <summary>Each write takes a second.</summary>
    SlowDisk,

    /// <summary>The free space is below the reserve.</summary>
    LowSpace,

    /// <summary>The link to one other broker is cut.</summary>
    CutLink,

    /// <summary>The link to the active controller is cut.</summary>
    CutControllerLink,

    /// <summary>Other nodes cannot connect to the broker, whose own connections work.</summary>
    Unreachable,

    /// <summary>The broker can connect only to the active controller, and accepts all connections.</summary>
    UnableToCall,
}

/// <summary>Causes lasting faults, which <see cref="ClusterFaultInjector.Heal"/> ends. Stateless.</summary>
internal static class LastingFaults
{
    public static void Begin(WholeClusterWorld world, ClusterHost host, LastingFault fault)
    {
        world.Log($"node {host.Id} has a lasting fault: {fault}");
        var others = world.Hosts.Where(other => other != host).ToList();
        switch (fault)
        {
            case LastingFault.HungDisk:
                host.Loops.Hang(~ThreadKind.Watchdog);
                break;
            case LastingFault.HungDataDisk:
                host.Loops.Hang(ThreadKind.Io | ThreadKind.Disk);
                break;
            case LastingFault.SlowDisk:
                host.Loops.DiskDelayUs = 1_000_000;
                ReportSlowWrites(world, host);
                break;
            case LastingFault.LowSpace:
                host.Disk.FreeBytes = 8 << 20;
                world.LastShortageUs = long.MaxValue / 2;
                break;
            case LastingFault.CutLink:
                Cut(world, host, others.First(other => other.Node!.QuorumLeaderEpoch is null));
                break;
            case LastingFault.CutControllerLink:
                Cut(world, host, others.Find(other => other.Node!.QuorumLeaderEpoch is not null) ?? others[0]);
                break;
            case LastingFault.UnableToCall:
                others.RemoveAll(other => other.Node!.QuorumLeaderEpoch is not null);
                others.ForEach(other => world.Network.BlockCalls(host.Address, other.Address));
                break;
            default:
                others.ForEach(other => world.Network.BlockCalls(other.Address, host.Address));
                break;
        }
    }

    public static void Cut(WholeClusterWorld world, ClusterHost host, ClusterHost other)
    {
        world.Network.Block(host.Address, other.Address);
        world.Network.Block(other.Address, host.Address);
    }

    // No time passes within a turn, so the broker cannot measure a write itself.
    private static void ReportSlowWrites(WholeClusterWorld world, ClusterHost host)
    {
        if (host is { Loops.DiskDelayUs: > 0 and var delayUs, Node: { } node })
        {
            var loop = new Loop("slow write", host.Loops.CreateHost(0), host.Clock);
            node.Broker.Logs.Directories.All[0].Health.SlowDisk.RecordWrite(delayUs, host.Clock.MonotonicUs, loop);
            world.Events.After(delayUs, () => ReportSlowWrites(world, host));
        }
    }
}
