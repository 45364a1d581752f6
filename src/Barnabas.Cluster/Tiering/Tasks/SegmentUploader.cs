using Barnabas.Base;
using Barnabas.Base.Loops;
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

    protected override async Procedure RunRoundAsync()
    {
        _hasAbandoned = false;

        // An earlier round may have failed only to record the end.
        if (!(_isCopied && IsSourceCurrent))
        {
            (Current, _isCopied) = (null, false);
            if (await PrepareAsync() is not var (upload, catalog) || !IsSourceCurrent)
            {
                return;
            }

            _isCopied = await CopyAsync(upload, catalog, await RecordStartAsync(upload)) && IsSourceCurrent;
            if (!_isCopied)
            {
                Abandon();
                return;
            }
        }

        var segments = await SetStateAsync([Current!], RemoteSegmentState.CopyFinished);
        Tier.Count(owner.Partition, TierOperation.Copy, Current!.SizeBytes, null);
        (Current, _isCopied) = (null, false);
        owner.Update(segments);
    }

    protected override void OnFailed(Exception error)
    {
        // After the copy, a failed write may still record its end, and a follower may then rely on it.
        if (!_isCopied)
        {
            Abandon();
        }

        if (error is CorruptLogException)
        {
            owner.Replica.Suspect(-1);
        }

        Tier.Count(owner.Partition, TierOperation.Copy, 0, error);
        base.OnFailed(error);
    }

    // Returns null if no segment is due.
    private async Procedure<(SegmentUpload Upload, SegmentCatalog Catalog)?> PrepareAsync()
    {
        var replica = owner.Replica;
        var view = replica.View;
        if (!owner.IsLeader || owner.IsRebuilding || replica.State.Config.Tiering is not { IsCopyDisabled: false } config)
        {
            return null;
        }

        // Records above the recovery point may be only in the journal or the page cache, and have no producer snapshot yet.
        var ranges = owner.GetIntactRanges();
        var offset = ranges.GetCoveredEnd(view.LocalLogStartOffset);
        if (SegmentUpload.FindSealedEnd(view, offset) > Math.Min(view.LastStableOffset, replica.Log.RecoveryPoint))
        {
            return null;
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
        var upload = await GetAsync(TierWork.Upload, () =>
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
        });
        owner.Damaged.UnionWith(damaged);
        return upload is null ? null : (upload, catalog!);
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

    // Returns the replay of the metadata that lists the attempt.
    private async Procedure<object> RecordStartAsync(SegmentUpload upload)
    {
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
        await CallAsync(done => Tier.Metadata.Write([Current], done));
        var segments = await ReadMetadataAsync(owner.Partition);
        owner.Update(segments);

        // The absence of the segment from a later read proves its deletion only if it is listed now.
        return segments.FindState(Current) is not null
            ? segments.Replay!
            : throw CreateFailure(
                new TieredStorageException($"{TopicNames.RemoteLogMetadata} does not list the upload at offset {Current.StartOffset}")
            );
    }

    // Returns whether the store has the objects. The worker may have seen a suspension that has ended since.
    private async Procedure<bool> CopyAsync(SegmentUpload upload, SegmentCatalog catalog, object replay)
    {
        var (segment, nowMs) = (Current!, owner.Loop.NowWallMs);
        var isStored = false;
        await CallAsync(done =>
            Tier.Workers.Run(
                TierWork.Upload,
                segment.SizeBytes,
                () => isStored = Copy(segment, upload, catalog, nowMs),
                error =>
                {
                    // The attempt must be watched even if this task has stopped.
                    Tier.WatchAttempt(segment, replay);
                    done(error);
                }
            )
        );
        return isStored;
    }

    // Runs on a worker. A former leader deletes its objects immediately, because it may be shutting down.
    private bool Copy(RemoteSegment segment, SegmentUpload upload, SegmentCatalog catalog, long nowMs)
    {
        var leaderEpoch = _source.LeaderEpoch;
        if (owner.Replica.CheckLeader(leaderEpoch) != ErrorCode.None)
        {
            return false;
        }

        bool isLeader;
        try
        {
            // An upload over a slow link is not a stall while it keeps reading.
            upload.OnRead = () => Tier.Workers.RenewDeadline(segment.SizeBytes);
            Tier.Objects.Put(segment, upload, nowMs, catalog.ListPredecessors(segment));
        }
        finally
        {
            isLeader = owner.Replica.CheckLeader(leaderEpoch) == ErrorCode.None;
            if (!isLeader)
            {
                Tier.Objects.Delete(segment);
            }
        }

        return isLeader;
    }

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
