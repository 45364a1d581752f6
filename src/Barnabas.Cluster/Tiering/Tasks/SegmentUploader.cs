using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Uploads the leader's sealed segments in order: validate, record the start, copy, and record the end. Owned by the partition's shard.
/// </summary>
internal sealed class SegmentUploader(TieredReplica owner) : TieringTask(owner.Loop, owner.Tier, $"uploading {owner.Partition}")
{
    private const int MaxIntervalsAfterAttempt = 10;

    private (int LeaderEpoch, LogGeneration? Generation) _source;
    private bool _isCopied,
        _hasAbandoned;

    /// <summary>The segment that is being uploaded, or null.</summary>
    public RemoteSegment? Current { get; private set; }

    // A failed attempt has read a whole segment, and leaves three permanent records in the metadata.
    protected override double MaxBackoffMs => base.MaxBackoffMs * (_hasAbandoned ? MaxIntervalsAfterAttempt : 1);

    // A truncation may have changed the bytes during the copy.
    private bool IsSourceCurrent => owner.IsLeader && _source == owner.LogVersion;

    protected override void BeginRound()
    {
        _hasAbandoned = false;
        if (_isCopied && IsSourceCurrent)
        {
            RecordEnd();
            return;
        }

        Current = null;
        _isCopied = false;
        var replica = owner.Replica;
        var view = replica.View;
        if (!owner.IsLeader || owner.IsRebuilding || replica.State.Config.Tiering is not { IsCopyDisabled: false } config)
        {
            EndRound();
            return;
        }

        // Records above the recovery point may be only in the journal or the page cache, and have no producer snapshot yet.
        var ranges = owner.GetIntactRanges();
        var offset = ranges.GetCoveredEnd(view.LocalLogStartOffset);
        if (SegmentUpload.FindSealedEnd(view, offset) > Math.Min(view.LastStableOffset, replica.Log.RecoveryPoint))
        {
            EndRound();
            return;
        }

        _source = owner.LogVersion;
        var catalog = owner.Catalog.Stored;
        var series = owner.Catalog.Series;
        var inherited = ranges
            .Between(view.LocalLogStartOffset, offset)
            .ToArray()
            .Reverse()
            .TakeWhile(copy => copy.Segment.Series != series);
        List<Uuid> damaged = [];
        Run(
            TierWork.Upload,
            () =>
            {
                if (!SegmentUpload.IsDue(view, offset, config, Tier.GetTrustedTimeMs()))
                {
                    return null;
                }

                // This also keeps an outage from filling the metadata with attempts.
                Tier.VerifyStore();
                Tier.MarkDirectories();
                damaged = VerifyInherited(inherited);
                Tier.Workers.RenewDeadline(view.ListSealedSegments().First(segment => segment.EndOffset > offset).SizeBytes);

                // A restore would omit a segment whose series is not in the stored catalog.
                return catalog is not null && damaged is []
                    ? SegmentUpload.Prepare(replica.Log, view, offset, Tier.Objects.ChunkMemory.BlockBytes)
                    : null;
            },
            upload =>
            {
                owner.Damaged.UnionWith(damaged);
                RecordStart(upload, catalog!);
            }
        );
    }

    protected override void Fail(Exception error)
    {
        // After the copy, a failed write may still record its end, and a follower may then rely on it.
        if (!_isCopied)
        {
            Abandon();
        }

        Tier.Count(owner.Partition, TierOperation.Copy, 0, error);
        base.Fail(error);
    }

    // Runs on a worker. A series must not continue another history, so this compares the earlier copies, from the last back to one that
    // matches. It throws the earliest conflict, or returns the damaged copies.
    private List<Uuid> VerifyInherited(IEnumerable<RemoteRange> copies)
    {
        List<Uuid> damaged = [];
        Exception? conflict = null;
        foreach (var copy in copies)
        {
            var comparison = owner.Comparisons.Create(copy, copy.End);
            if (Tier.Objects.FindFault(copy.Segment, comparison, canReplace: true) is { } fault)
            {
                conflict = fault.IsConflict ? fault.Error : conflict;
                damaged.Add(copy.Segment.Id);
            }
            else if (comparison.IsConclusive)
            {
                break;
            }
        }

        return conflict is null ? damaged : throw conflict;
    }

    private void RecordStart(SegmentUpload? upload, SegmentCatalog catalog)
    {
        if (upload is null || !IsSourceCurrent)
        {
            EndRound();
            return;
        }

        Current = new RemoteSegment(
            owner.Partition,
            new Uuid(owner.Catalog.Series!.Value, Tier.CreateRandomId().Low),
            upload.StartOffset,
            upload.EndOffset,
            upload.Epochs
        )
        {
            SizeBytes = upload.SizeBytes,
            MaxTimestampMs = upload.MaxTimestampMs,
            HasAborts = upload.Indexes[(int)RemoteIndexKind.Transaction].Length > 0,
        };
        Tier.Metadata.Write([Current], Then(() => ReadMetadata(owner.Partition, segments => StartCopy(upload, catalog, segments))));
    }

    private void StartCopy(SegmentUpload upload, SegmentCatalog catalog, RemoteSegments segments)
    {
        var (segment, nowMs) = (Current!, owner.Loop.NowWallMs);
        owner.Update(segments);

        // The absence of the segment from a later read proves its deletion only if it is listed now.
        if (segments.FindState(segment) is null)
        {
            Fail(new TieredStorageException($"{TopicNames.RemoteLogMetadata} does not list the upload at offset {segment.StartOffset}"));
            return;
        }

        Tier.Workers.Run(
            TierWork.Upload,
            segment.SizeBytes,
            () => Copy(segment, upload, catalog, nowMs),
            error =>
            {
                Tier.WatchAttempt(segment, segments.Replay!);
                Then(OnCopied)(error);
            }
        );
    }

    // Runs on a worker. A former leader deletes its objects immediately, because it may be shutting down.
    private void Copy(RemoteSegment segment, SegmentUpload upload, SegmentCatalog catalog, long nowMs)
    {
        var leaderEpoch = _source.LeaderEpoch;
        if (owner.Replica.CheckLeader(leaderEpoch) != ErrorCode.None)
        {
            return;
        }

        try
        {
            // An upload over a slow link is not a stall while it keeps reading.
            upload.OnRead = () => Tier.Workers.RenewDeadline(segment.SizeBytes);
            Tier.Objects.Put(segment, upload, nowMs, catalog.ListPredecessors(segment));
        }
        finally
        {
            if (owner.Replica.CheckLeader(leaderEpoch) != ErrorCode.None)
            {
                Tier.Objects.Delete(segment);
            }
        }
    }

    private void OnCopied()
    {
        _isCopied = IsSourceCurrent;
        if (_isCopied)
        {
            RecordEnd();
            return;
        }

        Abandon();
        EndRound();
    }

    private void RecordEnd() => SetState([Current!], RemoteSegmentState.CopyFinished, segments =>
        {
            Tier.Count(owner.Partition, TierOperation.Copy, Current!.SizeBytes, null);
            Current = null;
            _isCopied = false;
            owner.Update(segments);
            EndRound();
        });

    private void Abandon()
    {
        if (Current is not null)
        {
            owner.Abandoned.Add(Current.Id);
            _hasAbandoned = true;
            Current = null;
        }
    }
}
