using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// An idempotent or transactional producer of the schedule topic. Retries each batch until it is acknowledged or rejected. A transaction
/// has several batches, and often stays open for a while. Owned by its loop.
/// </summary>
/// <param name="world">Supplies the records and verifies the responses.</param>
/// <param name="transactionalId">The transactional ID, or null for an idempotent producer.</param>
/// <param name="random">Determines the partitions and the transactions.</param>
internal sealed class ScheduleProducer(ScheduleWorld world, string? transactionalId, Randomness random)
    : ClusterClient(world.Cluster, world.Cluster.Connections, random)
{
    /// <summary>The transaction timeout. It exceeds all clock jumps together, so the coordinator never aborts a transaction.</summary>
    public const int TimeoutMs = int.MaxValue;

    private readonly int[] _sequences = new int[WholeClusterWorld.Partitions];
    private readonly List<TextRecord> _written = [];
    private TextRecord[] _records = [];
    private long _producerId = -1, _endsAtUs;
    private short _epoch;
    private int _coordinator, _partition, _batchesLeft;
    private bool _isOpen, _commits;

    /// <summary>The number of batches that were acknowledged or rejected.</summary>
    public int CompletedCount { get; private set; }

    /// <inheritdoc/>
    public override bool IsDone => _records.Length == 0 && !_isOpen;

    /// <inheritdoc/>
    protected override (string Name, Uuid Id) Topic => (ScheduleWorld.Schedule, world.ScheduleId);

    /// <inheritdoc/>
    public override string ToString() => $"producer {_producerId}/{_epoch}, sequence {_sequences[_partition]},";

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
        else if (_records.Length > 0 || (_isOpen ? _batchesLeft > 0 : World.IsWriting))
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

    private void InitProducerId() => Send<InitProducerIdResponse>(
        transactionalId is null ? RandomNode : _coordinator,
        new InitProducerIdRequest
        {
            TransactionalId = transactionalId, ProducerId = -1, ProducerEpoch = -1, TransactionTimeoutMs = TimeoutMs,
        },
        reply =>
        {
            if (HandleError(reply?.ErrorCode, "begins"))
            {
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Backoff();
        });

    private void Write()
    {
        if (transactionalId is not null && !_isOpen)
        {
            (_isOpen, _commits, _batchesLeft) = (true, Random.Chance(0.7), 1 + Random.Next(3));
            _endsAtUs = World.Clock.MonotonicUs + (Random.Chance(0.5) ? Random.Next(2_500_000) : 0);
        }

        if (_records.Length == 0)
        {
            _partition = Random.Next(WholeClusterWorld.Partitions);
            _records = world.Workload.CreateBatch(_partition);
        }

        var options = new BatchOptions
        {
            ProducerId = _producerId, ProducerEpoch = _epoch, BaseSequence = _sequences[_partition], IsTransactional = _isOpen,
            Compression = Random.Chance(0.1) ? CompressionType.Lz4 : CompressionType.None,
        };
        var wasStored = world.Checker.Partitions[_partition].IsOnAllReplicas(_records[0]);
        Produce(_partition, TextRecord.Encode(_records, options, World.Clock.WallMs), transactionalId, OnAcknowledged,
            error => OnRejected(error, wasStored));
    }

    private void OnAcknowledged(long offset)
    {
        world.Checker.Partitions[_partition].VerifyAcknowledged(offset, _records);
        if (_isOpen)
        {
            _written.AddRange(_records);
        }

        _sequences[_partition] += _records.Length;
        _records = [];
        _batchesLeft--;
        CompletedCount++;
    }

    // An earlier attempt may still arrive. Like real clients, the producer fences that attempt with a new epoch.
    private bool OnRejected(ErrorCode error, bool wasStored)
    {
        // Rarely, a batch has several large records and exceeds a segment.
        var hasLargeRecord = Array.Exists(_records, record => record.Value?.Length > ScheduleWorkload.LargeBytes);
        if (error != ErrorCode.PolicyViolation && !(error is ErrorCode.InvalidRecord or ErrorCode.RecordListTooLarge && hasLargeRecord))
        {
            return false;
        }

        Invariant.ExpectedErrors.Require(!wasStored, $"{this} got {error} for the retry of a stored batch");
        World.Faults.Add(error == ErrorCode.PolicyViolation ? ScheduleEvents.BudgetFull : ScheduleEvents.TooLarge);
        CompletedCount++;
        (_records, _commits, _batchesLeft, _endsAtUs) = ([], false, 0, 0);
        if (!_isOpen)
        {
            _epoch++;
            Array.Clear(_sequences);
        }

        return true;
    }

    private void End() => Send<EndTxnResponse>(
        _coordinator,
        new EndTxnRequest { TransactionalId = transactionalId!, ProducerId = _producerId, ProducerEpoch = _epoch, Committed = _commits },
        reply =>
        {
            if (HandleError(reply?.ErrorCode, _commits ? "commits" : "aborts"))
            {
                _written.ForEach(record => world.Checker.Outcomes.Add((record, _commits)));
                _written.Clear();
                Array.Clear(_sequences);
                (_isOpen, _producerId, _epoch) = (false, reply!.ProducerId, reply.ProducerEpoch);
            }

            Backoff();
        });

    private bool HandleError(ErrorCode? error, string description)
    {
        World.Log($"{this} {description} (coordinator {_coordinator}): {error}");
        Invariant.ExpectedErrors.Require(
            error is null or ErrorCode.None or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable
                or ErrorCode.CoordinatorLoadInProgress or ErrorCode.ConcurrentTransactions,
            $"{this} {description} (coordinator {_coordinator}): {error}");
        _coordinator = error is ErrorCode.None or ErrorCode.ConcurrentTransactions ? _coordinator : 0;
        return error == ErrorCode.None;
    }
}
