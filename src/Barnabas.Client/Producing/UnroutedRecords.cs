using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Scheduling;

namespace Barnabas.Client.Producing;

/// <summary>
/// Holds records, in order, until the metadata of their topic or partition is known, and until a schedule topic is verified. Any thread may
/// add a record. The client's loop either fails the records or moves them to their partition queues, ahead of later records.
/// </summary>
internal sealed class UnroutedRecords
{
    private const int CheckIntervalMs = 100;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<UnroutedRecord>> _records = new(StringComparer.Ordinal);
    private readonly HashSet<string> _verifying = new(StringComparer.Ordinal);
    private readonly VerifiedScheduleTopics _scheduleTopics;
    private readonly BatchSender _sender;
    private readonly ProducerTopics _topics;
    private readonly LoopTimer _timer;
    private readonly List<Action> _onEmpty = [];

    public UnroutedRecords(BatchSender sender, ProducerTopics topics, VerifiedScheduleTopics scheduleTopics)
    {
        _scheduleTopics = scheduleTopics;
        _sender = sender;
        _topics = topics;
        _timer = new LoopTimer(sender.Core.Loop, CheckDeadlines);
    }

    /// <summary>Adds a record. Returns false if its partition has become known in the meantime. Safe on any thread.</summary>
    public bool TryAdd(string topic, UnroutedRecord record)
    {
        Action next;
        lock (_lock)
        {
            var isUnverified = record.NeedsScheduleTopic && !_scheduleTopics.Contains(topic);
            var known = _topics.Find(topic);
            if (!isUnverified && known is { IsPaused: false } && record.Partition < known.Partitions.Length)
            {
                return false;
            }

            if (!_records.TryGetValue(topic, out var records))
            {
                _records[topic] = records = [];
            }

            records.Add(record);
            if (isUnverified && _verifying.Add(topic))
            {
                // The topic's metadata is requested only afterwards, because that request could create an ordinary topic of this name.
                known?.IsPaused = true;
                next = () => Task.Run(() => VerifyAsync(topic));
            }
            else if (records.Count == 1 && !_verifying.Contains(topic))
            {
                next = () => RequestMetadata(topic);
            }
            else
            {
                return true;
            }
        }

        _sender.Core.Run(next);
        return true;
    }

    /// <summary>Calls back as soon as no record is waiting for metadata. Call it on the loop.</summary>
    public void WhenEmpty(Action callback)
    {
        _onEmpty.Add(callback);
        CheckDeadlines();
    }

    /// <summary>
    /// Moves records whose partition is now known to their queues, and fails records that timed out or cannot succeed. Call it on the loop.
    /// </summary>
    public void CheckDeadlines()
    {
        if (RouteAll())
        {
            _sender.Core.Metadata.Refresh();
            _timer.Set(CheckIntervalMs);
            return;
        }

        var callbacks = _onEmpty.ToArray();
        _onEmpty.Clear();
        Array.ForEach(callbacks, callback => callback());
    }

    /// <summary>Routes or fails every record for which that is due. Returns whether any records are still waiting.</summary>
    private bool RouteAll()
    {
        lock (_lock)
        {
            foreach (var (topic, records) in _records)
            {
                if (_verifying.Contains(topic))
                {
                    continue;
                }

                _sender.Core.Metadata.View.Topics.TryGetValue(topic, out var view);
                Route(records, view);
                FailExpired(records, topic, view);
                if (records.Count == 0)
                {
                    _records.Remove(topic);
                }
            }

            return _records.Count > 0;
        }
    }

    /// <summary>Fails all records, and returns their number. Call it on the loop.</summary>
    public int FailAll(CallFailure failure)
    {
        lock (_lock)
        {
            var all = _records.Values.SelectMany(records => records).ToArray();
            _records.Clear();
            Array.ForEach(all, record => Fail(record, failure));
            return all.Length;
        }
    }

    private void RequestMetadata(string topic)
    {
        _sender.Core.Metadata.AddTopic(topic);
        _sender.Core.Metadata.Refresh();
        _timer.Set(CheckIntervalMs);
    }

    private async Task VerifyAsync(string topic)
    {
        CallFailure? failure = null;
        try
        {
            await _scheduleTopics.VerifyAsync(topic).ConfigureAwait(false);
        }
        catch (BarnabasException error)
        {
            failure = new CallFailure(error.Error, error.Message, error.InnerException);
        }

        _sender.Core.Run(() => OnVerified(topic, failure));
    }

    private void OnVerified(string topic, CallFailure? failure)
    {
        bool hasRecords;
        lock (_lock)
        {
            _verifying.Remove(topic);
            var records = _records.GetValueOrDefault(topic, []);
            records.RemoveAll(record => failure is not null && record.NeedsScheduleTopic && Fail(record, failure));
            hasRecords = records.Count > 0;
        }

        if (hasRecords)
        {
            RequestMetadata(topic);
        }

        CheckDeadlines();
    }

    private void Route(List<UnroutedRecord> records, TopicView? view)
    {
        if (view is not { Partitions.Length: > 0 })
        {
            return;
        }

        // The queues of a new topic are published only after these records are appended, which preserves their order.
        var queues = _topics.Find(view.Name) ?? _topics.Create(view.Name);
        queues.ApplyMetadata(view);
        foreach (var record in records.Where(record => record.Partition < queues.Partitions.Length))
        {
            var bytes = record.Bytes;
            CallFailure? failure = null;
            if ((record.Partition < 0 ? queues.Choose(bytes, out failure) : queues.Partitions[record.Partition]) is not { } queue)
            {
                Fail(record, failure!);
                continue;
            }

            _sender.Memory.Release(record.SizeBytes);
            Check.That(queue.TryAppend(bytes, isAdmitted: true, out var results, out var index));
            record.Results.Partition = queue;
            results.ForwardTo(index, record.Results);
        }

        records.RemoveAll(record => record.Partition < queues.Partitions.Length);
        queues.IsPaused = false;
        _topics.Publish(queues);
    }

    private void FailExpired(List<UnroutedRecord> records, string topic, TopicView? view)
    {
        var metadata = _sender.Core.Metadata;
        var error = metadata.LastFailure?.Error ?? view?.Error ?? ErrorCode.None;
        var timeoutMs = _sender.Settings.MaxBlockMs;

        // A non-retriable error, such as an invalid topic name or a denied authorization, fails the records immediately.
        var oldestUs =
            error == ErrorCode.None || error.IsRetriable() ? _sender.Core.Loop.NowUs - (timeoutMs * 1000) : metadata.LastRefreshUs;
        records.RemoveAll(record => record.AddedUs <= oldestUs && Fail(record, CreateFailure(record)));

        // Waiting records and partition queues depend on refreshes, and neither adds the topic again.
        if (records.Count == 0 && _topics.Find(topic) is null)
        {
            metadata.RemoveTopic(topic);
        }

        CallFailure CreateFailure(UnroutedRecord record) =>
            view switch
            {
                _ when metadata.LastFailure is { } failure => failure with
                {
                    Message = $"{topic}: the topic's metadata is unavailable: {failure.Message}",
                },
                null => new(ErrorCode.RequestTimedOut, $"{topic}: no broker returned the topic's metadata in {timeoutMs} ms"),
                { Error: ErrorCode.None } => new(
                    ErrorCode.UnknownTopicOrPartition,
                    $"{topic} has {view.Partitions.Length} partitions, so partition {record.Partition} does not exist"
                ),
                { Error: ErrorCode.UnknownTopicOrPartition } => new(
                    error,
                    $"{topic} does not exist, and was not created in {timeoutMs} ms: create it, or enable auto.create.topics.enable"
                ),
                _ => new(error, $"{topic}: {error.ProtocolName()}"),
            };
    }

    private bool Fail(UnroutedRecord record, CallFailure failure)
    {
        _sender.Memory.Release(record.SizeBytes);
        _sender.Transactions?.Fail(failure);
        record.Results.Complete(0, 1, -1, failure);
        return true;
    }
}
