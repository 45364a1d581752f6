using System.Runtime.InteropServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>
/// The state of one Produce request from parsing to response. Pooled together with its parts, so that a request allocates nothing. Owned by
/// the connection's loop until its parts are posted, and then by the shard that acknowledges last.
/// </summary>
internal sealed class ProduceOperation(
    WorkPool<ProduceOperation> pool,
    PartitionFinder partitions,
    FailedBatches failed,
    BrokerTraffic? traffic,
    ProducerMeter? producers
) : AppendGroup, IBatchPipeline
{
    /// <summary>The first version that identifies topics by ID.</summary>
    public const short FirstVersionById = 13;

    // The first version that returns the current leader to a client that contacted the wrong broker (KIP-951).
    private const short FirstVersionWithLeaders = 10;

    private AppendTask?[] _tasksByShard = new AppendTask?[ShardSet.Count];
    private readonly List<AppendTask> _tasks = [];
    private readonly List<AppendTask> _spareTasks = [];
    private readonly List<PartitionAppend> _spareParts = [];
    private readonly ErrorTextBudget _errorBudget = new();
    private Request _request = null!;
    private BufferLease _body = null!;
    private int _bodyOffset;
    private int _bodyLength;
    private int _topicsOffset;
    private short _acks;
    private int _timeoutMs;
    private TransactionVerifier? _verifier;

    /// <summary>The per-partition appends, in request order.</summary>
    public List<PartitionAppend> Parts { get; } = [];

    public Request Request => _request;

    /// <summary>The request body, which is retained until the response is written.</summary>
    public Span<byte> Body => _body.Span.Slice(_bodyOffset, _bodyLength);

    /// <summary>Starts processing a request.</summary>
    public void Begin(Request request, in ProduceRequestView view)
    {
        _request = request;
        _body = request.Lease;
        _body.Retain();
        _bodyOffset = request.BodyOffset;
        _bodyLength = request.BodyLength;
        _topicsOffset = view.TopicsOffset;
        _acks = view.Acks;
        _timeoutMs = view.TimeoutMs;
        _errorBudget.Reset();
    }

    /// <summary>Adds the append of the next partition.</summary>
    public PartitionAppend AddPart()
    {
        PartitionAppend part;
        if (_spareParts.Count > 0)
        {
            part = _spareParts[^1];
            _spareParts.RemoveAt(_spareParts.Count - 1);
        }
        else
        {
            part = new PartitionAppend { Pipeline = this };
        }

        part.Reset();
        part.ErrorBudget = _errorBudget;
        Parts.Add(part);
        return part;
    }

    /// <summary>Starts loading what the validation of the appends from this index on will read into the processor's cache.</summary>
    public void PrefetchAfter(int index)
    {
        if (index + 6 < Parts.Count)
        {
            Parts[index + 6].Replica?.Prefetch(1);
            if (Parts[index + 2].Replica is { } replica)
            {
                CpuCache.Prefetch(replica.State.Config, LogConfig.PrefetchBytes);
                CpuCache.Prefetch(replica.Partition.Topic, 0);
            }
        }
    }

    /// <summary>Returns the topic name of an append, or null if the request has an unknown topic ID.</summary>
    public string? GetTopicName(PartitionAppend? part, in ProduceCursor cursor) => part?.Replica?.Partition.Topic ?? GetTopicName(cursor);

    /// <summary>Returns the name of the cursor's topic, or null for an unknown topic ID.</summary>
    public string? GetTopicName(in ProduceCursor cursor) =>
        (_request.ApiVersion >= FirstVersionById ? partitions.FindTopicName(cursor.TopicId) : Encoding.UTF8.GetString(cursor.TopicName));

    /// <summary>Returns a batch's bytes within the request body.</summary>
    public Base.Seams.BytePiece GetBatchBytes(int offset, int length) => _body.Piece(_bodyOffset + offset, length);

    /// <summary>
    /// Enables transaction verification. If a partition holds an append back because the transaction is not open there yet, the append is
    /// verified with the coordinator and posted again.
    /// </summary>
    public void EnableVerification(TransactionVerifier verifier) => _verifier = verifier;

    /// <summary>Rejects the cursor's partition, whose batch has not been validated.</summary>
    public void Reject(PartitionAppend part, in ProduceCursor cursor, ReadOnlySpan<byte> records, ErrorCode error, string? message)
    {
        part.Reject(error, message);
        if (RecordBatchHeader.TryRead(records, out var header))
        {
            var topicId = part.Replica?.TopicId ?? (_request.ApiVersion >= FirstVersionById ? cursor.TopicId : default);
            failed.Add(new(_request.Connection.Id, topicId, GetTopicName(part, cursor), cursor.Partition), header, error);
        }
    }

    /// <inheritdoc/>
    public void OnFailed(PartitionAppend part)
    {
        // A batch that fails its validation has no parsed header.
        if (RecordBatchHeader.TryRead(part.Batch.Span, out var header))
        {
            failed.Add(GetTarget(part.Replica!), header, part.Error);
        }
    }

    /// <inheritdoc/>
    public bool TryAdmit(PartitionAppend part) => failed.TryAdmit(GetTarget(part.Replica!), part.Header);

    /// <inheritdoc/>
    public bool TryAddProducer(PartitionAppend part)
    {
        if (
            producers is { Budget: var budget }
            && !budget.HasCapacity(ProducerMeter.EntryBytes, isNew: false)
            && !budget.Admit(ProducerMeter.EntryBytes, isNew: false, _request.IdentifyClient(), part.Replica!.Shard.Loop.NowUs)
        )
        {
            return false;
        }

        producers?.OnAdmitted();
        return true;
    }

    /// <summary>Posts every valid append to its shard, or responds immediately if there is none.</summary>
    public void Append() => Append(onlyHeld: false);

    private void Append(bool onlyHeld)
    {
        foreach (var part in Parts)
        {
            if (IsPending(part, onlyHeld) && part.FollowSwitches() is { } running)
            {
                AppendAfter(running, onlyHeld);
                return;
            }
        }

        foreach (var part in Parts)
        {
            if (IsPending(part, onlyHeld))
            {
                GetOrCreateTask(part.Replica!.Shard).Add(part);
            }
        }

        if (_tasks.Count == 0)
        {
            OnAcknowledged();
            return;
        }

        Arm(_tasks.Count);

        // The last post may complete the request and return this object to the pool, so copy the fields first.
        var tasks = _tasks;
        var count = _tasks.Count;
        var request = _request;
        var mayBeHeld = _verifier is not null;
        for (var i = 0; i < count; i++)
        {
            var task = tasks[i];
            if (mayBeHeld)
            {
                // A held append is posted again later, and no subsequent request may overtake it, so it cannot use the request's queue.
                task.Shard.Loop.PostOrRun(task);
            }
            else
            {
                request.Queue(task.Shard.Loop, task);
            }
        }
    }

    /// <inheritdoc/>
    protected override void OnAppended()
    {
        // The connection's next request must wait for the held appends.
        if (_verifier is null || !Parts.Exists(IsHeld))
        {
            _request.MarkApplied();
        }
    }

    /// <inheritdoc/>
    protected override void OnAcknowledged()
    {
        if (_verifier is { } verifier && Parts.Find(IsHeld) is { } held)
        {
            VerifyTransaction(verifier, held.Header);
            return;
        }

        if (traffic is { IsEnabled: true })
        {
            RecordTraffic(traffic);
        }

        var request = _request;
        if (_acks == 0)
        {
            var rejected = Parts.Find(p => p.Error != ErrorCode.None);
            var reason = rejected is null ? null : $"a Produce request with acks=0 failed with {rejected.Error.ProtocolName()}";
            Clear();
            if (reason is null)
            {
                request.CompleteWithoutReply();
            }
            else
            {
                // As in Kafka, closing the connection is the only way to report an error for acks=0.
                request.CompleteAndReject(reason);
            }

            return;
        }

        try
        {
            WriteResponse(request);
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            Clear();
            request.Fail(e);
            return;
        }

        Clear();
        request.Complete();
    }

    private ProduceTarget GetTarget(Replica replica) =>
        new(_request.Connection.Id, replica.TopicId, replica.Partition.Topic, replica.Partition.Partition);

    private void RecordTraffic(BrokerTraffic counters)
    {
        foreach (var part in Parts)
        {
            if (part.Replica is { } replica)
            {
                counters.GetTopic(replica).RecordProduce(part.Header.RecordCount, part.Batch.Length, part.Error);
            }
        }
    }

    // The request has not been applied, so the connection's later requests cannot overtake it.
    private void AppendAfter(ReplicaSwitch running, bool onlyHeld) => running.WhenEnded(_request.Loop, () => Append(onlyHeld));

    private static bool IsPending(PartitionAppend part, bool onlyHeld) => part.Error == ErrorCode.None && (!onlyHeld || part.IsHeld);

    private static bool IsHeld(PartitionAppend part) => part.IsHeld && part.Error == ErrorCode.None;

    private void VerifyTransaction(TransactionVerifier verifier, in RecordBatchHeader producer)
    {
        var view = ProduceRequestView.Parse(Body, 0, _request.ApiVersion);
        var partitions = Parts.FindAll(IsHeld).ConvertAll(part => part.Replica!.Partition);
        var query = new TransactionVerifier.TransactionVerificationQuery(producer.ProducerId, producer.ProducerEpoch, partitions);
        verifier.Verify(Encoding.UTF8.GetString(view.TransactionalId), query, _request.ApiVersion, getResult =>
            _request.Loop.Post(new ActionTask(() => OnVerified(query, getResult)))
        );
    }

    private void OnVerified(
        TransactionVerifier.TransactionVerificationQuery query,
        Func<TopicPartition, TransactionVerifier.TransactionVerificationResult> getResult
    )
    {
        foreach (var part in Parts.FindAll(IsHeld))
        {
            // Batches with different producer epochs cannot all belong to the ongoing transaction.
            var result =
                part.Header.ProducerEpoch == query.Epoch
                    ? getResult(part.Replica!.Partition)
                    : new TransactionVerifier.TransactionVerificationResult(ErrorCode.InvalidProducerEpoch, null);
            if (result.Error == ErrorCode.None)
            {
                part.Check = TransactionCheck.Passed;
            }
            else
            {
                part.Reject(result.Error, result.Message);
            }
        }

        ReturnTasks();
        Append(onlyHeld: true);
    }

    private void WriteResponse(Request request)
    {
        var cursor = new ProduceCursor(Body, _topicsOffset, request.ApiVersion);
        var response = new ProduceResponseWriter(request.Reply, request.ApiVersion, cursor.TopicsLeft);
        var next = 0;
        List<ProduceResponse.NodeEndpoint>? leaders = null;
        while (cursor.NextTopic())
        {
            response.BeginTopic(cursor.TopicName, cursor.TopicId, cursor.PartitionCount);
            while (cursor.NextPartition())
            {
                var part = Parts[next++];
                var leader =
                    part.Error == ErrorCode.NotLeaderOrFollower && request.ApiVersion >= FirstVersionWithLeaders
                        ? partitions.FindCurrentLeader(GetTopicName(part, cursor), cursor.Partition, request.Connection.Listener.Name)
                        : null;
                WritePart(ref response, cursor.Partition, part, leader);
                if (leader?.Endpoint is not null)
                {
                    AddOnce(leaders ??= [], leader);
                }
            }
        }

        request.ThrottleTimeOffset = response.End(throttleMs: 0, leaders);
    }

    private static void AddOnce(List<ProduceResponse.NodeEndpoint> leaders, PartitionLeader leader)
    {
        if (!leaders.Exists(known => known.NodeId == leader.NodeId))
        {
            var host = leader.Endpoint!.Host;
            var port = leader.Endpoint.Port;
            leaders.Add(
                new()
                {
                    NodeId = leader.NodeId,
                    Host = host,
                    Port = port,
                    Rack = leader.Rack,
                }
            );
        }
    }

    private static void WritePart(ref ProduceResponseWriter response, int index, PartitionAppend part, PartitionLeader? leader)
    {
        response.WritePartition(
            new ProducedPartition
            {
                Index = index,
                Error = part.Error,
                BaseOffset = part.BaseOffset,
                LogAppendTimeMs = part.LogAppendTimeMs,
                LogStartOffset = part.LogStartOffset,
                RecordErrors = GetRecordErrors(part),
                ErrorMessage = part.ErrorMessage,
                CurrentLeaderId = leader?.NodeId ?? -1,
                CurrentLeaderEpoch = leader?.Epoch ?? -1,
            }
        );
    }

    private static List<ProduceResponse.BatchIndexAndErrorMessage>? GetRecordErrors(PartitionAppend part) =>
        part
            .RecordErrors?.Errors.Select(e => new ProduceResponse.BatchIndexAndErrorMessage
            {
                BatchIndex = e.BatchIndex,
                BatchIndexErrorMessage = e.Message,
            })
            .ToList();

    private AppendTask GetOrCreateTask(PartitionShard shard)
    {
        if (shard.Index >= _tasksByShard.Length)
        {
            // Each additional log directory has its own shards.
            Array.Resize(ref _tasksByShard, shard.Index + ShardSet.Count);
        }

        var task = _tasksByShard[shard.Index];
        if (task is not null)
        {
            return task;
        }

        if (_spareTasks.Count > 0)
        {
            task = _spareTasks[^1];
            _spareTasks.RemoveAt(_spareTasks.Count - 1);
        }
        else
        {
            task = new AppendTask();
        }

        task.Begin(shard, this, committed: _acks == -1, _timeoutMs, isAwaited: _acks != 0);
        _tasksByShard[shard.Index] = task;
        _tasks.Add(task);
        return task;
    }

    private void ReturnTasks()
    {
        foreach (var task in _tasks)
        {
            _tasksByShard[task.Shard.Index] = null;
            _spareTasks.Add(task);
        }

        _tasks.Clear();
    }

    private void Clear()
    {
        ReturnTasks();
        _spareParts.AddRange(CollectionsMarshal.AsSpan(Parts));
        _verifier = null;
        Parts.Clear();
        _body.Release();
        _body = null!;
        _request = null!;
        pool.Return(this);
    }
}
