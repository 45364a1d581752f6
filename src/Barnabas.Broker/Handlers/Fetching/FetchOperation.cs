using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Messages.Views;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The state of one Fetch request from parsing to response. Reads the log views, and parks if there is too little data. Owned by its
/// connection's loop. Pooled together with its buffers.
/// </summary>
internal sealed class FetchOperation : FetchWait, ICancelListener
{
    private readonly WorkPool<FetchOperation> _pool;
    private readonly PartitionFinder _partitions;
    private readonly FetchSessionCache _sessions;
    private readonly BackgroundReader _background;
    private readonly BrokerTraffic? _traffic;
    private readonly FetchPartitionReads _reads = new();
    private readonly List<FetchPartition> _sessionlessPartitions = [];
    private readonly ColdReadTask _coldReadTask;
    private readonly FollowerFetch _followerFetch;
    private readonly bool _followersServeConsumers;
    private Request _request = null!;
    private FetchSession? _session;
    private int _sessionlessCount;
    private int _maxWaitMs;
    private bool _parked;
    private bool _applied;

    public FetchOperation(
        WorkPool<FetchOperation> pool,
        PartitionFinder partitions,
        FetchSessionCache sessions,
        BackgroundReader background,
        BrokerTraffic? traffic,
        Action<Replica> onFollowerCaughtUp,
        bool followersServeConsumers
    )
    {
        _followersServeConsumers = followersServeConsumers;
        _sessions = sessions;
        _traffic = traffic;
        _pool = pool;
        _partitions = partitions;
        _background = background;
        _coldReadTask = new ColdReadTask(this);
        var serve = new ActionTask(Serve);
        _followerFetch = new FollowerFetch(onFollowerCaughtUp, () => _request.Loop.Post(serve));
    }

    /// <summary>Whether any partition of the fetch exists, on this broker or another. An idle partition does.</summary>
    public bool AnyPartitionExists => _reads.AnyPartitionExists || _session?.Count > _reads.Count;

    private bool MayWait => _maxWaitMs > 0 && !_request.IsInterrupted && (_session?.Count ?? _sessionlessCount) > 0;

    /// <summary>Starts processing a request.</summary>
    public void Begin(Request request, int maxWaitMs, int minBytes, int maxBytes, in FetchContext context)
    {
        _request = request;
        _maxWaitMs = maxWaitMs;
        _session = null;
        _sessionlessCount = 0;
        _parked = false;
        _applied = false;
        _reads.Begin(minBytes, maxBytes, context);
    }

    /// <summary>
    /// Selects the partitions to fetch: those of a session that the caller holds or, without a session, those added with
    /// <see cref="AddSessionlessPartition"/>.
    /// </summary>
    public void UseSession(FetchSession? session, bool isIncremental)
    {
        _session = session;
        _reads.IncludesAllPartitions = !isIncremental;
    }

    /// <summary>Adds a partition to a fetch without a session.</summary>
    public FetchPartition AddSessionlessPartition(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        if (_sessionlessCount == _sessionlessPartitions.Count)
        {
            _sessionlessPartitions.Add(new FetchPartition());
        }

        var added = _sessionlessPartitions[_sessionlessCount++];
        added.Reset(topicId, name, partition);
        return added;
    }

    /// <summary>Fails the request with a top-level error.</summary>
    public void Reject(ErrorCode error)
    {
        var request = _request;
        FetchResponseEncoder.WriteError(request, error);
        Release();
        request.Complete();
    }

    /// <summary>
    /// Fails a request whose session has already been updated, with an error for every requested partition, as Kafka does.
    /// </summary>
    public void Reject(in FetchRequestView view, ErrorCode error)
    {
        // A follower's new positions have not been applied, so the next fetch must visit them even if they look idle.
        _session?.SetContext(default);
        DiscardNewSession();
        FetchResponseEncoder.WriteError(_request, view, error);
        Finish(hasResponse: true);
    }

    /// <summary>Resolves and authorizes the partitions to visit. Call it once, after the session has been updated.</summary>
    public void CollectPartitions()
    {
        _session?.SetContext(_reads.Context);
        _session?.TakeActive(_reads);
        for (var i = 0; i < _sessionlessCount; i++)
        {
            _reads.Add(_sessionlessPartitions[i]);
        }

        _reads.ResolveReplicas(_partitions, _request.ApiVersion >= FetchResponseEncoder.FirstVersionById);
        if (_reads.Context.Permissions is { } permissions)
        {
            _reads.Validate(permissions);
        }
    }

    /// <summary>Responds immediately if enough data is available, and parks otherwise.</summary>
    public void Serve()
    {
        _request.Loop.CheckOwned();
        if (!MayWait || _reads.CanComplete())
        {
            Respond();
            return;
        }

        Park();
    }

    /// <summary>Serves a follower's fetch after the shards have recorded those of its positions that have changed.</summary>
    public void ServeFollower(ReplicationThrottle? throttle)
    {
        _reads.SetThrottle(throttle, _request.Loop);
        var follower = _followerFetch.Follower = _reads.Context.Follower;
        for (var i = 0; i < _reads.Count; i++)
        {
            var partition = _reads.GetPartition(i);
            var position = new FollowerPosition(
                partition.CurrentLeaderEpoch,
                partition.FetchOffset,
                partition.LastFetchedEpoch,
                partition.FollowerLogStartOffset
            );
            if (
                partition.Replica is not { } replica
                || !_partitions.IsFollower(replica.TopicId, partition.Partition, follower.Id, follower.Epoch)
            )
            {
                partition.FollowerState = null;
            }
            else if ((partition.FollowerState ??= new FollowerFetchState()).Update(replica, follower, position))
            {
                _followerFetch.Add(partition.FollowerState);
            }
        }

        if (_followerFetch.TryApply())
        {
            Serve();
        }
    }

    /// <inheritdoc/>
    public void OnInterrupted(Request request) => OnCanceled(request);

    /// <inheritdoc/>
    public void OnCanceled(Request request)
    {
        if (!IsWoken)
        {
            OnWoken();
        }
    }

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        if (ShouldComplete())
        {
            End();
        }
    }

    private void Park()
    {
        _parked = true;
        if (_session is not null)
        {
            Watch(_request.Loop, _session.Changes);
        }

        for (var i = 0; i < _sessionlessCount; i++)
        {
            Watch(_request.Loop, _sessionlessPartitions[i].Replica!, _reads.IsFromReplica);
        }

        Park(_request.Loop, _maxWaitMs);
        _request.TryPark(this);
        if (ShouldComplete())
        {
            End();
        }
        else
        {
            MarkApplied();
        }
    }

    private void MarkApplied()
    {
        if (!_applied)
        {
            _applied = true;
            _request.MarkApplied();
        }
    }

    private bool ShouldComplete()
    {
        // A partition that was idle has been resolved and authorized in an equivalent context.
        _session?.TakeActive(_reads);
        _session?.Watch(_reads);
        return IsTimedOut || _request.IsCancelled || _request.IsInterrupted || _reads.CanComplete();
    }

    private void End()
    {
        _request.ResumedUs = _request.Loop.NowUs;
        _request.Unpark();
        Unpark();
        Respond();
    }

    private void Respond()
    {
        _request.Loop.CheckOwned();
        if (_request.IsCancelled)
        {
            Finish(hasResponse: false);
            return;
        }

        if (_request.Allowance?.Fetched?.GetWaitUs(_request.Loop.NowUs) > 0)
        {
            RespondThrottled();
            return;
        }

        if (_session is not null)
        {
            if (_reads.IsFromReplica)
            {
                // Consumers of a follower wait for its high watermark, and after an empty response, the next may take a full wait.
                var isUrgent = _followersServeConsumers || !MayWait || (_parked && IsTimedOut);
                _reads.DefersHighWatermarks = !_session.Pending.TryPoll(_session, _request.Loop.NowUs, isUrgent);
            }

            _session.TakeActive(_reads);
            _reads.SortByRank();
        }

        if (_reads.TryRead())
        {
            WriteResponse();
            return;
        }

        // The read would block, so it runs on a reader thread. Nothing else accesses this object until the read completes.
        MarkApplied();
        _coldReadTask.Post();
    }

    // A session that this request has created is discarded if the client receives none of its partitions.
    private void DiscardNewSession()
    {
        if (_session is { } created && _reads.IncludesAllPartitions)
        {
            _sessions.Remove(created.Id);
        }
    }

    // The client has exceeded its quota, so it receives an empty response with the throttle time.
    private void RespondThrottled()
    {
        DiscardNewSession();
        _request.IsThrottledFetch = true;
        FetchResponseEncoder.WriteError(_request, ErrorCode.None, _reads.IncludesAllPartitions ? 0 : _session!.Id);
        Finish(hasResponse: true);
    }

    private void WriteResponse()
    {
        _maxWaitMs = Math.Max(_maxWaitMs, _reads.PrepareRemoteWait());
        if (!_parked && MayWait && _reads.ShouldWaitAfterEmptyRead())
        {
            Park();
            return;
        }

        if (_traffic is { IsEnabled: true } traffic)
        {
            _reads.RecordTraffic(traffic);
            if (traffic.CountsEmptyFetches)
            {
                _session?.CountIdleFetch(traffic, _request.Loop.NowUs);
            }
        }

        _reads.ChargeThrottle();
        FetchResponseEncoder.Write(_request, _reads, _session, _partitions);
        Finish(hasResponse: true);
    }

    private void Finish(bool hasResponse)
    {
        var request = _request;
        if (!hasResponse)
        {
            DiscardNewSession();
        }

        // Completing the request may start the session's next fetch, so release everything first.
        _reads.Release();
        _session?.Return(_reads);
        _session?.Leave();
        Release();
        if (hasResponse)
        {
            request.Complete();
        }
        else
        {
            request.CompleteWithoutReply();
        }
    }

    private void Release()
    {
        _reads.Clear();
        _session = null;
        _request = null!;
        _pool.Return(this);
    }

    /// <summary>
    /// Reads uncached records on a reader thread, then responds on the connection's loop. Owned by the fetch, which nothing else
    /// accesses meanwhile.
    /// </summary>
    private sealed class ColdReadTask(FetchOperation work) : LoopTask
    {
        private bool _isDone;

        public void Post()
        {
            _isDone = false;
            work._background.Post(this);
        }

        public override void Run()
        {
            if (!_isDone)
            {
                using (new BackgroundQuotaScope(work._request))
                {
                    work._reads.Read(work._background);
                }

                _isDone = true;
                work._request.Loop.Post(this);
            }
            else if (work._request.IsCancelled)
            {
                work.Finish(hasResponse: false);
            }
            else
            {
                work.WriteResponse();
            }
        }
    }
}
