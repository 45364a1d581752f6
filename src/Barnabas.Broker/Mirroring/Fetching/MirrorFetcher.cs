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

/// <summary>
/// One fetch connection to a source broker. It fetches as a <c>read_uncommitted</c> consumer, in a fetch session, and sends the next
/// request when the shards have written the response. Owned by the source's loop.
/// </summary>
internal sealed class MirrorFetcher
{
    private const int MaxWaitMs = 500,
        TimeoutMs = 30_000;

    /// <summary>The limits of the interval at which idle partitions are marked as current, which is a millisecond per partition.</summary>
    private const int MinIdleUpdateMs = 50,
        MaxIdleUpdateMs = MaxWaitMs / 2;
    private const short FirstVersionWithTopicIds = 13;

    private readonly MirrorFetchers _owner;
    private readonly PeerConnection _connection;
    private readonly LoopTimer _timer;
    private readonly OutgoingFetchSession _session = new();
    private readonly SourceSession<MirroredPartition> _requests;
    private BufferLease? _responseBuffer;
    private int _pendingAppends;
    private long _sentUs,
        _idleUpdateUs;
    private bool _isInFlight;

    public MirrorFetcher(HostAndPort address, MirrorFetchers owner)
    {
        _owner = owner;
        _requests = new(_session);
        _connection = new PeerConnection(owner.Source.Pool, address);
        _timer = new LoopTimer(owner.Loop, FetchNext);
    }

    public HostAndPort Address => _connection.Peer;

    public int PartitionCount => _requests.Partitions.Count;

    /// <summary>Adds a partition, which the next request includes.</summary>
    public void Add(MirroredPartition partition) => _requests.Add(partition);

    /// <summary>Removes a partition. The fetcher closes with its last partition.</summary>
    public void Remove(MirroredPartition partition)
    {
        _requests.Remove(partition);
        if (PartitionCount == 0)
        {
            _timer.Cancel();
            _owner.OnClosed(this);
            _owner.Loop.Post(new ActionTask(_connection.Close));
        }
    }

    /// <summary>Sends the next request, unless one is in flight or no partition is ready.</summary>
    public void FetchNext()
    {
        if (_isInFlight || PartitionCount == 0)
        {
            return;
        }

        if (_owner.ThrottleMs is > 0 and var throttleMs)
        {
            _timer.Set(Math.Min(throttleMs, MaxWaitMs));
        }
        else if (_requests.BuildRequest(MaxWaitMs, _owner.ResponseBytes) is { } request)
        {
            _isInFlight = true;
            _sentUs = _owner.Loop.NowUs;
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
                if (_requests.Accept((cursor.TopicId, cursor.Partition), cursor.RecordsLength > 0) is { } partition)
                {
                    partition.OnResponse(cursor, frame.Lease.Piece(frame.Offset + cursor.RecordsAt, cursor.RecordsLength));
                }
            }
        }

        // A source that applies a quota omits partitions even if they have new records.
        if (isInSession && !isThrottled && _owner.Loop.NowUs >= _idleUpdateUs)
        {
            _idleUpdateUs = _owner.Loop.DueIn(Math.Clamp(PartitionCount, MinIdleUpdateMs, MaxIdleUpdateMs));
            foreach (var partition in _requests.Awaited)
            {
                partition.OnUnchanged();
            }
        }

        OnAppendDone();
    }

    private void OnSessionError(ErrorCode error)
    {
        if (OutgoingFetchSession.IsSessionLost(error) && _session.IsIncremental)
        {
            _session.Restart();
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

    private void RetryAll(string reason) => _requests.Partitions.ToList().ForEach(partition => partition.Retry(reason));

    private sealed class FetchCall(MirrorFetcher fetcher, FetchRequest request) : PeerCall(ApiKey.Fetch)
    {
        private readonly bool _isInSession = request.SessionEpoch != OutgoingFetchSession.NoSessionEpoch;

        internal override void WriteBody(ByteWriter writer) => request.Write(writer, Version);

        internal override void OnResponse(in Frame frame) => fetcher.OnResponse(frame, Version, _isInSession);

        internal override void Fail(PeerFailure failure) => fetcher.OnFailure(failure);
    }
}
