using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>Receives the results of a fetcher, on the client's loop.</summary>
internal interface IFetchListener
{
    /// <summary>The bytes of the budget that are used by records which the fetcher no longer counts.</summary>
    long RetainedBytes => 0;

    /// <summary>Receives fetched records.</summary>
    void OnFetched(CompletedFetch fetched);

    /// <summary>Reports that a partition was fetched up to its readable end.</summary>
    void OnEndFetched(AssignedPartition assigned) { }

    /// <summary>Reports that the fetch position is no longer in the log.</summary>
    /// <param name="assigned">The partition, whose run continues unless the callee changes the position.</param>
    /// <param name="divergingOffset">The offset at which the leader's log diverges, or -1 for OFFSET_OUT_OF_RANGE.</param>
    void OnPositionInvalid(AssignedPartition assigned, long divergingOffset);

    /// <summary>Reports that the topic ID in the metadata differs from that of the partition's run.</summary>
    void OnTopicRecreated(AssignedPartition assigned, Uuid topicId);

    /// <summary>Reports an error that a retry cannot fix.</summary>
    void OnFetchFailed(AssignedPartition assigned, CallFailure failure);
}

/// <summary>
/// Prefetches records while less than half of the buffer budget is used. Each broker has at most one request in flight, which covers all
/// its fetchable partitions. Only the partitions that have changed are visited. Owned by the client's loop.
/// </summary>
internal sealed class Fetcher
{
    /// <summary>The longest wait of a fetch that omits a held partition, which cannot be fetched again until that fetch returns.</summary>
    private const int MaxWaitWhileHeldMs = 50;

    private const int MinShareBytes = 64 << 10;

    private readonly Dictionary<int, Source> _sources = [];
    private readonly HashSet<AssignedPartition> _held = [];
    private readonly Queue<AssignedPartition> _changed = [];
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly Dictionary<TopicPartition, AssignedPartition> _assigned;
    private readonly IFetchListener _listener;
    private readonly LoopTimer _retryTimer;
    private ClusterView _view = ClusterView.Empty;
    private long _visitCount,
        _nextOrder;
    private long _bufferedBytes,
        _expectedBytes;
    private bool _isClosed,
        _awaitsMetadata;

    // No preference for a replica expires earlier. A timer for each idle partition would slow down the loop's other timers.
    private long _preferenceExpiresUs = long.MaxValue;

    // The listener's callbacks can re-enter the fetcher while it builds a request or applies a response.
    private bool _isBusy,
        _hasChanged;

    public Fetcher(
        ClientCore core,
        ConsumerSettings settings,
        Dictionary<TopicPartition, AssignedPartition> assigned,
        IFetchListener listener
    )
    {
        _core = core;
        _settings = settings;
        _assigned = assigned;
        _listener = listener;
        _retryTimer = new LoopTimer(core.Loop, SendFetches);
    }

    /// <summary>The size of the fetched data that has not been released, before decompression.</summary>
    public long BufferedBytes => _bufferedBytes;

    /// <summary>Lowers the limit of each partition in a response, so that the data of many parked partitions fits into memory.</summary>
    public int ShareBytes { get; set; } = int.MaxValue;

    /// <summary>How often a partition was examined to choose its broker or to build a request.</summary>
    public long VisitCount => _visitCount + _sources.Values.Sum(source => source.Requested.VisitCount);

    private long FreeBytes => _settings.MaxBufferedBytes - _bufferedBytes - _listener.RetainedBytes;

    /// <summary>Adds a partition to the assignment, and tracks its changes. The caller that removes it must end its run.</summary>
    public void Add(AssignedPartition assigned)
    {
        if (_assigned.TryGetValue(assigned.TopicPartition, out var replaced))
        {
            MarkChanged(replaced);
        }

        _assigned[assigned.TopicPartition] = assigned;
        assigned.Order = _nextOrder++;
        assigned.Changed = MarkChanged;
        MarkChanged(assigned);
    }

    /// <summary>Releases fetched data that was consumed or discarded.</summary>
    public void Release(CompletedFetch fetched)
    {
        _bufferedBytes -= fetched.IsCopy ? 0 : fetched.Length;
        fetched.Release();
    }

    /// <summary>Copies fetched data that may be kept for a long time. The listener counts it from now on.</summary>
    public void Exclude(CompletedFetch fetched)
    {
        if (!fetched.IsCopy)
        {
            _bufferedBytes -= fetched.Length;
            fetched.Copy();
        }
    }

    /// <summary>
    /// Sends a fetch to every broker that has fetchable partitions and no request in flight. Call it after any state change.
    /// </summary>
    public void SendFetches()
    {
        _hasChanged = true;
        while (_hasChanged && !_isBusy)
        {
            _hasChanged = false;
            _isBusy = true;
            SendRequests();
            _isBusy = false;
        }
    }

    /// <summary>Delays the next fetch of a partition with exponential backoff.</summary>
    public void BackOff(AssignedPartition assigned) =>
        assigned.BackoffUntilUs = _core.Loop.DueIn(Math.Max(1, _core.GetRetryBackoffMs(++assigned.ConsecutiveFailures)));

    /// <summary>Returns why a partition cannot be fetched, or null if it can or the consumer does not want to fetch it.</summary>
    public FetchObstacle? FindObstacle(AssignedPartition assigned, FetchWatch watch)
    {
        // The read loop reports a final error, and the rebalance listener's failures cause their own warnings.
        if (assigned is not { IsPaused: false, IsHeld: false, IsRevoking: false, AwaitsListener: false, Failure: null })
        {
            return null;
        }

        var (topic, index) = (assigned.TopicPartition.Topic, assigned.TopicPartition.Partition);
        if (_core.Metadata.FindLeader(topic, index) is not { } leader)
        {
            return watch.DescribeMissingLeader(assigned.TopicPartition);
        }

        if (!assigned.IsFetchable)
        {
            return new FetchObstacle($"the position cannot be looked up at the group's coordinator or at the leader {leader}");
        }

        var node = assigned.PreferredReplica >= 0 ? assigned.PreferredReplica : _core.Metadata.View.Topics[topic].Partitions[index].Leader;
        return (
            _sources.GetValueOrDefault(node) is { } source ? watch.FindInBroker(source.Pending, source.Failure, source.LastSuccessUs) : null
        ) ?? watch.FindRecent(assigned.RetriedFailure);
    }

    /// <summary>Stops fetching. Late responses are dropped.</summary>
    public void Close()
    {
        _isClosed = true;
        _retryTimer.Cancel();
        foreach (var assigned in _changed.Concat(_assigned.Values))
        {
            assigned.VisitTimer?.Cancel();
        }
    }

    /// <summary>Whether an error is not retried. Like the Java client, the fetcher retries UNKNOWN_SERVER_ERROR.</summary>
    private static bool IsFinal(ErrorCode error) =>
        !error.IsRetriable() && error is not (ErrorCode.UnknownServerError or ErrorCode.OffsetOutOfRange);

    /// <summary>
    /// Whether a response still applies to the partition. False if a seek, a pause or a rebalance happened after the request was sent.
    /// </summary>
    private static bool IsCurrent(in RequestedPartition requested) =>
        ReferenceEquals(requested.Assigned.Run, requested.Run)
        && requested.Assigned.IsFetchable
        && requested.Offset == requested.Assigned.FetchOffset;

    private void SendRequests()
    {
        if (_isClosed || _bufferedBytes + _expectedBytes > _settings.MaxBufferedBytes / 2 || FreeBytes <= 0)
        {
            return;
        }

        VisitChanged();
        var nextUs = _preferenceExpiresUs;
        foreach (var source in _sources.Values)
        {
            if (source.Pending is not null || source.Requested.WantedCount == 0)
            {
                continue;
            }

            if (source.BackoffUntilUs > _core.Loop.NowUs)
            {
                nextUs = Math.Min(nextUs, source.BackoffUntilUs);
            }
            else
            {
                SendFetch(source);
            }
        }

        if (nextUs != long.MaxValue)
        {
            _core.Loop.Timers.Set(_retryTimer, nextUs);
        }
    }

    private void MarkChanged(AssignedPartition assigned)
    {
        if (!assigned.IsQueued)
        {
            assigned.IsQueued = true;
            _changed.Enqueue(assigned);
        }
    }

    private void VisitChanged()
    {
        if (!ReferenceEquals(_view, _core.Metadata.View) || _core.Loop.NowUs >= _preferenceExpiresUs)
        {
            _preferenceExpiresUs = long.MaxValue;
            _view = _core.Metadata.View;
            foreach (var assigned in _assigned.Values)
            {
                MarkChanged(assigned);
            }
        }

        while (_changed.TryDequeue(out var assigned))
        {
            Visit(assigned);
            assigned.IsQueued = false;
        }
    }

    /// <summary>Decides from which broker a partition is fetched, if any, and when that decision expires.</summary>
    private void Visit(AssignedPartition assigned)
    {
        _visitCount++;
        assigned.VisitTimer?.Cancel();
        assigned.RequestedFrom?.Remove(assigned);
        assigned.RequestedFrom = null;
        _held.Remove(assigned);
        if (!assigned.IsFetchable || _assigned.GetValueOrDefault(assigned.TopicPartition) != assigned)
        {
            return;
        }

        if (assigned.IsHeld)
        {
            _held.Add(assigned);
            return;
        }

        if (assigned.BackoffUntilUs > _core.Loop.NowUs || FindTopic(_view, assigned) is not { } topic)
        {
            // Without a backoff, the listener has just adapted the partition to a recreated topic.
            _core.Loop.Timers.Set(assigned.VisitTimer ??= CreateVisitTimer(assigned), Math.Max(assigned.BackoffUntilUs, _core.Loop.NowUs));
            return;
        }

        var partition = topic.Partitions[assigned.TopicPartition.Partition];
        var source = GetSource(ChooseReplica(_view, assigned, partition));
        var isLeader = source.Node == partition.Leader;
        assigned.RequestedFrom = source.Requested;
        source.Requested.Set(
            new RequestedPartition(
                assigned,
                assigned.Run!,
                topic.Id,
                assigned.FetchOffset,
                assigned.FetchEpoch,
                partition.LeaderEpoch,
                isLeader
            )
        );
        if (!isLeader)
        {
            _preferenceExpiresUs = Math.Min(_preferenceExpiresUs, assigned.PreferredReplicaExpiresUs);
        }
    }

    private LoopTimer CreateVisitTimer(AssignedPartition assigned) => new(_core.Loop, () =>
        {
            // The fetch is deferred, so that one request covers all partitions that are due together.
            MarkChanged(assigned);
            _retryTimer.Set(0);
        });

    /// <summary>Returns the topic if the partition has a leader and its position belongs to this topic ID; otherwise null.</summary>
    private TopicView? FindTopic(ClusterView view, AssignedPartition assigned)
    {
        var at = assigned.TopicPartition;
        var run = assigned.Run!;
        if (
            !view.Topics.TryGetValue(at.Topic, out var topic)
            || at.Partition >= topic.Partitions.Length
            || !view.Brokers.ContainsKey(topic.Partitions[at.Partition].Leader)
            || assigned.IsDeleted(topic.Id)
        )
        {
            BackOff(assigned);
            RequestMetadata(at.Topic);
            return null;
        }

        if (run.TopicId == Uuid.Zero)
        {
            run.TopicId = topic.Id;
        }
        else if (topic.Id != run.TopicId && topic.Id != Uuid.Zero)
        {
            _listener.OnTopicRecreated(assigned, topic.Id);
            return null;
        }

        return topic;
    }

    private void RequestMetadata(string topic)
    {
        _core.Metadata.AddTopic(topic);
        if (!_awaitsMetadata)
        {
            _awaitsMetadata = true;
            _core.Metadata.OnNextRefresh(failure =>
            {
                _awaitsMetadata = false;
                foreach (var assigned in _assigned.Values.Where(assigned => assigned.IsFetchable).ToArray())
                {
                    if (NonRetriableErrors.FindInMetadata(_core.Metadata.View, failure, assigned.TopicPartition.Topic) is { } final)
                    {
                        _listener.OnFetchFailed(assigned, final);
                    }
                }
            });
        }

        _core.Metadata.Refresh();
    }

    /// <summary>
    /// Chooses the preferred read replica or the leader. The preference expires, because a follower that has stopped replicating still
    /// responds without an error.
    /// </summary>
    private int ChooseReplica(ClusterView view, AssignedPartition assigned, PartitionView partition)
    {
        var preferred = assigned.PreferredReplica;
        if (
            preferred >= 0
            && _core.Loop.NowUs < assigned.PreferredReplicaExpiresUs
            && view.Brokers.ContainsKey(preferred)
            && preferred != partition.Leader
        )
        {
            return preferred;
        }

        assigned.PreferredReplica = -1;
        return partition.Leader;
    }

    private Source GetSource(int node)
    {
        if (!_sources.TryGetValue(node, out var source))
        {
            _sources[node] = source = new Source(node);
        }

        return source;
    }

    private void SendFetch(Source source)
    {
        var maxBytes = (int)Math.Min(_settings.MaxFetchBytes, Math.Max(1, FreeBytes - _expectedBytes));
        var request = new FetchRequest
        {
            MaxWaitMs = Math.Min(_settings.MaxFetchWaitMs, _held.Count > 0 ? MaxWaitWhileHeldMs : int.MaxValue),
            MinBytes = _settings.MinFetchBytes,
            MaxBytes = maxBytes,
            IsolationLevel = (sbyte)(_settings.ReadsCommitted ? 1 : 0),
            RackId = _settings.Rack ?? "",
        };
        var partitionBytes = Math.Min(_settings.MaxPartitionFetchBytes, Math.Max(MinShareBytes, ShareBytes));
        source.Requested.Write(source.Session, request, partitionBytes, reportsNewRuns: _settings.OnPartitionEnd is not null);

        // Reserve the maximum response size now, or concurrent requests would exceed the budget.
        var expected = Math.Min(maxBytes, (long)source.Requested.WantedCount * _settings.MaxPartitionFetchBytes);
        _expectedBytes = _expectedBytes + expected;
        var endpoint = _core.Endpoints.GetOrAdd(_core.Metadata.View.Brokers[source.Node], ConnectionUse.Fetch);
        source.Pending = endpoint.Open();
        source.Pending.Send(new FetchCall(request, source.Requested.HasTopicIds, call =>
            {
                source.Pending = null;
                _expectedBytes = _expectedBytes - expected;
                OnResponse(source, call);
            }), (long)_settings.MaxFetchWaitMs + _core.Settings.RequestTimeoutMs);
    }

    private void OnResponse(Source source, FetchCall call)
    {
        if (_isClosed)
        {
            call.Frame?.Release();
            return;
        }

        var wasBusy = _isBusy;
        _isBusy = true;
        if (call.Failure is not null || call.Error != ErrorCode.None)
        {
            HandleRequestError(source, call);
        }
        else
        {
            (source.ConsecutiveFailures, source.Failure, source.LastSuccessUs) = (0, null, _core.Loop.NowUs);
            foreach (var result in call.Partitions)
            {
                if (source.Requested.TryFind(result, out var requested) && IsCurrent(requested))
                {
                    ApplyResult(requested, result, call);
                }
            }

            source.Session.OnResponse(call.SessionId);
        }

        _isBusy = wasBusy;
        call.Frame?.Release();
        SendFetches();
    }

    private void HandleRequestError(Source source, FetchCall call)
    {
        source.Session.Restart();
        if (call.Failure is { IsExpected: true })
        {
            return;
        }

        var error = call.Failure?.Error ?? call.Error;
        var message = $"Fetch from {call.Connection.Broker} failed: {call.Failure?.Message ?? call.Error.ProtocolName()}";
        if (IsFinal(error))
        {
            var failure = new CallFailure(error, message, call.Failure?.Cause);
            foreach (var requested in source.Requested.Partitions.Where(requested => IsCurrent(requested)).ToArray())
            {
                _listener.OnFetchFailed(requested.Assigned, failure);
            }
        }
        else if (source.ConsecutiveFailures == 0 && OutgoingFetchSession.IsSessionLost(error))
        {
            // Brokers evict sessions routinely, and a new session needs no delay.
            source.ConsecutiveFailures++;
            return;
        }

        source.Failure = FetchFailure.After(source.Failure, message, _core.Loop.NowUs);

        // The broker's partitions may have moved to other leaders.
        source.BackoffUntilUs = _core.Loop.DueIn(_core.GetRetryBackoffMs(++source.ConsecutiveFailures));
        WarnIfUnexplained(error, source.ConsecutiveFailures, $"broker {source.Node}");
        _core.Metadata.Refresh();
        foreach (var assigned in _assigned.Values.Where(assigned => assigned.PreferredReplica == source.Node))
        {
            assigned.PreferredReplica = -1;
        }
    }

    private void ApplyResult(in RequestedPartition requested, in FetchedPartitionResult result, FetchCall call)
    {
        var assigned = requested.Assigned;
        var run = requested.Run;
        if (result.DivergingEpoch >= 0 || result.Error != ErrorCode.None)
        {
            HandlePartitionError(assigned, result, requested.IsLeader);
            return;
        }

        assigned.ConfirmFetch();
        assigned.LogStart = result.LogStartOffset;
        assigned.ReadableEnd = _settings.ReadsCommitted ? result.LastStableOffset : result.HighWatermark;
        if (result.PreferredReplica >= 0 && result.PreferredReplica != assigned.PreferredReplica)
        {
            assigned.PreferredReplica = result.PreferredReplica;
            assigned.PreferredReplicaExpiresUs = _core.Loop.DueIn(_core.Settings.MaxMetadataAgeMs);
        }

        if (result.Length > 0)
        {
            AddRecords(assigned, run, result, call);
        }

        if (assigned.Run == run && assigned.ReadableEnd >= 0 && assigned.FetchOffset >= assigned.ReadableEnd)
        {
            _listener.OnEndFetched(assigned);
        }
    }

    private void AddRecords(AssignedPartition assigned, PartitionRun run, in FetchedPartitionResult result, FetchCall call)
    {
        assigned.Order = _nextOrder++;
        call.Frame!.Retain();
        _bufferedBytes += result.Length;
        var fetched = new CompletedFetch(run, call.Frame, result.RecordsPosition, result.Length, result.Aborted)
        {
            Position = assigned.FetchOffset,
            PositionEpoch = assigned.FetchEpoch,
            EndOffset = Math.Max(result.EndOffset, assigned.FetchOffset),
            EndEpoch = result.EndEpoch,
        };
        assigned.FetchOffset = fetched.EndOffset;
        assigned.FetchEpoch = result.EndEpoch;
        _listener.OnFetched(fetched);
    }

    private void HandlePartitionError(AssignedPartition assigned, in FetchedPartitionResult result, bool isFromLeader)
    {
        // Only the leader's log decides whether a position is invalid: a follower may lag.
        assigned.PreferredReplica = -1;
        if (isFromLeader && (result.DivergingEpoch >= 0 || result.Error == ErrorCode.OffsetOutOfRange))
        {
            _listener.OnPositionInvalid(assigned, result.DivergingEpoch >= 0 ? result.DivergingEndOffset : -1);
        }
        else if (result.Error == ErrorCode.CorruptMessage || (result.Error != ErrorCode.None && IsFinal(result.Error)))
        {
            _listener.OnFetchFailed(
                assigned,
                NonRetriableErrors.Create("Fetch", $"{assigned.TopicPartition} at offset {assigned.FetchOffset}", result.Error)
            );
        }
        else
        {
            var message = $"Fetch failed with {result.Error.ProtocolName()}";
            assigned.RetriedFailure = FetchFailure.After(assigned.RetriedFailure, message, _core.Loop.NowUs);
            BackOff(assigned);
            WarnIfUnexplained(result.Error, assigned.ConsecutiveFailures, assigned.TopicPartition.ToString());
            RequestMetadata(assigned.TopicPartition.Topic);
        }
    }

    private void WarnIfUnexplained(ErrorCode error, int failures, string subject)
    {
        // A storage error usually ends with the next election, but not if tiered storage causes it.
        if ((error, failures) is (ErrorCode.UnknownServerError, 1 or 10 or 100) or (ErrorCode.KafkaStorageError, 5 or 100))
        {
            _core.Settings.OnWarning($"Fetch from {subject} failed with {error.ProtocolName()} and is retried. Check the broker's log");
        }
    }

    /// <summary>The fetch state of one broker.</summary>
    private sealed class Source(int node)
    {
        public int Node => node;

        public OutgoingFetchSession Session { get; } = new();

        public RequestedPartitions Requested { get; } = new();

        /// <summary>The connection of the request in flight, or null.</summary>
        public Connection? Pending { get; set; }

        /// <summary>The failure of the last request, or null.</summary>
        public FetchFailure? Failure { get; set; }

        public long LastSuccessUs { get; set; } = long.MinValue;

        public int ConsecutiveFailures { get; set; }

        public long BackoffUntilUs { get; set; }
    }
}
