using Barnabas.Compare.Workloads.Outages.Lab;
using Barnabas.Compare.Workloads.Outages.Probes;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>The outages. bench/README.md describes them. Immutable.</summary>
internal static class OutageCatalog
{
    public const string MetadataLog = "__cluster_metadata-0";

    private static readonly Outage[] Disks =
    [
        new("hung-leader", "Hung disk: leader", Hang),
        new("hung-controller", "Hung disk: active controller", Hang) { Role = VictimRole.Controller },
        new("hung-follower", "Hung disk: follower", Hang) { Role = VictimRole.Follower },
        new("hung-data", "Hung data disk, separate metadata disk", Hang) { HasMetadataDisk = true },
        new("slow-leader", "One second per write: leader", Slow) { MinSeconds = 60 },
        new("slow-controller", "One second per write: active controller", Slow) { MinSeconds = 60, Role = VictimRole.Controller },
        new("slow-follower", "One second per write: follower", Slow) { MinSeconds = 60, Role = VictimRole.Follower },
        new("disk-error", "I/O errors", cluster => Cause(cluster.Disk.CutPower)),
        new("full-reserve", "One disk has 8 MiB left", cluster => Cause(() => cluster.Disk.Fill(8 << 20), cluster.Disk.FreeSpace)),
        new("full-leader", "One disk is full: leader", Fill),
        new("full-controller", "One disk is full: active controller", Fill) { Role = VictimRole.Controller },
        new("full-all", "All disks are full", FillAll) { MaxSeconds = 30, AffectsAll = true },
        new("blackout", "All nodes lose power", cluster => Cause(cluster.CutPower)) { AffectsAll = true },
        WithFsync(new("blackout-fsync", "All nodes lose power, with fsync", cluster => Cause(cluster.CutPower)) { AffectsAll = true }),
    ];

    private static readonly Outage[] Links =
    [
        new("paused-leader", "Paused process: leader", Pause),
        new("paused-controller", "Paused process: active controller", Pause) { Role = VictimRole.Controller },
        new("cut-brokers", "Cut link between two brokers", cluster =>
            Cut(cluster, cluster.Others.First(node => node != cluster.Controller))
        ),
        new("cut-controller", "Cut link to the active controller", cluster => Cut(cluster, cluster.Controller)) { MaxSeconds = 330 },
        new("unreachable-leader", "Peers cannot connect to a leader", BlockListeners) { MaxSeconds = 330 },
        new("unreachable-controller", "Peers cannot connect to the active controller", BlockListeners) { Role = VictimRole.Controller },
    ];

    private static readonly Outage[] Files =
    [
        DamageHistory("flip-leader", "Flipped bit: leader", segments => FileDamage.FlipBit(segments[1])),
        DamageHistory("flip-follower", "Flipped bit: follower", segments => FileDamage.FlipBit(segments[1])) with
        {
            Role = VictimRole.Follower,
        },
        DamageHistory("missing-oldest", "Oldest segment missing: leader", segments => FileDamage.Delete(segments[0])),
        DamageHistory("missing-middle", "Middle segment missing: leader", segments => FileDamage.Delete(segments[1])),
        DamageHistory("missing-follower", "Middle segment missing: follower", segments => FileDamage.Delete(segments[1])) with
        {
            Role = VictimRole.Follower,
        },
        DamageHistory("short-segment", "Truncated sealed segment: leader", segments => FileDamage.Halve(segments[1])),
        Damage("flip-offsets", "Flipped bit: __consumer_offsets", data => ForEachSegment(data, FileDamage.FlipBit, "__consumer_offsets-*")),
        Damage("flip-metadata", "Flipped bit: metadata log", data => ForEachSegment(data, FileDamage.FlipBit, MetadataLog)),
        Damage(
            "lost-tail",
            "Lost tails of a topic and the metadata",
            data => ForEachSegment(data, FileDamage.Halve, "java-*", MetadataLog),
            crashes: true
        ),
        Damage("wiped", "Wiped node", data => Directory.Delete(data, recursive: true), crashes: true),
    ];

    private static readonly Outage[] Clients =
    [
        new("descriptors", "Exhausted file descriptors", cluster => OpenConnections(cluster, 1500, maxDescriptors: 1024))
        {
            TriesNewClients = true,
        },
        new("idle-connections", "12,000 connections", cluster => OpenConnections(cluster, 12_000)) { TriesNewClients = true },
        Flood("producer-flood", "1.4 million producer IDs, with 256 MiB", cluster => Floods.CreateProducers(cluster, 1_400_000)),
        Flood("group-flood", "490,000 groups, with 256 MiB", cluster => Floods.CreateGroups(cluster, 490_000)),
        WithTls(
            new("expired-certificate", "Expired certificates", _ => new())
            {
                AffectsAll = true,
                TriesNewClients = true,
                MinSeconds = 40,
            }
        ),
    ];

    public static Section[] Sections { get; } =
    [Create("disk-outages", Disks), Create("link-outages", Links), Create("file-outages", Files), Create("client-outages", Clients)];

    public static Outage Find(string name, double scale) =>
        new[] { Disks, Links, Files, Clients, [Saturation.Create(scale)] }.SelectMany(each => each).Single(each => each.Name == name);

    private static Section Create(string name, Outage[] outages) =>
        new(Section.Outages, name, [.. outages.Select(outage => new OutageWorkload(outage))]);

    private static ActiveFault Cause(Action begin, Action? end = null)
    {
        begin();
        return new(end);
    }

    private static ActiveFault Hang(LabCluster cluster) => Cause(cluster.Disk.Freeze, cluster.Disk.Thaw);

    private static ActiveFault Fill(LabCluster cluster) => Cause(() => cluster.Disk.Fill(0), cluster.Disk.FreeSpace);

    private static ActiveFault FillAll(LabCluster cluster) =>
        Cause(() => Array.ForEach(cluster.Disks, disk => disk.Fill(0)), () => Array.ForEach(cluster.Disks, disk => disk.FreeSpace()));

    private static ActiveFault Pause(LabCluster cluster) => Cause(cluster.Victim.Process.Suspend, cluster.Victim.Process.Resume);

    private static ActiveFault Cut(LabCluster cluster, BenchBroker peer) =>
        Cause(() => cluster.Network.Cut(cluster.Victim, peer), cluster.Network.Repair);

    private static ActiveFault BlockListeners(LabCluster cluster) =>
        Cause(() => Array.ForEach(cluster.Others, peer => cluster.Network.BlockListeners(peer, cluster.Victim)), cluster.Network.Repair);

    // Each thaw lets the waiting writes pass, and the next ones wait again.
    private static ActiveFault Slow(LabCluster cluster)
    {
        var hasEnded = false;
        var freezing = Loads.Start(() =>
        {
            for (; !Volatile.Read(ref hasEnded); cluster.Disk.Thaw())
            {
                cluster.Disk.Freeze();
                Thread.Sleep(1000);
            }

            return true;
        });
        return new(() =>
        {
            Volatile.Write(ref hasEnded, true);
            freezing.GetAwaiter().GetResult();
        });
    }

    private static ActiveFault OpenConnections(LabCluster cluster, int count, int? maxDescriptors = null)
    {
        var victim = cluster.Victim;
        if (maxDescriptors is not null)
        {
            ChildProcess.Run(["prlimit", "--pid", $"{victim.Process.Id}", $"--nofile={maxDescriptors}:"], victim.Folder);
        }

        var sockets = Floods.Connect(victim, count);
        return new(() => sockets.ForEach(socket => socket.Dispose()));
    }

    private static void ForEachSegment(string data, Action<string> damage, params string[] patterns)
    {
        foreach (var pattern in patterns)
        {
            var segments = FileDamage.ListSegments(data, pattern);
            Array.ForEach(segments is [] ? throw new InvalidOperationException($"{pattern} has no records to damage") : segments, damage);
        }
    }

    private static Outage Damage(string name, string title, Action<string> changeData, bool crashes = false) =>
        new(name, title, cluster => Cause(() => cluster.RestartVictim(changeData, crashes)))
        {
            DamagesFiles = true,
            MinSeconds = 30,
            MaxSeconds = 50,
        };

    private static Outage DamageHistory(string name, string title, Action<string[]> damage) =>
        Damage(name, title, data => damage(FileDamage.ListSegments(data, StoredHistory.Folder)));

    private static Outage Flood(string name, string title, Func<LabCluster, ActiveFault> begin)
    {
        var outage = new Outage(name, title, begin)
        {
            AffectsAll = true,
            TriesNewClients = true,
            MaxSeconds = 300,
        };

        // By default, Kafka's cleaner would take half of this heap.
        return outage with
        {
            Setup = outage.Setup with { LimitsHeap = true, HeapMiB = 256, KafkaSettings = $"log.cleaner.dedupe.buffer.size={16 << 20}" },
        };
    }

    private static Outage WithTls(Outage outage) => outage with { Setup = outage.Setup with { UsesTls = true } };

    private static Outage WithFsync(Outage outage) => outage with { Setup = outage.Setup.WithFsync() };
}
