using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>A cluster in which each node has a separate loop file system, and can lose its power. Owned by the test's thread.</summary>
/// <remarks>
/// A sync that races with the shutdown of its file system can succeed although its data is lost, which a real power cut does not permit.
/// Each process is therefore killed or stopped first, so that it cannot acknowledge such a sync.
/// </remarks>
internal sealed class PowerCutCluster : IDisposable
{
    private const string Name = "node";
    private const int DiskMegabytes = 2048;

    private readonly List<LoopFileSystem> _disks = [];
    private readonly RunMonitor _monitor;

    /// <summary>Starts one node for each file system type. The disk images remain in the folder.</summary>
    public PowerCutCluster(string[] fileSystems, string folder, RunMonitor monitor)
    {
        _monitor = monitor;
        try
        {
            foreach (var (index, type) in fileSystems.Index())
            {
                _disks.Add(new LoopFileSystem(DiskMegabytes, type, MixedCluster.GetDataFolder(Name, index + 1, folder)));
            }

            Cluster = new MixedCluster(Name, fileSystems.Length, folder, CreateSettings(), monitor);
        }
        catch
        {
            _disks.ForEach(disk => disk.Dispose());
            throw;
        }
    }

    public MixedCluster Cluster { get; }

    public MixedNode[] Nodes => Cluster.Nodes;

    /// <summary>Cuts the power of the nodes at the same time. Their connections are reset.</summary>
    /// <param name="nodes">The nodes, which must be running.</param>
    /// <param name="beforeCut">Runs after the health checks, immediately before the cut.</param>
    public void CutPower(MixedNode[] nodes, Action? beforeCut = null)
    {
        Array.ForEach(nodes, node => node.ExpectExit());
        _monitor.Note($"power cut: {Describe(nodes)}");
        beforeCut?.Invoke();

        // The disks fail without waiting for the exits, so that the syncs in progress do not complete.
        Array.ForEach(nodes, node => node.Broker.Process.Signal(ChildProcess.SigKill));
        Array.ForEach(nodes, node => GetDisk(node).CutPower());
        _monitor.Note("the disks have failed");
        Array.ForEach(nodes, node => node.Broker.Process.WaitForExit());
    }

    /// <summary>Cuts the power of a node whose connections stay open for the given time, so that its peers notice only silence.</summary>
    public void CutPowerSilently(MixedNode node, int silenceMs)
    {
        node.ExpectExit();
        node.Broker.Freeze();

        // Once one thread has stopped, no other thread returns from a system call.
        Polling.Until(() => File.ReadLines($"/proc/{node.Broker.Process.Id}/status").Contains("State:\tT (stopped)"));
        GetDisk(node).CutPower();
        _monitor.Note($"silent power cut: {node.Name}");
        Thread.Sleep(silenceMs);
        node.Broker.Kill();
    }

    /// <summary>Starts a node that has no power, and cuts its power again after the given time, whether or not it has recovered.</summary>
    public void InterruptRecovery(MixedNode node, int afterMs)
    {
        GetDisk(node).Remount();
        node.SaveLog();
        node.Broker.StartAndKill(TimeSpan.FromMilliseconds(afterMs));
        GetDisk(node).CutPower();
        _monitor.Note($"power cut {afterMs} ms after the start: {node.Name}");
    }

    /// <summary>Starts the nodes, each after its delay. They start concurrently, because a node may need the quorum to respond.</summary>
    public void RestorePower(MixedNode[] nodes, Func<int> getDelayMs)
    {
        Task.WaitAll([.. nodes.Select(node => Restore(node, getDelayMs()))]);
        _monitor.Note($"restarted: {Describe(nodes)}");

        Task Restore(MixedNode node, int delayMs) =>
            Task.Factory.StartNew(
                () =>
                {
                    GetDisk(node).Remount();
                    Thread.Sleep(delayMs);
                    node.Start();
                },
                TaskCreationOptions.LongRunning
            );
    }

    public void Dispose()
    {
        // A file system cannot be unmounted until its process has exited.
        Array.ForEach(Nodes, node => node.Broker.Kill());
        Cluster.Dispose();
        _disks.ForEach(disk => disk.Dispose());
    }

    private static string Describe(MixedNode[] nodes) => string.Join(", ", nodes.Select(node => node.Name));

    // The settings of syncs, the journal and checkpoints keep their defaults. These only shorten the waits after a cut.
    private static Dictionary<string, string> CreateSettings() =>
        new(GroupTimings.Create(heartbeatMs: 500, sessionMs: 6_000))
        {
            ["auto.create.topics.enable"] = "false",
            ["broker.heartbeat.interval.ms"] = "500",
            ["broker.session.timeout.ms"] = "3000",
            ["share.coordinator.state.topic.num.partitions"] = "5",
            ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "1000",
            ["group.share.min.record.lock.duration.ms"] = "4000",
            ["group.share.record.lock.duration.ms"] = "4000",
            ["group.share.max.delivery.count.limit"] = "25",
        };

    private LoopFileSystem GetDisk(MixedNode node) => _disks[node.Id - 1];
}
