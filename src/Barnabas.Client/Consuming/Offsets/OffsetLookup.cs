using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>The result of an offset lookup. The offset is -1 if no record matches.</summary>
internal readonly record struct FoundOffset(long Offset, int LeaderEpoch, long TimestampMs);

/// <summary>
/// Sends ListOffsets to partition leaders, and retries until all offsets are found or the time limit passes. Owned by the client's loop.
/// </summary>
internal sealed class OffsetLookup
{
    /// <summary>The special timestamps for the start and the end of the log.</summary>
    public const long Earliest = -2,
        Latest = -1;

    private readonly ClientCore _core;
    private readonly HashSet<TopicPartition> _remaining;
    private readonly Func<TopicPartition, long> _getTime;
    private readonly sbyte _isolation;
    private readonly Action<TopicPartition, FoundOffset> _found;
    private readonly Action<CallFailure?> _done;
    private readonly LoopTimer _retryTimer;
    private readonly long _deadlineUs;
    private CallFailure? _lastFailure,
        _finalFailure;
    private int _inFlight,
        _attempts;

    private OffsetLookup(
        ClientCore core,
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, long> getTime,
        bool readsCommitted,
        long timeoutMs,
        Action<TopicPartition, FoundOffset> found,
        Action<CallFailure?> done
    )
    {
        _core = core;
        _remaining = [.. partitions];
        _getTime = getTime;
        _found = found;
        _done = done;
        _isolation = (sbyte)(readsCommitted ? 1 : 0);
        _deadlineUs = core.Loop.DueIn(timeoutMs);
        _retryTimer = new LoopTimer(core.Loop, StartRound);
    }

    /// <summary>Starts a lookup. Call it on the loop.</summary>
    /// <param name="core">The client.</param>
    /// <param name="times">For each partition, Unix milliseconds, <see cref="Earliest"/> or <see cref="Latest"/>.</param>
    /// <param name="readsCommitted">Whether the end is the last stable offset.</param>
    /// <param name="timeoutMs">The time limit for all attempts.</param>
    /// <param name="done">Called once with the offsets found, and with a failure if some are missing.</param>
    public static void Start(
        ClientCore core,
        IReadOnlyDictionary<TopicPartition, long> times,
        bool readsCommitted,
        long timeoutMs,
        Action<Dictionary<TopicPartition, FoundOffset>, CallFailure?> done
    )
    {
        var found = new Dictionary<TopicPartition, FoundOffset>();
        Start(
            core,
            times.Keys,
            topicPartition => times[topicPartition],
            readsCommitted,
            timeoutMs,
            (topicPartition, offset) => found[topicPartition] = offset,
            failure => done(found, failure)
        );
    }

    /// <summary>
    /// Starts a lookup that reports each offset immediately, so that a partition without a leader does not delay the others.
    /// </summary>
    public static void Start(
        ClientCore core,
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, long> getTime,
        bool readsCommitted,
        long timeoutMs,
        Action<TopicPartition, FoundOffset> found,
        Action<CallFailure?> done
    ) => new OffsetLookup(core, partitions, getTime, readsCommitted, timeoutMs, found, done).StartRound();

    private void StartRound()
    {
        var remainingMs = (_deadlineUs - _core.Loop.NowUs) / 1000;
        if (_remaining.Count == 0 || remainingMs <= 0 || _finalFailure is not null)
        {
            _done(
                _remaining.Count == 0
                    ? null
                    : _finalFailure
                        ?? _lastFailure
                        ?? new CallFailure(
                            ErrorCode.RequestTimedOut,
                            $"timed out waiting for a leader of {string.Join(", ", _remaining.Take(5))}"
                        )
            );
            return;
        }

        _attempts++;
        _inFlight = 1;
        var view = _core.Metadata.View;
        foreach (var leader in _remaining.GroupBy(each => FindLeader(view, each)).ToList())
        {
            if (leader.Key < 0)
            {
                RequestMetadata([.. leader.Select(topicPartition => topicPartition.Topic).Distinct()]);
                continue;
            }

            _inFlight++;
            SendListOffsets(
                view,
                [.. leader.Select(topicPartition => KeyValuePair.Create(topicPartition, _getTime(topicPartition)))],
                remainingMs
            );
        }

        OnResponse();
    }

    private void RequestMetadata(string[] topics)
    {
        Array.ForEach(topics, topic => _core.Metadata.AddTopic(topic));
        _core.Metadata.OnNextRefresh(failure =>
        {
            foreach (var topic in topics)
            {
                _finalFailure ??= NonRetriableErrors.FindInMetadata(_core.Metadata.View, failure, topic);
            }
        });
        _core.Metadata.Refresh();
    }

    private void SendListOffsets(ClusterView view, KeyValuePair<TopicPartition, long>[] partitions, long timeoutMs) =>
        new RetryingRequest<ListOffsetsResponse>
        {
            // After a failover, a request for the old node would wait until its deadline. The new leader rejects the old epoch instead,
            // which starts the next round.
            Target = new RequestTarget.Leader(partitions[0].Key.Topic, partitions[0].Key.Partition),
            CreateRequest = _ => new ListOffsetsRequest
            {
                ReplicaId = -1,
                IsolationLevel = _isolation,
                Topics =
                [
                    .. partitions
                        .GroupBy(each => each.Key.Topic)
                        .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                        {
                            Name = topic.Key,
                            Partitions =
                            [
                                .. topic.Select(each => new ListOffsetsRequest.ListOffsetsPartition
                                {
                                    PartitionIndex = each.Key.Partition,
                                    Timestamp = each.Value,
                                    CurrentLeaderEpoch = view.Topics[topic.Key].Partitions[each.Key.Partition].LeaderEpoch,
                                }),
                            ],
                        }),
                ],
            },
            OnCompleted = (response, failure) =>
            {
                if (failure is not null)
                {
                    RecordFailure(failure);
                }

                foreach (var topic in response?.Topics ?? [])
                {
                    foreach (var partition in topic.Partitions)
                    {
                        ApplyResult(new TopicPartition(topic.Name, partition.PartitionIndex), partition);
                    }
                }

                OnResponse();
            },
        }.Start(_core, Math.Min(timeoutMs, _core.Settings.RequestTimeoutMs));

    private void ApplyResult(TopicPartition topicPartition, ListOffsetsResponse.ListOffsetsPartitionResponse partition)
    {
        if (partition.ErrorCode != ErrorCode.None)
        {
            RecordFailure(NonRetriableErrors.Create("ListOffsets", topicPartition.ToString(), partition.ErrorCode));
            _core.Metadata.Refresh();
        }
        else if (_remaining.Remove(topicPartition))
        {
            _found(topicPartition, new FoundOffset(partition.Offset, partition.LeaderEpoch, partition.Timestamp));
        }
    }

    private void RecordFailure(CallFailure failure)
    {
        _lastFailure = failure;
        _finalFailure ??= failure.Error.IsRetriable() ? null : failure;
    }

    /// <summary>After the last response of a round, finishes or schedules another round.</summary>
    private void OnResponse()
    {
        if (--_inFlight > 0)
        {
            return;
        }

        if (_remaining.Count == 0 || _finalFailure is not null)
        {
            StartRound();
        }
        else
        {
            _retryTimer.Set(_core.GetRetryBackoffMs(_attempts));
        }
    }

    private static int FindLeader(ClusterView view, TopicPartition topicPartition) =>
        view.Topics.TryGetValue(topicPartition.Topic, out var topic)
        && topicPartition.Partition < topic.Partitions.Length
        && view.Brokers.ContainsKey(topic.Partitions[topicPartition.Partition].Leader)
            ? topic.Partitions[topicPartition.Partition].Leader
            : -1;
}
