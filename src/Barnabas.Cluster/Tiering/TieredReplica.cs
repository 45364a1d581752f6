using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Downloads;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Recovery;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering;

/// <summary>
/// The remote part of one replica: the segments that the metadata lists, and the tasks that change them. Owned by the partition's shard;
/// any thread may read records and <see cref="Segments"/>.
/// </summary>
public sealed class TieredReplica : RemoteLog
{
    private readonly MetadataRefresh _refresh;
    private readonly ObjectAudit _audit;
    private readonly TieringTask[] _tasks;
    private readonly MetadataRebuild _rebuild;
    private readonly LoopTimer _timer;
    private LeaderRecovery? _recovery;
    private TruncationPrefix? _truncation;
    private RemoteItem? _failedDownload;
    private volatile string? _downloadError;
    private volatile RemoteSegments? _segments;
    private volatile CachedRanges? _cached;

    private TieredReplica(Replica replica, TieringDependencies tier)
    {
        Replica = replica;
        Tier = tier;
        Partition = new RemotePartition(replica.Partition.Topic, replica.TopicId, replica.Partition.Partition);
        Comparisons = new CopyComparisons(replica, tier.Workers);
        Reader = new RemoteReader(this);
        var uploader = new SegmentUploader(this);
        Catalog = new CatalogWriter(this, uploader.Request);
        _audit = new ObjectAudit(this);
        _rebuild = new MetadataRebuild(this);
        _tasks =
        [
            new RemoteRetention(this),
            _rebuild,
            Catalog,
            uploader,
            new LocalCleaner(this),
            new RemoteCleaner(this, uploader),
            _audit,
        ];
        _refresh = new MetadataRefresh(this);
        _timer = new LoopTimer(Loop, Tick);
    }

    public Replica Replica { get; }

    public RemotePartition Partition { get; }

    /// <summary>The partition's segments, or null until the metadata has been read.</summary>
    public RemoteSegments? Segments => _segments;

    /// <summary>Why a task or a download is failing, or null. Thread-safe.</summary>
    public string? Error =>
        _refresh.Error ?? _downloadError ?? _tasks.Select(task => task.Error).FirstOrDefault(error => error is not null);

    /// <inheritdoc/>
    public override IRemoteReader Reader { get; }

    /// <inheritdoc/>
    public override bool IsTruncationStored =>
        Replica.State.Config.Tiering is null
        || Catalog.Stored is not null
        || _segments?.All.All(segment => segment.EndOffset <= Replica.View.LogEndOffset) == true;

    /// <inheritdoc/>
    public override bool PreventsCompaction =>
        Replica.State.Config.RemoteCleanup != RemoteCleanup.All && !(GetRanges(Replica.View)?.EndOffset <= Replica.View.LogStartOffset);

    /// <inheritdoc cref="ObjectAudit.UnknownCount"/>
    internal int UnknownObjects => _audit.UnknownCount;

    /// <inheritdoc cref="AbandonedUploads.LatestMs"/>
    internal long AbandonedUploadMs => _audit.Abandoned.LatestMs;

    /// <inheritdoc cref="MetadataRebuild.IsSearching"/>
    internal bool IsRebuilding => _rebuild.IsSearching;

    /// <summary>The previous leader's log start offset, which this leader applies as its high watermark advances, or 0.</summary>
    internal long RecoveredStart { get; set; }

    internal TieringDependencies Tier { get; }

    internal CatalogWriter Catalog { get; }

    internal CopyComparisons Comparisons { get; }

    /// <summary>Changes with every election and truncation, after which the same offsets may have other records.</summary>
    internal (int LeaderEpoch, LogGeneration? Generation) LogVersion => (Replica.State.LeaderEpoch, Replica.View.Generation);

    internal Loop Loop => Replica.Shard.Loop;

    /// <summary>Whether this replica leads with a complete log, and has published its epoch.</summary>
    internal bool IsLeader =>
        Replica.CheckLeader(-1) == ErrorCode.None && Replica.View.Epochs.Latest == Replica.State.LeaderEpoch && Replica.Log.Missing is null;

    /// <summary>This replica's failed attempts, whose end it has never tried to record.</summary>
    internal HashSet<Uuid> Abandoned { get; } = [];

    /// <summary>The finished copies that the store has lost while this replica still has their records. A leader replaces them.</summary>
    internal HashSet<Uuid> Damaged { get; } = [];

    /// <summary>Returns the extension for a replica that may have remote segments, and otherwise null.</summary>
    public static TieredReplica? CreateIfConfigured(Replica replica, TieringDependencies tier) =>
        IsConfigured(replica) ? new(replica, tier) : null;

    /// <summary>Returns the remote ranges that belong to a view's history, or null until the metadata has been read. Thread-safe.</summary>
    public RemoteRanges? GetRanges(LogView view)
    {
        if (_segments is not { } segments)
        {
            return null;
        }

        if (_cached is not { } cached || !ReferenceEquals(cached.Segments, segments) || cached.History != view.Epochs)
        {
            _cached = cached = new CachedRanges(segments, view.Epochs, new RemoteRanges(segments.All, view.Epochs));
        }

        return cached.Ranges;
    }

    /// <summary>Has the fetches that wait for this replica try again. Thread-safe.</summary>
    public void WakeReaders() => Loop.Post(new ActionTask(Replica.WakeReaders));

    /// <summary>Reports a failed download, until the same download succeeds or its segment is deleted. Thread-safe.</summary>
    public void OnDownloadEnded(RemoteItem item, Exception? error) =>
        Loop.Post(
            new ActionTask(() =>
            {
                Tier.Count(Partition, TierOperation.Fetch, item.SizeBytes, error);
                if (error is not null && FindFinished(item.Key) is { } segment)
                {
                    _failedDownload = item;
                    var message = _downloadError = $"{error.Message} (the segment has the records before offset {segment.EndOffset})";
                    Tier.Failures.Report(
                        FailureKind.Tiering,
                        $"reading {Partition}",
                        error is TieredStorageException ? new TieredStorageException(message) : error
                    );
                }
                else if (item.Key == _failedDownload?.Key)
                {
                    ResolveFailedDownload();
                }
            })
        );

    /// <summary>Reads the current metadata for a follower that must start from the tier. Thread-safe.</summary>
    public void Refresh(Action<RemoteSegments, Exception?> done) => Tier.Metadata.Read(Partition, (segments, error) => Loop.Post(
                new ActionTask(() =>
                {
                    if (error is null)
                    {
                        Update(segments);
                    }

                    done(segments, error);
                })
            ));

    /// <summary>
    /// Verifies the copies of the records that a follower will discard, and downloads what it needs to continue after a segment.
    /// Thread-safe.
    /// </summary>
    public void LoadPrefix(RemoteSegment segment, long logStartOffset, Action<RemotePrefix?, Exception?> done)
    {
        RemotePrefix? prefix = null;
        Tier.Workers.Run(
            TierWork.Maintenance,
            0,
            () =>
            {
                var view = Replica.View;
                VerifyCopies(view, logStartOffset, view.LogEndOffset);
                prefix = PrefixLoader.Load(this, segment, logStartOffset, segment.EndOffset);
            },
            error =>
            {
                Tier.Count(Partition, TierOperation.FollowerStart, 0, error);
                done(prefix, error);
            }
        );
    }

    /// <inheritdoc/>
    public override RemotePrefix? FindPrefix(long endOffset) =>
        endOffset == Replica.View.LogStartOffset ? RemotePrefix.CreateEmpty(endOffset) : (_truncation ??= new(this)).Find(endOffset);

    /// <inheritdoc/>
    public override long GetStartOffset(long highWatermark) => RecoveredStart;

    /// <inheritdoc/>
    public override bool MustRecover(ReplicaState state) => RecoveryRules.IsNeeded(Replica, state);

    /// <inheritdoc/>
    public override void OnStateChanged(ReplicaState state)
    {
        RecoveredStart = state.IsLeader ? RecoveredStart : 0;
        if (Replica.Failure is null)
        {
            Replica.TryRun(() => RecoveryRules.UpdateMarker(Replica));
        }

        // Another broker may have led since the running recovery began.
        _recovery?.Stop();
        _recovery = Replica is { IsRecovering: true, Failure: null } ? new(this) : null;
        Tick();
    }

    /// <inheritdoc/>
    public override void OnFailed(ErrorCode error)
    {
        _timer.Cancel();
        ResolveFailedDownload();
        _recovery?.Stop();

        // The tasks treat a suspension like any other time in which the replica does not lead.
        if (Replica.HasEnded)
        {
            _refresh.Stop();
            _truncation?.Stop();
            Array.ForEach(_tasks, task => task.Stop());
        }
    }

    /// <summary>Returns the current ranges without the <see cref="Damaged"/> copies.</summary>
    internal RemoteRanges GetIntactRanges() =>
        Damaged.Count == 0
            ? GetRanges(Replica.View)!
            : new(_segments!.All.Where(segment => !Damaged.Contains(segment.Id)), Replica.View.Epochs);

    /// <summary>Publishes newer metadata, and lets every task act on it.</summary>
    internal void Update(RemoteSegments segments)
    {
        var isFirst = _segments is null;
        _segments = segments;
        Abandoned.IntersectWith(segments.All.Select(segment => segment.Id));
        Damaged.IntersectWith(segments.All.Select(segment => segment.Id));
        Comparisons.Prune();
        Replica.PublishStaged();
        Array.ForEach(_tasks, task => task.Request());
        if (_failedDownload is { } item && FindFinished(item.Key) is null)
        {
            ResolveFailedDownload();
        }

        if (isFirst)
        {
            Replica.WakeReaders();
        }
    }

    internal void ChangeLog(Action<PartitionLog> change)
    {
        Replica.PublishStaged();
        if (Replica.Failure is null && Replica.TryRun(() => change(Replica.Log)))
        {
            Replica.Touch();
        }
    }

    private static bool IsConfigured(Replica replica) => replica.State.Config.RemoteCleanup != RemoteCleanup.None;

    /// <summary>Throws unless every local record between two offsets has a copy. Runs on a worker.</summary>
    internal void VerifyCopies(LogView view, long offset, long endOffset)
    {
        var ranges = GetRanges(view)!;
        var start = Math.Max(offset, view.LocalLogStartOffset);
        if (ranges.GetCoveredEnd(start) is var end && end < endOffset)
        {
            throw Describe($"{TopicNames.RemoteLogMetadata} lists no segment for offset {end}", ranges.GetHoleEnd(end, endOffset));
        }

        foreach (var copy in ranges.Between(start, endOffset))
        {
            var comparison = Comparisons.Create(copy, endOffset);
            if (Tier.Objects.FindFault(copy.Segment, comparison, canReplace: false) is { } fault)
            {
                // A missing mount must not look like lost records.
                Tier.VerifyStore();
                throw fault.IsConflict ? fault.Error : Describe(fault.Error.Message, copy.End);
            }
        }

        static TieredStorageException Describe(string problem, long endOffset) =>
            new(
                $"{problem}. This replica may have the last copy of those records, so it keeps its log. Restore what is missing, "
                    + $"or delete the records before offset {endOffset}"
            );
    }

    private RemoteSegment? FindFinished(RemoteItemKey key) =>
        Replica.Failure is not null
            ? null
            : Array.Find(_segments!.All, segment => segment.Id == key.SegmentId && segment.State == RemoteSegmentState.CopyFinished);

    // The reader may have given up, and the report would then outlast the failure.
    private void RetryFailedDownload()
    {
        if (_failedDownload is { } item)
        {
            Tier.Cache.Get(this, item, out var value);
            (value as RemoteChunk)?.Memory.Release();
        }
    }

    private void ResolveFailedDownload()
    {
        _failedDownload = null;
        _downloadError = null;
        Tier.Failures.Resolve(FailureKind.Tiering, $"reading {Partition}");
    }

    private void Tick()
    {
        _recovery?.Check();
        if (Replica.Failure is null && IsConfigured(Replica))
        {
            // All replicas tick together, so that they share their reads of the metadata.
            _timer.Set(Tier.TaskIntervalMs - (Loop.NowUs / 1000 % Tier.TaskIntervalMs));
            _refresh.Request();
            RetryFailedDownload();
            RollIfDue();

            // A deletion can flush sealed segments without advancing the recovery point, for which the tasks wait.
            if (
                Replica.Failure is null
                && Replica.Log.RecoveryPoint < Replica.View.ActiveSegmentOffset
                && !Replica.Flushes.HasJobs
                && !Replica.Log.HasFlushWork
            )
            {
                Replica.Flushes.FlushSoon();
            }
        }
    }

    // While earlier segments wait for their upload, a roll would only add small segments.
    private void RollIfDue()
    {
        var view = Replica.View;
        if (
            UploadDeadline.MustRoll(Replica.Log, Loop.NowWallMs)
            && GetRanges(view)?.GetCoveredEnd(view.LocalLogStartOffset) >= view.ActiveSegmentOffset
        )
        {
            ChangeLog(log => log.Roll(Loop.NowWallMs));
        }
    }

    private sealed record CachedRanges(RemoteSegments Segments, LeaderEpochs History, RemoteRanges Ranges);

    private sealed class MetadataRefresh(TieredReplica owner)
        : TieringTask(owner.Loop, owner.Tier, $"loading the metadata of {owner.Partition}")
    {
        protected override async Procedure RunRoundAsync() => owner.Update(await ReadMetadataAsync(owner.Partition));
    }
}
