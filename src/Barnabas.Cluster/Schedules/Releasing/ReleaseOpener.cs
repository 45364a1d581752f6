using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Releasing;

/// <summary>
/// Selects the records that are due for the target or for the check topic, and records their release under its producer ID. Records that
/// cannot be delivered are parked instead. A record that an action of an open transaction names waits for the marker, because the producer
/// may already know that the transaction is committed. Owned by the replica's shard.
/// </summary>
internal sealed class ReleaseOpener(ScheduleLeader leader, RecordCarrier carrier, bool isCheck)
{
    private const int MaxPostponed = 16_384,
        PostponedRecordsPerMs = 256;
    private const long PollMs = 100,
        ReportAfterMs = 10_000,
        MaxPauseMs = 5_000;

    private readonly List<ScheduleEntry> _due = [],
        _undeliverable = [],
        _postponed = [];
    private readonly AppliedLimits _applied = new(isCheck);
    private long _producerId = -1,
        _scanAtUs = long.MinValue;
    private long _resumeAtUs = long.MinValue,
        _pauseMs;
    private int _nextSequence;
    private (Uuid TopicId, int Partition) _producerDestination;
    private bool _isAllocating;

    /// <summary>The name of the destination, or null if there is no check topic.</summary>
    public string? Topic => isCheck ? leader.Settings.CheckTopic : leader.Settings.Target;

    public ScheduleDestination? FindDestination() => Topic is null ? null : leader.Dependencies.FindDestination(Topic);

    /// <summary>Opens a release or starts to park records, if anything is due. Returns whether it did.</summary>
    public bool TryStart(ScheduleState state)
    {
        Check.That(state.OpenRelease is null);
        var destination = FindDestination();
        _applied.Observe(destination, leader.Loop.NowUs);
        var index = isCheck ? state.Held : state.Waiting.Next;
        if (index.Count == 0 || index.First.IsParked)
        {
            return false;
        }

        if (leader.Loop.NowUs < _resumeAtUs)
        {
            leader.WakeIn(((_resumeAtUs - leader.Loop.NowUs) / 1000) + 1);
            return false;
        }

        // The ID is requested before anything is due, so that a release does not wait for the controller.
        var hasProducerId = EnsureProducerId();
        var nowMs = leader.Clock.NowMs;
        if (index.First.TimeMs > nowMs)
        {
            leader.WakeIn(index.First.TimeMs - nowMs);
            return false;
        }

        // While the destination is unavailable, no release is opened, so that the records can still be cancelled.
        var partition = leader.Replica.Partition.Partition;
        partition = isCheck && destination is not null ? partition % destination.Topic.Partitions.Length : partition;
        if ((hasProducerId ? DescribeOutage(destination, partition) : "the controller has not assigned a producer ID") is { } outage)
        {
            if (nowMs - index.First.TimeMs >= ReportAfterMs)
            {
                leader.ReportStalled(outage);
            }

            return false;
        }

        return TryBind(destination!, partition) && TryOpen(state, index, destination!, partition);
    }

    /// <summary>Opens a release again under a new producer ID, once that ID is available.</summary>
    public void Reopen(ScheduleRelease release, ScheduleDestination destination)
    {
        if (_producerId == release.Identity.ProducerId)
        {
            _producerId = -1;
        }

        if (EnsureProducerId() && TryBind(destination, release.Identity.Partition))
        {
            _due.Clear();
            foreach (var entry in release)
            {
                _due.Add(entry);
            }

            TryAppendRelease(leader.State!, release.Identity.Partition);
        }
    }

    /// <summary>Opens nothing for a while, because a release was abandoned. The pause grows until a release is sent.</summary>
    public void Pause(string problem)
    {
        _pauseMs = new RetryBackoff(PollMs, MaxPauseMs).GetNextDelayMs(_pauseMs);
        _resumeAtUs = leader.Loop.DueIn(_pauseMs);
        if (_pauseMs == MaxPauseMs)
        {
            leader.ReportStalled(problem);
        }
    }

    public void EndPause() => _resumeAtUs = long.MinValue;

    public void OnSent() => _pauseMs = 0;

    /// <summary>Gives up the producer ID, because the destination may not have the sequence numbers that were used.</summary>
    public void DropProducerId() => _producerId = -1;

    /// <summary>Returns why a partition cannot receive records, or null if it can.</summary>
    public string? DescribeOutage(ScheduleDestination? destination, int partition)
    {
        if (Topic is null)
        {
            return $"they are held, but {ScheduleSettings.CheckTopicKey} is not set";
        }

        if (destination is null)
        {
            return $"topic {Topic} does not exist or cannot receive released records";
        }

        if (destination.Topic.Find(partition) is not { } image)
        {
            return $"topic {Topic} has no partition {partition}";
        }

        if (image.Leader == PartitionImage.NoLeader)
        {
            return $"{Topic}-{partition} has no leader";
        }

        return !destination.HasMinIsr(image) ? $"{Topic}-{partition} has fewer in-sync replicas than min.insync.replicas" : null;
    }

    private bool TryOpen(ScheduleState state, ScheduleEntryIndex index, ScheduleDestination destination, int partition)
    {
        var limits = destination.GetLimits(isCheck);

        // Each scan steps over the postponed records, so a large number of them must not be scanned after every append.
        if (leader.Loop.NowUs < _scanAtUs && MustWait(state, index.First, limits))
        {
            leader.WakeIn(((_scanAtUs - leader.Loop.NowUs) / 1000) + 1);
            return false;
        }

        var localConfig = leader.Dependencies.FindLeaderConfig(destination.Topic.Id, partition);
        TakeDue(state, index, limits, _applied.Get(destination, localConfig, leader.Loop.NowUs));
        var parks = _undeliverable.Count > 0;
        var nextMs = index.Count > 0 && _postponed.Count < MaxPostponed ? index.First.TimeMs : long.MaxValue;
        _scanAtUs = leader.Loop.DueIn(_postponed.Count / PostponedRecordsPerMs);

        // Only a release to the target removes records from the state.
        _postponed.AddRange(_undeliverable);
        _postponed.AddRange(isCheck || parks ? _due : []);
        _postponed.ForEach(entry => index.Add(entry));
        if (parks)
        {
            return carrier.TryCopy([.. _undeliverable], parks: true);
        }

        if (_due.Count == 0)
        {
            leader.WakeIn(nextMs > leader.Clock.NowMs ? nextMs - leader.Clock.NowMs : PollMs);
            return false;
        }

        Check.That(_due[^1].TimeMs <= leader.Clock.NowMs);
        var isOpen = TryAppendRelease(state, partition);
        if (!isOpen && !isCheck)
        {
            _due.ForEach(entry => index.Add(entry));
        }

        return isOpen;
    }

    /// <summary>Moves one batch of due entries from the index into the three lists.</summary>
    private void TakeDue(ScheduleState state, ScheduleEntryIndex index, in DestinationLimits limits, in DestinationLimits applied)
    {
        var nowMs = leader.Clock.NowMs;
        var maxBytes = Math.Min(leader.Progress.MaxBatchBytes, applied.WithCodecMargin().MaxBatchBytes);
        long bytes = RecordBatchHeader.HeaderBytes;
        _due.Clear();
        _undeliverable.Clear();
        _postponed.Clear();
        while (
            index.Count > 0
            && index.First is var entry
            && entry.TimeMs <= nowMs
            && _due.Count + _undeliverable.Count < ScheduleRelease.MaxRecords
            && _postponed.Count < MaxPostponed
        )
        {
            if (MustWait(state, entry, limits))
            {
                _postponed.Add(index.RemoveFirst());
                continue;
            }

            // The destination is about to accept this record, so later records must not overtake it.
            var isDeliverable = IsDeliverable(entry, limits);
            if (isDeliverable && !IsDeliverable(entry, applied))
            {
                break;
            }

            bytes += limits.GetRecordBytes(entry.PayloadBytes);
            if (bytes > maxBytes && _due.Count + _undeliverable.Count > 0)
            {
                break;
            }

            (isDeliverable ? _due : _undeliverable).Add(index.RemoveFirst());
        }
    }

    private bool IsDeliverable(in ScheduleEntry entry, in DestinationLimits limits) =>
        (entry.Traits & ScheduleTraits.Undeliverable) == 0
        && limits.Accepts(entry.PayloadBytes, (entry.Traits & ScheduleTraits.HasKey) != 0)
        && !(isCheck && entry.Attempts >= leader.Settings.CheckAttempts);

    private bool MustWait(ScheduleState state, in ScheduleEntry entry, in DestinationLimits limits)
    {
        if (state.Transactions.HasAction(entry.Name))
        {
            return true;
        }

        // A parked record stays in memory. A held record is there already.
        if (isCheck || IsDeliverable(entry, limits) || leader.Dependencies.Memory.CanPark(state.ParkedCount, _undeliverable.Count))
        {
            return false;
        }

        if (_postponed.Count == 0)
        {
            leader.ReportStalled(
                $"topic {Topic} does not accept them, and there is no memory to park more records. Restore that topic's "
                    + "max.message.bytes or cleanup.policy, resolve the parked records, or raise barnabas.schedule.memory.bytes"
            );
        }

        return true;
    }

    private bool TryAppendRelease(ScheduleState state, int partition)
    {
        Check.That(_producerId >= 0 && _due.Count is > 0 and <= ScheduleRelease.MaxRecords);
        var identity = new ReleaseIdentity(isCheck, partition, _producerId, _nextSequence);
        var isAppended = leader.Progress.TryAppend(writer =>
            writer.AppendRelease(identity, state.Waiting.FirstKey, state.Settings.DelayMs, CollectionsMarshal.AsSpan(_due))
        );
        _nextSequence = (_nextSequence + (isAppended ? _due.Count : 0)) & int.MaxValue;
        return isAppended;
    }

    /// <summary>
    /// Binds the producer ID to its first destination, and replaces it for any other. If it wrote to several partitions, a new batch could
    /// have the sequence numbers of an old one, and be discarded as a duplicate.
    /// </summary>
    private bool TryBind(ScheduleDestination destination, int partition)
    {
        if (_producerDestination == default || _producerDestination == (destination.Topic.Id, partition))
        {
            _producerDestination = (destination.Topic.Id, partition);
            return true;
        }

        DropProducerId();
        leader.Wake();
        return false;
    }

    private bool EnsureProducerId()
    {
        if (_producerId < 0 && !_isAllocating)
        {
            _isAllocating = true;
            leader.Dependencies.AllocateProducerId((error, id) => leader.Post(() => OnAllocated(error, id)));
        }

        return _producerId >= 0;
    }

    private void OnAllocated(ErrorCode error, long id)
    {
        if (error == ErrorCode.None)
        {
            _producerId = id;
            _nextSequence = 0;
            _producerDestination = default;
            _isAllocating = false;
        }
        else
        {
            new LoopTimer(leader.Loop, () => leader.Post(() => _isAllocating = false)).Set(PollMs);
        }
    }
}
