using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Completes the open release: sends its batch until the destination acknowledges or permanently rejects it, and journals the outcome.
/// Every attempt, on any leader, has the same producer ID and sequence numbers, so the destination stores the batch once. Owned by the
/// replica's shard.
/// </summary>
internal sealed class ReleaseSender(ScheduleLeader leader, RecordCarrier carrier, ReleaseOpener releases, ReleaseOpener checks)
{
    private const long MinBackoffMs = 10, MaxBackoffMs = 1_000;
    private const int ReportAfterFailures = 12;

    private long _releaseOffset = -1, _retryAtUs;
    private int _failures;
    private ErrorCode _error;

    /// <summary>Whether an attempt is in progress.</summary>
    public bool IsBusy { get; private set; }

    private bool IsRejected => _error is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord;

    private bool IsSequenceLost =>
        _error is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch;

    public void EndBackoff() => _retryAtUs = long.MinValue;

    /// <summary>Takes the next step for the open release, if one is possible now.</summary>
    public void Advance(ScheduleRelease release)
    {
        if (release.Offset != _releaseOffset)
        {
            (_releaseOffset, _retryAtUs, _failures, _error) = (release.Offset, long.MinValue, 0, ErrorCode.None);
        }

        // If the journal record were lost after the batch is sent, the next leader would release the same records again.
        if (release.Offset >= leader.Replica.View.HighWatermark)
        {
            return;
        }

        if (leader.Loop.NowUs < _retryAtUs)
        {
            leader.WakeIn(((_retryAtUs - leader.Loop.NowUs) / 1000) + 1);
            return;
        }

        var (opener, partition) = (GetOpener(release), release.Identity.Partition);
        var destination = opener.FindDestination();
        if (IsRejected && !release.Identity.IsCheck)
        {
            carrier.ParkRejected(release);
        }
        else if (IsRejected || (release.Identity.IsCheck && destination?.Topic.Find(partition) is null))
        {
            End(release, IsRejected ? ReleaseOutcome.Rejected : ReleaseOutcome.Abandoned, sentCount: 0);
        }
        else if (opener.DescribeOutage(destination, partition) is { } outage)
        {
            BackOff(outage);
        }
        else if (IsSequenceLost || IsFromSource(release))
        {
            opener.Reopen(release, destination!);
        }
        else
        {
            Send(release, destination!);
        }
    }

    private ReleaseOpener GetOpener(ScheduleRelease release) => release.Identity.IsCheck ? checks : releases;

    // The producer ID of a mirrored release belongs to another cluster, so a local producer may have the same ID.
    private bool IsFromSource(ScheduleRelease release) =>
        release.Offset < leader.Replica.State.Config.Mirror?.GetPromotedEnd(leader.Replica.Partition.Partition);

    private void Send(ScheduleRelease release, ScheduleDestination destination)
    {
        IsBusy = true;

        // The destination's retention starts at this time, so it must not be stale. A destination that rejects it disproves the jump.
        var nowMs = _error == ErrorCode.InvalidTimestamp ? leader.Clock.NowMs : leader.Loop.NowWallMs;
        var count = 0;
        ScheduledRecordReader.Run(
            leader,
            reader =>
            {
                using var bytes = new ByteWriter();
                count = BuildBatch(reader, release, destination, nowMs, bytes);
                if (count > 0 && !leader.IsStopped)
                {
                    leader.Dependencies.Send(
                        destination, release.Identity.Partition, bytes.WrittenMemory,
                        error => leader.Post(() => OnResponse(release, destination, count, error)));
                }
            },
            isRead =>
            {
                if (!isRead)
                {
                    IsBusy = false;
                    BackOff("a record cannot be read");
                }
                else if (count == 0)
                {
                    IsBusy = false;
                    End(release, ReleaseOutcome.Abandoned, sentCount: 0);
                }
            });
    }

    /// <summary>Builds the batch in the background, without any records that DeleteRecords has removed, and returns their number.</summary>
    private int BuildBatch(
        ScheduledRecordReader reader, ScheduleRelease release, ScheduleDestination destination, long nowMs, ByteWriter bytes)
    {
        using var batch = new RecordBatchBuilder(bytes);
        using var writer = new ScheduledRecordWriter(batch, leader.Replica.Partition.Topic, leader.Replica.Partition.Partition, nowMs);
        batch.Begin(new BatchOptions
        {
            ProducerId = release.Identity.ProducerId,
            ProducerEpoch = 0,
            BaseSequence = release.Identity.BaseSequence,
            Compression = destination.Compression,
            CompressionLevel = destination.Config.StoredCompressionLevel,
        });
        foreach (var entry in release)
        {
            if (reader.Read(entry.Location) is { IsEmpty: false } record)
            {
                writer.AppendReleased(ScheduledRecordReader.Parse(record), entry, release.Identity.IsCheck);
            }
        }

        batch.End();
        return batch.Count;
    }

    private void OnResponse(ScheduleRelease release, ScheduleDestination destination, int count, ErrorCode error)
    {
        (IsBusy, _error) = (false, error);

        // After DeleteRecords has shortened the batch, the destination does not recognize it as the retry of an attempt that it has stored.
        var wasStoredInFull = error == ErrorCode.OutOfOrderSequenceNumber && count < release.Count;
        if (error is ErrorCode.None or ErrorCode.DuplicateSequenceNumber || wasStoredInFull)
        {
            End(release, ReleaseOutcome.Sent, count);
            return;
        }

        var response = $"{destination.Topic.Name}-{release.Identity.Partition} responded with {error.ProtocolName()}";
        if (IsRejected || IsSequenceLost)
        {
            GetOpener(release).DropProducerId();
            leader.Dependencies.Report($"{response} to {count} records of {leader.Replica.Partition}; " + (IsRejected
                ? "the records are parked"
                : "one of the two partitions has lost data. The records are sent again, and may be duplicated"));
        }
        else
        {
            BackOff(response);
        }
    }

    private void End(ScheduleRelease release, ReleaseOutcome outcome, int sentCount)
    {
        if (sentCount != release.Count)
        {
            GetOpener(release).DropProducerId();
        }

        leader.Scheduler.ReleasedCount += release.Identity.IsCheck ? 0 : sentCount;
        leader.Journal.TryAppend(writer => writer.AppendDone(outcome));
    }

    private void BackOff(string problem)
    {
        var backoffMs = Math.Min(MaxBackoffMs, MinBackoffMs << Math.Min(_failures++, 10));
        _retryAtUs = leader.Loop.DueIn(backoffMs);
        leader.Wake();
        if (_failures >= ReportAfterFailures)
        {
            leader.ReportStalled(problem);
        }
    }
}
