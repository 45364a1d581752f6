using System.Text.Json;
using Barnabas.Compare.Workloads.Outages.Lab;
using Barnabas.Compare.Workloads.Outages.Probes;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>Causes one outage under load, observes the clients while it lasts, and then counts the records. Owned by its process.</summary>
internal sealed class OutageRound(OutagePlan plan, Outage outage)
{
    /// <summary>The argument that runs this program as a round. The plan follows.</summary>
    public const string Command = "outage-round";

    /// <summary>How long the clients must be healthy, before the fault and to end its observation early.</summary>
    private const int HealthySeconds = 12;

    /// <summary>The time after which a slow disk must no longer affect the latency.</summary>
    private const int AdaptationSeconds = 30;

    private readonly LabCluster _cluster = new(plan, outage);
    private readonly Probe[] _probes = [new LibrdkafkaProbe(), new JavaProbe(plan.Folder, plan.Java), new DotNetProbe()];
    private readonly List<(Metric Metric, double Value)> _results = [];

    /// <summary>Prints one line with the key and the value of each metric.</summary>
    public static async Task RunAsync(string json)
    {
        var plan = JsonSerializer.Deserialize<OutagePlan>(json)!;
        try
        {
            var round = new OutageRound(plan, OutageCatalog.Find(plan.Outage));
            await round.MeasureAsync();
            round._results.ForEach(result => Console.WriteLine($"{result.Metric.Key} {result.Value}"));
        }
        finally
        {
            Array.ForEach(plan.Disks, disk => disk.Thaw());
            ChildProcess.KillAll();
        }
    }

    private async Task MeasureAsync()
    {
        var history = await PrepareAsync();
        var start = ProbeLedger.Now;
        var fault = outage.Begin(_cluster);
        var repair = history is null ? null : Task.Run(() => WatchRepair(history, start));
        var activities = Task.WhenAll(fault.Activity ?? Task.CompletedTask, repair ?? Task.CompletedTask);
        _ = outage.DamagesFiles ? ElectUntilAsync(start + outage.MaxSeconds) : null;
        Observe(outage.MaxSeconds - (ProbeLedger.Now - start), () =>
            ProbeLedger.Now > start + outage.MinSeconds && activities.IsCompleted && AreHealthy()
        );
        var end = ProbeLedger.Now;
        _results.AddRange([.. _probes.SelectMany(probe => probe.MeasurePauses(start, end)), (Metric.Observed, end - start)]);
        if (outage.MinSeconds >= 2 * AdaptationSeconds)
        {
            _results.Add((Metric.LateP90, 1000 * _probes.Max(probe => probe.Ledger.GetP90(start + AdaptationSeconds, end))));
        }

        _results.Add((Metric.Exits, _cluster.Exits));
        if (repair is not null)
        {
            _results.AddRange((Metric.Unreadable, await repair), (Metric.DamagedReplicas, history!.CountDamagedReplicas()));
        }

        if (fault.Activity is { IsFaulted: true })
        {
            await fault.Activity;
        }

        fault.End?.Invoke();
        CountRecords(history);
    }

    private async Task<StoredHistory?> PrepareAsync()
    {
        await _cluster.StartAsync(outage.Role);
        var leader = outage.Role == VictimRole.Follower ? _cluster.Controller : _cluster.Victim;
        foreach (var probe in _probes)
        {
            await _cluster.CreateTopicAsync(probe.Topic, [leader, .. _cluster.Others]);
            probe.Start(_cluster.Servers, await _cluster.FindGroupAsync(probe.Topic, leader));
        }

        var history = outage.DamagesFiles ? new StoredHistory(_cluster) : null;
        await (history?.WriteAsync(leader) ?? Task.CompletedTask);

        // The groups need time for a few commits.
        var earliest = ProbeLedger.Now + HealthySeconds;
        return Observe(180, () => ProbeLedger.Now > earliest && AreHealthy())
            ? history
            : throw new InvalidOperationException($"the clients do not work even without a fault:\n{_cluster.Victim.RecentOutput}");
    }

    private bool AreHealthy() => _probes.All(probe => probe.Ledger.IsHealthySince(ProbeLedger.Now - HealthySeconds));

    // Returns whether the condition was met within the time.
    private bool Observe(double seconds, Func<bool> isMet)
    {
        for (var end = ProbeLedger.Now + seconds; ProbeLedger.Now < end; Thread.Sleep(250))
        {
            _cluster.Supervise();
            if (isMet())
            {
                return true;
            }
        }

        return false;
    }

    private async Task ElectUntilAsync(double end)
    {
        for (; ProbeLedger.Now < end; await Task.Delay(2000))
        {
            await _cluster.ElectPreferredLeadersAsync();
        }
    }

    // Replays the history until it is repaired, and returns the seconds from the first incomplete replay until the end of the last one.
    private double WatchRepair(StoredHistory history, double start)
    {
        var (first, last, isRepaired) = ((double?)null, 0.0, false);
        while (ProbeLedger.Now < start + (isRepaired ? outage.MinSeconds : outage.MaxSeconds))
        {
            var began = ProbeLedger.Now;
            var isComplete = history.CountMissing() == 0;
            (first, last) = isComplete ? (first, last) : (first ?? began, ProbeLedger.Now);
            isRepaired = isComplete && history.CountDamagedReplicas() == 0;
            Thread.Sleep(500);
        }

        return last - first ?? 0;
    }

    private void CountRecords(StoredHistory? history)
    {
        // Retries after the end of the fault can still store duplicates.
        Array.ForEach(_probes, probe => probe.StopSending());
        Observe(60, () => _probes.All(probe => probe.Ledger.IsSettled));
        var (lost, duplicates) = (history?.CountMissing() ?? 0, 0);
        foreach (var probe in _probes)
        {
            var (acknowledged, stored) = (probe.Ledger.ListAcknowledged(), new List<string>());
            Observe(45, () =>
            {
                stored = LibrdkafkaProbe.Replay(_cluster.Servers, probe.Topic, ProbeLedger.Partitions, TimeSpan.FromSeconds(5));
                return !acknowledged.Except(stored).Any();
            });
            lost += acknowledged.Except(stored).Count();
            duplicates += stored.Count - stored.Distinct().Count();
        }

        _results.AddRange(
            (Metric.FailedSends, _probes.Sum(probe => probe.Ledger.Failures)),
            (Metric.Lost, lost),
            (Metric.Duplicates, duplicates)
        );
    }
}
