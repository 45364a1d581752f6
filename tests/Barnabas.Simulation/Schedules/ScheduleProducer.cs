using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Schedules;

/// <summary>An idempotent or transactional producer of the schedule topic. Owned by its loop.</summary>
/// <param name="world">Supplies the records and verifies the responses.</param>
/// <param name="transactionalId">The transactional ID, or null for an idempotent producer.</param>
/// <param name="random">Determines the partitions and the transactions.</param>
internal sealed class ScheduleProducer(ScheduleWorld world, string? transactionalId, Randomness random)
    : ClusterProducer(world.Cluster, transactionalId, random)
{
    private readonly List<TextRecord> _written = [];
    private bool _wasStored;

    /// <inheritdoc/>
    protected override (string Name, Uuid Id) Topic => (ScheduleWorld.Schedule, world.ScheduleId);

    /// <inheritdoc/>
    protected override IEnumerable<TextRecord[]> CreateBatches() => [world.Workload.CreateBatch(Partition)];

    /// <inheritdoc/>
    protected override CompressionType BeginAttempt()
    {
        _wasStored = world.Checker.Partitions[Partition].IsOnAllReplicas(Records[0]);
        return Random.Chance(0.1) ? CompressionType.Lz4 : CompressionType.None;
    }

    /// <inheritdoc/>
    protected override void OnAcknowledged(long offset)
    {
        world.Checker.Partitions[Partition].VerifyAcknowledged(offset, Records);
        if (IsTransactional)
        {
            _written.AddRange(Records);
        }
    }

    /// <inheritdoc/>
    protected override bool MayBeRejected(ErrorCode error)
    {
        // Rarely, a batch has several large records and exceeds a segment.
        var hasLargeRecord = Array.Exists(Records, record => record.Value?.Length > ScheduleWorkload.LargeBytes);
        if (error != ErrorCode.PolicyViolation && !(error is ErrorCode.InvalidRecord or ErrorCode.RecordListTooLarge && hasLargeRecord))
        {
            return false;
        }

        Invariant.ExpectedErrors.Require(!_wasStored, $"{this} got {error} for the retry of a stored batch");
        World.Faults.Add(error == ErrorCode.PolicyViolation ? ScheduleEvents.BudgetFull : ScheduleEvents.TooLarge);
        return true;
    }

    /// <inheritdoc/>
    protected override void OnEnded(bool isCommitted)
    {
        _written.ForEach(record => world.Checker.Outcomes.Add((record, isCommitted)));
        _written.Clear();
    }
}
