using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Log.Epochs;
using Barnabas.Messages;
using Barnabas.Messages.Views;

namespace Barnabas.Broker.Replication;

/// <summary>The dependencies of a node's replica fetchers. Immutable.</summary>
/// <param name="NodeId">This broker's ID.</param>
/// <param name="BrokerEpoch">Returns this broker's epoch.</param>
/// <param name="Config">The replication settings.</param>
/// <param name="Fetching">The follower replication throttle.</param>
/// <param name="AddressOf">Returns a broker's inter-broker address, or null if it is unknown.</param>
/// <param name="Lost">Records leaders whose connection was lost.</param>
/// <param name="Warn">Notifies the operator of a leader or a partition that cannot be replicated.</param>
internal sealed record ReplicaFetcherSetup(
    int NodeId, Func<long> BrokerEpoch, ReplicationConfig Config, ReplicationThrottle Fetching, Func<int, HostAndPort?> AddressOf, LostLeaders Lost,
    Action<string> Warn);

/// <summary>
/// Replicates all partitions that one leader leads: fetches from each log end offset, has the shards append the response, and fetches
/// again. One request is in flight at a time, in a fetch session, so idle partitions cost nothing. Owned by its connection's loop; any
/// thread may add and remove partitions.
/// </summary>
internal sealed class ReplicaFetcher
{
    private const long SoonMs = 2, FirstRestMs = 20, WarnAgainMs = 600_000;
    private readonly int _leaderId;
    private readonly ReplicaFetcherSetup _setup;
    private readonly LinkLoop _shared;
    private readonly Dictionary<(Uuid TopicId, int Partition), FollowedPartition> _partitions = [];

    // The pending fetch session changes: partitions that are new or have advanced, and partitions to forget.
    private readonly List<FollowedPartition> _news = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _gone = [];
    private readonly LoopTimer _again;
    private readonly CatchUp _catchUp;
    private Link? _link;
    private BufferLease? _answer;
    private int _taking;
    private long _askedUs, _restEndsUs;

    // When to warn next. Null while the leader responds or no partition is fetched.
    private long? _warnsUs;
    private int _sessionId, _sessionEpoch;
    private bool _isAsking, _isLost;

    public ReplicaFetcher(int leaderId, ReplicaFetcherSetup setup, LinkLoop shared)
    {
        _leaderId = leaderId;
        _setup = setup;
        _shared = shared;
        _catchUp = new CatchUp(setup.Config, followed =>
        {
            Continue(followed);
            GoOn();
        });
        _again = new LoopTimer(shared.Loop, () =>
        {
            _isAsking = false;
            GoOn();
        });
    }

    /// <summary>Starts replicating a partition, or continues in a new epoch of the same leader.</summary>
    public void Add(Replica replica, int leaderEpoch) => _shared.Loop.Post(new ActionTask(() => Follow(replica, leaderEpoch)));

    /// <summary>Stops replicating a partition.</summary>
    public void Remove(Replica replica) => _shared.Loop.Post(new ActionTask(() => Leave(replica)));

    /// <summary>Closes the connection and stops all fetching.</summary>
    public void Close() => _shared.Loop.Post(new ActionTask(() =>
    {
        _partitions.Clear();
        _again.Cancel();
        _link?.Close();
        Note(isLost: false);
    }));

    private void Follow(Replica replica, int leaderEpoch)
    {
        if (_partitions.TryGetValue((replica.TopicId, replica.Partition.Partition), out var before))
        {
            if (before.Replica == replica && before.LeaderEpoch == leaderEpoch)
            {
                return;
            }

            Leave(replica);
        }

        var followed = new FollowedPartition(replica, leaderEpoch, Taken);
        _partitions.Add(followed.Key, followed);
        _news.Add(followed);
        GoOn();
    }

    private void Leave(Replica replica)
    {
        if (_partitions.Remove((replica.TopicId, replica.Partition.Partition), out var followed))
        {
            followed.Rest?.Cancel();
            _catchUp.Leave(followed);
            _news.Remove(followed);
            Forget(followed);
            if (_partitions.Count == 0)
            {
                _warnsUs = null;
                Note(isLost: false);
            }
        }
    }

    private void GoOn()
    {
        if (_isAsking || _partitions.Count == 0)
        {
            return;
        }

        _isAsking = true;
        if (_setup.AddressOf(_leaderId) is not { } address)
        {
            Missed($"it does not advertise the listener {_setup.Config.Listener}; use the same inter.broker.listener.name on all brokers");
            _again.Set(_setup.Config.BackoffMs);
            return;
        }

        if (_link?.Peer != address)
        {
            if (address == _setup.AddressOf(_setup.NodeId))
            {
                Missed($"it advertises {address}, which is also this broker's address; give each broker a unique address in advertised.listeners");
                _again.Set(_setup.Config.BackoffMs);
                return;
            }

            _link?.Close();
            _link = new Link(_shared, address);
            EndSession();
        }

        _askedUs = _shared.Loop.NowUs;
        _link.Ask(new FetchCall(this, Request()), _setup.Config.SocketTimeoutMs);
    }

    private FetchRequest Request()
    {
        if (_sessionId == 0)
        {
            // Without a fetch session, every request lists all partitions.
            _gone.Clear();
            _news.Clear();
            _news.AddRange(_partitions.Values.Where(followed => !followed.IsBusy));
        }

        // The leader does not repeat what it already sent in this session, so a partition must be forgotten before it is added again.
        var later = _news.FindAll(followed => _gone.Contains(followed.Key));
        var request = new FetchRequest
        {
            ReplicaState = { ReplicaId = _setup.NodeId, ReplicaEpoch = _setup.BrokerEpoch() },
            MaxWaitMs = later.Count > 0 ? 0 : WaitMs(),
            MinBytes = _setup.Config.FetchBytesMin,
            MaxBytes = _setup.Config.ResponseBytesMax,
            SessionId = _sessionId,
            SessionEpoch = _sessionEpoch,
        };
        foreach (var topic in _news.Except(later).GroupBy(followed => followed.Replica.TopicId))
        {
            request.Topics.Add(new FetchRequest.FetchTopic { TopicId = topic.Key, Partitions = [.. topic.Select(Ask)] });
        }

        foreach (var topic in _gone.GroupBy(gone => gone.TopicId))
        {
            request.ForgottenTopicsData.Add(new FetchRequest.ForgottenTopic
            {
                TopicId = topic.Key, Partitions = [.. topic.Select(gone => gone.Partition)],
            });
        }

        _news.Clear();
        _news.AddRange(later);
        _gone.Clear();
        return request;
    }

    // The leader delays an empty response. Shorten the wait, so that a partition whose backoff ends is not held up.
    private int WaitMs()
    {
        var restMs = (_restEndsUs - _shared.Loop.NowUs) / 1000;
        return restMs > 0 && restMs < _setup.Config.FetchWaitMsMax ? (int)restMs : _setup.Config.FetchWaitMsMax;
    }

    private FetchRequest.FetchPartition Ask(FollowedPartition followed)
    {
        followed.Asked = FollowerPosition.Of(followed.Replica) with { LeaderEpoch = followed.LeaderEpoch };
        followed.EndBefore = followed.Asked.EndOffset;
        followed.IsInSession = true;
        return new FetchRequest.FetchPartition
        {
            Partition = followed.Replica.Partition.Partition,
            CurrentLeaderEpoch = followed.Asked.LeaderEpoch,
            FetchOffset = followed.Asked.EndOffset,
            LastFetchedEpoch = followed.Asked.LastEpoch,
            LogStartOffset = followed.Asked.StartOffset,
            PartitionMaxBytes = _setup.Config.PartitionBytesMax,
        };
    }

    private void Take(in Frame frame, short version)
    {
        _warnsUs = null;
        Note(isLost: false);
        var bytes = frame.Lease.Span.Slice(frame.Offset, frame.Length);
        var reader = new ByteReader(bytes);
        FrameCodec.ReadResponseHeader(ref reader, ApiKey.Fetch, version);
        var response = FetchResponseView.Parse(bytes, reader.Position, version);
        if (response.Error != ErrorCode.None)
        {
            EndSession();
            _again.Set(FirstRestMs);
            return;
        }

        _sessionId = response.SessionId;
        _sessionEpoch = _sessionId == 0 ? 0 : _sessionEpoch == int.MaxValue ? 1 : _sessionEpoch + 1;
        _answer = frame.Lease;
        _answer.Retain();
        _taking = 1;
        var cursor = response.Cursor();
        while (cursor.NextTopic())
        {
            while (cursor.NextPartition())
            {
                if (_partitions.TryGetValue((cursor.TopicId, cursor.Partition), out var followed) && followed is { IsInSession: true, IsBusy: false })
                {
                    Take(followed, cursor, frame);
                }
            }
        }

        EndTaking();
    }

    private void Take(FollowedPartition followed, in FetchResponseCursor answer, in Frame frame)
    {
        if (answer.Error == ErrorCode.OffsetOutOfRange)
        {
            AskForStart(followed);
            return;
        }

        if (answer.Error == ErrorCode.OffsetMovedToTieredStorage && !followed.HasWarnedOfTieredStorage)
        {
            followed.HasWarnedOfTieredStorage = true;
            _setup.Warn($"Cannot replicate {followed.Replica.Partition} from broker {_leaderId}: {answer.Error.ProtocolName()}. "
                + "Barnabas does not support tiered storage, so this replica stays out of the ISR. "
                + "Cancel the reassignment, or move the replica to a Kafka broker");
        }

        if (answer.Error != ErrorCode.None)
        {
            RestFor(followed);
            return;
        }

        _setup.Fetching.Count(followed.Replica, _setup.NodeId, answer.RecordsLength, _shared.Loop.NowUs);
        followed.IsBusy = followed.HoldsAnswer = true;
        _taking++;
        var task = followed.Task;
        task.Asked = followed.Asked;
        task.Records = frame.Lease.Piece(frame.Offset + answer.RecordsAt, answer.RecordsLength);
        task.HighWatermark = answer.HighWatermark;
        task.LogStartOffset = answer.LogStartOffset;
        task.Diverging = answer.DivergingEpoch >= 0 ? new EpochEntry(answer.DivergingEpoch, answer.DivergingEndOffset) : null;
        task.StartsOver = false;
        followed.Replica.Shard.Loop.Post(task);
    }

    // Called on the shard.
    private void Taken(FollowedPartition followed) => _shared.Loop.Post(new ActionTask(() =>
    {
        var isCurrent = IsCurrent(followed);
        if (isCurrent && followed.Task.Error == ErrorCode.ReplicaNotAvailable)
        {
            new LoopTimer(_shared.Loop, () => followed.Replica.Shard.Loop.Post(followed.Task)).Set(SoonMs);
        }
        else if (isCurrent && followed.Task.Error != ErrorCode.None)
        {
            RestFor(followed);
        }
        else if (isCurrent)
        {
            followed.Faults = 0;
            GoOnWith(followed);
        }

        if (followed.HoldsAnswer)
        {
            followed.HoldsAnswer = false;
            EndTaking();
        }
        else
        {
            GoOn();
        }
    }));

    // False once the partition was removed, or replaced for another leader epoch.
    private bool IsCurrent(FollowedPartition followed) => _partitions.GetValueOrDefault(followed.Key) == followed;

    private void EndTaking()
    {
        if (--_taking == 0)
        {
            _answer!.Release();
            _answer = null;
            _isAsking = false;
            GoOn();
        }
    }

    /// <summary>Handles OFFSET_OUT_OF_RANGE by requesting the leader's log start offset.</summary>
    private void AskForStart(FollowedPartition followed)
    {
        const long Earliest = -2;
        followed.IsBusy = true;
        Forget(followed);
        var request = new ListOffsetsRequest
        {
            ReplicaId = _setup.NodeId,
            Topics =
            [
                new()
                {
                    Name = followed.Replica.Partition.Topic,
                    Partitions =
                    [
                        new() { PartitionIndex = followed.Replica.Partition.Partition, CurrentLeaderEpoch = followed.LeaderEpoch, Timestamp = Earliest },
                    ],
                },
            ],
        };
        _link!.Ask(
            new LinkCall<ListOffsetsResponse>(request, (response, _) =>
            {
                if (response?.Topics is not [{ Partitions: [{ ErrorCode: ErrorCode.None } found] }])
                {
                    RestFor(followed);
                    return;
                }

                (followed.Task.Asked, followed.Task.LogStartOffset, followed.Task.StartsOver) = (followed.Asked, found.Offset, true);
                followed.Replica.Shard.Loop.Post(followed.Task);
            }),
            _setup.Config.SocketTimeoutMs);
    }

    private void GoOnWith(FollowedPartition followed)
    {
        var nowUs = _shared.Loop.NowUs;
        var restMs = _catchUp.Took(
            followed, followed.EndBefore, followed.Replica.View.LogEndOffset, followed.Task.HighWatermark, nowUs, nowUs - _askedUs);
        if (restMs == 0)
        {
            Continue(followed);
        }
        else if (restMs > 0)
        {
            RestFor(followed, restMs);
        }
        else
        {
            Forget(followed);
        }
    }

    // Makes the partition fetchable again, unless the replication throttle is exceeded.
    private void Continue(FollowedPartition followed)
    {
        var pauseUs = _setup.Fetching.PauseUs(followed.Replica, _setup.NodeId, _shared.Loop.NowUs);
        if (pauseUs > 0)
        {
            RestFor(followed, Math.Min(_setup.Config.FetchWaitMsMax, (pauseUs / 1000) + 1));
            return;
        }

        followed.IsBusy = false;
        _news.Add(followed);
    }

    private void RestFor(FollowedPartition followed)
    {
        if (IsCurrent(followed))
        {
            _catchUp.Leave(followed);
            RestFor(followed, Math.Min(_setup.Config.BackoffMs, FirstRestMs << Math.Min(followed.Faults++, 16)));
        }
    }

    private void RestFor(FollowedPartition followed, long ms)
    {
        followed.IsBusy = true;
        Forget(followed);
        followed.Rest ??= new LoopTimer(_shared.Loop, () =>
        {
            Continue(followed);
            GoOn();
        });
        followed.Rest.Set(ms);
        var (nowUs, endsUs) = (_shared.Loop.NowUs, _shared.Loop.DueIn(ms));
        _restEndsUs = _restEndsUs <= nowUs ? endsUs : Math.Min(_restEndsUs, endsUs);
    }

    // Otherwise, the leader would return the partition's error immediately for every request.
    private void Forget(FollowedPartition followed)
    {
        if (followed.IsInSession)
        {
            followed.IsInSession = false;
            _gone.Add(followed.Key);
        }
    }

    private void EndSession()
    {
        (_sessionId, _sessionEpoch) = (0, 0);
        _gone.Clear();
    }

    private void Fail(LinkFault fault)
    {
        EndSession();
        if (fault != LinkFault.Closed)
        {
            Note(isLost: _partitions.Count > 0 && fault is LinkFault.Disconnected or LinkFault.Refused);
            _again.Set(FirstRestMs);
        }

        // The connection reports authentication failures itself.
        if (_partitions.Count > 0 && fault is not (LinkFault.Closed or LinkFault.NotLoggedIn))
        {
            Missed($"no response from {_link!.Peer}; if that broker is running, check the firewall and its advertised.listeners");
        }
    }

    // Delay the warning: a dead leader is replaced long before replica.lag.time.max.ms elapses.
    private void Missed(string reason)
    {
        _warnsUs ??= _shared.Loop.DueIn(_setup.Config.LagTimeMsMax);
        if (_shared.Loop.NowUs >= _warnsUs)
        {
            _warnsUs = _shared.Loop.DueIn(WarnAgainMs);
            _setup.Warn($"Cannot replicate from broker {_leaderId}: {reason}");
        }
    }

    private void Note(bool isLost)
    {
        if (isLost != _isLost)
        {
            _setup.Lost.Note(_leaderId, _isLost = isLost, _shared.Loop.NowUs);
        }
    }

    private sealed class FetchCall(ReplicaFetcher fetcher, FetchRequest request) : LinkCall(request)
    {
        internal override void Answer(in Frame frame) => fetcher.Take(frame, Version);

        internal override void Fail(LinkFault fault) => fetcher.Fail(fault);
    }
}
