using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>
/// A transactional producer that uses the coordinator. It writes to several partitions, commits group offsets, and commits or aborts,
/// retrying each request. Clients that share a transactional ID fence each other. Owned by the simulator's thread.
/// </summary>
internal sealed class ExactlyOnceClient : SimClient
{
    private const short ProduceVersionV1 = 11,
        ProduceVersionV2 = 12;
    private readonly ProducerIdentity _identity;
    private readonly bool _usesV1;
    private readonly Queue<TransactionStep> _plan = new();
    private readonly Dictionary<(string Topic, int Partition), int> _sequences = [];
    private TrackedTransaction? _transaction;
    private bool _isWaiting;
    private bool _hasCoordinators;
    private bool _lingers;
    private bool _hasAddedPartition;
    private bool _needsNewEpoch;
    private bool _wasFenced;
    private int _timeoutMs;
    private int _initNumber;
    private int _number;

    public ExactlyOnceClient(SimWorld world, string name, ProducerEpochs epochs, string id, Randomness workload)
        : base(world, name, workload)
    {
        _identity = new ProducerIdentity(world, id, epochs);
        _usesV1 = workload.Next(100) < world.Scenario.TransactionV1Percent;
    }

    /// <inheritdoc/>
    public override bool IsDone => !_isWaiting && _transaction is null;

    /// <inheritdoc/>
    protected override int ThinkUs() =>
        World.IsHealing ? 100_000
        : _transaction is not null && _lingers ? Random.Next(1_500_000)
        : Random.Next(_transaction is null && Random.Chance(0.3) ? 600_000 : 20_000);

    /// <inheritdoc/>
    protected override void OnDisconnected() => _isWaiting = false;

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_isWaiting || (World.IsHealing && _transaction is null))
        {
            return;
        }

        if (!_hasCoordinators)
        {
            FindCoordinators();
        }
        else if (_identity.ProducerId < 0)
        {
            InitProducerId();
        }
        else if (_transaction is null)
        {
            ActBetweenTransactions();
        }
        else if (World.IsHealing && _plan.Peek() is not TransactionStep.End)
        {
            Abort();
        }
        else
        {
            RunStep(_transaction, _plan.Peek());
        }
    }

    private void ActBetweenTransactions()
    {
        if (Random.Chance(0.3))
        {
            FetchOffset();
        }
        else if (Random.Chance(0.05))
        {
            // Simulate a restart of the producer.
            _identity.Reset();
        }
        else
        {
            PlanTransaction();
        }
    }

    private void PlanTransaction()
    {
        var transaction = World.Ledger.Begin(_identity);
        _plan.Clear();
        var joined = new HashSet<(string, int)>();
        for (var i = Random.Next(5); i > 0; i--)
        {
            if (World.ChooseTopic(Random) is { NeedsId: false, IsCompacted: false } topic)
            {
                var partition = Random.Next(topic.Partitions);
                if (_usesV1 && joined.Add((topic.Name, partition)))
                {
                    _plan.Enqueue(new TransactionStep.AddPartition(topic, partition));
                }

                _plan.Enqueue(new TransactionStep.Write(topic, partition));
            }
        }

        if (_plan.Count == 0 || Random.Chance(0.5))
        {
            if (_usesV1)
            {
                _plan.Enqueue(new TransactionStep.AddOffsets());
            }

            var offsetPartition = Random.Next(GroupModel.PartitionCount);
            _plan.Enqueue(
                new TransactionStep.Commit(
                    offsetPartition,
                    World.Ledger.NextOffset(TransactionLedger.GetGroupId(_identity.Id), offsetPartition, transaction)
                )
            );
        }

        _plan.Enqueue(new TransactionStep.End(Random.Chance(0.65)));
        _lingers = Random.Chance(0.15);
        _hasAddedPartition = false;
        _transaction = transaction;
    }

    // With transaction version 1, EndTxn is invalid before a partition has been added.
    private void Abort()
    {
        if (_usesV1 && !_hasAddedPartition)
        {
            _needsNewEpoch = false;
            _transaction = null;
            _identity.Reset();
            return;
        }

        // It is unknown which batches were written, so the next transaction needs a new epoch.
        _needsNewEpoch = _usesV1;
        _plan.Clear();
        _plan.Enqueue(new TransactionStep.End(IsCommit: false));
    }

    private void FindCoordinators() =>
        SendRequest<FindCoordinatorResponse>(
            new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [_identity.Id] },
            4,
            "finding the coordinator",
            reply =>
            {
                SendRequest<FindCoordinatorResponse>(
                    new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = [TransactionLedger.GetGroupId(_identity.Id)] },
                    4,
                    "finding the group coordinator",
                    group =>
                        _hasCoordinators =
                            HandleError(reply.Coordinators[0].ErrorCode, "finding") is Outcome.Done
                            && HandleError(group.Coordinators[0].ErrorCode, "finding the group coordinator") is Outcome.Done
                );
            }
        );

    private void InitProducerId()
    {
        var latestWhenSent = _identity.Epochs.Latest;
        _initNumber = _identity.Epochs.OnInitSent(World.Clock.MonotonicUs);
        _timeoutMs = 300 + Random.Next(1_200);
        _sequences.Clear();
        SendRequest<InitProducerIdResponse>(
            ExactlyOnceRequests.InitProducerId(_identity.Id, _timeoutMs),
            _usesV1 ? (short)4 : (short)5,
            "beginning",
            reply =>
            {
                if (HandleError(reply.ErrorCode, "beginning") == Outcome.Done)
                {
                    _identity.Adopt(reply.ProducerId, reply.ProducerEpoch);
                    _identity.Epochs.OnAssigned(reply.ProducerId, reply.ProducerEpoch, latestWhenSent);
                }
            }
        );
    }

    private void FetchOffset()
    {
        var offsetPartition = Random.Next(GroupModel.PartitionCount);
        var group = TransactionLedger.GetGroupId(_identity.Id);
        var lowerBound = World.Ledger.GetLowerBound(group, offsetPartition);
        SendRequest<OffsetFetchResponse>(
            ExactlyOnceRequests.Fetch(_identity.Id, offsetPartition, Random.Chance(0.5)),
            8,
            "fetching offsets",
            reply =>
            {
                if (HandleError(reply.Groups[0].ErrorCode, "fetching offsets") == Outcome.Done)
                {
                    var result = reply.Groups[0].Topics[0].Partitions[0];
                    if (result.ErrorCode != ErrorCode.UnstableOffsetCommit)
                    {
                        World.Ledger.OnOffsetFetched(group, offsetPartition, result.CommittedOffset, lowerBound);
                    }
                }
            }
        );
    }

    private void RunStep(TrackedTransaction transaction, TransactionStep step)
    {
        switch (step)
        {
            case TransactionStep.AddPartition join:
                SendRequest<AddPartitionsToTxnResponse>(
                    ExactlyOnceRequests.AddPartition(_identity, join.Topic.Name, join.Partition),
                    3,
                    $"adding {join.Topic.Name}-{join.Partition}",
                    reply => OnStepResponse(transaction, step, reply.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode),
                    isRepeatable: true
                );
                break;
            case TransactionStep.AddOffsets:
                SendRequest<AddOffsetsToTxnResponse>(
                    ExactlyOnceRequests.AddOffsets(_identity),
                    4,
                    "adding offsets",
                    reply => OnStepResponse(transaction, step, reply.ErrorCode),
                    isRepeatable: true
                );
                break;
            case TransactionStep.Write write:
                Write(transaction, write);
                break;
            case TransactionStep.Commit commit:
                SendRequest<TxnOffsetCommitResponse>(
                    ExactlyOnceRequests.Commit(_identity, commit.Partition, commit.Offset),
                    _usesV1 ? (short)4 : (short)5,
                    "committing offsets",
                    reply => OnStepResponse(transaction, step, reply.Topics[0].Partitions[0].ErrorCode),
                    isRepeatable: !_usesV1
                );
                break;
            case TransactionStep.End end:
                End(transaction, end);
                break;
        }
    }

    private void Write(TrackedTransaction transaction, TransactionStep.Write write)
    {
        if (write.Batch is null)
        {
            var values = new string[1 + Random.Next(3)];
            for (var i = 0; i < values.Length; i++)
            {
                values[i] = $"{transaction.Key}/{_number++}-{new string('x', Random.Next(120))}";
            }

            var sequence = _sequences.GetValueOrDefault((write.Topic.Name, write.Partition));
            write.Values = values;
            write.Batch = ExactlyOnceRequests.CreateBatch(_identity, sequence, World.Clock.WallMs, values);
            World.Sent.OnSent(values, isIdempotent: true);
        }

        var request = ExactlyOnceRequests.Produce(_identity.Id, write.Topic.Name, write.Partition, write.Batch, 500 + Random.Next(2_000));
        SendRequest<ProduceResponse>(
            request,
            _usesV1 ? ProduceVersionV1 : ProduceVersionV2,
            $"{write.Values[0].TrimEnd('x')}",
            reply =>
            {
                var result = reply.Responses[0].PartitionResponses[0];
                if (OnStepResponse(transaction, write, result.ErrorCode))
                {
                    var history = World.GetHistory(write.Topic.Id, write.Partition, write.Topic.Name);
                    history.VerifyAcknowledged(result.BaseOffset, write.Values);
                    _sequences[(write.Topic.Name, write.Partition)] =
                        _sequences.GetValueOrDefault((write.Topic.Name, write.Partition)) + write.Values.Length;
                    transaction.Written.Add((write.Topic, history));
                    World.Acknowledged++;
                }
            },
            isRepeatable: true
        );
    }

    private void End(TrackedTransaction transaction, TransactionStep.End end)
    {
        var (producerId, epoch) = (_identity.ProducerId, _identity.Epoch);
        var description = end.IsCommit ? "committing" : "aborting";
        SendRequest<EndTxnResponse>(
            ExactlyOnceRequests.EndTxn(_identity.Id, producerId, epoch, end.IsCommit),
            _usesV1 ? (short)4 : (short)5,
            description,
            reply =>
            {
                if (!OnStepResponse(transaction, end, reply.ErrorCode))
                {
                    return;
                }

                World.Ledger.OnOutcomeReported(transaction, end.IsCommit);
                World.Acknowledged++;
                _transaction = null;
                if (_needsNewEpoch)
                {
                    _needsNewEpoch = false;
                    _identity.Reset();
                    return;
                }

                if (!_usesV1)
                {
                    _sequences.Clear();
                    _identity.Adopt(reply.ProducerId, reply.ProducerEpoch);
                    _identity.Epochs.Observe(reply.ProducerId, reply.ProducerEpoch);
                }

                if (Random.Chance(0.1))
                {
                    RetryEndTxn(producerId, epoch, end.IsCommit, reply);
                }
            },
            isRepeatable: !_usesV1
        );
    }

    // Retry as if the response had been lost. No other request was sent in between.
    private void RetryEndTxn(long producerId, short epoch, bool isCommit, EndTxnResponse first)
    {
        SendRequest<EndTxnResponse>(
            ExactlyOnceRequests.EndTxn(_identity.Id, producerId, epoch, isCommit),
            _usesV1 ? (short)4 : (short)5,
            "retrying EndTxn",
            reply =>
            {
                var isSame = reply.ProducerId == first.ProducerId && reply.ProducerEpoch == first.ProducerEpoch;
                var isRetriable =
                    reply.ErrorCode
                    is ErrorCode.ConcurrentTransactions
                        or ErrorCode.NotCoordinator
                        or ErrorCode.CoordinatorNotAvailable
                        or ErrorCode.CoordinatorLoadInProgress;
                Invariant.IdempotentEndTxn.Require(
                    isRetriable || (reply.ErrorCode == ErrorCode.None && isSame) || _identity.Epochs.MayHaveFenced(_initNumber),
                    $"{Name}: the retried EndTxn of {_identity.Id} returned {reply.ErrorCode} with epoch {reply.ProducerEpoch}"
                );
            }
        );
    }

    // Returns whether the step succeeded. A fatal error aborts the transaction or resets the producer.
    private bool OnStepResponse(TrackedTransaction transaction, TransactionStep step, ErrorCode error)
    {
        if (transaction != _transaction || _plan.Count == 0 || !ReferenceEquals(_plan.Peek(), step))
        {
            return false;
        }

        switch (HandleError(error, $"{step} of {transaction}"))
        {
            case Outcome.Done:
                Invariant.Fencing.Require(!_wasFenced, $"{Name}: {step} of {transaction} was accepted from a fenced producer");
                _plan.Dequeue();
                _hasAddedPartition = true;
                if (step is TransactionStep.Commit commit)
                {
                    World.Shadows.CheckCommitted(
                        TransactionLedger.GetGroupId(_identity.Id),
                        GroupPartition.Topic,
                        commit.Partition,
                        commit.Offset
                    );
                    transaction.Offsets[commit.Partition] = commit.Offset;
                }

                return true;
            case Outcome.Abort:
            case Outcome.Fenced when error == ErrorCode.InvalidTxnState && step is TransactionStep.Commit:
                // The second case also occurs if the group's partition changed its leader during transaction verification.
                Abort();
                break;
            case Outcome.Fenced:
                CheckMayBeFenced(transaction, error);
                _needsNewEpoch = false;
                _transaction = null;
                _identity.Reset();
                break;
        }

        return false;
    }

    private void CheckMayBeFenced(TrackedTransaction transaction, ErrorCode error)
    {
        var elapsedMs = (World.Clock.MonotonicUs - transaction.StartedUs) / 1000;
        Invariant.Fencing.Require(
            _identity.Epochs.MayHaveFenced(_initNumber) || elapsedMs >= _timeoutMs || World.Faults.Has("clock jump"),
            $"{Name}: {error} for {transaction}, which has no rival and used only {elapsedMs} of {_timeoutMs} ms"
        );
    }

    // Sends one request at a time, and records whether the producer was already fenced.
    private void SendRequest<TResponse>(
        IMessage request,
        short version,
        string description,
        Action<TResponse> done,
        bool isRepeatable = false
    )
        where TResponse : IMessage<TResponse>
    {
        _isWaiting = true;
        _wasFenced = _transaction is not null && _identity.IsFenced;
        World.Trace.Log(World.Clock.MonotonicUs, $"{Name}: {description} as ({_identity.ProducerId}, {_identity.Epoch})");
        Call<TResponse>(
            request,
            version,
            reply =>
            {
                _isWaiting = false;
                done(reply);
            },
            isRepeatable
        );
    }

    private Outcome HandleError(ErrorCode error, string description)
    {
        World.Trace.Log(World.Clock.MonotonicUs, $"{Name}: {error} for {description}");
        switch (error)
        {
            case ErrorCode.None:
                return Outcome.Done;
            case ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress:
                _hasCoordinators = false;
                return Outcome.Retry;
            case ErrorCode.ConcurrentTransactions
            or ErrorCode.NotLeaderOrFollower
            or ErrorCode.KafkaStorageError
            or ErrorCode.RequestTimedOut
            or ErrorCode.NotEnoughReplicas:
                return Outcome.Retry;
            case ErrorCode.UnknownTopicOrPartition
            or ErrorCode.OutOfOrderSequenceNumber
            or ErrorCode.InvalidTimestamp
            or ErrorCode.TransactionAbortable:
                return Outcome.Abort;
            case ErrorCode.ProducerFenced
            or ErrorCode.InvalidProducerEpoch
            or ErrorCode.InvalidTxnState
            or ErrorCode.InvalidProducerIdMapping:
                return Outcome.Fenced;
            default:
                throw new ViolationException(Invariant.ExpectedErrors, $"{Name}: {error} for {description}");
        }
    }

    private enum Outcome
    {
        Done,
        Retry,
        Abort,
        Fenced,
    }
}
