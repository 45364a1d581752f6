using System.Buffers;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Repair;

namespace Barnabas.Cluster.Repair;

/// <summary>
/// Finds the corruption in one log directory. It reads all replicated logs slowly, after a start and then daily, and reads immediately
/// where a reader has failed. Owned by the loop of its <see cref="DirectoryRepair"/>.
/// </summary>
internal sealed class Scrubber
{
    private const int StepBytes = 256 << 10,
        MinChargedBytes = 16 << 10,
        MaxReadFailures = 6,
        IdleFactor = 20;
    private const long InitialDelayUs = 10_000_000,
        OpenPollUs = 100_000,
        PassIntervalMs = 86_400_000,
        StoreIntervalUs = 60_000_000,
        PauseUs = 5_000_000;

    private readonly ReplicaDirectory _directory;
    private readonly Loop _loop;
    private readonly ProcedureSteps _steps;
    private readonly RepairDependencies _dependencies;
    private readonly DirectoryRepair _owner;
    private readonly ScrubFile _file;
    private readonly RepeatedProcedure _passes,
        _inspections;
    private readonly Queue<(Replica Replica, long Offset)> _suspects = new();
    private readonly HashSet<Replica> _inspected = [];
    private PartitionOffset? _next;
    private long _storedUs;
    private int _unpacedBytes;
    private bool _isLoaded;

    public Scrubber(ReplicaDirectory directory, Loop loop, ProcedureSteps steps, RepairDependencies dependencies, DirectoryRepair owner)
    {
        (_directory, _loop, _steps, _dependencies, _owner) = (directory, loop, steps, dependencies, owner);
        _file = new ScrubFile(dependencies.Disk, directory.Files.Path);
        _passes = new RepeatedProcedure(loop, RunPassAsync);
        _inspections = new RepeatedProcedure(loop, InspectAsync);
    }

    /// <summary>Schedules the first pass.</summary>
    public void Start() => _passes.Request();

    public void Stop()
    {
        _passes.Stop();
        _inspections.Stop();
    }

    /// <summary>Checks the segments around an offset, or the whole log for -1, unless this replica has a pending or recent check.</summary>
    public void Inspect(Replica replica, long offset)
    {
        if (_inspected.Add(replica))
        {
            _suspects.Enqueue((replica, offset));
            _inspections.Request();
        }
    }

    /// <summary>Stores the position and the known corruption. A failure costs only repeated work.</summary>
    public void Store()
    {
        _storedUs = _loop.NowUs;
        var corrupt =
            from damage in _owner.Damage
            where !damage.First.IsMissing
            select new PartitionOffset(damage.Replica.Partition, damage.First.FirstOffset);
        UseFile(() => _file.Store(_next, corrupt), _isLoaded);
    }

    private static int Compare(TopicPartition left, TopicPartition right) =>
        string.CompareOrdinal(left.Topic, right.Topic) is var order and not 0 ? order : left.Partition.CompareTo(right.Partition);

    private async Procedure<long?> RunPassAsync()
    {
        if (!_isLoaded)
        {
            var endUs = _loop.NowUs + InitialDelayUs;
            await LoadAsync();
            await _steps.DelayAsync(Math.Max(0, endUs - _loop.NowUs));
        }

        var (beganUs, start) = (_loop.NowUs, _next);
        var replicas = _dependencies.Replicas.Table.Snapshot(_directory.Health).Where(each => each.State.ReplicaCount > 1).ToList();
        replicas.Sort((left, right) => Compare(left.Partition, right.Partition));
        _storedUs = beganUs;
        foreach (var replica in replicas.Where(each => start is null || Compare(each.Partition, start.Value.Partition) >= 0))
        {
            await CheckAsync(replica, replica.Partition == start?.Partition ? start.Value.Offset : 0, int.MaxValue, isPaced: true);
        }

        _next = null;
        Store();
        return Math.Max(0, PassIntervalMs - ((_loop.NowUs - beganUs) / 1000));
    }

    // Known corruption is confirmed as soon as its replica is open, because tools would otherwise count that replica as a copy.
    private async Procedure LoadAsync()
    {
        List<PartitionOffset> corrupt = [];
        UseFile(() => (_next, corrupt) = _file.Load(), true);
        for (var isOpen = false; !isOpen; )
        {
            // The replicas' loop first announces all logs that are open by now, with their missing records.
            isOpen = !_dependencies.AreLogsOpening();
            await _steps.FromCallback(_dependencies.Replicas.Post);
            corrupt.RemoveAll(TryInspect);
            await _steps.DelayAsync(isOpen ? 0 : OpenPollUs);
        }

        while (_suspects.Count > 0)
        {
            await _steps.DelayAsync(OpenPollUs);
        }

        _isLoaded = true;
        _owner.EndLoading();
    }

    private bool TryInspect(PartitionOffset place)
    {
        var replica = _dependencies.Replicas.Table.Find(place.Partition.Topic, place.Partition.Partition);
        if (replica?.Shard.Health != _directory.Health)
        {
            return false;
        }

        Inspect(replica, place.Offset);
        return true;
    }

    private async Procedure<long?> InspectAsync()
    {
        while (_suspects.TryPeek(out var suspect))
        {
            // A read that starts in a gap continues in the next segment.
            var beganUs = _loop.NowUs;
            await CheckAsync(suspect.Replica, Math.Max(0, suspect.Offset), suspect.Offset < 0 ? int.MaxValue : 2, isPaced: false);
            _suspects.Dequeue();

            // A reader can keep failing for a reason that is no corruption.
            new LoopTimer(_loop, () => _inspected.Remove(suspect.Replica)).Set(1000 + (IdleFactor * (_loop.NowUs - beganUs) / 1000));
        }

        return null;
    }

    private async Procedure CheckAsync(Replica replica, long offset, int maxSegments, bool isPaced)
    {
        var endOffset = replica.View.LogEndOffset;
        for (var count = 0; count < maxSegments && offset < Math.Min(endOffset, replica.View.LogEndOffset) && !replica.HasEnded; count++)
        {
            _next = isPaced ? new PartitionOffset(replica.Partition, offset) : _next;
            var check = new SegmentCheck(replica.View, Math.Max(offset, replica.View.LocalLogStartOffset));
            for (var failures = 0; !check.IsDone && !replica.HasEnded; )
            {
                // A volume on the network can fail for a moment.
                if (failures > 0)
                {
                    await _steps.DelayAsync(PauseUs);
                }

                await (isPaced ? PaceAsync() : _steps.YieldAsync());
                failures = TryStep(replica, check, isLastTry: failures == MaxReadFailures - 1) ? 0 : failures + 1;
                if (check.IsCorrupt)
                {
                    _owner.Add(replica);
                }
            }

            offset = Math.Max(offset + 1, check.EndOffset);
        }
    }

    private async Procedure PaceAsync()
    {
        while (_dependencies.GetScrubRate() == 0 || _directory.Health.Demotion != Impairment.None)
        {
            await _steps.DelayAsync(PauseUs);
        }

        await _steps.DelayAsync(Math.Max(_unpacedBytes, MinChargedBytes) * 1_000_000L / Math.Max(1, _dependencies.GetScrubRate()));
        if (_loop.NowUs - _storedUs >= StoreIntervalUs)
        {
            Store();
        }
    }

    private bool TryStep(Replica replica, SegmentCheck check, bool isLastTry)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(StepBytes);
        try
        {
            _unpacedBytes = check.Step(buffer.AsSpan(0, StepBytes));
            return true;
        }
        catch (IOException e) when (isLastTry || e is CorruptLogException or FileNotFoundException)
        {
            // An unreadable sector must not take the directory offline, because every start would read it again.
            check.GiveUp(marksRest: e is not ResourceExhaustedException && replica is { State.ReplicaCount: > 1, Failure: null });
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private void UseFile(Action action, bool isNeeded)
    {
        try
        {
            if (isNeeded && _directory.IsOnline)
            {
                action();
            }
        }
        catch (IOException)
        {
            // The writes of the logs show whether the disk has failed.
        }
    }
}
