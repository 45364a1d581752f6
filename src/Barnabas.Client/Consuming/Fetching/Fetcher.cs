using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>Receives the results of a fetcher, on the client's loop.</summary>
internal interface IFetchTarget
{
    /// <summary>Receives fetched records.</summary>
    void Take(FetchedPart part);

    /// <summary>Reports that the fetch position is no longer in the log.</summary>
    /// <param name="assigned">The partition, whose run continues unless the callee changes the position.</param>
    /// <param name="cutAt">The offset at which the leader's log diverges, or -1 for OFFSET_OUT_OF_RANGE.</param>
    void Missed(AssignedPartition assigned, long cutAt);

    /// <summary>Reports that the topic ID in the metadata differs from that of the partition's run.</summary>
    void Recreated(AssignedPartition assigned, Uuid topicId);

    /// <summary>Reports an error that a retry cannot fix.</summary>
    void Failed(AssignedPartition assigned, CallFault fault);
}

/// <summary>
/// Prefetches records while less than half of the buffer budget is used. Each broker has at most one request in flight, which covers all
/// its fetchable partitions. Owned by the client's loop.
/// </summary>
internal sealed class Fetcher
{
    private readonly Dictionary<int, Source> _sources = [];
    private readonly Dictionary<Source, Dictionary<TopicPartition, Asked>> _wanted = [];
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly IReadOnlyDictionary<TopicPartition, AssignedPartition> _assigned;
    private readonly IFetchTarget _target;
    private readonly LoopTimer _again;
    private long _bufferedBytes, _expectedBytes;
    private bool _isClosed, _awaitsMetadata;

    // The target's callbacks can re-enter the fetcher while it builds a request or applies a response.
    private bool _isBusy, _hasChanged;

    public Fetcher(
        ClientCore core, ConsumerSettings settings, IReadOnlyDictionary<TopicPartition, AssignedPartition> assigned, IFetchTarget target)
    {
        (_core, _settings, _assigned, _target) = (core, settings, assigned, target);
        _again = new LoopTimer(core.Loop, GoOn);
    }

    /// <summary>The size of the fetched data that has not been released, before decompression.</summary>
    public long BufferedBytes => _bufferedBytes;

    /// <summary>Releases fetched data that was consumed or discarded.</summary>
    public void GiveBack(FetchedPart part)
    {
        _bufferedBytes -= part.Length;
        part.Release();
    }

    /// <summary>
    /// Sends a fetch to every broker that has fetchable partitions and no request in flight. Call it after any state change.
    /// </summary>
    public void GoOn()
    {
        _hasChanged = true;
        while (_hasChanged && !_isBusy)
        {
            (_hasChanged, _isBusy) = (false, true);
            SendRequests();
            _isBusy = false;
        }
    }

    /// <summary>Delays the next fetch of a partition with exponential backoff.</summary>
    public void Rest(AssignedPartition assigned) => assigned.RestsUntilUs = _core.Loop.DueIn(Math.Max(1, _core.RestMs(++assigned.Faults)));

    /// <summary>Stops fetching. Late responses are dropped.</summary>
    public void Close()
    {
        _isClosed = true;
        _again.Cancel();
    }

    /// <summary>Whether an error is not retried. Like the Java client, the fetcher retries UNKNOWN_SERVER_ERROR.</summary>
    private static bool IsFinal(ErrorCode error) =>
        !error.IsRetriable() && error is not (ErrorCode.UnknownServerError or ErrorCode.OffsetOutOfRange);

    /// <summary>Returns false for a partition that was requested before a seek, a pause or a rebalance.</summary>
    private static bool IsCurrent(in Asked asked) =>
        ReferenceEquals(asked.Assigned.Run, asked.Run) && asked.Assigned.IsWanted && asked.Offset == asked.Assigned.FetchOffset;

    private void SendRequests()
    {
        if (_isClosed || _bufferedBytes + _expectedBytes > _settings.BufferedBytesMax / 2)
        {
            return;
        }

        _wanted.Clear();
        var (view, nextUs) = (_core.Metadata.View, long.MaxValue);
        foreach (var assigned in _assigned.Values.ToArray())
        {
            if (!assigned.IsWanted)
            {
                continue;
            }

            if (assigned.RestsUntilUs > _core.Loop.NowUs || FindTopic(view, assigned) is not { } topic)
            {
                nextUs = Math.Min(nextUs, assigned.RestsUntilUs > _core.Loop.NowUs ? assigned.RestsUntilUs : long.MaxValue);
                continue;
            }

            var partition = topic.Partitions[assigned.At.Partition];
            var source = SourceOf(ChooseReplica(view, assigned, partition));
            if (source.RestsUntilUs > _core.Loop.NowUs)
            {
                nextUs = Math.Min(nextUs, source.RestsUntilUs);
            }
            else if (!source.IsAsked)
            {
                if (!_wanted.TryGetValue(source, out var partitions))
                {
                    _wanted[source] = partitions = [];
                }

                partitions[assigned.At] = new Asked(
                    assigned, assigned.Run!, topic.Id, assigned.FetchOffset, assigned.FetchEpoch, partition.LeaderEpoch,
                    IsLeader: source.Node == partition.Leader);
            }
        }

        foreach (var (source, partitions) in _wanted)
        {
            Ask(source, partitions);
        }

        if (nextUs != long.MaxValue)
        {
            _core.Loop.Timers.Set(_again, nextUs);
        }
    }

    /// <summary>Returns the topic if the partition has a leader and its position belongs to this topic ID; otherwise null.</summary>
    private TopicView? FindTopic(ClusterView view, AssignedPartition assigned)
    {
        var (at, run) = (assigned.At, assigned.Run!);
        if (!view.Topics.TryGetValue(at.Topic, out var topic) || at.Partition >= topic.Partitions.Length
            || !view.Brokers.ContainsKey(topic.Partitions[at.Partition].Leader) || assigned.IsDeleted(topic.Id))
        {
            Rest(assigned);
            RequestMetadata(at.Topic);
            return null;
        }

        if (run.TopicId == Uuid.Zero)
        {
            run.TopicId = topic.Id;
        }
        else if (topic.Id != run.TopicId && topic.Id != Uuid.Zero)
        {
            _target.Recreated(assigned, topic.Id);
            return null;
        }

        return topic;
    }

    private void RequestMetadata(string topic)
    {
        _core.Metadata.Use(topic);
        if (!_awaitsMetadata)
        {
            _awaitsMetadata = true;
            _core.Metadata.WhenNext(fault =>
            {
                _awaitsMetadata = false;
                foreach (var assigned in _assigned.Values.Where(assigned => assigned.IsWanted).ToArray())
                {
                    if (FinalErrors.FindInMetadata(_core.Metadata.View, fault, assigned.At.Topic) is { } final)
                    {
                        _target.Failed(assigned, final);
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
        if (preferred >= 0 && _core.Loop.NowUs < assigned.PreferredReplicaExpiresUs && view.Brokers.ContainsKey(preferred)
            && preferred != partition.Leader)
        {
            return preferred;
        }

        assigned.PreferredReplica = -1;
        return partition.Leader;
    }

    private Source SourceOf(int node)
    {
        if (!_sources.TryGetValue(node, out var source))
        {
            _sources[node] = source = new Source(node);
        }

        return source;
    }

    private void Ask(Source source, Dictionary<TopicPartition, Asked> partitions)
    {
        var room = (int)Math.Min(_settings.MaxFetchBytes, Math.Max(1, _settings.BufferedBytesMax - _bufferedBytes - _expectedBytes));
        var request = new FetchRequest
        {
            MaxWaitMs = _settings.MaxFetchWaitMs, MinBytes = _settings.MinFetchBytes, MaxBytes = room,
            IsolationLevel = (sbyte)(_settings.ReadsCommitted ? 1 : 0), RackId = _settings.Rack ?? "",
        };
        source.Session.Write(request, partitions, _settings.MaxPartitionFetchBytes);

        // Reserve the maximum response size now, or concurrent requests would exceed the budget.
        var expected = Math.Min(room, (long)partitions.Count * _settings.MaxPartitionFetchBytes);
        (source.IsAsked, _expectedBytes) = (true, _expectedBytes + expected);
        var endpoint = _core.Endpoints.Find(_core.Metadata.View.Brokers[source.Node], ConnectionUse.Fetch);
        endpoint.Open().Send(
            new FetchCall(request, partitions.Values.All(asked => asked.TopicId != Uuid.Zero), call =>
            {
                (source.IsAsked, _expectedBytes) = (false, _expectedBytes - expected);
                Answered(source, call);
            }),
            (long)_settings.MaxFetchWaitMs + _core.Settings.RequestTimeoutMs);
    }

    private void Answered(Source source, FetchCall call)
    {
        if (_isClosed)
        {
            call.Frame?.Release();
            return;
        }

        var wasBusy = _isBusy;
        _isBusy = true;
        if (call.Fault is not null || call.Error != ErrorCode.None)
        {
            HandleRequestError(source, call);
        }
        else
        {
            source.Faults = 0;
            foreach (var answer in call.Partitions)
            {
                if (source.Session.TryFind(answer, out var asked) && IsCurrent(asked))
                {
                    Take(asked, answer, call);
                }
            }

            source.Session.Answered(call.SessionId);
        }

        _isBusy = wasBusy;
        call.Frame?.Release();
        GoOn();
    }

    private void HandleRequestError(Source source, FetchCall call)
    {
        source.Session.Reset();
        if (call.Fault is { IsPlanned: true })
        {
            return;
        }

        var (error, text) = (call.Fault?.Error ?? call.Error, call.Fault?.Text ?? call.Error.ProtocolName());
        if (IsFinal(error))
        {
            var fault = new CallFault(error, $"Fetch from {call.Connection.Broker} failed: {text}", call.Fault?.Cause);
            foreach (var asked in source.Session.Partitions.Where(asked => IsCurrent(asked)).ToArray())
            {
                _target.Failed(asked.Assigned, fault);
            }
        }
        else if (source.Faults == 0 && error is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch)
        {
            // Brokers evict sessions routinely, and a new session needs no delay.
            source.Faults++;
            return;
        }

        // The broker's partitions may have moved to other leaders.
        source.RestsUntilUs = _core.Loop.DueIn(_core.RestMs(++source.Faults));
        WarnIfUnexplained(error, source.Faults, $"broker {source.Node}");
        _core.Metadata.Refresh();
        foreach (var assigned in _assigned.Values.Where(assigned => assigned.PreferredReplica == source.Node))
        {
            assigned.PreferredReplica = -1;
        }
    }

    private void Take(in Asked asked, in PartitionAnswer answer, FetchCall call)
    {
        var (assigned, run) = (asked.Assigned, asked.Run);
        if (answer.DivergingEpoch >= 0 || answer.Error != ErrorCode.None)
        {
            HandlePartitionError(assigned, answer, asked.IsLeader);
            return;
        }

        assigned.ConfirmFetch();
        assigned.LogStart = answer.LogStartOffset;
        assigned.ReadableEnd = _settings.ReadsCommitted ? answer.LastStableOffset : answer.HighWatermark;
        if (answer.PreferredReplica >= 0 && answer.PreferredReplica != assigned.PreferredReplica)
        {
            assigned.PreferredReplica = answer.PreferredReplica;
            assigned.PreferredReplicaExpiresUs = _core.Loop.DueIn(_core.Settings.MaxMetadataAgeMs);
        }

        if (answer.Length == 0)
        {
            return;
        }

        call.Frame!.Retain();
        _bufferedBytes += answer.Length;
        var part = new FetchedPart(run, call.Frame, answer.RecordsAt, answer.Length, answer.Aborted)
        {
            Position = assigned.FetchOffset, PositionEpoch = assigned.FetchEpoch, EndOffset = Math.Max(answer.EndOffset, assigned.FetchOffset), EndEpoch = answer.EndEpoch,
        };
        (assigned.FetchOffset, assigned.FetchEpoch) = (part.EndOffset, answer.EndEpoch);
        _target.Take(part);
    }

    private void HandlePartitionError(AssignedPartition assigned, in PartitionAnswer answer, bool isFromLeader)
    {
        // Only the leader's log decides whether a position is invalid: a follower may lag.
        assigned.PreferredReplica = -1;
        if (isFromLeader && (answer.DivergingEpoch >= 0 || answer.Error == ErrorCode.OffsetOutOfRange))
        {
            _target.Missed(assigned, answer.DivergingEpoch >= 0 ? answer.DivergingEndOffset : -1);
        }
        else if (answer.Error == ErrorCode.CorruptMessage || (answer.Error != ErrorCode.None && IsFinal(answer.Error)))
        {
            _target.Failed(assigned, FinalErrors.Create("Fetch", $"{assigned.At} at offset {assigned.FetchOffset}", answer.Error));
        }
        else
        {
            Rest(assigned);
            WarnIfUnexplained(answer.Error, assigned.Faults, assigned.At.ToString());
            RequestMetadata(assigned.At.Topic);
        }
    }

    private void WarnIfUnexplained(ErrorCode error, int faults, string subject)
    {
        if (error == ErrorCode.UnknownServerError && faults is 1 or 10 or 100)
        {
            _core.Settings.OnWarning($"Fetch from {subject} failed with {error.ProtocolName()} and is retried. Check the broker's log");
        }
    }

    /// <summary>The fetch state of one broker.</summary>
    private sealed class Source(int node)
    {
        public int Node => node;

        public FetchSession Session { get; } = new();

        public bool IsAsked { get; set; }

        public int Faults { get; set; }

        public long RestsUntilUs { get; set; }
    }
}
