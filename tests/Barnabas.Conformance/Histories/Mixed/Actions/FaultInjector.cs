using Barnabas.Base.Seams;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Actions;

/// <summary>Kills, restarts and pauses nodes. Each fault has ended when its call returns. Owned by the test's thread.</summary>
/// <param name="primary">The cluster of the clients.</param>
/// <param name="standby">The cluster that mirrors it.</param>
/// <param name="monitor">The run's monitor.</param>
/// <param name="random">The test thread's random numbers.</param>
/// <param name="sparesFirstNode">Whether the first node is only paused, so that its process shows any growth over the whole run.</param>
internal sealed class FaultInjector(MixedCluster primary, MixedCluster standby, RunMonitor monitor, Randomness random, bool sparesFirstNode)
{
    private readonly MixedNode[] _stoppable = primary.Nodes[(sparesFirstNode ? 1 : 0)..];

    /// <summary>Returns a cycle of all faults. The long pause exceeds the session timeout, so the paused leader is deposed.</summary>
    public ShuffledCycle<Action> CreateCycle() =>
        new(
            random,
            () => Restart("kill", isClean: false, Pick(_stoppable)),
            () => Restart("kill of several nodes", isClean: false, _stoppable),
            () => Restart("kill of the standby", isClean: false, standby.Nodes),
            () => Restart("clean restart", isClean: true, Pick(_stoppable)),
            () => Pause("short pause", Pick([.. primary.Nodes, .. standby.Nodes]), 200 + random.Next(1_500)),
            () => Pause("long pause", Pick(primary.Nodes), 4_000 + random.Next(2_000))
        );

    private MixedNode Pick(MixedNode[] nodes) => nodes[random.Next(nodes.Length)];

    // The durations of the faults are inputs of the test. They do not wait for a condition.
    private void Restart(string fault, bool isClean, params MixedNode[] nodes)
    {
        monitor.Note($"{fault}: {string.Join(", ", nodes.Select(node => node.Name))}");
        Array.ForEach(nodes, node => node.Stop(isClean));
        Thread.Sleep(random.Next(random.Chance(0.5) ? 500 : 4_000));

        // A node may need the quorum before it responds, so the nodes start concurrently.
        Task.WaitAll([.. nodes.Select(node => Task.Factory.StartNew(node.Start, TaskCreationOptions.LongRunning))]);
        monitor.Note("restarted");
        monitor.Count(fault);
    }

    private void Pause(string fault, MixedNode node, int durationMs)
    {
        monitor.Note($"{fault}: {node.Name}");
        node.Broker.Freeze();
        Thread.Sleep(durationMs);
        node.Broker.Process.Signal(ChildProcess.SigContinue);
        monitor.Note("resumed");
        monitor.Count(fault);
    }
}
