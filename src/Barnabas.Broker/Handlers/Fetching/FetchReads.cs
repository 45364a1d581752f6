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

/// <summary>
/// The partitions of one fetch in their order, and what was found in each. Owned by its <see cref="FetchWork"/>.
/// </summary>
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

    /// <summary>True when every partition is answered, false when only those with news are.</summary>
    public bool TellsAll { get; set; } = true;

    /// <summary>True when any replica may answer, and not the leader alone.</summary>
    public bool ReadsFollowers { get; set; }

    /// <summary>Where the consumer is, when it is to be sent to a replica near by; null else.</summary>
    public ConsumerPlace? Place { get; set; }

    /// <summary>True when the client reads committed: it wants the aborted transactions.</summary>
    public bool ReadsCommitted => _limit == ReadLimit.LastStable;

    /// <summary>True when another broker asks, for its replicas.</summary>
    public bool IsFromReplica => _limit == ReadLimit.LogEnd;

    /// <summary>True when one of the partitions that are wanted exists, here or on another node.</summary>
    public bool HasAny =>
        Array.Exists(_wanted, wanted => wanted is { Replica: not null } or { Absence: ErrorCode.NotLeaderOrFollower });

    /// <param name="minBytes">Fewer are waited for.</param>
    /// <param name="bytesMax">Most that the answer may bring.</param>
    /// <param name="limit">How far the reader may see, which tells followers from consumers.</param>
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

    /// <summary>Gives a follower no more than the throttle lets it have; null for no limit.</summary>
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

    /// <summary>Looks up the replicas that are not known; <paramref name="byId"/> says how the client names topics.</summary>
    public void Find(PartitionFinder partitions, bool byId)
    {
        _partitions = partitions;
        for (var i = 0; i < Count; i++)
        {
            _wanted[i].Find(partitions, byId);
        }
    }

    /// <summary>Keeps from the reader what it may not read. Brokers that copy may have everything or nothing.</summary>
    public void Judge(Permissions reader)
    {
        var isNode = IsFromReplica && reader.May(AccessOperation.ClusterAction);
        for (var i = 0; i < Count && !isNode; i++)
        {
            _wanted[i].Judge(reader, mayRead: !IsFromReplica);
        }
    }

    /// <summary>True when the answer need not wait: enough bytes, an error, or a log that parts from the client's. Reads no file.</summary>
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

            // As in Kafka: who is that far behind never waits, though he asked for more than one answer may bring him.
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
    /// True when the read brought nothing at all though <see cref="IsEnough"/> had promised something: the offsets up to where the client may
    /// read are empty. It waits from there on.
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
    /// Reads every partition from memory and the page cache; the records are leased until they are given away. False, with nothing held,
    /// where the disk would have to be waited for.
    /// </summary>
    public bool TryRead() => TryRead(null, _bytesMax);

    /// <summary>Reads every partition and waits for the disk where it must, so that sending will not. Never on an I/O loop.</summary>
    public void Read(ColdReads cold) => TryRead(cold, Math.Min(_bytesMax, ColdReads.AnswerBytesMax));

    /// <summary>Counts what was read, before it is given to the reply.</summary>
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

    /// <summary>As <see cref="CountIn"/>, for the throttle.</summary>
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

    /// <summary>Lets go of what was read and is not wanted any more.</summary>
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

    /// <summary>Forgets the partitions; nothing may be leased.</summary>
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
        // A view may be so old that its segment is closed; the next one is not.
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
    /// Whether a view can be read as the client wants it: an error, or where the client's log parts from this one, or neither. The one
    /// place for these questions, so that no fetch waits for an error or is woken for nothing.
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

    // Who asks a follower has been sent to it.
    private int? NearestFor(FetchPartition wanted) =>
        Place is { } place && wanted.Replica!.State.IsLeader ? _partitions.NearestTo(place, wanted.Replica, wanted.FetchOffset) : null;

    private bool IsHeld(FetchPartition wanted) => _throttle is { } throttle && throttle.PauseUs(wanted.Replica!, _followerId, _loop.NowUs) > 0;

    private static bool HasNews(FetchPartition wanted, in FetchRead read) =>
        read.Error != ErrorCode.None || read.RecordBytes > 0 || read.Diverging is not null || read.Nearest is not null
        || read.View!.HighWatermark != wanted.ToldHighWatermark || read.View.LogStartOffset != wanted.ToldLogStart;
}
