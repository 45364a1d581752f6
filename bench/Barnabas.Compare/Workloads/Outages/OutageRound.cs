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

    /// <summary>The limit for a node's start, and for the clients to resume after the end of the fault.</summary>
    private const int PatienceSeconds = 60;

    private readonly LabCluster _cluster = new(plan, outage);
    private readonly Probe[] _probes = [new LibrdkafkaProbe(), new JavaProbe(plan.ClassFolder, plan.Java), new DotNetProbe()];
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

        // A JVM starts slowly, and damaged files have no effect before that. Each program is observed equally long after its start.
        var launched = ProbeLedger.Now;
        var responding = history is null ? Task.CompletedTask : Task.Run(() => WaitForVictim(launched + PatienceSeconds));
        Observe(PatienceSeconds, () => responding.IsCompleted || _cluster.Exits > 0);
        var effective = history is null ? start : ProbeLedger.Now;
        var repair = history is null ? null : Task.Factory.StartNew(() => WatchRepair(history, launched, effective), TaskCreationOptions.LongRunning);
        var activities = Task.WhenAll(fault.Activity ?? Task.CompletedTask, repair ?? Task.CompletedTask);
        _ = outage.DamagesFiles ? ElectUntilAsync(effective + outage.MaxSeconds) : null;
        Observe(effective + outage.MaxSeconds - ProbeLedger.Now, () =>
            ProbeLedger.Now > effective + outage.MinSeconds && activities.IsCompleted && AreHealthy()
        );
        var end = ProbeLedger.Now;
        _results.AddRange([.. _probes.SelectMany(probe => probe.MeasurePauses(start, end)), (Metric.Observed, end - start)]);
        if (outage.MinSeconds >= 2 * AdaptationSeconds)
        {
            _results.Add((Metric.LateP90, 1000 * _probes.Max(probe => probe.Ledger.GetP90(start + AdaptationSeconds, end))));
        }

        _results.Add((Metric.Exits, _cluster.Exits));
        _results.AddRange(repair is null ? [] : await repair);
        if (fault.Activity is { IsFaulted: true })
        {
            await fault.Activity;
        }

        var hasResumed = _probes.All(probe => probe.Ledger.HasServedSince(end - HealthySeconds));
        fault.End?.Invoke();
        if (!hasResumed && fault.End is not null)
        {
            var ended = ProbeLedger.Now;
            hasResumed = Observe(PatienceSeconds, () => _probes.All(probe => probe.Ledger.HasServedSince(ended)));
            _results.AddRange(new Period(ProbeLedger.Now - ended, !hasResumed).ToValues(Metric.Recovery));
        }

        CountRecords(history, hasResumed);
    }

    private void WaitForVictim(double end)
    {
        while (ProbeLedger.Now < end && !_cluster.Victim.Responds())
        {
            Thread.Sleep(250);
        }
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

    // Replays the history and compares the replicas, until both are intact.
    private List<(Metric, double)> WatchRepair(StoredHistory history, double launched, double effective)
    {
        var (firstGap, lastGap, isComplete, intactSince) = ((double?)null, 0.0, false, (double?)null);
        while (ProbeLedger.Now < effective + (isComplete && intactSince is not null ? outage.MinSeconds : outage.MaxSeconds))
        {
            var began = ProbeLedger.Now;
            isComplete = history.CountMissing(patienceSeconds: 4) == 0;
            (firstGap, lastGap) = isComplete ? (firstGap, lastGap) : (firstGap ?? began, ProbeLedger.Now);
            intactSince = history.CountDamagedReplicas() == 0 && _cluster.IsFullyReplicated() ? intactSince ?? ProbeLedger.Now : null;
            Thread.Sleep(1000);
        }

        List<(Metric, double)> results =
        [
            .. new Period(lastGap - firstGap ?? 0, !isComplete).ToValues(Metric.Unreadable),
            .. new Period((intactSince ?? ProbeLedger.Now) - launched, intactSince is null).ToValues(Metric.Repair),
            (Metric.DamagedReplicas, history.CountDamagedReplicas()),
        ];
        if (intactSince is not null)
        {
            results.Add((Metric.Rewritten, history.GetBytesWrittenSince(_cluster.DamagedAt) / (double)(1 << 20)));
        }

        return results;
    }

    private void CountRecords(StoredHistory? history, bool hasResumed)
    {
        // Retries after the end of the fault can still store duplicates.
        Array.ForEach(_probes, probe => probe.StopSending());
        Observe(30, () => _probes.All(probe => probe.Ledger.IsSettled));

        // A replay during an election can miss records, so only a repeated gap counts.
        var (lost, duplicates) = (0, 0);
        var attempts = 0;
        Observe(PatienceSeconds, () =>
        {
            var audits = Array.ConvertAll(_probes, probe =>
                probe.Ledger.Audit(LibrdkafkaProbe.Replay(_cluster.Servers, probe.Topic, ProbeLedger.Partitions, TimeSpan.FromSeconds(5)))
            );
            (lost, duplicates) = (audits.Sum(audit => audit.Lost) + (history?.CountMissing(5) ?? 0), audits.Sum(audit => audit.Duplicates));
            return lost == 0 || (hasResumed && ++attempts == 3);
        });
        _results.AddRange(
            (Metric.FailedSends, _probes.Sum(probe => probe.Ledger.Failures)),
            (Metric.Lost, lost),
            (Metric.Duplicates, duplicates)
        );
    }
}
