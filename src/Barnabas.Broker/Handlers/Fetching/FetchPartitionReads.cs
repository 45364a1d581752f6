using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The partitions that one fetch visits, in response order, and the result of reading each. Owned by its <see cref="FetchOperation"/>.
/// </summary>
internal sealed class FetchPartitionReads
{
    private const int MinLargeResponseBytes = 1 << 20;

    private FetchPartition[] _requested = new FetchPartition[8];
    private FetchPartitionResult[] _reads = new FetchPartitionResult[8];
    private long[] _ranks = [];
    private int _minBytes;
    private int _maxBytes;
    private int _remoteCount;
    private RemoteLoad? _remoteLoad;
    private IRemoteReader? _downloading;
    private FetchContext _context;
    private PartitionFinder _partitions = null!;
    private ReplicationThrottle? _throttle;
    private Loop _loop = null!;

    public int Count { get; private set; }

    /// <summary>Whether the response includes every partition, instead of only those that changed.</summary>
    public bool IncludesAllPartitions { get; set; } = true;

    /// <summary>Whether a new high watermark alone leaves a partition out of the response, if its ISR has a spare member.</summary>
    public bool DefersHighWatermarks { get; set; }

    public ref readonly FetchContext Context => ref _context;

    /// <summary>Whether the isolation level is read_committed, which requires the list of aborted transactions.</summary>
    public bool ReadsCommitted => _context.Limit == ReadLimit.LastStable;

    /// <summary>Whether the fetch comes from a follower.</summary>
    public bool IsFromReplica => _context.Limit == ReadLimit.LogEnd;

    /// <summary>Whether any requested partition exists, on this broker or another.</summary>
    public bool AnyPartitionExists =>
        Array.Exists(_requested, partition => partition is { Replica: not null } or { MissingReplicaError: ErrorCode.NotLeaderOrFollower });

    /// <summary>Starts a new fetch.</summary>
    /// <param name="minBytes">The fetch waits until this many bytes are available.</param>
    /// <param name="maxBytes">The maximum size of the response.</param>
    /// <param name="context">The client, and how it may read.</param>
    public void Begin(int minBytes, int maxBytes, in FetchContext context)
    {
        _minBytes = minBytes;
        _maxBytes = maxBytes;
        _context = context;
        IncludesAllPartitions = true;
        DefersHighWatermarks = false;
        _throttle = null;
    }

    /// <summary>Sets the replication throttle for a follower's fetch. Null means no limit.</summary>
    public void SetThrottle(ReplicationThrottle? throttle, Loop loop)
    {
        _throttle = throttle;
        _loop = loop;
    }

    public FetchPartition GetPartition(int index) => _requested[index];

    public ref FetchPartitionResult GetResult(int index) => ref _reads[index];

    public void Add(FetchPartition partition)
    {
        if (Count == _requested.Length)
        {
            Array.Resize(ref _requested, Count * 2);
            Array.Resize(ref _reads, Count * 2);
        }

        _requested[Count++] = partition;
    }

    /// <summary>Puts the partitions of a session into its serving order. No records may be held.</summary>
    public void SortByRank()
    {
        if (_ranks.Length < Count)
        {
            _ranks = new long[_requested.Length];
        }

        var isSorted = true;
        for (var i = 0; i < Count; i++)
        {
            _ranks[i] = _requested[i].Rank;
            isSorted &= i == 0 || _ranks[i - 1] < _ranks[i];
        }

        if (!isSorted)
        {
            _ranks.AsSpan(0, Count).Sort(_requested.AsSpan(0, Count));
        }
    }

    /// <summary>
    /// Returns whether a partition has no position to apply, and an incremental response would omit it even without limits and throttles.
    /// An idle partition of a follower can have a new high watermark, if its ISR has a spare member.
    /// </summary>
    public bool IsIdle(FetchPartition partition) =>
        partition.Replica?.View is { } view
        && partition.WaitOffset >= view.GetOffset(_context.Limit)
        && (view.HighWatermark == partition.SentHighWatermark || (IsFromReplica && partition.Replica.State.HasSpareIsrMember))
        && view.LogStartOffset == partition.SentLogStartOffset
        && Validate(partition, view) is (ErrorCode.None, null)
        && (!IsFromReplica || partition.FollowerState!.IsRecorded(_context.Follower))
        && FindPreferredReadReplica(partition) is null;

    /// <summary>
    /// Resolves the replicas that are not cached. <paramref name="byId"/> specifies whether the client identifies topics by ID.
    /// </summary>
    public void ResolveReplicas(PartitionFinder partitions, bool byId)
    {
        _partitions = partitions;
        for (var i = 0; i < Count; i++)
        {
            _requested[i].ResolveReplica(partitions, byId);
        }
    }

    /// <summary>
    /// Marks the partitions that the client may not read as unauthorized. A follower is authorized for all partitions or for none.
    /// </summary>
    public void Validate(Permissions permissions)
    {
        var isAuthorizedFollower = (IsFromReplica || _context.IsRepair) && permissions.Authorize(AclOperationCode.ClusterAction);
        for (var i = 0; i < Count && !isAuthorizedFollower; i++)
        {
            _requested[i].Authorize(permissions, mayRead: !IsFromReplica);
        }
    }

    /// <summary>
    /// Whether the fetch can complete: there are enough bytes, an error, a diverging log or a preferred read replica. Does not access the
    /// disk.
    /// </summary>
    public bool CanComplete()
    {
        long bytes = 0;
        _remoteLoad = null;
        for (var i = 0; i < Count; i++)
        {
            var partition = _requested[i];
            if (partition.Replica?.View is not { } view || Validate(partition, view) is not (ErrorCode.None, null))
            {
                return true;
            }

            if (FindPreferredReadReplica(partition) is not null)
            {
                return true;
            }

            // Most partitions of a wide fetch are caught up, and looking at their segments would cost a cache miss each.
            if (IsThrottled(partition) || partition.WaitOffset >= view.GetOffset(_context.Limit))
            {
                continue;
            }

            // Responding for a partition that stays pending would make the client poll without a pause.
            if (PartitionReader.IsRemote(view, partition.WaitOffset))
            {
                if (!PartitionReader.Probe(partition.Replica, view, partition.WaitOffset, _context.Limit, GetRemoteLoad()).IsPending)
                {
                    return true;
                }

                continue;
            }

            // As in Kafka, a client that is reading an older segment never waits, even if its minimum size exceeds what one response can
            // hold.
            if (view.IsSegmentsBehind(partition.WaitOffset, _context.Limit))
            {
                return true;
            }

            // The first batch is returned even if the partition's limit is zero.
            bytes += Math.Min(view.GetAvailableBytes(partition.WaitOffset, _context.Limit), Math.Max(1, partition.MaxBytes));
            if (bytes >= _minBytes && bytes > 0)
            {
                return true;
            }
        }

        return bytes >= _minBytes;
    }

    /// <summary>
    /// Whether the fetch should wait after a read that returned nothing although <see cref="CanComplete"/> was true. This happens when the
    /// readable offsets contain no records. The fetch then waits for offsets after that gap.
    /// </summary>
    public bool ShouldWaitAfterEmptyRead()
    {
        for (var i = 0; i < Count; i++)
        {
            ref var read = ref _reads[i];
            if (
                read.Error != ErrorCode.None
                || read.RecordBytes > 0
                || read.Diverging is not null
                || read.PreferredReadReplica is not null
                || read.IsThrottled
                || (read.Status == ReadStatus.Completed && read.Slice.IsTooSmall)
            )
            {
                return false;
            }
        }

        for (var i = 0; i < Count; i++)
        {
            if (_reads[i].Status == ReadStatus.Completed)
            {
                _requested[i].OnGapFound(_reads[i].View!.Value.GetOffset(_context.Limit));
            }
        }

        return _minBytes > 0;
    }

    /// <summary>
    /// Reads every partition from memory and the page cache, and leases the records until they are passed to the reply. Returns false and
    /// holds nothing if a partition is pending on the disk. A partition that is pending on remote storage does not delay the others.
    /// </summary>
    public bool TryRead() => !_context.IsRepair && TryRead(null, _maxBytes);

    /// <summary>
    /// Reads every partition, blocking on the disk if necessary so that sending does not block. Must not run on an I/O loop.
    /// </summary>
    public void Read(BackgroundReader background) => TryRead(background, Math.Min(_maxBytes, BackgroundReader.MaxResponseBytes));

    /// <summary>
    /// After a read, returns how long to wait if a download is pending, and otherwise 0. The fetch then needs at least one byte, because a
    /// client that does not wait takes an empty response for the absence of records.
    /// </summary>
    public int PrepareRemoteWait()
    {
        if (_downloading is null)
        {
            return 0;
        }

        _minBytes = Math.Max(1, _minBytes);
        return _downloading.MaxWaitMs;
    }

    /// <summary>Updates the traffic metrics. Must run before the records are passed to the reply.</summary>
    public void RecordTraffic(BrokerTraffic traffic)
    {
        for (var i = 0; i < Count; i++)
        {
            // As in Kafka, the bytes of replication are not client traffic.
            var bytes = IsFromReplica || _context.IsRepair ? 0 : _reads[i].RecordBytes;
            if ((bytes > 0 || traffic.CountsEmptyFetches) && _requested[i].Replica is { } replica)
            {
                traffic.GetTopic(replica).RecordFetch(bytes, _reads[i].Error);
                _requested[i].CountedFetches++;
            }
        }
    }

    /// <summary>Charges the records to the replication throttle. Must run before they are passed to the reply.</summary>
    public void ChargeThrottle()
    {
        for (var i = 0; _throttle is { } throttle && i < Count; i++)
        {
            if (_reads[i].RecordBytes > 0)
            {
                throttle.RecordBytes(_requested[i].Replica!, _context.Follower.Id, _reads[i].RecordBytes, _loop.NowUs);
            }
        }
    }

    /// <summary>Releases all records that were read.</summary>
    public void Release() => Release(Count);

    private void Release(int count)
    {
        for (var i = 0; i < count; i++)
        {
            _reads[i].Release();
        }
    }

    private bool TryRead(BackgroundReader? background, int remainingBytes)
    {
        // Filling the last few percent of a large response would cost a file read for every remaining partition.
        var fullBelowBytes = remainingBytes >= MinLargeResponseBytes ? remainingBytes / 32 : 0;
        var isFirst = true;
        _remoteCount = 0;
        _remoteLoad = null;
        _downloading = null;
        for (var i = 0; i < Count; i++)
        {
            ref var read = ref _reads[i];
            read = default;
            ReadPartition(_requested[i], ref read, background, remainingBytes, isFirst);
            if (read.Status == ReadStatus.PendingDisk)
            {
                // A response that waits for the disk has a lower size limit, which all partitions share in order, so all are read again.
                Release(i);
                return false;
            }

            if (read.RecordBytes > 0)
            {
                remainingBytes = remainingBytes - read.RecordBytes > fullBelowBytes ? remainingBytes - read.RecordBytes : 0;
                isFirst = false;
            }

            read.IsIncluded = IncludesAllPartitions || HasChanged(_requested[i], read);
        }

        return true;
    }

    /// <summary>Removes all partitions. Their records must have been released.</summary>
    public void Clear()
    {
        Array.Clear(_requested, 0, Count);
        Array.Clear(_reads, 0, Count);
        Count = 0;
        _context = default;
        _downloading = null;
    }

    private void ReadPartition(
        FetchPartition partition,
        ref FetchPartitionResult read,
        BackgroundReader? background,
        int bytesLeft,
        bool isFirst
    )
    {
        if (partition.Replica is not { } replica)
        {
            read.Error = partition.MissingReplicaError;
            return;
        }

        // The position is validated again for each view, because a truncation may be what made the previous one stale.
        ReadResult result;
        LogSlice slice;
        do
        {
            var view = replica.View;
            (read.Error, read.Diverging) = Validate(partition, view);
            if (read.Error != ErrorCode.None)
            {
                // A follower that starts from tiered storage needs the log start offset.
                read.View = read.Error == ErrorCode.OffsetMovedToTieredStorage ? view : null;
                return;
            }

            read.View = view;
            read.PreferredReadReplica = FindPreferredReadReplica(partition);
            read.IsThrottled = IsThrottled(partition);
            if (read.Diverging is not null || read.PreferredReadReplica is not null || read.IsThrottled)
            {
                return;
            }

            // The response is full. The default slice means the same as one whose first batch is too large.
            var isRemote = PartitionReader.IsRemote(view, partition.FetchOffset);
            var isFull = bytesLeft == 0 || (isRemote && _remoteCount == RemoteFetchWindow.MaxResponsePartitions);
            if (isFull && !isFirst && partition.FetchOffset < view.GetOffset(_context.Limit))
            {
                return;
            }

            var range = new ReadRange(
                partition.FetchOffset,
                Math.Min(partition.MaxBytes, bytesLeft),
                _context.Limit,
                MinOneBatch: isFirst,
                isRemote ? GetRemoteLoad() : default
            );
            result = background is null
                ? PartitionReader.Read(replica, view, range, mayBlock: false, out slice)
                : background.Read(replica, view, range, out slice, out read.Blocks);
        } while (result.Status == ReadStatus.Stale);

        read.Status = result.Status;
        if (result.Status == ReadStatus.Completed)
        {
            read.Records = slice.Bytes;
            read.Slice = slice;
            _remoteCount += slice.IsRemote ? 1 : 0;
        }
        else if (result.Error != ErrorCode.None)
        {
            // Clients retry a storage error without limit, which helps only if the cause is temporary or another broker takes over.
            read.Error =
                result.Cause is CorruptLogException && !read.View.Value.Generation.HasEnded
                    ? PartitionReader.GetCorruptionError(replica)
                    : result.Error;
            read.View = null;
        }
        else if (result.Status == ReadStatus.PendingRemote && !IsFromReplica)
        {
            _downloading = PartitionReader.FindRemote(replica);
        }
    }

    /// <summary>
    /// Validates a fetch position against a view, and returns an error, the diverging epoch or neither. Waiting and reading share this
    /// method, so that a fetch never waits despite an error or wakes without a result.
    /// </summary>
    private (ErrorCode Error, EpochEntry? Diverging) Validate(FetchPartition partition, LogView view)
    {
        var error = partition.Replica!.CheckLeader(partition.CurrentLeaderEpoch);
        if (
            error != ErrorCode.None
            && !(
                _context.ReadsFollowers
                && error == ErrorCode.NotLeaderOrFollower
                && partition.Replica is { Failure: null, State.IsLeader: false }
            )
        )
        {
            return (error, null);
        }

        if (IsFromReplica)
        {
            return partition.FollowerState switch
            {
                null => (ErrorCode.NotLeaderOrFollower, null),
                { Error: ErrorCode.None, Diverging: null }
                    when PartitionReader.IsRemote(view, partition.FetchOffset)
                        && PartitionReader.FindRemote(partition.Replica)?.CanRestartAfter(view, partition.FetchOffset) != false => (
                    ErrorCode.OffsetMovedToTieredStorage,
                    null
                ),
                var state => (state.Error, state.Diverging),
            };
        }

        // OFFSET_OUT_OF_RANGE would make the consumer reset its position, and repeat or skip records.
        if (
            _context.MayBeReplaced
            && PartitionReader.MayBeFromSuccessor(partition.Replica, partition.LastFetchedEpoch, partition.FetchOffset)
        )
        {
            return (ErrorCode.NotLeaderOrFollower, null);
        }

        if (partition.LastFetchedEpoch >= 0)
        {
            if (partition.LastFetchedEpoch > view.Epochs.Latest)
            {
                return (ErrorCode.OffsetOutOfRange, null);
            }

            var end = view.Epochs.GetEndOffset(partition.LastFetchedEpoch, view.LogEndOffset);
            if (end.Epoch != partition.LastFetchedEpoch || end.StartOffset < partition.FetchOffset)
            {
                return (ErrorCode.None, end);
            }
        }

        return (PartitionReader.CheckRange(view, partition.FetchOffset), null);
    }

    private RemoteLoad GetRemoteLoad() =>
        _remoteLoad ??= RemoteFetchWindow.Fill([.. _requested.Take(Count).Where(ReadsRemote)], _context.Limit);

    private bool ReadsRemote(FetchPartition partition) =>
        partition.Replica?.View is { } view
        && PartitionReader.IsRemote(view, partition.FetchOffset)
        && partition.WaitOffset < view.GetOffset(_context.Limit)
        && Validate(partition, view) is (ErrorCode.None, null)
        && FindPreferredReadReplica(partition) is null
        && !IsThrottled(partition);

    // Only the leader redirects. A consumer that fetches from a follower has already been redirected.
    private int? FindPreferredReadReplica(FetchPartition partition) =>
        _context.Location is { } position && partition.Replica!.State.IsLeader
            ? _partitions.FindPreferredReadReplica(position, partition.Replica, partition.FetchOffset)
            : null;

    private bool IsThrottled(FetchPartition partition) =>
        _throttle is { } throttle && throttle.GetPauseUs(partition.Replica!, _context.Follower.Id, _loop.NowUs) > 0;

    private bool HasChanged(FetchPartition partition, in FetchPartitionResult read) =>
        read.Error != ErrorCode.None
        || read.RecordBytes > 0
        || read.Diverging is not null
        || read.PreferredReadReplica is not null
        || read.View!.Value.LogStartOffset != partition.SentLogStartOffset
        || (
            read.View.Value.HighWatermark != partition.SentHighWatermark
            && !(DefersHighWatermarks && partition.Replica!.State.HasSpareIsrMember)
        );
}
