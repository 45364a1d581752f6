using System.Collections.Concurrent;
using Barnabas.Compare.Workloads.Outages.Calculations;
using Barnabas.Compare.Workloads.Outages.Lab;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>Runs <c>barnabas doctor</c> until it names the node that has the fault. Owned by one thread at a time.</summary>
internal sealed class DoctorProbe
{
    private const int LimitSeconds = 40,
        IntervalSeconds = 10;

    private readonly string[] _command,
        _healthy;
    private readonly string _folder;
    private readonly BenchBroker[] _culprits;

    /// <summary>Records the findings of the cluster, which must be healthy.</summary>
    public DoctorProbe(string program, LabCluster cluster, BenchBroker[] culprits)
    {
        (_command, _folder, _culprits) = (
            [program, "doctor", "-o", "jsonl", "--brokers", cluster.Servers],
            cluster.Victim.Folder,
            culprits
        );
        _healthy = Run();
    }

    /// <summary>The first finding that has named a culprit, or null.</summary>
    public string? Naming { get; private set; }

    /// <summary>Examines the cluster regularly, until the observation ends.</summary>
    public void Watch(CancellationToken observation)
    {
        while (Naming is null && !observation.WaitHandle.WaitOne(TimeSpan.FromSeconds(IntervalSeconds)))
        {
            Examine();
        }
    }

    public void Examine() =>
        Naming ??= DoctorFindings.FindNaming(
            _healthy,
            Run(),
            [.. _culprits.Select(node => node.Id)],
            [Floods.ClientId, .. _culprits.SelectMany(node => new[] { node.Host, node.Data })]
        );

    private string[] Run()
    {
        var lines = new ConcurrentQueue<string>();
        using var process = new ChildProcess(_command, _folder, lines.Enqueue, mayExit: true);
        for (var end = ProbeLedger.Now + LimitSeconds; process.IsRunning && ProbeLedger.Now < end; )
        {
            Thread.Sleep(100);
        }

        process.Kill();
        return DoctorFindings.Parse(lines);
    }
}
