using System.Text.Json;
using Barnabas.Compare.Workloads.Outages.Calculations;
using Barnabas.Compare.Workloads.Outages.Lab;
using Barnabas.Compare.Workloads.Outages.Probes;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>Causes one outage under load, observes the clients while it lasts, and then counts the records. Owned by its process.</summary>
internal sealed class OutageRound(OutagePlan plan, Outage outage)
{
    /// <summary>The argument that runs this program as a round. The plan follows.</summary>
    public const string Command = "outage-round";

    /// <summary>Starts a line of the output that is for the user, rather than a metric.</summary>
    public const string NotePrefix = "# ";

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
            var round = new OutageRound(plan, OutageCatalog.Find(plan.Outage, plan.Scale));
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
        var doctor =
            plan.Barnabas is null || !outage.IsFault
                ? null
                : new DoctorProbe(plan.Barnabas, _cluster, outage.AffectsAll ? _cluster.Nodes : [_cluster.Victim]);
        await _cluster.RequireRolesAsync();
        AwaitExpiry();

        var start = ProbeLedger.Now;
        var fault = outage.Begin(_cluster);
        using var observation = new CancellationTokenSource();
        var diagnosis = Task.Factory.StartNew(() => doctor?.Watch(observation.Token), TaskCreationOptions.LongRunning);
        var newClients = outage.TriesNewClients ? Loads.Start(() => WatchNewClients(observation.Token)) : null;
        var repair = ObserveFault(fault, history, start);
        var end = ProbeLedger.Now;
        await observation.CancelAsync();

        _results.AddRange([.. _probes.SelectMany(probe => probe.MeasurePauses(start, end)), (Metric.Observed, end - start)]);
        _results.AddRange([.. fault.Measure(), (Metric.Exits, _cluster.Exits)]);
        if (outage.MinSeconds >= 2 * AdaptationSeconds)
        {
            _results.Add((Metric.LateP90, 1000 * _probes.Max(probe => probe.Ledger.GetP90(start + AdaptationSeconds, end))));
        }

        _results.AddRange(repair is null ? [] : await repair);
        _results.AddRange(newClients is null ? [] : Metric.NewClients.ToValues(await newClients));
        var hasResumed = _probes.All(probe => probe.Ledger.HasServedSince(end - HealthySeconds));
        await (fault.Activity is { IsFaulted: true } ? fault.Activity : Task.CompletedTask);
        fault.End?.Invoke();
        if (!hasResumed && fault.End is not null)
        {
            var ended = ProbeLedger.Now;
            hasResumed = Observe(PatienceSeconds, () => _probes.All(probe => probe.Ledger.HasServedSince(ended)));
            _results.AddRange(Metric.Recovery.ToValues(new(ProbeLedger.Now - ended, !hasResumed)));
        }

        CountRecords(history, hasResumed);
        if (doctor is not null)
        {
            await diagnosis;
            doctor.Examine();
            _results.Add((Metric.Diagnosed, doctor.Naming is null ? 0 : 1));
            Console.WriteLine($"{NotePrefix}doctor: {doctor.Naming ?? "no new finding names the node"}");
        }
    }

    // Returns when the clients are healthy or the time is over. The task has the figures of the damaged files.
    private Task<List<(Metric, double)>>? ObserveFault(ActiveFault fault, StoredHistory? history, double start)
    {
        var (launched, effective) = (ProbeLedger.Now, start);
        if (history is not null)
        {
            // A JVM starts slowly, and damaged files have no effect before that. Each program is observed equally long after its start.
            var responding = Task.Run(() => WaitForVictim(launched + PatienceSeconds));
            Observe(PatienceSeconds, () => responding.IsCompleted || _cluster.Exits > 0);
            effective = ProbeLedger.Now;
            _ = ElectUntilAsync(effective + outage.MaxSeconds);
        }

        var repair = history is null ? null : Loads.Start(() => WatchRepair(history, launched, effective));
        var activities = Task.WhenAll(fault.Activity ?? Task.CompletedTask, repair ?? Task.CompletedTask);
        Observe(effective + outage.MaxSeconds - ProbeLedger.Now, () =>
            ProbeLedger.Now > effective + outage.MinSeconds && activities.IsCompleted && AreHealthy()
        );
        return repair;
    }

    private void AwaitExpiry()
    {
        if (_cluster.Certificate is { HasExpired: true })
        {
            throw new InvalidOperationException("the certificate expired before the clients were ready. Lower --parallel");
        }

        Observe(Wait.LimitSeconds, () => _cluster.Certificate is null or { HasExpired: true });
    }

    private Period WatchNewClients(CancellationToken observation)
    {
        var attempts = new AttemptLog();
        while (!observation.WaitHandle.WaitOne(TimeSpan.FromSeconds(2)))
        {
            var began = ProbeLedger.Now;
            var values = LibrdkafkaProbe.Replay(_cluster.ProbeEndpoint, _probes[0].Topic, ProbeLedger.Partitions, TimeSpan.FromSeconds(5));
            attempts.Add(began, ProbeLedger.Now, ProbeLedger.CoversAllPartitions(values));
        }

        return attempts.Disruption;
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
            probe.Start(_cluster.ProbeEndpoint, await _cluster.FindGroupAsync(probe.Topic, leader));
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
        var (replays, isComplete, intactSince) = (new AttemptLog(), false, (double?)null);
        while (ProbeLedger.Now < effective + (isComplete && intactSince is not null ? outage.MinSeconds : outage.MaxSeconds))
        {
            var began = ProbeLedger.Now;
            isComplete = history.CountMissing(patienceSeconds: 4) == 0;
            replays.Add(began, ProbeLedger.Now, isComplete);
            intactSince = history.CountDamagedReplicas() == 0 && _cluster.IsFullyReplicated() ? intactSince ?? ProbeLedger.Now : null;
            Thread.Sleep(1000);
        }

        List<(Metric, double)> results =
        [
            .. Metric.Unreadable.ToValues(replays.Disruption),
            .. Metric.Repair.ToValues(new((intactSince ?? ProbeLedger.Now) - launched, intactSince is null)),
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
                probe.Ledger.Audit(
                    LibrdkafkaProbe.Replay(new(_cluster.Servers), probe.Topic, ProbeLedger.Partitions, TimeSpan.FromSeconds(5))
                )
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
