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
/// One Fetch request from its parse to its answer: reads the views, and where there is too little parks and reads again.
/// Owned by its connection's loop. Pooled with all that hangs on it.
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

    /// <summary>Takes hold of a request.</summary>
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

    /// <summary>Lets followers answer a consumer, and sends it to one that is near it, if its place is given.</summary>
    public void ReadFollowers(ConsumerPlace? place) => (_reads.ReadsFollowers, _reads.Place) = (true, place);

    /// <summary>
    /// Serves the partitions of a session that the caller has entered, or those added with <see cref="AddOwn"/> when it is null.
    /// </summary>
    public void UseSession(FetchSession? session, bool isIncremental)
    {
        _session = session;
        _reads.TellsAll = !isIncremental;
    }

    /// <summary>Adds a partition to a fetch outside of sessions.</summary>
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

    /// <summary>Answers the whole request with an error.</summary>
    public void Refuse(ErrorCode error)
    {
        var request = _request;
        FetchAnswer.WriteRefusal(request, error);
        Release();
        request.Complete();
    }

    /// <summary>Answers a request that Kafka fails on, after its session has changed, with an error for all that it names.</summary>
    public void Refuse(in FetchRequestView view, ErrorCode error)
    {
        FetchAnswer.WriteRefusal(_request, view, error);
        Finish(answered: true);
    }

    /// <summary>True when at least one partition that is asked for exists, here or on another node.</summary>
    public bool FindsAny()
    {
        Gather();
        return _reads.HasAny;
    }

    /// <summary>Answers at once where enough is there, else parks.</summary>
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
    /// As the other, for a follower: the shards first take in how far it has come. Where it tells nothing new, as mostly, no shard is asked.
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

        // In the turn of whichever shard is last.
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

        // The disk has to be waited for, beside this loop: the answer parks, and nobody touches the work until it comes back.
        Applied();
        _slowTask.Post();
    }

    // The client has taken more than its quota: it gets nothing now, and is told for how long. A session that it begins with this request is not
    // begun, as in Kafka, since nothing was told of its partitions.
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

        // Completing may start the next fetch of the same session: let go of everything first.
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
    /// Reads what is not in memory, on the background pool, and answers on the connection's loop; owned by the work, which nobody touches
    /// meanwhile.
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
