using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>What a fetch request says about one partition. Immutable.</summary>
/// <param name="Offset">The fetch offset.</param>
/// <param name="LastEpoch">The source's leader epoch of the last mirrored batch, or -1.</param>
/// <param name="LeaderEpoch">The source's current leader epoch.</param>
internal readonly record struct SourcePosition(long Offset, int LastEpoch, int LeaderEpoch);

/// <summary>
/// One fetch connection to a source broker. It fetches as a <c>read_uncommitted</c> consumer, in a fetch session, and sends the next
/// request when the shards have written the response. Owned by the source's loop.
/// </summary>
internal sealed class MirrorFetcher
{
    private const int MaxPartitionBytes = 8 << 20,
        MaxWaitMs = 500,
        ShortWaitMs = 20,
        TimeoutMs = 30_000,
        IdleUpdateUs = 50_000;
    private const short FirstVersionWithTopicIds = 13;

    private readonly MirrorFetchers _owner;
    private readonly PeerConnection _connection;
    private readonly LoopTimer _timer;
    private readonly OutgoingFetchSession _session = new(groupsByTopic: false);
    private readonly Dictionary<(Uuid TopicId, int Partition), MirroredPartition> _partitions = [];

    // What the source's fetch session has, including partitions that were removed since the last request.
    private readonly Dictionary<(Uuid TopicId, int Partition), (MirroredPartition Partition, SourcePosition Position)> _sent = [];
    private BufferLease? _responseBuffer;
    private int _pendingAppends;
    private long _sentUs,
        _idleUpdateUs;
    private bool _isInFlight;

    public MirrorFetcher(HostAndPort address, MirrorFetchers owner)
    {
        _owner = owner;
        _connection = new PeerConnection(owner.Source.Pool, address);
        _timer = new LoopTimer(owner.Loop, FetchNext);
    }

    public HostAndPort Address => _connection.Peer;

    public int PartitionCount => _partitions.Count;

    /// <summary>Adds a partition, which the next request includes.</summary>
    public void Add(MirroredPartition partition) => _partitions[partition.Key] = partition;

    /// <summary>Removes a partition. The fetcher closes with its last partition.</summary>
    public void Remove(MirroredPartition partition)
    {
        _partitions.Remove(partition.Key);
        if (_sent.TryGetValue(partition.Key, out var sent))
        {
            // The response in flight must not be applied if the partition joins again with another position.
            _sent[partition.Key] = (partition, sent.Position with { Offset = -1 });
        }

        if (_partitions.Count == 0)
        {
            _timer.Cancel();
            _owner.OnClosed(this);
            _owner.Loop.Post(new ActionTask(_connection.Close));
        }
    }

    /// <summary>Sends the next request, unless one is in flight or no partition is ready.</summary>
    public void FetchNext()
    {
        if (_isInFlight || _partitions.Count == 0)
        {
            return;
        }

        if (_owner.ThrottleMs is > 0 and var throttleMs)
        {
            _timer.Set(Math.Min(throttleMs, MaxWaitMs));
        }
        else if (_partitions.Values.Any(partition => partition.IsReady))
        {
            _isInFlight = true;
            _sentUs = _owner.Loop.NowUs;
            var request = BuildGapRequest() ?? BuildRequest();
            _connection.Send(new FetchCall(this, request) { MinVersion = FirstVersionWithTopicIds }, TimeoutMs);
        }
    }

    /// <summary>Keeps the response's buffer until <see cref="OnAppendDone"/>.</summary>
    public void OnAppendStarted() => _pendingAppends++;

    public void OnAppendDone()
    {
        if (--_pendingAppends == 0)
        {
            _responseBuffer!.Release();
            _responseBuffer = null;
            _isInFlight = false;
            FetchNext();
        }
    }

    // In the session, other partitions could use up the response. Only a response of the session starts checks, so they cannot starve it.
    private FetchRequest? BuildGapRequest()
    {
        foreach (var partition in _partitions.Values)
        {
            if (partition.Gap is { } gap)
            {
                var fetched = BuildPartitionRequest(partition, gap.MaxBytes);
                return new FetchRequest
                {
                    MaxWaitMs = 0,
                    MinBytes = 1,
                    MaxBytes = gap.MaxBytes,
                    SessionEpoch = OutgoingFetchSession.NoSessionEpoch,
                    Topics = [new() { TopicId = partition.Key.TopicId, Partitions = [fetched] }],
                };
            }
        }

        return null;
    }

    private FetchRequest BuildRequest()
    {
        // The source does not repeat a high watermark within a session, so a partition that has joined again needs a new session.
        if (!_session.IsIncremental || _sent.Any(sent => sent.Value.Position.Offset < 0 && _partitions.ContainsKey(sent.Key)))
        {
            _sent.Clear();
            _session.Restart();
        }

        var request = new FetchRequest
        {
            MaxWaitMs = MaxWaitMs,
            MinBytes = 1,
            MaxBytes = _owner.ResponseBytes,
        };
        foreach (var (key, sent) in _sent)
        {
            if (sent.Position.Offset < 0 || !sent.Partition.IsReady)
            {
                _sent.Remove(key);
                _session.Forget(request, key.TopicId, key.Partition);
            }
        }

        foreach (var (key, partition) in _partitions)
        {
            if (!partition.IsReady)
            {
                request.MaxWaitMs = ShortWaitMs;
            }
            else if (!_sent.TryGetValue(key, out var sent) || sent.Position != partition.Position)
            {
                _sent[key] = (partition, partition.Position);
                _session.Add(request, key.TopicId, BuildPartitionRequest(partition, MaxPartitionBytes));
            }
        }

        _session.Complete(request);
        return request;
    }

    private static FetchRequest.FetchPartition BuildPartitionRequest(MirroredPartition partition, int maxBytes)
    {
        var position = partition.Position;
        return new FetchRequest.FetchPartition
        {
            Partition = partition.Key.Partition,
            CurrentLeaderEpoch = position.LeaderEpoch,
            FetchOffset = position.Offset,
            LastFetchedEpoch = position.LastEpoch,
            PartitionMaxBytes = maxBytes,
        };
    }

    private void OnResponse(in Frame frame, short version, bool isInSession)
    {
        var bytes = frame.Lease.Span.Slice(frame.Offset, frame.Length);
        var reader = new ByteReader(bytes);
        FrameCodec.ReadResponseHeader(ref reader, ApiKey.Fetch, version);
        var response = FetchResponseView.Parse(bytes, reader.Position, version);
        var isThrottled = reader.ReadInt32() > 0;
        if (response.Error != ErrorCode.None)
        {
            OnSessionError(response.Error);
            return;
        }

        if (isInSession)
        {
            _session.OnResponse(response.SessionId);
        }

        _owner.OnFetched(frame.Length, _owner.Loop.NowUs - _sentUs < TimeoutMs * 1000L / 8);
        (_responseBuffer = frame.Lease).Retain();
        _pendingAppends = 1;
        var cursor = response.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                if (_sent.TryGetValue((cursor.TopicId, cursor.Partition), out var sent) && IsAwaited(sent))
                {
                    sent.Partition.OnResponse(cursor, frame.Lease.Piece(frame.Offset + cursor.RecordsAt, cursor.RecordsLength));
                }
            }
        }

        // A source that applies a quota omits partitions even if they have new records.
        if (isInSession && !isThrottled && _owner.Loop.NowUs >= _idleUpdateUs)
        {
            _idleUpdateUs = _owner.Loop.NowUs + IdleUpdateUs;
            foreach (var sent in _sent.Values.Where(IsAwaited))
            {
                sent.Partition.OnUnchanged();
            }
        }

        OnAppendDone();
    }

    private static bool IsAwaited((MirroredPartition Partition, SourcePosition Position) sent) =>
        sent.Position.Offset >= 0 && sent.Partition.IsReady;

    private void OnSessionError(ErrorCode error)
    {
        if (OutgoingFetchSession.IsSessionLost(error) && _session.IsIncremental)
        {
            _session.Reset();
            _isInFlight = false;
            FetchNext();
        }
        else
        {
            RetryAll($"{Address} rejected the fetch with {error.ProtocolName()}");
        }
    }

    private void OnFailure(PeerFailure failure)
    {
        if (failure == PeerFailure.TimedOut)
        {
            _owner.OnFetchTimedOut();
        }

        RetryAll(_owner.Source.Access.Explain(_connection, failure));
    }

    private void RetryAll(string reason) => _partitions.Values.ToList().ForEach(partition => partition.Retry(reason));

    private sealed class FetchCall(MirrorFetcher fetcher, FetchRequest request) : PeerCall(request)
    {
        private readonly bool _isInSession = request.SessionEpoch != OutgoingFetchSession.NoSessionEpoch;

        internal override void OnResponse(in Frame frame) => fetcher.OnResponse(frame, Version, _isInSession);

        internal override void Fail(PeerFailure failure) => fetcher.OnFailure(failure);
    }
}
