using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing.Transactions;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Producing;

/// <summary>
/// Sends batches to their leaders: it schedules partitions, limits the requests in flight, and retries. Owned by the client's loop, except
/// where a member documents otherwise.
/// </summary>
internal sealed class BatchSender
{
    private const short MaxVersion = 12,
        MaxVersionWithExplicitPartitions = 11;

    private readonly Dictionary<Endpoint, LeaderQueue> _leaders = [];
    private readonly List<LeaderQueue> _scheduled = [];
    private readonly HashSet<PartitionQueue> _leaderless = [];
    private readonly ProduceResponseHandler _responseHandler;
    private long _unfinished,
        _serial;

    public BatchSender(ClientCore core, ProducerSettings settings)
    {
        Core = core;
        Settings = settings;
        Memory = new ProducerMemoryBudget(settings.MemoryBytes, settings.BuffersOversizedRecords);
        Unobserved = new UnobservedFailures(isTransactional: settings.TransactionalId is not null);
        Identity = new ProducerIdentity(core, settings, ScheduleAllLeaders);
        _responseHandler = new ProduceResponseHandler(this);
        core.Loop.TurnEnd = SendScheduled;
    }

    public ClientCore Core { get; }

    public ProducerSettings Settings { get; }

    public ProducerIdentity Identity { get; }

    /// <summary>Null for a non-transactional producer. It is set once, before the first record.</summary>
    public TransactionManager? Transactions { get; set; }

    /// <summary>Safe on any thread.</summary>
    public ProducerMemoryBudget Memory { get; }

    /// <summary>Safe on any thread.</summary>
    public UnobservedFailures Unobserved { get; }

    /// <summary>The number of incomplete batches. Safe on any thread.</summary>
    public long Unfinished => Volatile.Read(ref _unfinished);

    public int BatchBytes => Settings.BatchBytes;

    public long LingerUs => (long)(Settings.LingerMs * 1000);

    /// <summary>Called when a batch may exist, to start the delivery timeout check.</summary>
    public Action OnBatchPending { get; set; } = () => { };

    /// <summary>Returns the serial number for a new batch. Safe on any thread.</summary>
    public long NextSerial() => Interlocked.Increment(ref _serial);

    /// <summary>Counts a new batch. Safe on any thread.</summary>
    public void OnBatchOpened() => Interlocked.Increment(ref _unfinished);

    /// <summary>Queues a partition for its leader if a batch is ready, or schedules a check for when one is due.</summary>
    public void Schedule(PartitionQueue queue)
    {
        Core.Loop.CheckOwned();
        OnBatchPending();
        if (queue.IsQueued)
        {
            return;
        }

        if (queue.IsAwaited)
        {
            EndLingerIfIdle(queue);
        }

        var dueUs = queue.GetDueUs();
        if (dueUs > Core.Loop.NowUs)
        {
            if (dueUs != long.MaxValue)
            {
                queue.ScheduleCheck(dueUs);
            }

            return;
        }

        if (Transactions is { } transactions && !transactions.CanSendTo(queue))
        {
            return;
        }

        if (Core.Metadata.FindLeader(queue.Topic, queue.Index) is not { } address)
        {
            _leaderless.Add(queue);
            Core.Metadata.Refresh();
            return;
        }

        var leader = GetLeaderQueue(address);
        if (queue.InFlight.Count > 0 && !ReferenceEquals(queue.SentTo, leader))
        {
            // Wait for the batches in flight to the former leader. A leader deduplicates only a producer's last five batches, so after
            // newer batches it might not recognize their retries as duplicates.
            return;
        }

        queue.IsQueued = true;
        leader.Ready.Enqueue(queue);
        ScheduleLeader(leader);
    }

    /// <summary>
    /// Sends an awaited batch without lingering if its leader has no request in flight. A caller that awaits sends nothing else, so waiting
    /// would not fill the batch.
    /// </summary>
    private void EndLingerIfIdle(PartitionQueue queue)
    {
        if (Core.Metadata.FindLeader(queue.Topic, queue.Index) is not { } address)
        {
            return;
        }

        var leader = GetLeaderQueue(address);
        if (leader.InFlight.Count == 0)
        {
            queue.EndLinger();
        }
        else
        {
            leader.Awaited.Add(queue);
        }
    }

    /// <summary>Reschedules the partitions after a metadata refresh.</summary>
    public void OnMetadataChanged()
    {
        List<PartitionQueue> queues = [.. _leaderless];
        _leaderless.Clear();
        foreach (var leader in _leaders.Values)
        {
            queues.AddRange(leader.Ready);
            leader.Ready.Clear();
        }

        foreach (var queue in queues)
        {
            queue.IsQueued = false;
            Schedule(queue);
        }

        // Close overdue connections to former leaders, so that their batches are retried early. Without idempotence, a retry could
        // duplicate records, so the request gets its full timeout.
        foreach (var leader in _leaders.Values.Where(leader => Settings.IsIdempotent && IsOverdueAtFormerLeader(leader)).ToArray())
        {
            leader
                .InFlight[0]
                .Connection.Close(
                    new CallFailure(ErrorCode.RequestTimedOut, "no response to Produce, and another broker has become the leader")
                );
        }
    }

    private bool IsOverdueAtFormerLeader(LeaderQueue leader) =>
        leader.InFlight is [{ Connection.IsOverdue: true }, ..]
        && leader
            .InFlight.SelectMany(call => call.Batches)
            .Any(sent => Core.Metadata.FindLeader(sent.Queue.Topic, sent.Queue.Index) is { } current && current != leader.Endpoint.Address);

    /// <summary>Handles a completed or failed request.</summary>
    public void OnRequestCompleted(ProduceCall call)
    {
        call.Leader.InFlight.Remove(call);
        ScheduleLeader(call.Leader);
        foreach (var (queue, batch) in call.Batches)
        {
            Check.That(queue.InFlight.Remove(batch));
        }

        _responseHandler.Handle(call);
        foreach (var (queue, _) in call.Batches)
        {
            Schedule(queue);
        }

        if (call.Leader is { InFlight.Count: 0, Awaited.Count: > 0 } idle)
        {
            PartitionQueue[] awaited = [.. idle.Awaited];
            idle.Awaited.Clear();
            Array.ForEach(awaited, Schedule);
        }
    }

    /// <summary>Completes the records of a batch. An attempt may still be in flight.</summary>
    public void Finish(PartitionQueue queue, OutgoingBatch batch, long baseOffset, CallFailure? failure)
    {
        Check.That(!batch.IsCompleted);
        batch.IsCompleted = true;
        Release(queue, batch);
        if (failure is not null)
        {
            batch.MayBeWritten |= queue.InFlight.Contains(batch);
            failure = batch.MayBeWritten ? failure with { Message = $"{failure.Message}; the record may have been written" } : failure;
            queue.Sequence.Abandon(batch);
            Transactions?.Fail(failure, queue.Topic);
        }

        ClientTelemetry.RecordSent(queue.Topic, batch.Count, Core.Loop.NowUs - batch.OpenedUs, failure);
        batch.Results.Complete(batch.FirstResult, batch.Count, baseOffset, failure);
        foreach (var flush in batch.Flushes ?? [])
        {
            flush.Signal();
        }
    }

    /// <summary>Releases the memory of a completed or split batch. The block is freed when no connection still has to write it.</summary>
    public void Release(PartitionQueue queue, OutgoingBatch batch)
    {
        queue.AddQueuedBytes(-batch.Length);
        Interlocked.Decrement(ref _unfinished);
        Memory.Release(batch.Block.CapacityBytes);
        batch.Block.Release();
    }

    private LeaderQueue GetLeaderQueue(BrokerAddress address)
    {
        var endpoint = Core.Endpoints.GetOrAdd(address);
        if (!_leaders.TryGetValue(endpoint, out var leader))
        {
            _leaders[endpoint] = leader = new LeaderQueue(endpoint, new LoopTimer(Core.Loop, () => ScheduleLeader(_leaders[endpoint])));
        }

        return leader;
    }

    private void ScheduleLeader(LeaderQueue leader)
    {
        if (!leader.IsScheduled)
        {
            leader.IsScheduled = true;
            _scheduled.Add(leader);
        }
    }

    private void ScheduleAllLeaders()
    {
        foreach (var leader in _leaders.Values)
        {
            ScheduleLeader(leader);
        }
    }

    /// <summary>Runs at the end of a turn, so that all batches that became ready in it share requests.</summary>
    private void SendScheduled()
    {
        for (var i = 0; i < _scheduled.Count; i++)
        {
            _scheduled[i].IsScheduled = false;
            Send(_scheduled[i]);
        }

        _scheduled.Clear();
    }

    private void Send(LeaderQueue leader)
    {
        // A disposed client fails every request immediately, so requesting a producer ID would loop forever.
        if (leader.Ready.Count == 0 || Core.DisposedFailure is not null || !HasIdentity(leader))
        {
            return;
        }

        // While the broker throttles or the connection backs off, batches stay queued. They keep filling, and can still go to a new leader.
        var readyAtUs = leader.Endpoint.Connection?.ThrottledUntilUs ?? leader.Endpoint.BackoffUntilUs;
        if (readyAtUs > Core.Loop.NowUs)
        {
            leader.WakeIn(((readyAtUs - Core.Loop.NowUs) / 1000) + 1);
            return;
        }

        while (leader.InFlight.Count < Settings.MaxInFlight && leader.Ready.Count > 0)
        {
            var call = BuildRequest(leader);
            if (call.Batches.Count > 0)
            {
                leader.InFlight.Add(call);
                leader.Endpoint.Open().Send(call, Core.Settings.RequestTimeoutMs);
            }
        }
    }

    /// <summary>Fails all queued batches of these partitions.</summary>
    public void FailQueued(IEnumerable<PartitionQueue> queues, CallFailure failure)
    {
        foreach (var queue in queues)
        {
            while (queue.Take() is { } batch)
            {
                queue.InFlight.Remove(batch);
                Finish(queue, batch, -1, failure);
            }
        }
    }

    /// <summary>
    /// Whether the producer has a producer ID or needs none. If InitProducerId failed permanently, the ready batches fail.
    /// </summary>
    private bool HasIdentity(LeaderQueue leader)
    {
        if (!Settings.IsIdempotent || Identity.IsKnown)
        {
            return true;
        }

        if (Identity.Failure is { } failure)
        {
            PartitionQueue[] rejected = [.. leader.Ready];
            leader.Ready.Clear();
            Array.ForEach(rejected, queue => queue.IsQueued = false);
            Identity.ClearFailure();
            FailQueued(rejected, failure);
        }

        return false;
    }

    /// <summary>Builds a request with one batch of each ready partition, up to the request size.</summary>
    private ProduceCall BuildRequest(LeaderQueue leader)
    {
        var call = new ProduceCall(this, leader, Transactions is { IsImplicit: false } ? MaxVersionWithExplicitPartitions : MaxVersion);
        var bytes = 0;
        for (var remaining = leader.Ready.Count; remaining > 0 && bytes < Settings.RequestBytes; remaining--)
        {
            var queue = leader.Ready.Dequeue();
            queue.IsQueued = false;
            if (
                Core.Metadata.FindLeader(queue.Topic, queue.Index) == leader.Endpoint.Address
                && queue.GetDueUs() <= Core.Loop.NowUs
                && queue.Take() is { } batch
                && TryAssignSequence(queue, batch)
            )
            {
                queue.SentTo = leader;
                batch.Attempts++;
                call.Add(queue, batch);
                bytes += batch.Length;
            }

            Schedule(queue);
        }

        if (Transactions is { } transactions && call.Batches.Count > 0)
        {
            transactions.HasBegun = true;
        }

        call.Sort();
        return call;
    }

    /// <summary>Assigns the sequence number. Returns false, and fails the batch, if it cannot be resent safely.</summary>
    private bool TryAssignSequence(PartitionQueue queue, OutgoingBatch batch)
    {
        if (
            !Settings.IsIdempotent
            || queue.Sequence.TryAssignSequence(batch, Identity.ProducerId, Identity.Epoch, isAlone: queue.InFlight.Count == 1)
        )
        {
            return true;
        }

        queue.InFlight.Remove(batch);
        Finish(
            queue,
            batch,
            -1,
            new CallFailure(
                ErrorCode.OutOfOrderSequenceNumber,
                $"{queue.Topic}-{queue.Index}: the leader rejected the batch's sequence number, and resending with a new number "
                    + "could duplicate or reorder records"
            )
        );
        return false;
    }
}
