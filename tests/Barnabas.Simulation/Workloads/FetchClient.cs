using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>
/// Reads one to three partitions from the start, with or without a fetch session, and compares every batch with the model. Owned by the
/// world.
/// </summary>
internal sealed class FetchClient : SimClient
{
    private readonly List<Cursor> _cursors = [];
    private readonly bool _usesSession;
    private readonly bool _readsCommitted;
    private readonly short _preferredVersion;
    private short _version;
    private int _sessionId;
    private int _sessionEpoch;
    private FetchRequest? _pending;

    public FetchClient(SimWorld world, string name, Randomness workload)
        : base(world, name, workload)
    {
        _usesSession = workload.Chance(0.5);
        _readsCommitted = workload.Chance(0.5);
        _preferredVersion = (short)(workload.Chance(0.5) ? 12 : 13 + workload.Next(5));
    }

    /// <summary>After the faults stop, the client must read up to the high watermarks.</summary>
    public override bool IsDone => _pending is null && _cursors.TrueForAll(IsAtEnd);

    /// <summary>Called when the node is idle. Verifies that no fetch is parked although enough data is available.</summary>
    public void CheckWakeUp()
    {
        if (_pending is null)
        {
            return;
        }

        long bytes = 0;
        foreach (var cursor in _cursors)
        {
            var replica = World.FindReplica(cursor.Topic.Id, cursor.Partition);
            Invariant.FetchWakeUp.Require(replica is not null, $"{Name}: a fetch is parked for {cursor}, which does not exist");
            var slice = replica!.View.Slice(cursor.Offset, cursor.MaxBytes, Limit, minOneBatch: true);
            bytes += Math.Min(slice.Bytes.Length, cursor.MaxBytes);
            slice.Bytes.Release();
        }

        Invariant.FetchWakeUp.Require(
            bytes == 0 || bytes < _pending.MinBytes,
            $"{Name}: a fetch is parked for {_pending.MinBytes} bytes although {bytes} are available"
        );
    }

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_pending is not null)
        {
            return;
        }

        if (_cursors.RemoveAll(cursor => cursor.Topic.IsDeleteRequested) > 0)
        {
            _sessionEpoch = 0;
        }

        if (_cursors.Count == 0 || Random.Chance(0.02))
        {
            ChooseTopics();
        }

        if (_cursors.Count > 0 && !(World.IsHealing && IsDone))
        {
            Fetch();
        }
    }

    /// <inheritdoc/>
    protected override void OnDisconnected()
    {
        _pending = null;
        _sessionId = 0;
        _sessionEpoch = 0;
        if (_cursors.TrueForAll(cursor => cursor.Offset == 0))
        {
            // These partitions may never receive records, so choose others.
            _cursors.Clear();
        }
    }

    private bool IsAtEnd(Cursor cursor) =>
        cursor.Topic.IsDeleteRequested
        || World.FindReplica(cursor.Topic.Id, cursor.Partition) is not { } replica
        || cursor.Offset >= replica.View.GetOffset(Limit);

    private ReadLimit Limit => _readsCommitted ? ReadLimit.LastStable : ReadLimit.HighWatermark;

    private void ChooseTopics()
    {
        _cursors.Clear();
        _sessionEpoch = 0;
        for (var i = 1 + Random.Next(3); i > 0; i--)
        {
            if (World.ChooseTopic(Random) is { } topic)
            {
                var partition = Random.Next(topic.Partitions);
                if (!_cursors.Exists(cursor => cursor.Topic == topic && cursor.Partition == partition))
                {
                    _cursors.Add(new Cursor(topic, partition) { MaxBytes = Random.Chance(0.8) ? 1 << 20 : 200 + Random.Next(2_000) });
                }
            }
        }
    }

    private void Fetch()
    {
        var version = _cursors.Exists(cursor => cursor.Topic.NeedsId) ? Math.Max((short)13, _preferredVersion) : _preferredVersion;
        if (version != _version)
        {
            // A session uses either topic names or topic IDs.
            _version = version;
            _sessionEpoch = 0;
        }

        var request = new FetchRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)(_readsCommitted ? 1 : 0),
            MaxWaitMs = World.IsHealing
                ? 100
                : Random.Next(4) switch
                {
                    0 => 0,
                    1 => 100,
                    2 => 1_000,
                    _ => 30_000,
                },
            MinBytes = Random.Chance(0.7) ? 1 : Random.Next(800),
            MaxBytes = Random.Chance(0.8) ? 1 << 20 : 200 + Random.Next(2_000),
            SessionId = _sessionId,
            SessionEpoch = _usesSession ? _sessionEpoch : -1,
        };
        foreach (var group in _cursors.GroupBy(cursor => cursor.Topic))
        {
            request.Topics.Add(
                new FetchRequest.FetchTopic
                {
                    Topic = group.Key.Name,
                    TopicId = group.Key.Id,
                    Partitions =
                    [
                        .. group.Select(cursor => new FetchRequest.FetchPartition
                        {
                            Partition = cursor.Partition,
                            FetchOffset = cursor.Offset,
                            CurrentLeaderEpoch = -1,
                            PartitionMaxBytes = cursor.MaxBytes,
                        }),
                    ],
                }
            );
        }

        _pending = request;
        Call<FetchResponse>(request, _version, OnResponse);
    }

    private void OnResponse(FetchResponse reply)
    {
        _pending = null;
        World.Fetched++;
        if (reply.ErrorCode is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch)
        {
            _sessionId = 0;
            _sessionEpoch = 0;
            return;
        }

        Invariant.ExpectedErrors.Require(reply.ErrorCode == ErrorCode.None, $"{Name}: a fetch failed with {reply.ErrorCode}");
        _sessionId = reply.SessionId;
        _sessionEpoch = reply.SessionId == 0 ? 0 : _sessionEpoch + 1;
        foreach (var topic in reply.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                var cursor = _cursors.Find(c =>
                    c.Partition == partition.PartitionIndex && (_version >= 13 ? c.Topic.Id == topic.TopicId : c.Topic.Name == topic.Topic)
                );
                Invariant.FetchResult.Require(
                    cursor is not null,
                    $"{Name}: {topic.Topic}{topic.TopicId}-{partition.PartitionIndex} was not requested"
                );
                HandlePartition(cursor!, partition);
            }
        }
    }

    private void HandlePartition(Cursor cursor, FetchResponse.PartitionData reply)
    {
        var history = World.GetHistory(cursor.Topic.Id, cursor.Partition, cursor.Topic.Name);
        if (reply.ErrorCode != ErrorCode.None)
        {
            HandleError(cursor, reply, history);
            return;
        }

        Invariant.LastStableOffset.Require(
            reply.LastStableOffset == history.Transactions.GetLastStableOffset(reply.HighWatermark, reply.LogStartOffset),
            $"{history.Name}: a fetch returned the wrong last stable offset {reply.LastStableOffset} for HW {reply.HighWatermark}"
        );
        Invariant.FetchResult.Require(
            reply.HighWatermark <= history.End,
            $"{history.Name}: a fetch returned high watermark {reply.HighWatermark}, but the log ends at {history.End}"
        );
        var limit = _readsCommitted ? reply.LastStableOffset : reply.HighWatermark;
        var aborted = new AbortedFilter(reply.AbortedTransactions ?? []);
        foreach (var batch in LoggedBatch.Read(reply.Records ?? [], $"{Name}, {history.Name}"))
        {
            history.Verify(batch, "a fetch");
            Invariant.FetchResult.Require(
                !_readsCommitted || aborted.Drops(batch) == history.Transactions.IsAborted(batch),
                $"{history.Name}: the aborted transactions of a read_committed fetch misclassify {batch}"
            );
            Invariant.FetchResult.Require(
                batch.LastOffset >= cursor.Offset && (batch.BaseOffset <= cursor.Offset || IsGap(history, cursor.Offset, batch.BaseOffset)),
                $"{history.Name}: a fetch at offset {cursor.Offset} returned {batch}"
            );
            Invariant.FetchResult.Require(
                batch.LastOffset < limit,
                $"{history.Name}: a fetch returned {batch} beyond its limit {limit} (high watermark {reply.HighWatermark})"
            );
            cursor.Offset = batch.LastOffset + 1;
        }
    }

    // A batch that exists now also existed at the time of the fetch.
    private static bool IsGap(PartitionHistory history, long from, long to) => history.Compaction?.HasAny(from, to) == false;

    private void HandleError(Cursor cursor, FetchResponse.PartitionData reply, PartitionHistory history)
    {
        switch (reply.ErrorCode)
        {
            case ErrorCode.OffsetOutOfRange:
                var start = World.FindReplica(cursor.Topic.Id, cursor.Partition)?.View.LogStartOffset ?? 0;
                Invariant.ExpectedErrors.Require(
                    cursor.Offset < start || history.Losses > cursor.Losses,
                    $"{history.Name}: offset {cursor.Offset} is out of range"
                );
                cursor.Offset = start;
                cursor.Losses = history.Losses;
                break;
            case ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.InconsistentTopicId:
                Invariant.ExpectedErrors.Require(World.MayBeMissing(cursor.Topic), $"{Name}: {reply.ErrorCode} for {cursor}, which exists");
                break;
            case ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError:
                break;
            default:
                throw new ViolationException(Invariant.ExpectedErrors, $"{Name}: {reply.ErrorCode} for {history.Name} at {cursor.Offset}");
        }
    }

    /// <summary>Filters aborted batches from one fetch response, as a read_committed consumer does.</summary>
    private sealed class AbortedFilter(List<FetchResponse.AbortedTransaction> aborted)
    {
        private readonly HashSet<long> _dropped = [];

        public bool Drops(LoggedBatch batch)
        {
            foreach (var transaction in aborted.Where(transaction => transaction.FirstOffset <= batch.LastOffset).ToList())
            {
                _dropped.Add(transaction.ProducerId);
                aborted.Remove(transaction);
            }

            if (batch.IsControl)
            {
                _dropped.Remove(batch.ProducerId);
            }

            return batch is { IsTransactional: true, IsControl: false } && _dropped.Contains(batch.ProducerId);
        }
    }

    /// <summary>The read position in one partition.</summary>
    private sealed class Cursor(TopicModel topic, int partition)
    {
        public TopicModel Topic => topic;

        public int Partition => partition;

        public int MaxBytes { get; init; }

        public long Offset { get; set; }

        public int Losses { get; set; }

        /// <inheritdoc/>
        public override string ToString() => $"{topic.Name}-{partition}";
    }
}
