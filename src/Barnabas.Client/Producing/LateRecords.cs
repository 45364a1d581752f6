using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>
/// Holds records, in order, until the metadata of their topic or partition is known. Any thread may add a record. The client's loop moves
/// them to their queues before other threads can append there, or fails them.
/// </summary>
internal sealed class LateRecords
{
    private const int LookMs = 100;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<LateRecord>> _records = new(StringComparer.Ordinal);
    private readonly Sender _sender;
    private readonly TopicTable _topics;
    private readonly LoopTimer _look;
    private readonly List<Action> _whenNone = [];

    public LateRecords(Sender sender, TopicTable topics)
    {
        _sender = sender;
        _topics = topics;
        _look = new LoopTimer(sender.Core.Loop, Look);
    }

    /// <summary>Adds a record. Returns false if its partition has become known in the meantime. Safe on any thread.</summary>
    public bool TryAdd(string topic, LateRecord record)
    {
        lock (_lock)
        {
            if (_topics.Find(topic) is { } known && record.Partition < known.Partitions.Length)
            {
                return false;
            }

            if (!_records.TryGetValue(topic, out var records))
            {
                _records[topic] = records = [];
            }

            records.Add(record);
            if (records.Count > 1)
            {
                return true;
            }
        }

        _sender.Core.Run(() =>
        {
            _sender.Core.Metadata.Use(topic);
            _sender.Core.Metadata.Refresh();
            _look.Set(LookMs);
        });
        return true;
    }

    /// <summary>Calls back as soon as no record is waiting for metadata. Call it on the loop.</summary>
    public void WhenNone(Action then)
    {
        _whenNone.Add(then);
        Look();
    }

    /// <summary>
    /// Moves the records whose partition is known, and fails those that timed out or cannot succeed. Call it on the loop.
    /// </summary>
    public void Look()
    {
        if (LookForPlaces())
        {
            _sender.Core.Metadata.Refresh();
            _look.Set(LookMs);
            return;
        }

        var whenNone = _whenNone.ToArray();
        _whenNone.Clear();
        Array.ForEach(whenNone, then => then());
    }

    /// <summary>Returns whether any records remain.</summary>
    private bool LookForPlaces()
    {
        lock (_lock)
        {
            foreach (var (topic, records) in _records)
            {
                _sender.Core.Metadata.View.Topics.TryGetValue(topic, out var view);
                HandOn(records, view);
                GiveUp(records, topic, view);
                if (records.Count == 0)
                {
                    _records.Remove(topic);
                }
            }

            return _records.Count > 0;
        }
    }

    /// <summary>Fails all records, and returns their number. Call it on the loop.</summary>
    public int GiveUpAll(CallFault fault)
    {
        lock (_lock)
        {
            var all = _records.Values.SelectMany(records => records).ToArray();
            _records.Clear();
            Array.ForEach(all, record => End(record, fault));
            return all.Length;
        }
    }

    private void HandOn(List<LateRecord> records, TopicView? view)
    {
        if (view is not { Partitions.Length: > 0 })
        {
            return;
        }

        // The queues of a new topic are published only after these records are appended, which preserves their order.
        var queues = _topics.Find(view.Name) ?? _topics.Make(view.Name);
        queues.Learn(view);
        foreach (var record in records.Where(record => record.Partition < queues.Partitions.Length))
        {
            var bytes = record.Bytes;
            var queue = record.Partition < 0 ? queues.Choose(bytes) : queues.Partitions[record.Partition];
            _sender.Memory.Give(record.SizeBytes);
            Check.That(queue.TryAppend(bytes, isLetIn: true, out var results, out var index));
            record.Results.Partition = queue;
            results.PassOn(index, record.Results);
        }

        records.RemoveAll(record => record.Partition < queues.Partitions.Length);
        _topics.Publish(queues);
    }

    private void GiveUp(List<LateRecord> records, string topic, TopicView? view)
    {
        var metadata = _sender.Core.Metadata;
        var error = metadata.LastFault?.Error ?? view?.Error ?? ErrorCode.None;
        var limitMs = _sender.Settings.MaxBlockMs;

        // A non-retriable error, such as an invalid topic name or a denied authorization, fails the records immediately.
        var oldestUs = error == ErrorCode.None || error.IsRetriable() ? _sender.Core.Loop.NowUs - (limitMs * 1000) : metadata.LastEndUs;
        if (records.RemoveAll(record => record.AddedUs <= oldestUs && End(record, Why(record))) > 0)
        {
            metadata.Drop(topic);
        }

        CallFault Why(LateRecord record) => view switch
        {
            _ when metadata.LastFault is { } fault => fault with { Text = $"{topic}: the topic's metadata is unavailable: {fault.Text}" },
            null => new(ErrorCode.RequestTimedOut, $"{topic}: no broker returned the topic's metadata in {limitMs} ms"),
            { Error: ErrorCode.None } => new(
                ErrorCode.UnknownTopicOrPartition, $"{topic} has {view.Partitions.Length} partitions, so partition {record.Partition} does not exist"),
            { Error: ErrorCode.UnknownTopicOrPartition } => new(
                error, $"{topic} does not exist, and was not created in {limitMs} ms: create it, or enable auto.create.topics.enable"),
            _ => new(error, $"{topic}: {error.ProtocolName()}"),
        };
    }

    private bool End(LateRecord record, CallFault fault)
    {
        _sender.Memory.Give(record.SizeBytes);
        _sender.Transactions?.Fail(fault);
        record.Results.Complete(0, 1, -1, fault);
        return true;
    }
}
