using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Base.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Log;
using Barnabas.Log.Producers;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>
/// Lets a leader that may have lost records continue after the uploaded ones, which are committed. The replica serves no request until
/// this task ends. Used for one recovery. Owned by the partition's shard.
/// </summary>
internal sealed class LeaderRecovery(TieredReplica owner) : StoreSearch(owner, $"recovering the leader of {owner.Partition}")
{
    private const long RetryUs = 10_000;

    // The listed segments that are no longer in the store.
    private readonly HashSet<Uuid> _removed = [];

    // Set while the leader has no sign of a loss. An outage of the store must then not stop the partition.
    private bool _isSearchOptional;
    private long? _firstSearchUs;
    private LoopTimer? _timeout;

    // The partition is unavailable meanwhile.
    protected override double MaxBackoffMs => Math.Min(base.MaxBackoffMs, 2000);

    private Replica Replica => Owner.Replica;

    // A mirror gets its transaction markers from its source.
    private bool IsMirror => Replica.State.Config.FindSettings<MirrorTopicSettings>() is { IsReadOnly: true };

    /// <summary>Starts a round, or ends a recovery that must no longer wait, even if its call to the store hangs.</summary>
    public void Check()
    {
        if (Replica.State.Config.Tiering is null || !Tier.RecoversLeaders() || !Tier.Metadata.Exists)
        {
            End();
        }
        else
        {
            Request();
            UpdateTimeout();
        }
    }

    /// <inheritdoc/>
    public override void Stop()
    {
        base.Stop();
        _timeout?.Cancel();
    }

    protected override async Procedure RunRoundAsync()
    {
        var segments = await ReadMetadataAsync(Owner.Partition);
        Owner.Update(segments);
        _removed.Clear();
        _isSearchOptional =
            !RecoveryRules.HasLostRecords(Replica) && FindEnd(catalog: null) is null && segments.DeletedEnd <= Replica.View.LogEndOffset;
        _firstSearchUs ??= Owner.Loop.NowUs;
        UpdateTimeout();

        var (catalog, unverified) = await SearchAsync();
        _isSearchOptional = false;
        VerifyOwnership(catalog, unverified);
        if (await LoadPrefixAsync(catalog) is { } prefix)
        {
            await InstallAsync(prefix);
            return;
        }

        Owner.RecoveredStart = FindStart(catalog);
        Replica.Touch();

        // A shortage or a crash may have interrupted an earlier recovery.
        AbortLostTransactions();
        End();
    }

    // A quorum recovery skips all epochs and producer IDs that the lost controllers can have used. A restored backup reuses them.
    protected override bool Accepts(SegmentCatalog catalog) =>
        base.Accepts(catalog) || Replica.State.LeaderEpoch - catalog.GetHistory().Latest > PartitionImage.RecoveryEpochStep / 2;

    protected override void OnSegmentsFound() => _isSearchOptional = false;

    protected override void OnFailed(Exception error) =>
        base.OnFailed(
            error is TieredStorageException
                ? new TieredStorageException(
                    $"{error.Message}. The partition is unavailable; see 'When a disk is lost' in docs/operate/tiered-storage.md"
                )
                : error
        );

    // The operator can change the timeout while the leader waits.
    private void UpdateTimeout()
    {
        _timeout?.Cancel();
        if (_isSearchOptional && Tier.GetRecoveryTimeoutMs() is >= 0 and var timeoutMs)
        {
            _timeout ??= new(Owner.Loop, () => Post(EndIfOptional));
            _timeout.Set(Math.Max(0, timeoutMs - ((Owner.Loop.NowUs - _firstSearchUs!.Value) / 1000)));
        }
    }

    private void EndIfOptional()
    {
        if (_isSearchOptional)
        {
            Tier.Warn($"the leader of {Owner.Partition} continues with its own log, because it could not search the store in time");
            End();
        }
    }

    private void VerifyOwnership(SegmentCatalog? catalog, List<RemoteSegment> unverified)
    {
        var end = FindEnd(catalog)?.End ?? Replica.View.LogEndOffset;
        var otherEnd = Owner
            .Segments!.All.Where(segment => segment.LastEpoch >= Replica.State.LeaderEpoch)
            .Concat(unverified)
            .Max(segment => (long?)segment.EndOffset);
        if (otherEnd > end && RecoveryRules.HasLostRecords(Replica))
        {
            throw CreateFailure(
                new TieredStorageException(
                    $"the store has records from offset {end} to {otherEnd - 1}, but no catalog shows that they belong to this cluster"
                )
            );
        }
    }

    // Returns the last range of the latest uploaded history, or null unless that is ahead of the local log.
    private RemoteRange? FindEnd(SegmentCatalog? catalog)
    {
        var segments = Array.FindAll(Owner.Segments!.All, segment => !_removed.Contains(segment.Id));
        if (
            segments
                .Where(segment => segment.State == RemoteSegmentState.CopyFinished)
                .MaxBy(segment => (segment.LastEpoch, segment.EndOffset))
            is not { } latest
        )
        {
            return null;
        }

        // Only the catalog shows that a later leader has discarded records without uploading others.
        var ranges =
            catalog?.GetHistory() is { } history && history.Latest > latest.LastEpoch
                ? new RemoteRanges(segments, history).Between(0, long.MaxValue).ToArray()
                : [new(latest, latest.StartOffset, latest.EndOffset)];
        var view = Replica.View;
        if (ranges is not [.., var last] || last.End <= FindStart(catalog))
        {
            return null;
        }

        var epoch = last.Segment.Epochs.LastOrDefault(entry => entry.StartOffset < last.End).Epoch;
        var isAhead = (epoch, last.End).CompareTo((view.Epochs.GetEpochAt(view.LogEndOffset - 1), view.LogEndOffset)) > 0;
        return isAhead && epoch < Replica.State.LeaderEpoch ? last : null;
    }

    private long FindStart(SegmentCatalog? catalog) => Math.Max(Replica.View.LogStartOffset, catalog?.StartOffset ?? 0);

    // Returns what the log must continue after, or null if it lacks no record.
    private async Procedure<RemotePrefix?> LoadPrefixAsync(SegmentCatalog? catalog)
    {
        while (FindEnd(catalog) is { } last)
        {
            var (view, start) = (Replica.View, FindStart(catalog));
            if (await GetAsync(TierWork.Maintenance, () => LoadPrefix(view, start, last)) is { } prefix)
            {
                return prefix;
            }

            Tier.Warn($"the segment at offset {last.Segment.StartOffset} of {Owner.Partition} is no longer in the store");
            _removed.Add(last.Segment.Id);
        }

        return FindStart(catalog) > Replica.View.LogEndOffset ? RemotePrefix.CreateEmpty(FindStart(catalog)) : null;
    }

    // Runs on a worker. Returns null if the segment is no longer in the store.
    private RemotePrefix? LoadPrefix(LogView view, long start, RemoteRange last)
    {
        if (!Tier.Objects.HasManifest(last.Segment))
        {
            // A wrong store can have a claim from before the first upload, but it has none of the partition's objects.
            return Tier.Objects.List(Owner.Partition).Count > 0
                ? null
                : throw new TieredStorageException(
                    "the store has none of the uploaded segments; check the mount and the rsm.config settings"
                );
        }

        var prefix = PrefixLoader.Load(Owner, last.Segment, start, last.End);
        Owner.VerifyCopies(view, prefix.StartOffset, prefix.FindCommonEnd(view));
        return prefix;
    }

    private async Procedure InstallAsync(RemotePrefix prefix)
    {
        Replica.PublishStaged();
        while (Replica.Failure is not null || !Replica.PrepareTruncation())
        {
            await Steps.DelayAsync(RetryUs);
            Replica.PublishStaged();
        }

        var aborted = IsMirror ? [] : prefix.ListOpenTransactions();
        Tier.Warn(
            $"the leader of {Owner.Partition} has lost records. Its log ended at offset {Replica.View.LogEndOffset}, and continues after "
                + $"tiered storage at offset {prefix.EndOffset}, with {Plural.Format(aborted.Count, "aborted transaction")}"
        );
        try
        {
            Replica.Log.RestartAfter(prefix, Owner.Loop.NowWallMs);
        }
        catch (IOException e)
        {
            Replica.Shard.OnWriteFailure(Replica, e);
            return;
        }

        Replica.Log.StartEpoch(Replica.State.LeaderEpoch);
        Replica.OnLogTruncated();
        AbortLostTransactions();
        Replica.Flushes.FlushSoon();
        End();
    }

    // Only decided records are uploaded. The marker of a transaction that is open in them is therefore lost, and may never be repeated.
    private void AbortLostTransactions()
    {
        var view = Replica.View;
        if (view.HasRemotePrefix && !IsMirror && Replica.Failure is null)
        {
            var lost = Replica
                .DescribeProducers()
                .Where(each => each.TransactionFirstOffset >= 0 && each.TransactionFirstOffset < view.FirstSegmentOffset);
            lost.ToList().ForEach(Abort);
        }
    }

    private void Abort(ProducerDescription producer)
    {
        Tier.Warn(
            $"{Owner.Partition} has lost the marker of producer {producer.ProducerId}'s transaction at offset "
                + $"{producer.TransactionFirstOffset}, and aborts that transaction, although it may have been committed"
        );
        var nowMs = Owner.Loop.NowWallMs;
        using var marker = MarkerBatch.CreateAbort(producer, nowMs);
        var length = marker.Written.Length;
        var copy = BufferPool.RentUnpooled(length);
        marker.Written.CopyTo(copy.Span);
        Owner.ChangeLog(log => log.AppendAsLeader(copy.Piece(0, length), Replica.State.LeaderEpoch, nowMs, AppendOrigin.TransactionEnd));
        Replica.PublishStaged();
        copy.Release();
    }

    private void End()
    {
        Stop();
        Replica.EndRecovery();
        Tier.OnLeaderRecovered(Replica);
    }
}
