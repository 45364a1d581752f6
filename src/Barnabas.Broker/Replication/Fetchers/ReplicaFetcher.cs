using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log.Epochs;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>The dependencies of a node's replica fetchers. Immutable.</summary>
/// <param name="NodeId">This broker's ID.</param>
/// <param name="BrokerEpoch">Returns this broker's epoch.</param>
/// <param name="Config">The replication settings.</param>
/// <param name="Throttle">The follower replication throttle.</param>
/// <param name="GetAddress">Returns a broker's inter-broker address, or null if it is unknown.</param>
/// <param name="Lost">Records leaders whose connection was lost.</param>
/// <param name="Warn">Notifies the operator of a leader or a partition that cannot be replicated.</param>
internal sealed record ReplicaFetcherDependencies(
    int NodeId,
    Func<long> BrokerEpoch,
    ReplicationConfig Config,
    ReplicationThrottle Throttle,
    Func<int, HostAndPort?> GetAddress,
    UnreachableLeaders Lost,
    Action<string> Warn
)
{
    /// <summary>Returns <c>follower.fetch.last.tiered.offset.enable</c>.</summary>
    public required Func<bool> StartsAtLastTieredOffset { get; init; }

    /// <summary>Returns whether a log directory is demoted, so that replicas may be sidelined.</summary>
    public required Func<bool> HasDemotedDirectory { get; init; }

    /// <summary>Returns whether a broker is registered, unfenced and not shutting down.</summary>
    public required Func<int, bool> IsActive { get; init; }

    /// <summary>Receives the reasons why a follower cannot start from tiered storage.</summary>
    public required ContainedFailures Failures { get; init; }
}

/// <summary>
/// Replicates all partitions that one leader leads: fetches from each stored end offset, has the shards store the response, and fetches
/// again. One request is in flight at a time, in a fetch session, so idle partitions cost nothing. Owned by its connection's loop; any
/// thread may add and remove partitions.
/// </summary>
internal sealed class ReplicaFetcher
{
    private const long ShortRetryMs = 2,
        MaxShortRetryMs = 100,
        InitialBackoffMs = 20,
        SidelinedCheckMs = 2_000,
        WarningIntervalMs = 600_000;

    // A larger response is worth waking the shards' threads, which then write its partitions in parallel.
    private const int MaxInlineResponseBytes = 512 << 10;

    private readonly int _leaderId;
    private readonly ReplicaFetcherDependencies _dependencies;
    private readonly PeerConnectionPool _shared;
    private readonly OutgoingFetchSession _session = new();
    private readonly Dictionary<(Uuid TopicId, int Partition), FollowedPartition> _partitions = [];

    // The pending fetch session changes: partitions that are new or have advanced, and partitions to forget.
    private readonly List<FollowedPartition> _updated = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _forgotten = [];

    // The partitions by the end of their backoff. An entry is outdated once its timer has fired, was canceled or was set again.
    private readonly PriorityQueue<FollowedPartition, long> _backoffs = new();
    private readonly TaskBatch _appends = new();
    private readonly LoopTimer _retryTimer,
        _idleTimer;
    private readonly CatchUpScheduler _catchUp;
    private readonly FollowerFetchRequest _request;

    // The partitions whose tasks read from the response buffer. Their shards count down, and the last one posts the task.
    private readonly List<FollowedPartition> _appending = [];
    private readonly ActionTask _endAppends;
    private PeerConnection? _connection;
    private FetchCall? _call;
    private BufferLease? _responseBuffer;
    private int _pendingAppends;
    private long _sentUs;
    private long _lastOrder;

    // When to warn next. Null while the leader responds or no partition is fetched.
    private long? _nextWarningUs;
    private long _nextSidelinedCheckUs;
    private bool _isInFlight,
        _mayInterrupt,
        _owesFetch,
        _isLost;

    public ReplicaFetcher(int leaderId, ReplicaFetcherDependencies dependencies, PeerConnectionPool shared)
    {
        _leaderId = leaderId;
        _dependencies = dependencies;
        _shared = shared;
        _request = new FollowerFetchRequest(dependencies.NodeId, dependencies.Config);
        _endAppends = new ActionTask(EndAppends);
        _catchUp = new CatchUpScheduler(dependencies.Config, followed =>
        {
            Continue(followed);
            FetchNext();
        });
        _idleTimer = new LoopTimer(shared.Loop, FetchNext);
        _retryTimer = new LoopTimer(shared.Loop, () =>
        {
            _isInFlight = false;
            FetchNext();
        });
    }

    /// <summary>Starts replicating a partition, or continues in a new epoch of the same leader.</summary>
    public void Add(Replica replica, int leaderEpoch) => _shared.Loop.Post(new ActionTask(() => Follow(replica, leaderEpoch)));

    /// <summary>Stops replicating a partition.</summary>
    public void Remove(Replica replica) => _shared.Loop.Post(new ActionTask(() => Unfollow(replica)));

    /// <summary>Closes the connection and stops all fetching.</summary>
    public void Close() =>
        _shared.Loop.Post(
            new ActionTask(() =>
            {
                foreach (var followed in _partitions.Values)
                {
                    followed.IsCurrent = false;
                }

                _partitions.Clear();
                _owesFetch = false;
                _retryTimer.Cancel();
                _idleTimer.Cancel();
                _connection?.Close();
                SetLost(isLost: false);
            })
        );

    private void Follow(Replica replica, int leaderEpoch)
    {
        if (_partitions.TryGetValue((replica.TopicId, replica.Partition.Partition), out var before))
        {
            // A rewind can complete a truncation, and so change the position that the session has.
            if (before.Replica == replica && before.LeaderEpoch == leaderEpoch && before.Suspensions == replica.Suspensions)
            {
                return;
            }

            Unfollow(before.Replica);
        }

        var followed = new FollowedPartition(replica, leaderEpoch, OnTaskDone);
        _partitions.Add(followed.Key, followed);
        _updated.Add(followed);
        InterruptFetch();
        FetchNext();
    }

    // The pending fetch lacks a new partition, whose producers would wait until that fetch times out. A Barnabas leader responds to it when
    // ApiVersions follows. A Kafka leader keeps waiting.
    private void InterruptFetch()
    {
        if (_mayInterrupt)
        {
            _mayInterrupt = false;
            _connection!.Ping(_dependencies.Config.SocketTimeoutMs);
        }
    }

    private void Unfollow(Replica replica)
    {
        // After a move between log directories, the old replica's shard can report its end after the new replica was added.
        if (_partitions.TryGetValue((replica.TopicId, replica.Partition.Partition), out var followed) && followed.Replica == replica)
        {
            _partitions.Remove(followed.Key);
            followed.IsCurrent = false;
            followed.BackoffTimer?.Cancel();
            _catchUp.Release(followed);
            Forget(followed);
            if (_partitions.Count == 0)
            {
                _updated.Clear();
                _backoffs.Clear();
                _owesFetch = true;
                _nextWarningUs = null;
                SetLost(isLost: false);
            }
        }
    }

    private void FetchNext()
    {
        // A leader that has resigned because no follower could reach it learns from an empty fetch that it can lead again.
        if (_isInFlight || (_partitions.Count == 0 && !(_owesFetch && _dependencies.IsActive(_leaderId))))
        {
            return;
        }

        // The leader responds immediately if all partitions are paused.
        var idleMs = _dependencies.Config.MaxFetchWaitMs - ((_shared.Loop.NowUs - _sentUs) / 1000);
        if (idleMs > 0 && _forgotten.Count == 0 && AreAllBusy())
        {
            _idleTimer.Set(idleMs);
            return;
        }

        _isInFlight = true;
        _owesFetch = false;
        if (_dependencies.GetAddress(_leaderId) is not { } address)
        {
            WarnIfPersistent(
                $"it does not advertise the listener {_dependencies.Config.Listener}; "
                    + $"use the same inter.broker.listener.name on all brokers"
            );
            _retryTimer.Set(_dependencies.Config.BackoffMs);
            return;
        }

        if (_connection?.Peer != address)
        {
            if (address == _dependencies.GetAddress(_dependencies.NodeId))
            {
                WarnIfPersistent(
                    $"it advertises {address}, which is also this broker's address; "
                        + $"give each broker a unique address in advertised.listeners"
                );
                _retryTimer.Set(_dependencies.Config.BackoffMs);
                return;
            }

            _connection?.Close();
            _connection = new PeerConnection(_shared, address);
            _call = new FetchCall(this) { MinVersion = FollowerFetchRequest.MinVersion, MaxVersion = FollowerFetchRequest.MaxVersion };
            EndSession();
        }

        _sentUs = _shared.Loop.NowUs;
        _mayInterrupt = true;
        BuildRequest();
        _connection.Send(_call!, _dependencies.Config.SocketTimeoutMs);
    }

    private bool AreAllBusy()
    {
        foreach (var followed in _partitions.Values)
        {
            if (!followed.IsBusy)
            {
                return false;
            }
        }

        return true;
    }

    private void BuildRequest()
    {
        if (!_session.IsIncremental)
        {
            // Without a fetch session, every request lists all partitions.
            _forgotten.Clear();
            _updated.Clear();
            _updated.AddRange(_partitions.Values.OrderBy(followed => followed.Order));
            _updated.ForEach(followed => followed.IsInSession = false);
        }

        _request.Clear();
        (_request.BrokerEpoch, _request.MaxWaitMs, _request.Session) = (_dependencies.BrokerEpoch(), GetMaxWaitMs(), _session.Next);
        var postponed = 0;
        for (var i = 0; i < _updated.Count; i++)
        {
            // Removed partitions are dropped here, because searching the list for each would be quadratic when a leader goes away.
            // A busy partition would ignore the response, and is added again when it continues.
            var followed = _updated[i];
            if (followed.IsBusy || !followed.IsCurrent)
            {
                continue;
            }

            if (followed.Task.IsStoring)
            {
                AwaitStorage(followed);
                continue;
            }

            // The leader does not repeat what it already sent in this session, so a partition must be forgotten before it is added again.
            if (_forgotten.Count > 0 && _forgotten.Contains(followed.Key))
            {
                _updated[postponed++] = followed;
                _request.MaxWaitMs = 0;
            }
            else
            {
                AddIfChanged(followed);
            }
        }

        foreach (var (topicId, partition) in _forgotten)
        {
            _request.Forget(topicId, partition);
        }

        _updated.RemoveRange(postponed, _updated.Count - postponed);
        _forgotten.Clear();
    }

    // The partition leaves the session, because the leader would keep sending the records after its last position.
    private void AwaitStorage(FollowedPartition followed)
    {
        followed.IsBusy = true;
        Forget(followed);
        followed.Task.WhenStored(() => PostResumption(followed, () => Continue(followed)));
    }

    // The leader acknowledges a deletion only when the position has its log start offset.
    private void AwaitLogStart(FollowedPartition followed)
    {
        followed.AwaitsLogStart = true;
        followed.Task.WhenLogStartStored(() => PostResumption(followed, () =>
            {
                followed.AwaitsLogStart = false;
                _updated.Add(followed);
            }));
    }

    // Runs on the partition's shard. The pending fetch lacks the new position.
    private void PostResumption(FollowedPartition followed, Action resume) =>
        _shared.Loop.Post(
            new ActionTask(() =>
            {
                if (followed.IsCurrent)
                {
                    resume();
                    InterruptFetch();
                    FetchNext();
                }
            })
        );

    // The leader delays an empty response. Shorten the wait, so that a partition whose backoff ends is not held up.
    private int GetMaxWaitMs()
    {
        while (_backoffs.TryPeek(out var followed, out var endUs))
        {
            if (followed.BackoffTimer!.IsSet && followed.BackoffEndUs == endUs)
            {
                return (int)Math.Min((Math.Max(0, endUs - _shared.Loop.NowUs) / 1000) + 1, _dependencies.Config.MaxFetchWaitMs);
            }

            _backoffs.Dequeue();
        }

        return _dependencies.Config.MaxFetchWaitMs;
    }

    private void AddIfChanged(FollowedPartition followed)
    {
        if (!followed.AwaitsLogStart && followed.Task.IsStoringLogStart)
        {
            AwaitLogStart(followed);
        }

        var position = FollowerPosition.From(followed.Replica) with { LeaderEpoch = followed.LeaderEpoch };
        if (followed.IsInSession && position == followed.Requested)
        {
            return;
        }

        followed.Requested = position;
        followed.IsInSession = true;
        _request.Add(followed.Key.TopicId, followed.Key.Partition, position);
    }

    private void OnResponse(in Frame frame, short version)
    {
        _mayInterrupt = false;
        _nextWarningUs = null;
        SetLost(isLost: false);
        var bytes = frame.Lease.Span.Slice(frame.Offset, frame.Length);
        var reader = new ByteReader(bytes);
        FrameCodec.ReadResponseHeader(ref reader, ApiKey.Fetch, version);
        var response = FetchResponseView.Parse(bytes, reader.Position, version);
        if (response.Error != ErrorCode.None)
        {
            EndSession();
            _retryTimer.Set(InitialBackoffMs);
            return;
        }

        _session.OnResponse(response.SessionId);
        _responseBuffer = frame.Lease;
        _responseBuffer.Retain();
        _pendingAppends = 1;
        var cursor = response.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                if (_partitions.GetValueOrDefault((cursor.TopicId, cursor.Partition)) is { IsInSession: true, IsBusy: false } followed)
                {
                    OnResponse(followed, cursor, frame);
                }
            }
        }

        PauseSidelined();
        _appends.Run();
        if (Interlocked.Decrement(ref _pendingAppends) == 0)
        {
            EndAppends();
        }
    }

    // An idle partition appears in no response. Its leader would keep proposing it for the ISR while it stays in the session.
    private void PauseSidelined()
    {
        if (_shared.Loop.NowUs >= _nextSidelinedCheckUs && _dependencies.HasDemotedDirectory())
        {
            _nextSidelinedCheckUs = _shared.Loop.DueIn(SidelinedCheckMs);
            foreach (
                var followed in _partitions.Values.Where(each => each is { IsInSession: true, IsBusy: false, Replica.IsSidelined: true })
            )
            {
                BackOff(followed);
            }
        }
    }

    private void OnResponse(FollowedPartition followed, in FetchResponseCursor response, in Frame frame)
    {
        if (response.Error is ErrorCode.OffsetOutOfRange or ErrorCode.OffsetMovedToTieredStorage)
        {
            ResetLog(followed, response.Error, response.LogStartOffset);
            return;
        }

        if (response.Error != ErrorCode.None)
        {
            BackOff(followed);
            return;
        }

        _dependencies.Throttle.RecordBytes(followed.Replica, _dependencies.NodeId, response.RecordsLength, _shared.Loop.NowUs);
        followed.IsBusy = followed.HoldsResponse = true;
        followed.Order = response.RecordsLength > 0 ? ++_lastOrder : followed.Order;
        _appending.Add(followed);
        Interlocked.Increment(ref _pendingAppends);
        var task = followed.Task;
        task.Requested = followed.Requested;
        task.Records = frame.Lease.Piece(frame.Offset + response.RecordsAt, response.RecordsLength);
        task.HighWatermark = response.HighWatermark;
        task.LogStartOffset = response.LogStartOffset;
        task.IsLeaderIncomplete = response.LastStableOffset < 0;
        task.Diverging = response.DivergingEpoch >= 0 ? new EpochEntry(response.DivergingEpoch, response.DivergingEndOffset) : null;
        task.ResetsLog = false;
        if (task.Diverging is not null)
        {
            // The truncation ignores the response's offsets, and the leader repeats them only for a partition that is new in the session.
            Forget(followed);
        }

        if (frame.Length <= MaxInlineResponseBytes)
        {
            _appends.Add(followed.Replica.Shard.Loop, task);
        }
        else
        {
            followed.Replica.Shard.Loop.Post(task);
        }
    }

    // Runs on the partition's shard.
    private void OnTaskDone(FollowedPartition followed)
    {
        if (!followed.HoldsResponse)
        {
            PostContinuation(followed);
        }
        else if (Interlocked.Decrement(ref _pendingAppends) == 0)
        {
            _shared.Loop.Post(_endAppends);
        }
    }

    private void PostContinuation(FollowedPartition followed) =>
        _shared.Loop.Post(
            new ActionTask(() =>
            {
                ContinueAfterTask(followed);

                // By the end of the pending fetch, a short retention could have deleted the new log start offset too.
                if (followed is { Task.ResetsLog: true, IsBusy: false })
                {
                    InterruptFetch();
                }

                FetchNext();
            })
        );

    private void EndAppends()
    {
        foreach (var followed in CollectionsMarshal.AsSpan(_appending))
        {
            followed.HoldsResponse = false;
            ContinueAfterTask(followed);
        }

        _appending.Clear();
        _responseBuffer!.Release();
        _responseBuffer = null;
        _isInFlight = false;
        FetchNext();
    }

    private void ContinueAfterTask(FollowedPartition followed)
    {
        if (!followed.IsCurrent)
        {
            return;
        }

        var task = followed.Task;
        if (task.Error == ErrorCode.ReplicaNotAvailable)
        {
            Forget(followed);
            RetrySoon(followed);
        }
        else if (task.AwaitsCompleteLeader)
        {
            BeginReset(followed).VerifyLeader();
        }
        else if (task.Error != ErrorCode.None)
        {
            if (task.Error == ErrorCode.CorruptMessage)
            {
                ReportCorruption(followed);
            }

            BackOff(followed);
        }
        else
        {
            followed.ErrorCount = 0;
            ScheduleNextFetch(followed);
        }
    }

    // The leader has sent the batches from its page cache without reading them. This fetch makes it verify them.
    private void ReportCorruption(FollowedPartition followed)
    {
        var (replica, offset) = (followed.Replica, followed.Requested.EndOffset);
        if (followed.ErrorCount == 0)
        {
            _dependencies.Warn(
                $"Cannot replicate {replica.Partition}: broker {_leaderId} has sent a corrupt batch from offset {offset} on"
            );
        }

        var request = RepairFetch.Create(replica.TopicId, replica.Partition.Partition, offset, _dependencies.Config.MaxPartitionBytes);
        _connection!.Send(new PeerCall<FetchResponse>(request, static (_, _) => { }), _dependencies.Config.SocketTimeoutMs);
    }

    // The task of a replaced entry would change the position that its successor has sent.
    private void RetrySoon(FollowedPartition followed) => new LoopTimer(_shared.Loop, () =>
        {
            if (followed.IsCurrent)
            {
                followed.Replica.Shard.Loop.Post(followed.Task);
            }
        }).Set(new RetryBackoff(ShortRetryMs, MaxShortRetryMs).GetDelayMs(followed.ErrorCount++));

    private void ResetLog(FollowedPartition followed, ErrorCode error, long leaderStartOffset)
    {
        var reset = BeginReset(followed);
        if (error == ErrorCode.OffsetOutOfRange)
        {
            reset.StartAtLogStart();
        }
        else
        {
            // A slow store must not keep other partitions from catching up.
            _catchUp.Release(followed);
            reset.StartAfterRemoteSegment(leaderStartOffset);
        }
    }

    private FollowerReset BeginReset(FollowedPartition followed)
    {
        followed.IsBusy = true;
        Forget(followed);
        return new FollowerReset(followed, _dependencies, _shared.Loop, Send, () => BackOff(followed));

        void Send(PeerCall call)
        {
            InterruptFetch();
            _connection!.Send(call, _dependencies.Config.SocketTimeoutMs);
        }
    }

    private void ScheduleNextFetch(FollowedPartition followed)
    {
        var nowUs = _shared.Loop.NowUs;
        var backoffMs = _catchUp.OnFetchResponse(
            followed,
            followed.Requested.EndOffset,
            followed.Replica.View.LogEndOffset,
            followed.Task.HighWatermark,
            nowUs,
            nowUs - _sentUs
        );
        if (backoffMs == 0)
        {
            Continue(followed);
        }
        else if (backoffMs > 0)
        {
            BackOff(followed, backoffMs);
        }
        else
        {
            Forget(followed);
        }
    }

    // Makes the partition fetchable again, unless the replication throttle is exceeded.
    private void Continue(FollowedPartition followed)
    {
        var pauseUs = _dependencies.Throttle.GetPauseUs(followed.Replica, _dependencies.NodeId, _shared.Loop.NowUs);
        if (pauseUs > 0)
        {
            BackOff(followed, Math.Min(_dependencies.Config.MaxFetchWaitMs, (pauseUs / 1000) + 1));
            return;
        }

        followed.IsBusy = false;
        _updated.Add(followed);
    }

    private void BackOff(FollowedPartition followed)
    {
        if (followed.IsCurrent)
        {
            _catchUp.Release(followed);
            var backoff = new RetryBackoff(InitialBackoffMs, _dependencies.Config.BackoffMs, MaxExponent: 16);

            // A sidelined replica discards the records of each response, so the number of partitions must not multiply that traffic.
            followed.SidelinedUntilUs = _shared.Loop.DueIn((2 * SidelinedCheckMs) + (_partitions.Count * InitialBackoffMs));
            BackOff(followed, followed.Replica.IsSidelined ? SidelinedCheckMs : backoff.GetDelayMs(followed.ErrorCount++));
        }
    }

    private void BackOff(FollowedPartition followed, long ms)
    {
        followed.IsBusy = true;
        Forget(followed);
        followed.BackoffTimer ??= new LoopTimer(_shared.Loop, () =>
        {
            if (followed.Replica.IsSidelined && _shared.Loop.NowUs < followed.SidelinedUntilUs)
            {
                // No fetch needs to end early for this check.
                followed.BackoffEndUs = -1;
                followed.BackoffTimer!.Set(SidelinedCheckMs);
                return;
            }

            Continue(followed);
            FetchNext();
        });
        followed.BackoffTimer.Set(ms);
        followed.BackoffEndUs = _shared.Loop.DueIn(ms);
        _backoffs.Enqueue(followed, followed.BackoffEndUs);
    }

    // Removes a partition from the fetch session. If a partition with an error stayed in the session, the leader would respond to every
    // request immediately.
    private void Forget(FollowedPartition followed)
    {
        if (followed.IsInSession)
        {
            followed.IsInSession = false;
            _forgotten.Add(followed.Key);
        }
    }

    private void EndSession()
    {
        _session.Restart();
        _forgotten.Clear();
    }

    private void Fail(PeerFailure failure)
    {
        _mayInterrupt = false;
        EndSession();
        if (failure != PeerFailure.Closed)
        {
            _owesFetch = true;
            SetLost(isLost: _partitions.Count > 0 && failure is PeerFailure.Disconnected or PeerFailure.Refused);
            _retryTimer.Set(InitialBackoffMs);
        }

        // The connection reports authentication failures itself.
        if (_partitions.Count > 0 && failure is not (PeerFailure.Closed or PeerFailure.NotLoggedIn))
        {
            WarnIfPersistent(
                $"no response from {_connection!.Peer}; if that broker is running, check the firewall and its advertised.listeners"
            );
        }
    }

    // Delay the warning: a dead leader is replaced long before replica.lag.time.max.ms elapses.
    private void WarnIfPersistent(string reason)
    {
        _nextWarningUs ??= _shared.Loop.DueIn(_dependencies.Config.MaxLagTimeMs);
        if (_shared.Loop.NowUs >= _nextWarningUs)
        {
            _nextWarningUs = _shared.Loop.DueIn(WarningIntervalMs);
            _dependencies.Warn($"Cannot replicate from broker {_leaderId}: {reason}");
        }
    }

    private void SetLost(bool isLost)
    {
        if (isLost != _isLost)
        {
            _dependencies.Lost.SetLost(_leaderId, _isLost = isLost, _shared.Loop.NowUs);
        }
    }

    private sealed class FetchCall(ReplicaFetcher fetcher) : PeerCall(ApiKey.Fetch)
    {
        internal override void WriteBody(ByteWriter writer) => fetcher._request.Write(writer);

        internal override void OnResponse(in Frame frame) => fetcher.OnResponse(frame, Version);

        internal override void Fail(PeerFailure failure) => fetcher.Fail(failure);
    }
}
