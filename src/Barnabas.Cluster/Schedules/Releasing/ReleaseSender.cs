using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Cluster.Partitions;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Releasing;

/// <summary>
/// Completes the open release: sends its batch until the destination acknowledges or permanently rejects it, and records the outcome.
/// Every attempt, on any leader, has the same producer ID and sequence numbers, so the destination stores the batch once. A check can be
/// repeated safely, so a failing check is abandoned, and does not hold up the partition's releases. Owned by the replica's shard.
/// </summary>
internal sealed class ReleaseSender(ScheduleLeader leader, RecordCarrier carrier, ReleaseOpener releases, ReleaseOpener checks)
{
    private const long MinBackoffMs = 10,
        MaxBackoffMs = 1_000,
        CheckTimeoutMs = 2_500;
    private const int ReportAfterFailures = 12;

    private readonly SourceReleases _source = new(leader);
    private long _releaseOffset = -1,
        _retryAtUs,
        _timeoutUs;
    private int _failures;
    private ErrorCode _error;

    // The release whose attempt is in progress.
    private ScheduleRelease? _sending;

    /// <summary>Whether an attempt is in progress.</summary>
    public bool IsBusy => _sending is not null;

    private bool IsRejected => _error.IsFinalRejection();

    private bool IsSequenceLost =>
        _error is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch;

    public void EndBackoff()
    {
        _retryAtUs = long.MinValue;
        checks.EndPause();
    }

    /// <summary>Abandons a check that gets no response while records are due.</summary>
    public void AbandonSlowCheck(ScheduleState state)
    {
        if (
            _sending is { Identity.IsCheck: true } check
            && leader.Loop.NowUs >= _timeoutUs
            && state.Waiting.FirstKey.TimeMs <= leader.Clock.NowMs
        )
        {
            _sending = null;
            OnFailed(check, $"topic {checks.Topic} does not respond");
        }
    }

    /// <summary>Takes the next step for the open release, if one is possible now.</summary>
    public void Advance(ScheduleRelease release)
    {
        if (release.Offset != _releaseOffset)
        {
            _releaseOffset = release.Offset;
            _retryAtUs = long.MinValue;
            _failures = 0;
            _error = ErrorCode.None;
        }

        // If the progress record were lost after the batch is sent, the next leader would release the same records again.
        if (release.Offset >= leader.Replica.View.HighWatermark)
        {
            return;
        }

        if (leader.Loop.NowUs < _retryAtUs)
        {
            leader.WakeIn(((_retryAtUs - leader.Loop.NowUs) / 1000) + 1);
            return;
        }

        var opener = GetOpener(release);
        var partition = release.Identity.Partition;
        var destination = opener.FindDestination();
        if (IsRejected && !release.Identity.IsCheck)
        {
            carrier.ParkRejected(release);
        }
        else if (IsRejected)
        {
            End(release, ReleaseOutcome.Rejected, sentCount: 0);
        }
        else if (opener.DescribeOutage(destination, partition) is { } outage)
        {
            OnFailed(release, outage);
        }
        else if (IsSequenceLost || _source.HasOpened(release))
        {
            opener.Reopen(release, destination!);
        }
        else
        {
            Send(release, destination!);
        }
    }

    private ReleaseOpener GetOpener(ScheduleRelease release) => release.Identity.IsCheck ? checks : releases;

    private void Send(ScheduleRelease release, ScheduleDestination destination)
    {
        _sending = release;
        _timeoutUs = leader.Loop.DueIn(CheckTimeoutMs);
        if (_source.FindOmitted(release, destination) is not { } omitted)
        {
            _source.Search(release, destination, isFound =>
            {
                _sending = null;
                if (!isFound)
                {
                    BackOff($"the mirrored records of {destination.Topic.Name}-{release.Identity.Partition} cannot be read");
                }
            });
            return;
        }

        // The destination's retention starts at this time, so it must not be stale. A destination that rejects it disproves the jump.
        var nowMs = _error == ErrorCode.InvalidTimestamp ? leader.Clock.NowMs : leader.Loop.NowWallMs;
        var count = 0;
        ScheduledRecordReader.Run(
            leader,
            reader =>
            {
                using var bytes = new ByteWriter();
                count = BuildBatch(reader, release, omitted, destination, nowMs, bytes);
                if (count > 0 && !leader.IsStopped)
                {
                    leader.Dependencies.Send(destination, release.Identity.Partition, bytes.WrittenMemory, error =>
                        leader.Post(() => OnResponse(release, destination, count, error))
                    );
                }
            },
            isRead =>
            {
                if (!isRead && TryEndAttempt(release))
                {
                    OnFailed(release, "a record cannot be read");
                }
                else if (isRead && count == 0 && TryEndAttempt(release))
                {
                    End(release, ReleaseOutcome.Abandoned, sentCount: 0);
                }
            }
        );
    }

    /// <summary>Builds the batch in the background, without the omitted and the deleted records, and returns its record count.</summary>
    private int BuildBatch(
        ScheduledRecordReader reader,
        ScheduleRelease release,
        IReadOnlySet<ScheduleKey> omitted,
        ScheduleDestination destination,
        long nowMs,
        ByteWriter bytes
    )
    {
        using var batch = new RecordBatchBuilder(bytes);
        using var writer = new ScheduledRecordWriter(batch, leader.Replica.Partition.Topic, leader.Replica.Partition.Partition, nowMs);
        batch.Begin(
            new BatchOptions
            {
                ProducerId = release.Identity.ProducerId,
                ProducerEpoch = 0,
                BaseSequence = release.Identity.BaseSequence,
                Compression = destination.Compression,
                CompressionLevel = destination.Config.StoredCompressionLevel,
            }
        );
        foreach (var entry in release)
        {
            if (
                !omitted.Contains(new ScheduleKey(entry.DueMs, entry.OriginalOffset))
                && reader.Read(entry.Location) is { IsEmpty: false } record
            )
            {
                writer.AppendReleased(ScheduledRecordReader.Parse(record), entry, release.Identity.IsCheck);
            }
        }

        batch.End();
        return batch.Count;
    }

    private void OnResponse(ScheduleRelease release, ScheduleDestination destination, int count, ErrorCode error)
    {
        if (!TryEndAttempt(release))
        {
            return;
        }

        _error = error;

        // After DeleteRecords has shortened the batch, the destination does not recognize it as the retry of an attempt that it has stored.
        var wasStoredInFull = error == ErrorCode.OutOfOrderSequenceNumber && count < release.Count;
        if (error is ErrorCode.None or ErrorCode.DuplicateSequenceNumber || wasStoredInFull)
        {
            GetOpener(release).OnSent();
            End(release, ReleaseOutcome.Sent, count);
            return;
        }

        var response = $"{destination.Topic.Name}-{release.Identity.Partition} responded with {error.ProtocolName()}";
        if (IsRejected || (IsSequenceLost && !release.Identity.IsCheck))
        {
            GetOpener(release).DropProducerId();
            leader.Dependencies.Report(
                $"{response} to {count} records of {leader.Replica.Partition}; "
                    + (
                        IsRejected
                            ? "the records are parked"
                            : "one of the two partitions has lost data. The records are sent again, and may be duplicated"
                    )
            );
        }
        else
        {
            OnFailed(release, response);
        }
    }

    /// <summary>Returns false if the release was abandoned during its attempt.</summary>
    private bool TryEndAttempt(ScheduleRelease release)
    {
        if (_sending != release)
        {
            return false;
        }

        _sending = null;
        return true;
    }

    private void OnFailed(ScheduleRelease release, string problem)
    {
        if (release.Identity.IsCheck)
        {
            checks.Pause(problem);
            End(release, ReleaseOutcome.Abandoned, sentCount: 0);
        }
        else
        {
            BackOff(problem);
        }
    }

    private void End(ScheduleRelease release, ReleaseOutcome outcome, int sentCount)
    {
        if (sentCount != release.Count)
        {
            GetOpener(release).DropProducerId();
        }

        leader.Scheduler.ReleasedCount += release.Identity.IsCheck ? 0 : sentCount;
        leader.Progress.TryAppend(writer => writer.AppendDone(outcome));
    }

    private void BackOff(string problem)
    {
        var backoffMs = new RetryBackoff(MinBackoffMs, MaxBackoffMs).GetDelayMs(_failures++);
        _retryAtUs = leader.Loop.DueIn(backoffMs);
        leader.Wake();
        if (_failures >= ReportAfterFailures)
        {
            leader.ReportStalled(problem);
        }
    }
}
