using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Features;

/// <summary>
/// Simulates a random subset of all features on the same partitions, under the faults of a whole cluster. The plan alone determines the
/// run. Owned by the single thread that runs it.
/// </summary>
internal sealed class FeatureWorld
{
    private readonly FeatureSite _east;
    private readonly FeatureSite? _west;

    /// <summary>Creates clusters that have not started yet.</summary>
    public FeatureWorld(FeaturePlan plan)
    {
        _east = new FeatureSite(plan, origin: null);
        _west = plan.Has(Feature.Mirror) ? new FeatureSite(plan, _east) : null;
    }

    /// <summary>The first cluster, which also has the trace and the fault counts of the second.</summary>
    public WholeClusterWorld Cluster => _east.Cluster;

    private FeatureSite[] Sites => _west is null ? [_east] : [_east, _west];

    public void Run()
    {
        try
        {
            Array.ForEach(Sites, site => site.Cluster.Bootstrap());
            _east.CreateTopics();
            _east.StartReaders();
            _east.StartWriters();
            Cluster.RunUnderLoad(Cluster.Random.Next(1_500));
            if (_west is null)
            {
                _east.RunRound();
                _east.RunRound();
                _east.StopWriters();
                _east.Drain(isForced: false);
            }
            else
            {
                new FeatureMirror(_east, _west).Run();
            }

            CountPairs();
        }
        finally
        {
            Sites.SelectMany(site => site.Cluster.Hosts).ToList().ForEach(host => host.Node?.FreeColdBlocks());
        }
    }

    // The trimming of a schedule topic is not the retention of an ordinary topic.
    private void CountPairs() =>
        Sites
            .SelectMany(site => site.Logs.Workload)
            .Select(ledger => ledger.Used.HasFlag(Feature.ScheduleTopic) ? ledger.Used & ~Feature.Retention : ledger.Used)
            .SelectMany(FeaturePairs.List)
            .Distinct()
            .ToList()
            .ForEach(Cluster.Faults.Add);
}
