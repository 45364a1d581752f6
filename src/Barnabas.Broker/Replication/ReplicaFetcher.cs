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

/// <summary>What the fetchers of a node stand on. Immutable.</summary>
/// <param name="NodeId">This broker.</param>
/// <param name="BrokerEpoch">The epoch of this start of it.</param>
/// <param name="Config">How to copy.</param>
/// <param name="Fetching">Limits what is copied of replicas that are moved.</param>
/// <param name="AddressOf">Where a broker listens for others; null while it is not known.</param>
/// <param name="Lost">Told of leaders whose connection ends.</param>
/// <param name="Warn">Notifies the operator of a leader or a partition that cannot be replicated.</param>
internal sealed record ReplicaFetcherSetup(
    int NodeId, Func<long> BrokerEpoch, ReplicationConfig Config, ReplicationThrottle Fetching, Func<int, HostAndPort?> AddressOf, LostLeaders Lost,
    Action<string> Warn);

/// <summary>
/// Copies from one leader all partitions that follow it: asks for what comes behind each log, has the shards take it in, and asks again. One
/// question at a time, in a fetch session, so that partitions without news cost nothing. Owned by the loop of its link; any thread may add and
/// remove.
/// </summary>
internal sealed class ReplicaFetcher
{
    private const long SoonMs = 2, FirstRestMs = 20, WarnAgainMs = 600_000;
    private readonly int _leaderId;
    private readonly ReplicaFetcherSetup _setup;
    private readonly LinkLoop _shared;
    private readonly Dictionary<(Uuid TopicId, int Partition), FollowedPartition> _partitions = [];

    // What the leader does not know yet: partitions that are new, or have moved on; and those that it has to forget.
    private readonly List<FollowedPartition> _news = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _gone = [];
    private readonly LoopTimer _again;
    private readonly CatchUp _catchUp;
    private Link? _link;
    private BufferLease? _answer;
    private int _taking;
    private long _askedUs, _restEndsUs;

    // Null while the leader answers, or nothing is wanted of it.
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

    /// <summary>Begins to copy a partition, or goes on in another epoch of the same leader.</summary>
    public void Add(Replica replica, int leaderEpoch) => _shared.Loop.Post(new ActionTask(() => Follow(replica, leaderEpoch)));

    /// <summary>Copies a partition no more.</summary>
    public void Remove(Replica replica) => _shared.Loop.Post(new ActionTask(() => Leave(replica)));

    /// <summary>Ends the connection, and all that waits.</summary>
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
            Missed($"it advertises no listener {_setup.Config.Listener}; give all brokers the same inter.broker.listener.name");
            _again.Set(_setup.Config.BackoffMs);
            return;
        }

        if (_link?.Peer != address)
        {
            if (address == _setup.AddressOf(_setup.NodeId))
            {
                Missed($"it advertises {address}, as this broker does; give each an address of its own in advertised.listeners");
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
            // The leader keeps nothing between two requests: it is told all each time.
            _gone.Clear();
            _news.Clear();
            _news.AddRange(_partitions.Values.Where(followed => !followed.IsBusy));
        }

        // What the leader has told of a partition in this session it does not tell again: it has to forget such a one first.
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

    // The leader holds the answer back while it has nothing, and no partition that has rested is to wait for that.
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

    // In the shard's turn.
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

    // False once another epoch, or nobody, has the place of what was asked for.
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

    /// <summary>The leader's log does not reach what was asked for: where it starts decides.</summary>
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

    // The leader may be asked for it again, unless as much was copied as may be.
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

    // Its errors would be news for the leader at every request.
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

        // The link itself tells of a login that fails.
        if (_partitions.Count > 0 && fault is not (LinkFault.Closed or LinkFault.NotLoggedIn))
        {
            Missed($"it does not answer at {_link!.Peer}; if it runs, open the way there, or name an address that other brokers reach in its advertised.listeners");
        }
    }

    // Not at once: a leader that has died is replaced long before its followers count as lagging.
    private void Missed(string reason)
    {
        _warnsUs ??= _shared.Loop.DueIn(_setup.Config.LagTimeMsMax);
        if (_shared.Loop.NowUs >= _warnsUs)
        {
            _warnsUs = _shared.Loop.DueIn(WarnAgainMs);
            _setup.Warn($"nothing is copied from broker {_leaderId}: {reason}");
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
