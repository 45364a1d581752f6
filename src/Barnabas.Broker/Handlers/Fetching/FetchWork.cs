using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Log;
using Barnabas.Messages.Views;
namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The state of one Fetch request from parsing to response. Reads the log views, and parks if there is too little data. Owned by its
/// connection's loop. Pooled together with its buffers.
/// </summary>
internal sealed class FetchWork : FetchWait, ICancelListener
{
    private readonly WorkPool<FetchWork> _pool;
    private readonly PartitionFinder _partitions;
    private readonly FetchSessionCache _sessions;
    private readonly ColdReads _cold;
    private readonly BrokerTraffic? _traffic;
    private readonly FetchReads _reads = new();
    private readonly List<FetchPartition> _own = [];
    private readonly SlowTask _slowTask;
    private Request _request = null!;
    private Permissions? _reader;
    private FetchSession? _session;
    private int _ownCount;
    private int _maxWaitMs;
    private bool _parked;
    private bool _applied;

    public FetchWork(
        WorkPool<FetchWork> pool, PartitionFinder partitions, FetchSessionCache sessions, ColdReads cold, BrokerTraffic? traffic)
    {
        _sessions = sessions;
        _traffic = traffic;
        _pool = pool;
        _partitions = partitions;
        _cold = cold;
        _slowTask = new SlowTask(this);
    }

    /// <summary>Starts processing a request.</summary>
    public void Begin(Request request, int maxWaitMs, int minBytes, int bytesMax, ReadLimit limit)
    {
        _request = request;
        _reader = request.Connection.Listener.Handlers.Authorizer?.PermissionsOf(request);
        _maxWaitMs = maxWaitMs;
        _session = null;
        _ownCount = 0;
        _parked = false;
        _applied = false;
        _reads.Begin(minBytes, bytesMax, limit);
    }

    /// <summary>
    /// Allows followers to serve this consumer. If its location is given, the leader redirects it to a preferred read replica.
    /// </summary>
    public void ReadFollowers(ConsumerPlace? place) => (_reads.ReadsFollowers, _reads.Place) = (true, place);

    /// <summary>Uses the partitions of a session that the caller holds or, if it is null, those added with <see cref="AddOwn"/>.</summary>
    public void UseSession(FetchSession? session, bool isIncremental)
    {
        _session = session;
        _reads.TellsAll = !isIncremental;
    }

    /// <summary>Adds a partition to a fetch without a session.</summary>
    public FetchPartition AddOwn(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        if (_ownCount == _own.Count)
        {
            _own.Add(new FetchPartition());
        }

        var added = _own[_ownCount++];
        added.Name(topicId, name, partition);
        return added;
    }

    /// <summary>Fails the request with a top-level error.</summary>
    public void Refuse(ErrorCode error)
    {
        var request = _request;
        FetchAnswer.WriteRefusal(request, error);
        Release();
        request.Complete();
    }

    /// <summary>
    /// Fails a request whose session has already been updated, with an error for every requested partition, as Kafka does.
    /// </summary>
    public void Refuse(in FetchRequestView view, ErrorCode error)
    {
        FetchAnswer.WriteRefusal(_request, view, error);
        Finish(answered: true);
    }

    /// <summary>Whether any requested partition exists, on this broker or another.</summary>
    public bool FindsAny()
    {
        Gather();
        return _reads.HasAny;
    }

    /// <summary>Responds immediately if enough data is available, and parks otherwise.</summary>
    public void Serve()
    {
        _request.Loop.CheckOwned();
        Gather();
        if (_maxWaitMs <= 0 || _request.IsHurried || _reads.Count == 0 || _reads.IsEnough())
        {
            Answer();
            return;
        }

        Park();
    }

    /// <summary>
    /// Serves a follower's fetch after the shards have recorded the follower's progress. In the common case that its position is unchanged,
    /// no shard is involved.
    /// </summary>
    public void Serve((int Id, long Epoch) follower, ReplicationThrottle? throttle, Action<Replica> outside)
    {
        Gather();
        _reads.Hold(throttle, follower.Id, _request.Loop);
        var left = 1;
        Dictionary<PartitionShard, FollowerNoteTask>? tasks = null;
        for (var i = 0; i < _reads.Count; i++)
        {
            var wanted = _reads.Wanted(i);
            var position = new FollowerPosition(
                wanted.CurrentLeaderEpoch, wanted.FetchOffset, wanted.LastFetchedEpoch, wanted.FollowersStart);
            if (wanted.Replica is not { } replica
                || !_partitions.IsFollower(replica.TopicId, wanted.Partition, follower.Id, follower.Epoch))
            {
                wanted.Note = null;
            }
            else if ((wanted.Note ??= new FollowerNote()).Change(replica, position))
            {
                if (!(tasks ??= []).TryGetValue(replica.Shard, out var task))
                {
                    tasks.Add(replica.Shard, task = new FollowerNoteTask(replica.Shard, follower, outside, End));
                }

                task.Add(wanted.Note);
            }
        }

        if (tasks is null)
        {
            Serve();
            return;
        }

        left += tasks.Count;
        foreach (var task in tasks.Values)
        {
            task.Shard.Loop.PostOrRun(task);
        }

        End();

        // Runs in the turn of the shard that finishes last.
        void End()
        {
            if (Interlocked.Decrement(ref left) == 0)
            {
                _request.Loop.Post(new ActionTask(Serve));
            }
        }
    }

    /// <inheritdoc/>
    public void Hurried(Request request) => Cancelled(request);

    /// <inheritdoc/>
    public void Cancelled(Request request)
    {
        if (!IsWoken)
        {
            OnWoken();
        }
    }

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        if (IsOver())
        {
            End();
        }
    }

    private void Gather()
    {
        _reads.Clear();
        if (_session is null)
        {
            for (var i = 0; i < _ownCount; i++)
            {
                _reads.Add(_own[i]);
            }
        }
        else
        {
            for (var node = _session.Partitions.First; node is not null; node = node.Next)
            {
                _reads.Add(node.Value);
            }
        }

        _reads.Find(_partitions, _request.ApiVersion >= FetchAnswer.FirstVersionById);
        if (_reader is not null)
        {
            _reads.Judge(_reader);
        }
    }

    private void Park()
    {
        _parked = true;
        for (var i = 0; i < _reads.Count; i++)
        {
            Watch(_request.Loop, _reads.Wanted(i).Replica!, _reads.IsFromReplica);
        }

        Park(_request.Loop, _maxWaitMs);
        _request.TryPark(this);
        if (IsOver())
        {
            End();
        }
        else
        {
            Applied();
        }
    }

    private void Applied()
    {
        if (!_applied)
        {
            _applied = true;
            _request.Applied();
        }
    }

    private bool IsOver() => IsTimedOut || _request.IsCancelled || _request.IsHurried || _reads.IsEnough();

    private void End()
    {
        _request.Unpark();
        Unpark();
        Answer();
    }

    private void Answer()
    {
        _request.Loop.CheckOwned();
        if (_request.IsCancelled)
        {
            Finish(answered: false);
            return;
        }

        if (_request.Allowance?.Fetched?.WaitUs(_request.Loop.NowUs) > 0)
        {
            PutOff();
            return;
        }

        if (_reads.TryRead())
        {
            WriteAnswer();
            return;
        }

        // The read would block, so it runs on the background pool. Nothing else accesses this object until the read completes.
        Applied();
        _slowTask.Post();
    }

    // The client has exceeded its quota, so it receives an empty response with the throttle time. As in Kafka, a session that this request
    // created is discarded, because the client received none of its partitions.
    private void PutOff()
    {
        if (_session is { } begun && _reads.TellsAll)
        {
            _sessions.Remove(begun.Id);
        }

        _request.IsPutOff = true;
        FetchAnswer.WriteRefusal(_request, ErrorCode.None, _reads.TellsAll ? 0 : _session!.Id);
        Finish(answered: true);
    }

    private void WriteAnswer()
    {
        if (!_parked && _maxWaitMs > 0 && !_request.IsHurried && _reads.Count > 0 && _reads.FoundNothing())
        {
            Park();
            return;
        }

        if (_traffic is { } traffic)
        {
            _reads.CountIn(traffic);
        }

        _reads.CountHeld();
        FetchAnswer.Write(_request, _reads, _session, _partitions);
        Finish(answered: true);
    }

    private void Finish(bool answered)
    {
        var request = _request;

        // Completing the request may start the session's next fetch, so release everything first.
        _reads.Release();
        _session?.Leave();
        Release();
        if (answered)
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
        _reader = null;
        _request = null!;
        _pool.Return(this);
    }

    /// <summary>
    /// Reads uncached records on the background pool, then responds on the connection's loop. Owned by the fetch, which nothing else
    /// accesses meanwhile.
    /// </summary>
    private sealed class SlowTask(FetchWork work) : LoopTask
    {
        private bool _isDone;

        public void Post()
        {
            _isDone = false;
            work._cold.Post(this);
        }

        public override void Run()
        {
            if (!_isDone)
            {
                using (new WorkAside(work._request))
                {
                    work._reads.Read(work._cold);
                }

                _isDone = true;
                work._request.Loop.Post(this);
            }
            else if (work._request.IsCancelled)
            {
                work.Finish(answered: false);
            }
            else
            {
                work.WriteAnswer();
            }
        }
    }
}
