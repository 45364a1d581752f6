using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Repair;

namespace Barnabas.Cluster.Repair;

/// <summary>
/// Repairs one replica, in any role: it rebuilds the damaged segments, or else lets a follower copy the leader's whole log. Nothing changes
/// before an intact source is found. Owned by the loop of its <see cref="DirectoryRepair"/>.
/// </summary>
internal sealed class ReplicaRepair
{
    private const int MaxWaits = 10,
        FailuresUntilCopy = 3,
        FailuresUntilDoubt = 5,
        IdleFactor = 5;
    private const long WaitUs = 200_000;
    private static readonly RetryBackoff Backoff = new(250, 10_000);

    private readonly Replica _replica;
    private readonly Loop _loop;
    private readonly ProcedureSteps _steps;
    private readonly RepairDependencies _dependencies;
    private readonly DirectoryRepair _owner;
    private readonly RepairSources _sources;
    private SegmentRebuild? _rebuild;
    private RepairState _reported;
    private int _failures,
        _failuresWithSource;

    // The leader epoch in which the leader's whole log was intact.
    private int? _verifiedEpoch;
    private bool _hasRebuilt;

    public ReplicaRepair(
        Replica replica,
        DamagedRange first,
        Loop loop,
        ProcedureSteps steps,
        RepairDependencies dependencies,
        DirectoryRepair owner
    )
    {
        (_replica, _loop, _steps, _dependencies, _owner) = (replica, loop, steps, dependencies, owner);
        _sources = new RepairSources(replica, steps, dependencies);
        Damage = new ReplicaDamage(replica, first, RepairState.Repairing);
        if (!first.IsMissing)
        {
            dependencies.Report($"{replica.Partition} is damaged in {replica.Log.DirectoryPath}: {first}");
        }
    }

    private enum Rebuild
    {
        Done,
        NoSource,
        NoSpace,
        Busy,
        Mismatch,
    }

    public ReplicaDamage Damage { get; private set; }

    /// <summary>The time of the next attempt, or null during an attempt.</summary>
    public long? DueUs { get; set; }

    /// <summary>The disk space that the current attempt may still need.</summary>
    public long ReservedBytes => _rebuild?.RequiredBytes ?? 0;

    private bool IsLeaderVerified => _verifiedEpoch == _replica.State.LeaderEpoch;

    /// <summary>Repairs one segment. Returns the milliseconds until the next attempt, or null if nothing remains to repair.</summary>
    public async Procedure<long?> AttemptAsync()
    {
        // A requested copy outlasts its range, which compaction replaces if the bytes have become readable again.
        var ranges = _replica.Log.Missing is { IsCorrupt: true } ? [Damage.First] : DamagedRange.List(_replica.View);
        if (_replica.HasEnded || ranges is not [var first, ..])
        {
            End();
            return null;
        }

        // A range without an intact copy must not block the others.
        var beganUs = _loop.NowUs;
        _sources.WasDenied = false;
        var state = _dependencies.IsEnabled() ? await RepairAsync(ranges[_failures % ranges.Count]) : RepairState.Disabled;
        state = state == RepairState.NoIntactCopy && _sources.WasDenied ? RepairState.Denied : state;
        _failures = state is null ? 0 : _failures + 1;

        // Other replicas often need a moment to start, or to find their own damage.
        var isPatient = _failures < FailuresUntilDoubt && (state is RepairState.NoIntactCopy or RepairState.AwaitsController);
        var leavesIsr = IsLeaderVerified && (state is RepairState.AwaitsController or RepairState.Copying);
        var minIsr = Math.Max(_replica.State.Config.MinInsyncReplicas, Math.Min(2, _replica.State.ReplicaCount - 1));
        Damage = new ReplicaDamage(_replica, first, isPatient ? RepairState.Repairing : state ?? RepairState.Repairing)
        {
            MinIsrForCopy = leavesIsr ? minIsr : 0,
            CopyCommand = _dependencies.FindCopyCommand(_replica),
        };
        _replica.RepairOutlook = state switch
        {
            RepairState.Copying => RepairOutlook.NeedsCopy,
            _ when _failures < FailuresUntilDoubt => RepairOutlook.Expected,
            _ => RepairOutlook.Doubtful,
        };
        if (Damage.Advice is { } advice && Damage.State != _reported)
        {
            _reported = Damage.State;
            _dependencies.Report($"{_replica.Partition} cannot be repaired yet: {first}. To repair it, {advice}");
        }

        return state is null ? 0 : Math.Max(Backoff.GetDelayMs(_failures - 1), GetIdleMs(beganUs));
    }

    /// <summary>Deletes the files of an unfinished rebuild.</summary>
    public void EndRebuild()
    {
        var rebuild = _rebuild;
        _rebuild = null;
        try
        {
            rebuild?.Dispose();
        }
        catch (IOException e)
        {
            _replica.ReadFailed(e);
        }
    }

    // An attempt can read gigabytes before it fails.
    private long GetIdleMs(long beganUs) => _failures > 1 ? IdleFactor * (_loop.NowUs - beganUs) / 1000 : 0;

    private void End()
    {
        _replica.RepairOutlook = RepairOutlook.Expected;
        if (_hasRebuilt && !_replica.HasEnded)
        {
            _dependencies.Report($"{_replica.Partition} is repaired from an intact copy");
        }

        // A coordinator that has failed to load must try again, even if the range was deleted or compacted instead of rebuilt.
        if (_replica is { HasEnded: false, State.IsLeader: true })
        {
            _dependencies.Replicas.Reopen(_replica, watches: false);
        }
    }

    // Returns null after progress.
    private async Procedure<RepairState?> RepairAsync(DamagedRange damage)
    {
        if (_replica.Failure is not null || !_replica.Shard.Health.FreeSpace.IsMeasured)
        {
            return RepairState.Repairing;
        }

        if (_replica.Log.Missing is { IsCorrupt: true })
        {
            return RepairState.Copying;
        }

        if (IsLeaderVerified)
        {
            return await CopyAsync(damage);
        }

        // The leader can serve a follower what it does not serve a repair, if this broker may not read the topic.
        var hasSource = _replica.Following.NeedsNewCopy;
        var result = LogRepair.NeedsCopy(_replica.View, _replica.State.Config, damage) ? Rebuild.Mismatch : await RebuildAsync(damage);
        _failuresWithSource = hasSource && (result is Rebuild.NoSource or Rebuild.Busy) ? _failuresWithSource + 1 : 0;
        _hasRebuilt |= result == Rebuild.Done;
        return result switch
        {
            Rebuild.Done => null,
            Rebuild.NoSpace => RepairState.NoSpace,
            _ when result == Rebuild.Mismatch || _failuresWithSource >= FailuresUntilCopy => await CopyAsync(damage),
            Rebuild.Busy => RepairState.Repairing,
            _ => RepairState.NoIntactCopy,
        };
    }

    private async Procedure<Rebuild> RebuildAsync(DamagedRange damage)
    {
        if (!await _sources.FindAsync(damage))
        {
            return Rebuild.NoSource;
        }

        var reservedBytes = _owner.ReservedBytes;
        for (var waits = 0; (_rebuild = await RunOnShardAsync(() => Begin(damage))) is null; waits++)
        {
            if (waits == MaxWaits)
            {
                return Rebuild.Busy;
            }

            await _steps.DelayAsync(WaitUs);
        }

        try
        {
            return _replica.Shard.Health.FreeSpace.Has(reservedBytes + _rebuild.RequiredBytes)
                ? await CompleteAsync(_rebuild)
                : Rebuild.NoSpace;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            _replica.ReadFailed(e, offset: damage.FirstOffset);
            return e is DiskFullException ? Rebuild.NoSpace : Rebuild.Busy;
        }
        finally
        {
            EndRebuild();
        }
    }

    private async Procedure<Rebuild> CompleteAsync(SegmentRebuild rebuild)
    {
        for (var waits = 0; !rebuild.IsComplete; )
        {
            if (await _sources.ContinueAsync(rebuild))
            {
                waits = 0;
                continue;
            }

            if (++waits > MaxWaits || _replica.Failure is not null)
            {
                return rebuild.HasMismatch ? Rebuild.Mismatch : Rebuild.NoSource;
            }

            await _steps.DelayAsync(WaitUs);
        }

        if (!rebuild.TryFinish())
        {
            return Rebuild.Mismatch;
        }

        _replica.Shard.Health.FreeSpace.RecordWrite(rebuild.SizeBytes);
        var isInstalled = await _steps.FromCallback<bool>(done => _replica.Shard.Loop.Post(new ActionTask(() => Install(rebuild, done))));
        return isInstalled ? Rebuild.Done : Rebuild.Busy;
    }

    // The controller removes the replica from the ISR, because several replicas would otherwise count on each other to stay.
    private async Procedure<RepairState?> CopyAsync(DamagedRange damage)
    {
        var state = _replica.State;
        if (state.ReplicaCount == 1 || state.LeaderId < 0 || (_replica.IsIncomplete && !_replica.Following.NeedsNewCopy))
        {
            return RepairState.NoIntactCopy;
        }

        // Only a directory marker keeps an unfinished copy from being elected.
        if (_dependencies.Metadata.Image.Brokers.Find(_dependencies.NodeId) is { Directories.IsEmpty: true })
        {
            return RepairState.OldMetadataVersion;
        }

        if (state.IsLeader)
        {
            return RepairState.AwaitsController;
        }

        if (!_replica.Shard.Health.FreeSpace.Has(_replica.View.SizeBytes))
        {
            return RepairState.NoSpace;
        }

        // The wait for the controller can take days, so the replica verifies the leader again after it has left the ISR.
        var verifies = !IsLeaderVerified || (!_replica.IsIncomplete && !state.Isr.Contains(_dependencies.NodeId));

        // An incomplete replica is outside the ISR already, so it loses nothing if the leader's log cannot be verified.
        if (verifies && !(await _sources.VerifyAsync(state.LeaderId) ?? damage.IsMissing))
        {
            _verifiedEpoch = null;
            return RepairState.NoIntactCopy;
        }

        _verifiedEpoch = state.LeaderEpoch;
        if (!_replica.IsIncomplete && !(verifies && await RunOnShardAsync(() => TryRequestCopy(damage))))
        {
            return RepairState.AwaitsController;
        }

        if (Damage.State != RepairState.Copying)
        {
            _dependencies.Report(
                $"{_replica.Partition} copies the whole log from its leader, and keeps the old files as a stray directory"
            );
        }

        return RepairState.Copying;
    }

    // Returns the default if the replica is offline.
    private Procedure<T?> RunOnShardAsync<T>(Func<T?> function) =>
        _steps.FromCallback<T?>(done =>
            _replica.Shard.Loop.Post(
                new ActionTask(() =>
                {
                    T? result = default;
                    _replica.PublishStaged();
                    if (_replica.Failure is null && _replica.TryRun(() => result = function()))
                    {
                        _replica.Touch();
                    }

                    done(result);
                })
            )
        );

    // Runs on the shard.
    private SegmentRebuild? Begin(DamagedRange damage)
    {
        var rebuild = _replica.Log.Repair.Begin(damage, _replica.Shard.Loop.NowWallMs);
        if (rebuild is null && _replica.Log.IsInJournal)
        {
            _replica.Shard.Journal!.Shared.RequestDrain();
        }

        return rebuild;
    }

    // Runs on the shard.
    private void Install(SegmentRebuild rebuild, Action<bool> done)
    {
        _replica.PublishStaged();
        if (_replica.Failure is not null || _replica.Log.Repair.Install(rebuild) is not { } swap)
        {
            done(false);
            return;
        }

        _replica.Shard.Maintenance.Swap(_replica, swap, () => done(true));
        _replica.Touch();
    }

    // Runs on the shard.
    private bool TryRequestCopy(DamagedRange damage)
    {
        if (damage.IsMissing || _replica.IsIncomplete || !IsLeaderVerified || _replica.State.Isr.Contains(_dependencies.NodeId))
        {
            return false;
        }

        _replica.Log.Repair.RequestCopy(damage);
        _dependencies.Replicas.Reopen(_replica, watches: true);
        return true;
    }
}
