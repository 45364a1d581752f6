using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Log;
using Barnabas.Log.Epochs;
namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>The partitions of one fetch, in response order, and the result of reading each. Owned by its <see cref="FetchWork"/>.</summary>
internal sealed class FetchReads
{
    private FetchPartition[] _wanted = new FetchPartition[8];
    private FetchRead[] _reads = new FetchRead[8];
    private int _minBytes;
    private int _bytesMax;
    private ReadLimit _limit;
    private PartitionFinder _partitions = null!;
    private ReplicationThrottle? _throttle;
    private int _followerId;
    private Loop _loop = null!;

    public int Count { get; private set; }

    /// <summary>Whether the response includes every partition, instead of only those that changed.</summary>
    public bool TellsAll { get; set; } = true;

    /// <summary>Whether a follower may serve the fetch.</summary>
    public bool ReadsFollowers { get; set; }

    /// <summary>The consumer's location if it should be redirected to a preferred read replica, otherwise null.</summary>
    public ConsumerPlace? Place { get; set; }

    /// <summary>Whether the isolation level is read_committed, which requires the list of aborted transactions.</summary>
    public bool ReadsCommitted => _limit == ReadLimit.LastStable;

    /// <summary>Whether the fetch comes from a follower.</summary>
    public bool IsFromReplica => _limit == ReadLimit.LogEnd;

    /// <summary>Whether any requested partition exists, on this broker or another.</summary>
    public bool HasAny =>
        Array.Exists(_wanted, wanted => wanted is { Replica: not null } or { Absence: ErrorCode.NotLeaderOrFollower });

    /// <summary>Starts a new fetch.</summary>
    /// <param name="minBytes">The fetch waits until this many bytes are available.</param>
    /// <param name="bytesMax">The maximum size of the response.</param>
    /// <param name="limit">The offset up to which the client may read. It also distinguishes followers from consumers.</param>
    public void Begin(int minBytes, int bytesMax, ReadLimit limit)
    {
        _minBytes = minBytes;
        _bytesMax = bytesMax;
        _limit = limit;
        TellsAll = true;
        ReadsFollowers = false;
        Place = null;
        _throttle = null;
    }

    /// <summary>Sets the replication throttle for a follower's fetch. Null means no limit.</summary>
    public void Hold(ReplicationThrottle? throttle, int followerId, Loop loop) => (_throttle, _followerId, _loop) = (throttle, followerId, loop);

    public FetchPartition Wanted(int index) => _wanted[index];

    public ref FetchRead Result(int index) => ref _reads[index];

    public void Add(FetchPartition wanted)
    {
        if (Count == _wanted.Length)
        {
            Array.Resize(ref _wanted, Count * 2);
            Array.Resize(ref _reads, Count * 2);
        }

        _wanted[Count++] = wanted;
    }

    /// <summary>
    /// Resolves the replicas that are not cached. <paramref name="byId"/> specifies whether the client identifies topics by ID.
    /// </summary>
    public void Find(PartitionFinder partitions, bool byId)
    {
        _partitions = partitions;
        for (var i = 0; i < Count; i++)
        {
            _wanted[i].Find(partitions, byId);
        }
    }

    /// <summary>Removes the partitions that the client may not read. A follower is authorized for all partitions or for none.</summary>
    public void Judge(Permissions reader)
    {
        var isNode = IsFromReplica && reader.May(AccessOperation.ClusterAction);
        for (var i = 0; i < Count && !isNode; i++)
        {
            _wanted[i].Judge(reader, mayRead: !IsFromReplica);
        }
    }

    /// <summary>
    /// Whether the fetch can complete: there are enough bytes, an error, a diverging log or a preferred read replica. Does not access the
    /// disk.
    /// </summary>
    public bool IsEnough()
    {
        long bytes = 0;
        for (var i = 0; i < Count; i++)
        {
            var wanted = _wanted[i];
            if (wanted.Replica?.View is not { } view || Judge(wanted, view) is not (ErrorCode.None, null))
            {
                return true;
            }

            if (NearestFor(wanted) is not null)
            {
                return true;
            }

            if (IsHeld(wanted))
            {
                continue;
            }

            // As in Kafka, a client that is reading an older segment never waits, even if its minimum size exceeds what one response can
            // hold.
            if (view.IsSegmentsBehind(wanted.WaitOffset, _limit))
            {
                return true;
            }

            bytes += Math.Min(view.BytesFrom(wanted.WaitOffset, _limit), wanted.BytesMax);
            if (bytes >= _minBytes && bytes > 0)
            {
                return true;
            }
        }

        return bytes >= _minBytes;
    }

    /// <summary>
    /// Whether the fetch should wait after a read that returned nothing although <see cref="IsEnough"/> was true. This happens when the
    /// readable offsets contain no records. The fetch then waits for offsets after that gap.
    /// </summary>
    public bool FoundNothing()
    {
        for (var i = 0; i < Count; i++)
        {
            ref var read = ref _reads[i];
            if (read.Error != ErrorCode.None || read.RecordBytes > 0 || read.Diverging is not null || read.Nearest is not null || read.IsHeld || read.Found.IsTooSmall)
            {
                return false;
            }
        }

        for (var i = 0; i < Count; i++)
        {
            _wanted[i].FoundNothingBelow(_reads[i].View!.OffsetOf(_limit));
        }

        return _minBytes > 0;
    }

    /// <summary>
    /// Reads every partition from memory and the page cache, and leases the records until they are passed to the reply. Returns false and
    /// holds nothing if a read would block on the disk.
    /// </summary>
    public bool TryRead() => TryRead(null, _bytesMax);

    /// <summary>
    /// Reads every partition, blocking on the disk if necessary so that sending does not block. Must not run on an I/O loop.
    /// </summary>
    public void Read(ColdReads cold) => TryRead(cold, Math.Min(_bytesMax, ColdReads.AnswerBytesMax));

    /// <summary>Updates the traffic metrics. Must run before the records are passed to the reply.</summary>
    public void CountIn(BrokerTraffic traffic)
    {
        for (var i = 0; i < Count; i++)
        {
            if (_wanted[i].Replica is { } replica)
            {
                traffic.Of(replica).Fetched(_reads[i].RecordBytes, _reads[i].Error);
            }
        }
    }

    /// <summary>Charges the records to the replication throttle. Must run before they are passed to the reply.</summary>
    public void CountHeld()
    {
        for (var i = 0; _throttle is { } throttle && i < Count; i++)
        {
            if (_reads[i].RecordBytes > 0)
            {
                throttle.Count(_wanted[i].Replica!, _followerId, _reads[i].RecordBytes, _loop.NowUs);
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

    private bool TryRead(ColdReads? cold, int left)
    {
        var isFirst = true;
        for (var i = 0; i < Count; i++)
        {
            ref var read = ref _reads[i];
            read = default;
            if (!TryReadOne(_wanted[i], ref read, cold, left, isFirst))
            {
                Release(i);
                return false;
            }

            if (read.RecordBytes > 0)
            {
                left = Math.Max(0, left - read.RecordBytes);
                isFirst = false;
            }

            read.IsTold = TellsAll || HasNews(_wanted[i], read);
        }

        return true;
    }

    /// <summary>Removes all partitions. Their records must have been released.</summary>
    public void Clear()
    {
        Array.Clear(_wanted, 0, Count);
        Array.Clear(_reads, 0, Count);
        Count = 0;
    }

    private bool TryReadOne(FetchPartition wanted, ref FetchRead read, ColdReads? cold, int bytesLeft, bool isFirst)
    {
        if (wanted.Replica is not { } replica)
        {
            read.Error = wanted.Absence;
            return true;
        }

        try
        {
            return TryReadLog(wanted, ref read, cold, bytesLeft, isFirst);
        }
        catch (IOException e)
        {
            read.Release();
            replica.ReadFailed(e);
            read.Error = ErrorCode.KafkaStorageError;
            read.View = null;
            return true;
        }
    }

    private bool TryReadLog(FetchPartition wanted, ref FetchRead read, ColdReads? cold, int bytesLeft, bool isFirst)
    {
        // The segment of an outdated view may be closed. Retry with the current view.
        LogSlice slice;
        do
        {
            var view = wanted.Replica!.View;
            (read.Error, read.Diverging) = Judge(wanted, view);
            read.View = read.Error == ErrorCode.None ? view : null;
            read.Nearest = read.View is null ? null : NearestFor(wanted);
            read.IsHeld = read.View is not null && IsHeld(wanted);
            if (read.View is null || read.Diverging is not null || read.Nearest is not null || read.IsHeld)
            {
                return true;
            }

            var bytesMax = Math.Min(wanted.BytesMax, bytesLeft);
            if (cold is not null)
            {
                slice = view.Slice(wanted.FetchOffset, bytesMax, _limit, isFirst);
            }
            else if (!view.TrySlice(wanted.FetchOffset, bytesMax, _limit, isFirst, out slice))
            {
                return false;
            }
        }
        while (slice.IsStale);
        read.Error = slice.ErrorCode;
        read.Records = slice.Bytes;
        read.Found = slice;
        if (read.Error != ErrorCode.None)
        {
            read.View = null;
        }
        else if (!read.Records.IsEmpty && cold?.Read(read.Records) is { } bytes)
        {
            read.Cold = bytes;
            read.Records.Release();
            read.Records = default;
        }

        return true;
    }

    /// <summary>
    /// Validates a fetch position against a view, and returns an error, the diverging epoch or neither. Waiting and reading share this
    /// method, so that a fetch never waits despite an error or wakes without a result.
    /// </summary>
    private (ErrorCode Error, EpochEntry? Diverging) Judge(FetchPartition wanted, LogView view)
    {
        var error = wanted.Replica!.CheckLeader(wanted.CurrentLeaderEpoch);
        if (error != ErrorCode.None && !(ReadsFollowers && error == ErrorCode.NotLeaderOrFollower && wanted.Replica.Failure is null))
        {
            return (error, null);
        }

        if (IsFromReplica)
        {
            return wanted.Note is { } note ? (note.Error, note.Diverging) : (ErrorCode.NotLeaderOrFollower, null);
        }

        if (wanted.LastFetchedEpoch > view.Epochs.Latest)
        {
            return (ErrorCode.OffsetOutOfRange, null);
        }

        if (wanted.LastFetchedEpoch >= 0)
        {
            var end = view.Epochs.EndOffsetFor(wanted.LastFetchedEpoch, view.LogEndOffset);
            if (end.Epoch != wanted.LastFetchedEpoch || end.StartOffset < wanted.FetchOffset)
            {
                return (ErrorCode.None, end);
            }
        }

        return (wanted.FetchOffset < view.LogStartOffset || wanted.FetchOffset > view.LogEndOffset
            ? ErrorCode.OffsetOutOfRange
            : ErrorCode.None, null);
    }

    // Only the leader redirects. A consumer that fetches from a follower has already been redirected.
    private int? NearestFor(FetchPartition wanted) =>
        Place is { } place && wanted.Replica!.State.IsLeader ? _partitions.NearestTo(place, wanted.Replica, wanted.FetchOffset) : null;

    private bool IsHeld(FetchPartition wanted) => _throttle is { } throttle && throttle.PauseUs(wanted.Replica!, _followerId, _loop.NowUs) > 0;

    private static bool HasNews(FetchPartition wanted, in FetchRead read) =>
        read.Error != ErrorCode.None || read.RecordBytes > 0 || read.Diverging is not null || read.Nearest is not null
        || read.View!.HighWatermark != wanted.ToldHighWatermark || read.View.LogStartOffset != wanted.ToldLogStart;
}
