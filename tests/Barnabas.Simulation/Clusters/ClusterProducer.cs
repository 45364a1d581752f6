using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Schedules;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// An idempotent or transactional producer of any partition. Retries each batch until it is acknowledged or rejected, and may
/// pipeline several. A transaction has several batches, and often stays open for a while. Owned by its loop.
/// </summary>
/// <param name="world">The cluster.</param>
/// <param name="transactionalId">The transactional ID, or null for an idempotent producer.</param>
/// <param name="random">Determines the partitions and the transactions.</param>
internal abstract class ClusterProducer(WholeClusterWorld world, string? transactionalId, Randomness random)
    : ClusterClient(world, world.Connections, random)
{
    /// <summary>The transaction timeout. It exceeds all clock jumps together, so the coordinator never aborts a transaction.</summary>
    public const int TimeoutMs = int.MaxValue;

    private readonly Dictionary<(string Topic, int Partition), int> _sequences = [];
    private readonly List<PendingBatch> _batches = [];
    private long _producerId = -1,
        _endsAtUs;
    private short _epoch;
    private int _coordinator,
        _batchesLeft;
    private bool _isOpen,
        _commits;

    /// <summary>The number of batches that were acknowledged or rejected.</summary>
    public int CompletedCount { get; private set; }

    /// <inheritdoc/>
    public override bool IsDone => _batches.Count == 0 && !_isOpen;

    /// <summary>The partition of the current batches.</summary>
    protected int Partition { get; private set; }

    /// <summary>The records of the oldest current batch.</summary>
    protected TextRecord[] Records => _batches[0].Records;

    /// <summary>The timestamps of that batch's attempts that have received KAFKA_STORAGE_ERROR.</summary>
    protected List<long> StorageErrorTimestamps => _batches[0].StorageErrorTimestamps;

    protected bool IsTransactional => transactionalId is not null;

    private int Sequence => _sequences.GetValueOrDefault((Topic.Name, Partition));

    /// <inheritdoc/>
    public override string ToString() => $"producer {_producerId}/{_epoch}, sequence {Sequence},";

    /// <summary>Returns the records of the next batches for <see cref="Partition"/>, which are pipelined. May change the topic.</summary>
    protected abstract IEnumerable<TextRecord[]> CreateBatches();

    /// <summary>Returns whether an idempotent producer replaces its ID now, so that no log knows it.</summary>
    protected virtual bool Restarts() => false;

    /// <summary>Called before each attempt to send the batches. Returns their compression.</summary>
    protected virtual CompressionType BeginAttempt() => CompressionType.None;

    /// <summary>Receives the base offset of the oldest batch, or -1 if the leader has not returned it.</summary>
    protected abstract void OnAcknowledged(long offset);

    /// <summary>Returns whether the batch may be rejected with an error that is not retriable.</summary>
    protected abstract bool MayBeRejected(ErrorCode error);

    /// <summary>Called when the coordinator has confirmed the outcome of a transaction.</summary>
    protected abstract void OnEnded(bool isCommitted);

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (transactionalId is not null && _coordinator == 0)
        {
            FindCoordinator(1, transactionalId, node => _coordinator = node);
        }
        else if (_producerId < 0)
        {
            InitProducerId();
        }
        else if (_batches.Count > 0 || (_isOpen ? _batchesLeft > 0 : World.IsWriting))
        {
            Write();
        }
        else if (_isOpen && World.Clock.MonotonicUs >= _endsAtUs)
        {
            End();
        }
        else
        {
            Backoff();
        }
    }

    private void InitProducerId() =>
        Send<InitProducerIdResponse>(
            transactionalId is null ? RandomNode : _coordinator,
            new InitProducerIdRequest
            {
                TransactionalId = transactionalId,
                ProducerId = -1,
                ProducerEpoch = -1,
                TransactionTimeoutMs = TimeoutMs,
            },
            reply =>
            {
                if (HandleError(reply?.ErrorCode, "begins"))
                {
                    (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
                }

                Backoff();
            }
        );

    private void Write()
    {
        if (transactionalId is not null && !_isOpen)
        {
            (_isOpen, _commits, _batchesLeft) = (true, Random.Chance(0.7), 1 + Random.Next(3));
            _endsAtUs = World.Clock.MonotonicUs + (Random.Chance(0.5) ? Random.Next(2_500_000) : 0);
        }

        if (_batches.Count == 0)
        {
            Partition = Random.Next(WholeClusterWorld.Partitions);
            _batches.AddRange(CreateBatches().Select(records => new PendingBatch(records, [])));
        }

        var options = new BatchOptions
        {
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            IsTransactional = _isOpen,
            Compression = BeginAttempt(),
        };
        var nowMs = World.Clock.WallMs;
        var encoded = _batches.Select(
            (batch, index) =>
                TextRecord.Encode(
                    batch.Records,
                    options with
                    {
                        BaseSequence = Sequence + _batches[..index].Sum(each => each.Records.Length),
                    },
                    nowMs
                )
        );
        Produce(Partition, [.. encoded], transactionalId, results => OnResults(results, nowMs));
    }

    private void OnResults(ProduceResult[] results, long timestampMs)
    {
        foreach (var (batch, _) in _batches.Zip(results).Where(pair => pair.Second.Error == ErrorCode.KafkaStorageError))
        {
            batch.StorageErrorTimestamps.Add(timestampMs);
        }

        // As in librdkafka, an acknowledgement covers the earlier batches. A restarted leader rejects their retries as out of order.
        var acknowledged = Array.FindLastIndex(results, result => result.IsAcknowledged) + 1;
        Array.ForEach(results[..acknowledged], CompleteBatch);
        var isRetried = results[acknowledged..].Any(result => result.IsRetriable) || results.Length - acknowledged < _batches.Count;
        foreach (var (index, result) in results.Index().Where(each => each.Item is { IsAcknowledged: false, IsRetriable: false }))
        {
            Invariant.ExpectedErrors.Require(
                index == acknowledged && !isRetried
                    ? HandleRejection(result.Error!.Value)
                    : result.Error == ErrorCode.OutOfOrderSequenceNumber,
                $"{this} gets {result.Error} for batch {index} to partition {Partition}"
            );
        }

        if (_batches.Count == 0 && !IsTransactional && Restarts())
        {
            _producerId = -1;
            _sequences.Clear();
        }
    }

    private void CompleteBatch(ProduceResult result)
    {
        OnAcknowledged(result.IsAcknowledged ? result.Offset : -1);
        _sequences[(Topic.Name, Partition)] = Sequence + Records.Length;
        _batches.RemoveAt(0);
        _batchesLeft--;
        CompletedCount++;
    }

    // An earlier attempt may still arrive. Like real clients, the producer fences that attempt with a new epoch.
    private bool HandleRejection(ErrorCode error)
    {
        if (!MayBeRejected(error))
        {
            return false;
        }

        CompletedCount++;
        _batches.Clear();
        (_commits, _batchesLeft, _endsAtUs) = (false, 0, 0);
        if (!_isOpen)
        {
            _epoch++;
            _sequences.Clear();
        }

        return true;
    }

    private void End() =>
        Send<EndTxnResponse>(
            _coordinator,
            new EndTxnRequest
            {
                TransactionalId = transactionalId!,
                ProducerId = _producerId,
                ProducerEpoch = _epoch,
                Committed = _commits,
            },
            reply =>
            {
                if (HandleError(reply?.ErrorCode, _commits ? "commits" : "aborts"))
                {
                    OnEnded(_commits);
                    _sequences.Clear();
                    (_isOpen, _producerId, _epoch) = (false, reply!.ProducerId, reply.ProducerEpoch);
                }

                Backoff();
            }
        );

    private bool HandleError(ErrorCode? error, string description)
    {
        World.Log($"{this} {description} (coordinator {_coordinator}): {error}");
        Invariant.ExpectedErrors.Require(
            error
                is null
                    or ErrorCode.None
                    or ErrorCode.NotCoordinator
                    or ErrorCode.CoordinatorNotAvailable
                    or ErrorCode.CoordinatorLoadInProgress
                    or ErrorCode.ConcurrentTransactions,
            $"{this} {description} (coordinator {_coordinator}): {error}"
        );
        _coordinator = error is ErrorCode.None or ErrorCode.ConcurrentTransactions ? _coordinator : 0;
        return error == ErrorCode.None;
    }

    private sealed record PendingBatch(TextRecord[] Records, List<long> StorageErrorTimestamps);
}
