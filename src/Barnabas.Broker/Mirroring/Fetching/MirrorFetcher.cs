using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Messages.Views;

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
    private const int NoSessionEpoch = -1;
    private const short FirstVersionWithTopicIds = 13;

    private readonly MirrorFetchers _owner;
    private readonly PeerConnection _connection;
    private readonly LoopTimer _timer;
    private readonly Dictionary<(Uuid TopicId, int Partition), MirroredPartition> _partitions = [];

    // What the source's fetch session has, including partitions that were removed since the last request.
    private readonly Dictionary<(Uuid TopicId, int Partition), (MirroredPartition Partition, SourcePosition Position)> _session = [];
    private BufferLease? _responseBuffer;
    private int _sessionId,
        _sessionEpoch,
        _pendingAppends;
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
        if (_session.TryGetValue(partition.Key, out var sent))
        {
            // The response in flight must not be applied if the partition joins again with another position.
            _session[partition.Key] = (partition, sent.Position with { Offset = -1 });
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
                var request = new FetchRequest
                {
                    MaxWaitMs = 0,
                    MinBytes = 1,
                    MaxBytes = gap.MaxBytes,
                    SessionEpoch = NoSessionEpoch,
                };
                AddPartition(request, partition.Key.TopicId, partition.Key.Partition, partition.Position, gap.MaxBytes);
                return request;
            }
        }

        return null;
    }

    private FetchRequest BuildRequest()
    {
        // The source does not repeat a high watermark within a session, so a partition that has joined again needs a new session.
        if (_sessionEpoch == 0 || _session.Any(sent => sent.Value.Position.Offset < 0 && _partitions.ContainsKey(sent.Key)))
        {
            _session.Clear();
            _sessionEpoch = 0;
        }

        var request = new FetchRequest
        {
            MaxWaitMs = MaxWaitMs,
            MinBytes = 1,
            MaxBytes = _owner.ResponseBytes,
            SessionId = _sessionId,
            SessionEpoch = _sessionEpoch,
        };
        foreach (var (key, sent) in _session)
        {
            if (sent.Position.Offset < 0 || !sent.Partition.IsReady)
            {
                _session.Remove(key);
                request.ForgottenTopicsData.Add(new FetchRequest.ForgottenTopic { TopicId = key.TopicId, Partitions = [key.Partition] });
            }
        }

        foreach (var (key, partition) in _partitions)
        {
            if (!partition.IsReady)
            {
                request.MaxWaitMs = ShortWaitMs;
            }
            else if (!_session.TryGetValue(key, out var sent) || sent.Position != partition.Position)
            {
                _session[key] = (partition, partition.Position);
                AddPartition(request, key.TopicId, key.Partition, partition.Position, MaxPartitionBytes);
            }
        }

        return request;
    }

    private static void AddPartition(FetchRequest request, Uuid topicId, int partition, SourcePosition position, int maxBytes)
    {
        if (request.Topics.Count == 0 || request.Topics[^1].TopicId != topicId)
        {
            request.Topics.Add(new FetchRequest.FetchTopic { TopicId = topicId });
        }

        request
            .Topics[^1]
            .Partitions.Add(
                new FetchRequest.FetchPartition
                {
                    Partition = partition,
                    CurrentLeaderEpoch = position.LeaderEpoch,
                    FetchOffset = position.Offset,
                    LastFetchedEpoch = position.LastEpoch,
                    PartitionMaxBytes = maxBytes,
                }
            );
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
            _sessionId = response.SessionId;
            _sessionEpoch =
                _sessionId == 0 ? 0
                : _sessionEpoch == int.MaxValue ? 1
                : _sessionEpoch + 1;
        }

        _owner.OnFetched(frame.Length, _owner.Loop.NowUs - _sentUs < TimeoutMs * 1000L / 8);
        (_responseBuffer = frame.Lease).Retain();
        _pendingAppends = 1;
        var cursor = response.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                if (_session.TryGetValue((cursor.TopicId, cursor.Partition), out var sent) && IsAwaited(sent))
                {
                    sent.Partition.OnResponse(cursor, frame.Lease.Piece(frame.Offset + cursor.RecordsAt, cursor.RecordsLength));
                }
            }
        }

        // A source that applies a quota omits partitions even if they have new records.
        if (isInSession && !isThrottled && _owner.Loop.NowUs >= _idleUpdateUs)
        {
            _idleUpdateUs = _owner.Loop.NowUs + IdleUpdateUs;
            foreach (var sent in _session.Values.Where(IsAwaited))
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
        if (error is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch && _sessionEpoch > 0)
        {
            _sessionId = 0;
            _sessionEpoch = 0;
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
        private readonly bool _isInSession = request.SessionEpoch != NoSessionEpoch;

        internal override void OnResponse(in Frame frame) => fetcher.OnResponse(frame, Version, _isInSession);

        internal override void Fail(PeerFailure failure) => fetcher.OnFailure(failure);
    }
}
