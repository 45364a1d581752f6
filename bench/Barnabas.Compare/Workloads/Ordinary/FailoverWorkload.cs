namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>
/// Takes nodes away under load. The measure is the time to write one record to every partition, because the load alone reaches each
/// partition too rarely. Owned by the main thread.
/// </summary>
internal sealed class FailoverWorkload(string name, string title, BrokerSetup setup, int partitions) : Workload(name, title, setup)
{
    // With the default batch size, one batch for each partition would not fit in the producer's buffer.
    private static readonly ClientShape Shape = new(ValueBytes: 100)
    {
        Rate = 1000,
        HasKeys = true,
        ProducerSettings = "batch.size=1024 delivery.timeout.ms=600000 max.block.ms=600000",
    };

    /// <summary>Whether a node hangs with its connections open, instead of exiting.</summary>
    public bool Hangs { get; init; }

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override void Prepare(Contender contender) =>
        contender.Keep(TopicSet.WithPartitions(Name, Math.Max(Setup.Nodes, contender.Scaled(partitions)))).Create(contender.Ports);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var clients = contender.Clients;
        clients.Open(contender, Setup, contender.Get<TopicSet>(), Shape);
        var values = contender.IsWarmingUp
            ? clients.Measure(contender, Shape.ValueBytes, contender.Seconds).Usage.Throughput
            : MeasureFaults(contender);
        clients.Close();
        return values;
    }

    private (Metric, double)[] MeasureFaults(Contender contender)
    {
        contender.Clients.Start();
        List<(Metric, double)> values = [(Metric.Sweep, Wait.Time(contender.Clients.Sweep))];
        if (Hangs)
        {
            values.Add((Metric.AfterHang, Fail(contender, isController: false, node => Interrupt(contender, node.Suspend)).WriteSeconds));
        }
        else
        {
            double Kill(ChildProcess node) => Interrupt(contender, () => node.Kill(includesDescendants: false));
            var killed = Fail(contender, isController: false, Kill);
            var stopped = Fail(contender, isController: false, node => ShutDown(contender, node, values));
            values.AddRange((Metric.AfterKill, killed.WriteSeconds), (Metric.IsrAfterKill, killed.IsrSeconds));
            values.AddRange((Metric.DuringShutdown, stopped.WriteSeconds), (Metric.IsrAfterShutdown, stopped.IsrSeconds));
            values.Add((Metric.AfterControllerKill, Fail(contender, isController: true, Kill).WriteSeconds));
        }

        contender.Clients.Stop();
        return [.. values];
    }

    private static (double WriteSeconds, double IsrSeconds) Fail(Contender contender, bool isController, Func<ChildProcess, double> fault)
    {
        Wait.For(contender.Seconds / 4);
        var (victim, survivor) = contender.SelectVictim(isController);
        var writeSeconds = fault(victim.Process);
        victim.Process.Kill();
        ClusterState.WaitUntilOutOfSync(survivor, victim);
        var isrSeconds = Wait.Time(() =>
        {
            victim.Launch();
            ClusterState.WaitForFullIsr(survivor);
        });

        // The next victim must lead its share of the partitions, and the producer must know that.
        ClusterState.RestoreLeaders(survivor);
        contender.Clients.Sweep();
        return (writeSeconds, isrSeconds);
    }

    private static double Interrupt(Contender contender, Action fault) => Wait.Time(fault) + Wait.Time(contender.Clients.Sweep);

    // The leaders move at some time between the signal and the exit, so the writes repeat, and the slowest counts.
    private static double ShutDown(Contender contender, ChildProcess node, List<(Metric, double)> values)
    {
        var (stopping, longestSeconds) = (Loads.Start(() => Wait.Time(node.StopCleanly)), 0.0);
        for (var hasExited = false; !hasExited; )
        {
            hasExited = stopping.IsCompleted;
            longestSeconds = Math.Max(longestSeconds, Wait.Time(contender.Clients.Sweep));
        }

        values.Add((Metric.Stop, stopping.GetAwaiter().GetResult()));
        return longestSeconds;
    }
}
