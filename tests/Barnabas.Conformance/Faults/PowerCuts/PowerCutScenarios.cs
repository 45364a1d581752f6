using Barnabas.Base.Seams;
using Barnabas.Client;
using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Histories.Mixed.Actions;
using Barnabas.Conformance.Histories.Mixed.Nodes;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>
/// The ways in which a cluster loses its power. All nodes run again when a scenario returns. Its delays are inputs of the test, and do not
/// wait for a condition. Owned by the test's thread.
/// </summary>
/// <param name="power">The cluster.</param>
/// <param name="monitor">The run's monitor.</param>
/// <param name="random">The test thread's random numbers.</param>
/// <param name="waitForClients">Waits until every kind of client has had new acknowledgements.</param>
internal sealed class PowerCutScenarios(PowerCutCluster power, RunMonitor monitor, Randomness random, Action waitForClients)
{
    /// <summary>Exceeds the default interval of the journal's checkpoints.</summary>
    private const int LongUptimeMs = 10_500;

    private MixedNode[] All => power.Nodes;

    /// <summary>Returns an endless sequence of scenarios. A short test takes only the first two, which are not random.</summary>
    public IEnumerable<Action> Create()
    {
        var isSingle = All.Length == 1;
        Action[] common = [CutAll, CutAllAgainDuringRecovery, CutAllAfterLongUptime];
        var cycle = new ShuffledCycle<Action>(
            random,
            isSingle
                ? [.. common, CutAll, CutAll]
                : [.. common, CutOne, CutOneSilently, CutTwo, CutOneAndThenTheOthers, CutAllDuringElections]
        );
        yield return CutAll;
        yield return isSingle ? CutAllAgainDuringRecovery : CutOneAndThenTheOthers;
        while (true)
        {
            yield return cycle.Next();
        }
    }

    private void CutAll()
    {
        power.CutPower(All);
        Restore("all nodes", All);
    }

    private void CutAllAgainDuringRecovery()
    {
        power.CutPower(All);
        Array.ForEach(All, node => power.InterruptRecovery(node, random.Next(random.Chance(0.5) ? 100 : 1_000)));
        Restore("all nodes, and again during the recovery", All);
    }

    private void CutAllAfterLongUptime()
    {
        Thread.Sleep(LongUptimeMs - random.Next(3_000));
        power.CutPower(All);
        Restore("all nodes around a checkpoint", All);
    }

    private void CutOne()
    {
        var node = PickWhenReplicated();
        power.CutPower([node]);
        waitForClients();
        Restore("one node", node);
    }

    private void CutOneSilently()
    {
        var node = PickWhenReplicated();
        power.CutPowerSilently(node, random.Next(5_000));
        Restore("one node, silently", node);
    }

    private void CutTwo()
    {
        MixedNode[] nodes = [.. All.Except([Pick()])];
        power.CutPower(nodes);
        Restore("two nodes", nodes);
    }

    // The second cut interrupts the failover, or follows acknowledgements that the first node lacks.
    private void CutOneAndThenTheOthers()
    {
        var first = PickWhenReplicated();
        power.CutPower([first]);
        if (random.Chance(0.5))
        {
            waitForClients();
        }
        else
        {
            Thread.Sleep(random.Next(random.Chance(0.5) ? 300 : 4_000));
        }

        power.CutPower([.. All.Except([first])]);
        Restore("one node, and then the others", All);
    }

    // The first cut moves leaders away from their preferred replicas, so that the elections have an effect.
    private void CutAllDuringElections()
    {
        CutOne();
        power.Cluster.WaitUntilReplicated();
        using var cancellation = new CancellationTokenSource();
        var elections = Task.CompletedTask;
        power.CutPower(All, beforeCut: () =>
        {
            elections = power.Cluster.Call(admin => Task.FromResult(admin.Replicas.ElectPreferredLeadersAsync(cancel: cancellation.Token)));
            Thread.Sleep(random.Next(random.Chance(0.5) ? 10 : 200));
        });
        cancellation.Cancel();
        try
        {
            elections.GetAwaiter().GetResult();
        }
        catch (Exception error) when (error is OperationCanceledException or BarnabasException)
        {
            monitor.Note($"the elections were interrupted: {error.Message}");
        }

        Restore("all nodes during elections", All);
    }

    // The delays vary the order in which the nodes return.
    private void Restore(string scenario, params MixedNode[] nodes)
    {
        var maxDelayMs = random.Chance(0.7) ? 200 : 2_000;
        power.RestorePower(nodes, () => random.Next(maxDelayMs));
        monitor.Count(scenario);
    }

    private MixedNode Pick() => All[random.Next(All.Length)];

    // The other nodes can continue without this one only if both are in the ISR.
    private MixedNode PickWhenReplicated()
    {
        power.Cluster.WaitUntilReplicated();
        return Pick();
    }
}
