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
internal sealed class Sender
{
    private const short HighestVersion = 12, HighestVersionThatWasTold = 11;

    private readonly Dictionary<Endpoint, LeaderQueue> _leaders = [];
    private readonly List<LeaderQueue> _marked = [];
    private readonly HashSet<PartitionQueue> _leaderless = [];
    private readonly BatchJudge _judge;
    private long _unfinished, _serial;

    public Sender(ClientCore core, ProducerSettings settings)
    {
        Core = core;
        Settings = settings;
        Memory = new MemoryBudget(settings.MemoryBytes);
        Unseen = new UnseenFaults(isTold: settings.TransactionalId is not null);
        Identity = new ProducerIdentity(core, settings, MarkAll);
        _judge = new BatchJudge(this);
        core.Loop.TurnEnd = SendMarked;
    }

    public ClientCore Core { get; }

    public ProducerSettings Settings { get; }

    public ProducerIdentity Identity { get; }

    /// <summary>Null for a non-transactional producer. It is set once, before the first record.</summary>
    public TransactionManager? Transactions { get; set; }

    /// <summary>Safe on any thread.</summary>
    public MemoryBudget Memory { get; }

    /// <summary>Safe on any thread.</summary>
    public UnseenFaults Unseen { get; }

    /// <summary>The number of incomplete batches. Safe on any thread.</summary>
    public long Unfinished => Volatile.Read(ref _unfinished);

    public int BatchBytes => Settings.BatchBytes;

    public long LingerUs => (long)(Settings.LingerMs * 1000);

    /// <summary>Called when a batch may exist, to start the delivery timeout check.</summary>
    public Action Began { get; set; } = () => { };

    /// <summary>Returns the serial number for a new batch. Safe on any thread.</summary>
    public long NextSerial() => Interlocked.Increment(ref _serial);

    /// <summary>Counts a new batch. Safe on any thread.</summary>
    public void Opened() => Interlocked.Increment(ref _unfinished);

    /// <summary>Queues a partition for its leader if a batch is ready, or schedules a check for when one is due.</summary>
    public void Consider(PartitionQueue queue)
    {
        Core.Loop.CheckOwned();
        Began();
        if (queue.IsQueued)
        {
            return;
        }

        if (queue.IsAwaited)
        {
            HurryAwaited(queue);
        }

        var dueUs = queue.DueUs();
        if (dueUs > Core.Loop.NowUs)
        {
            if (dueUs != long.MaxValue)
            {
                queue.LookAgain(dueUs);
            }

            return;
        }

        if (Transactions is { } transactions && !transactions.Takes(queue))
        {
            return;
        }

        if (Core.Metadata.LeaderOf(queue.Topic, queue.Index) is not { } address)
        {
            _leaderless.Add(queue);
            Core.Metadata.Refresh();
            return;
        }

        var leader = LeaderAt(address);
        if (queue.Out.Count > 0 && !ReferenceEquals(queue.SentTo, leader))
        {
            // A leader deduplicates only the last five batches of a producer. Sending more could hide that a retry of these is a duplicate.
            return;
        }

        queue.IsQueued = true;
        leader.Ready.Enqueue(queue);
        Mark(leader);
    }

    /// <summary>
    /// Lets an awaited batch linger only while its leader has requests in flight. Awaiting callers send nothing else, so waiting longer
    /// would not fill the batch.
    /// </summary>
    private void HurryAwaited(PartitionQueue queue)
    {
        if (Core.Metadata.LeaderOf(queue.Topic, queue.Index) is not { } address)
        {
            return;
        }

        var leader = LeaderAt(address);
        if (leader.Out.Count == 0)
        {
            queue.HurryOpen();
        }
        else
        {
            leader.Awaited.Add(queue);
        }
    }

    /// <summary>Reschedules the partitions after a metadata refresh.</summary>
    public void MetadataChanged()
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
            Consider(queue);
        }

        // Without idempotence, a retry may duplicate records, so a broker that is still in the cluster gets the full request timeout.
        foreach (var leader in _leaders.Values.Where(leader => Settings.IsIdempotent && IsOverdueAtFormerLeader(leader)).ToArray())
        {
            leader.Out[0].Connection.Close(
                new CallFault(ErrorCode.RequestTimedOut, "no response to Produce, and another broker has become the leader"));
        }
    }

    private bool IsOverdueAtFormerLeader(LeaderQueue leader) => leader.Out is [{ Connection.IsOverdue: true }, ..]
        && leader.Out.SelectMany(call => call.Batches)
            .Any(sent => Core.Metadata.LeaderOf(sent.Queue.Topic, sent.Queue.Index) is { } current && current != leader.Endpoint.Address);

    /// <summary>Handles a completed or failed request.</summary>
    public void Returned(ProduceCall call)
    {
        call.Leader.Out.Remove(call);
        Mark(call.Leader);
        foreach (var (queue, batch) in call.Batches)
        {
            Check.That(queue.Out.Remove(batch));
        }

        _judge.Judge(call);
        foreach (var (queue, _) in call.Batches)
        {
            Consider(queue);
        }

        if (call.Leader is { Out.Count: 0, Awaited.Count: > 0 } idle)
        {
            PartitionQueue[] awaited = [.. idle.Awaited];
            idle.Awaited.Clear();
            Array.ForEach(awaited, Consider);
        }
    }

    /// <summary>Completes the records of a batch. An attempt may still be in flight.</summary>
    public void Finish(PartitionQueue queue, Batch batch, long baseOffset, CallFault? fault)
    {
        Check.That(!batch.IsOver);
        batch.IsOver = true;
        Release(queue, batch);
        if (fault is not null)
        {
            batch.MayBeWritten |= queue.Out.Contains(batch);
            fault = batch.MayBeWritten ? fault with { Text = $"{fault.Text}; the record may have been written" } : fault;
            queue.Order.Abandon(batch);
            Transactions?.Fail(fault);
        }

        ClientTelemetry.Sent(queue.Topic, batch.Count, Core.Loop.NowUs - batch.OpenedUs, fault);
        batch.Results.Complete(batch.FirstResult, batch.Count, baseOffset, fault);
        foreach (var flush in batch.Flushes ?? [])
        {
            flush.End();
        }
    }

    /// <summary>Releases the memory of a completed or split batch. The block is freed when no connection still has to write it.</summary>
    public void Release(PartitionQueue queue, Batch batch)
    {
        queue.Queued(-batch.Length);
        Interlocked.Decrement(ref _unfinished);
        Memory.Give(batch.Block.CapacityBytes);
        batch.Block.Release();
    }

    private LeaderQueue LeaderAt(BrokerAddress address)
    {
        var endpoint = Core.Endpoints.Find(address);
        if (!_leaders.TryGetValue(endpoint, out var leader))
        {
            _leaders[endpoint] = leader = new LeaderQueue(endpoint, new LoopTimer(Core.Loop, () => Mark(_leaders[endpoint])));
        }

        return leader;
    }

    private void Mark(LeaderQueue leader)
    {
        if (!leader.IsMarked)
        {
            leader.IsMarked = true;
            _marked.Add(leader);
        }
    }

    private void MarkAll()
    {
        foreach (var leader in _leaders.Values)
        {
            Mark(leader);
        }
    }

    /// <summary>Runs at the end of a turn, so that all batches that became ready in it share requests.</summary>
    private void SendMarked()
    {
        for (var i = 0; i < _marked.Count; i++)
        {
            _marked[i].IsMarked = false;
            Send(_marked[i]);
        }

        _marked.Clear();
    }

    private void Send(LeaderQueue leader)
    {
        // A disposed client fails every request immediately, so requesting a producer ID would loop forever.
        if (leader.Ready.Count == 0 || Core.End is not null || !HasIdentity(leader))
        {
            return;
        }

        // Batches that wait here keep filling, and can still go to another leader.
        var readyAtUs = leader.Endpoint.Connection?.ThrottledUntilUs ?? leader.Endpoint.RestsUntilUs;
        if (readyAtUs > Core.Loop.NowUs)
        {
            leader.WakeIn(((readyAtUs - Core.Loop.NowUs) / 1000) + 1);
            return;
        }

        while (leader.Out.Count < Settings.MaxInFlight && leader.Ready.Count > 0)
        {
            var call = Gather(leader);
            if (call.Batches.Count > 0)
            {
                leader.Out.Add(call);
                leader.Endpoint.Open().Send(call, Core.Settings.RequestTimeoutMs);
            }
        }
    }

    /// <summary>Fails all queued batches of these partitions.</summary>
    public void Refuse(IEnumerable<PartitionQueue> queues, CallFault fault)
    {
        foreach (var queue in queues)
        {
            while (queue.Take() is { } batch)
            {
                queue.Out.Remove(batch);
                Finish(queue, batch, -1, fault);
            }
        }
    }

    /// <summary>Whether the producer has an ID or needs none. If the request for one failed permanently, the ready batches fail.</summary>
    private bool HasIdentity(LeaderQueue leader)
    {
        if (!Settings.IsIdempotent || Identity.IsKnown)
        {
            return true;
        }

        if (Identity.Fault is { } fault)
        {
            PartitionQueue[] refused = [.. leader.Ready];
            leader.Ready.Clear();
            Array.ForEach(refused, queue => queue.IsQueued = false);
            Identity.Forgive();
            Refuse(refused, fault);
        }

        return false;
    }

    /// <summary>Builds a request with one batch of each ready partition, up to the request size.</summary>
    private ProduceCall Gather(LeaderQueue leader)
    {
        var call = new ProduceCall(this, leader, Transactions is { IsImplicit: false } ? HighestVersionThatWasTold : HighestVersion);
        var bytes = 0;
        for (var left = leader.Ready.Count; left > 0 && bytes < Settings.RequestBytes; left--)
        {
            var queue = leader.Ready.Dequeue();
            queue.IsQueued = false;
            if (Core.Metadata.LeaderOf(queue.Topic, queue.Index) == leader.Endpoint.Address && queue.DueUs() <= Core.Loop.NowUs
                && queue.Take() is { } batch && TryNumber(queue, batch))
            {
                queue.SentTo = leader;
                batch.Attempts++;
                call.Add(queue, batch);
                bytes += batch.Length;
            }

            Consider(queue);
        }

        if (Transactions is { } transactions && call.Batches.Count > 0)
        {
            transactions.HasBegun = true;
        }

        call.Sort();
        return call;
    }

    /// <summary>Assigns the sequence number. Returns false, and fails the batch, if it cannot be resent safely.</summary>
    private bool TryNumber(PartitionQueue queue, Batch batch)
    {
        if (!Settings.IsIdempotent || queue.Order.TryNumber(batch, Identity.ProducerId, Identity.Epoch, isAlone: queue.Out.Count == 1))
        {
            return true;
        }

        queue.Out.Remove(batch);
        Finish(queue, batch, -1, new CallFault(
            ErrorCode.OutOfOrderSequenceNumber,
            $"{queue.Topic}-{queue.Index}: the leader does not accept the batch's sequence number, and a new one could duplicate or "
                + "reorder records"));
        return false;
    }
}
