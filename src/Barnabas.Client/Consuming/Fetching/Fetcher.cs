using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>Receives the results of a fetcher, on the client's loop.</summary>
internal interface IFetchListener
{
    /// <summary>Receives fetched records.</summary>
    void OnFetched(CompletedFetch fetched);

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
/// its fetchable partitions. Owned by the client's loop.
/// </summary>
internal sealed class Fetcher
{
    private readonly Dictionary<int, Source> _sources = [];
    private readonly Dictionary<Source, Dictionary<TopicPartition, RequestedPartition>> _wanted = [];
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly IReadOnlyDictionary<TopicPartition, AssignedPartition> _assigned;
    private readonly IFetchListener _listener;
    private readonly LoopTimer _retryTimer;
    private long _bufferedBytes,
        _expectedBytes;
    private bool _isClosed,
        _awaitsMetadata;

    // The listener's callbacks can re-enter the fetcher while it builds a request or applies a response.
    private bool _isBusy,
        _hasChanged;

    public Fetcher(
        ClientCore core,
        ConsumerSettings settings,
        IReadOnlyDictionary<TopicPartition, AssignedPartition> assigned,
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

    /// <summary>Releases fetched data that was consumed or discarded.</summary>
    public void Release(CompletedFetch fetched)
    {
        _bufferedBytes -= fetched.Length;
        fetched.Release();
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

    /// <summary>Stops fetching. Late responses are dropped.</summary>
    public void Close()
    {
        _isClosed = true;
        _retryTimer.Cancel();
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
        if (_isClosed || _bufferedBytes + _expectedBytes > _settings.MaxBufferedBytes / 2)
        {
            return;
        }

        _wanted.Clear();
        var view = _core.Metadata.View;
        var nextUs = long.MaxValue;
        foreach (var assigned in _assigned.Values.ToArray())
        {
            if (!assigned.IsFetchable)
            {
                continue;
            }

            if (assigned.BackoffUntilUs > _core.Loop.NowUs || FindTopic(view, assigned) is not { } topic)
            {
                nextUs = Math.Min(nextUs, assigned.BackoffUntilUs > _core.Loop.NowUs ? assigned.BackoffUntilUs : long.MaxValue);
                continue;
            }

            var partition = topic.Partitions[assigned.TopicPartition.Partition];
            var source = GetSource(ChooseReplica(view, assigned, partition));
            if (source.BackoffUntilUs > _core.Loop.NowUs)
            {
                nextUs = Math.Min(nextUs, source.BackoffUntilUs);
            }
            else if (!source.IsInFlight)
            {
                if (!_wanted.TryGetValue(source, out var partitions))
                {
                    _wanted[source] = partitions = [];
                }

                partitions[assigned.TopicPartition] = new RequestedPartition(
                    assigned,
                    assigned.Run!,
                    topic.Id,
                    assigned.FetchOffset,
                    assigned.FetchEpoch,
                    partition.LeaderEpoch,
                    IsLeader: source.Node == partition.Leader
                );
            }
        }

        foreach (var (source, partitions) in _wanted)
        {
            SendFetch(source, partitions);
        }

        if (nextUs != long.MaxValue)
        {
            _core.Loop.Timers.Set(_retryTimer, nextUs);
        }
    }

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

    private void SendFetch(Source source, Dictionary<TopicPartition, RequestedPartition> partitions)
    {
        var maxBytes = (int)Math.Min(_settings.MaxFetchBytes, Math.Max(1, _settings.MaxBufferedBytes - _bufferedBytes - _expectedBytes));
        var request = new FetchRequest
        {
            MaxWaitMs = _settings.MaxFetchWaitMs,
            MinBytes = _settings.MinFetchBytes,
            MaxBytes = maxBytes,
            IsolationLevel = (sbyte)(_settings.ReadsCommitted ? 1 : 0),
            RackId = _settings.Rack ?? "",
        };
        source.Requested.Write(source.Session, request, partitions, _settings.MaxPartitionFetchBytes);

        // Reserve the maximum response size now, or concurrent requests would exceed the budget.
        var expected = Math.Min(maxBytes, (long)partitions.Count * _settings.MaxPartitionFetchBytes);
        source.IsInFlight = true;
        _expectedBytes = _expectedBytes + expected;
        var endpoint = _core.Endpoints.GetOrAdd(_core.Metadata.View.Brokers[source.Node], ConnectionUse.Fetch);
        endpoint
            .Open()
            .Send(new FetchCall(request, partitions.Values.All(requested => requested.TopicId != Uuid.Zero), call =>
                {
                    source.IsInFlight = false;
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
            source.ConsecutiveFailures = 0;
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
        source.Session.Reset();
        if (call.Failure is { IsExpected: true })
        {
            return;
        }

        var error = call.Failure?.Error ?? call.Error;
        var text = call.Failure?.Message ?? call.Error.ProtocolName();
        if (IsFinal(error))
        {
            var failure = new CallFailure(error, $"Fetch from {call.Connection.Broker} failed: {text}", call.Failure?.Cause);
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

        if (result.Length == 0)
        {
            return;
        }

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
            BackOff(assigned);
            WarnIfUnexplained(result.Error, assigned.ConsecutiveFailures, assigned.TopicPartition.ToString());
            RequestMetadata(assigned.TopicPartition.Topic);
        }
    }

    private void WarnIfUnexplained(ErrorCode error, int failures, string subject)
    {
        if (error == ErrorCode.UnknownServerError && failures is 1 or 10 or 100)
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

        public bool IsInFlight { get; set; }

        public int ConsecutiveFailures { get; set; }

        public long BackoffUntilUs { get; set; }
    }
}
