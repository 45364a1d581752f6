using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Schedules;

namespace Barnabas.Simulation.Features.Clients;

/// <summary>Produces keyed records to the main topic, and delayed records and cancels to the schedule topic. Owned by its loop.</summary>
internal sealed class FeatureProducer(FeatureSite site, string name, bool isTransactional, Randomness random)
    : ClusterProducer(site.Cluster, isTransactional ? name : null, random)
{
    /// <summary>The delay of the records that outlast a run.</summary>
    public const long LongDelayMs = 1_800_000;

    private readonly List<LedgerBatch> _undecided = [];
    private readonly List<(LedgerBatch Batch, bool IsCommitted)> _outcomes = [];
    private string _topic = WholeClusterWorld.Topic;
    private int _serial;

    /// <inheritdoc/>
    protected override (string Name, Uuid Id) Topic => (_topic, site.GetTopicId(_topic));

    /// <summary>
    /// Whether each ended transaction has its marker. If its records were deleted, the last stable offset does not show that.
    /// </summary>
    public bool HasAllMarkers => _outcomes.TrueForAll(each => each.Batch.IsCommitted is not null);

    private PartitionLedger Ledger => site.Logs.Get(_topic, Partition);

    /// <summary>Verifies that the markers match the outcomes that the coordinator has confirmed.</summary>
    public void VerifyOutcomes() =>
        _outcomes.ForEach(each =>
            Invariant.TransactionAtomic.Require(
                each.Batch.IsCommitted == each.IsCommitted,
                $"{each.Batch.Batch} was reported as {(each.IsCommitted ? "committed" : "aborted")}, but the log disagrees"
            )
        );

    /// <inheritdoc/>
    protected override IEnumerable<TextRecord[]> CreateBatches()
    {
        _topic = site.Plan.Has(Feature.ScheduleTopic) && Random.Chance(0.4) ? FeaturePlan.Schedule : WholeClusterWorld.Topic;

        // A schedule topic may reject a batch for good, and a cancel must know which records are stored.
        var count = _topic != FeaturePlan.Schedule && Random.Chance(0.3) ? 2 + Random.Next(4) : 1;
        if (site.Plan.ValidatesKeys && _topic != FeaturePlan.Schedule && Random.Chance(0.05))
        {
            return
            [
                [CreateRecord() with { Key = SchemaWorkload.UnknownPrefix }],
            ];
        }

        return Enumerable.Range(0, count).Select(_ => Enumerable.Range(0, 1 + Random.Next(4)).Select(_ => CreateRecord()).ToArray());
    }

    /// <inheritdoc/>
    protected override bool Restarts() => Random.Chance(0.15);

    /// <inheritdoc/>
    protected override void OnAcknowledged(long offset)
    {
        Invariant.ExpectedErrors.Require(Records[0].Key != SchemaWorkload.UnknownPrefix, $"{this} stores a key with an unknown schema");
        var batch = Ledger.VerifyAcknowledged(offset, Records);
        Invariant.FailedBatchAbsent.Require(
            !StorageErrorTimestamps.Contains(batch.Batch.Timestamps[0]) || batch.LeaderEpoch < GetLatestLeaderEpoch(),
            $"{batch.Batch} is stored in {Ledger}, although that attempt has received KAFKA_STORAGE_ERROR"
        );
        _undecided.AddRange(IsTransactional ? [batch] : []);
        foreach (var record in Records.Where(_ => _topic == FeaturePlan.Schedule))
        {
            Ledger.Used |= Feature.ScheduleTopic;
            if (record[ScheduleHeaders.Action] is null)
            {
                site.ScheduledIds[Partition].Add(record[ScheduleHeaders.Id]!);
            }
            else
            {
                site.Deliveries.OnCancelled(record);
            }
        }
    }

    /// <inheritdoc/>
    protected override bool MayBeRejected(ErrorCode error)
    {
        if (error == ErrorCode.InvalidRecord && Records[0].Key == SchemaWorkload.UnknownPrefix)
        {
            World.Faults.Add(SchemaWorkload.InvalidKey);
            return true;
        }

        return error switch
        {
            // Uncommitted records have filled the scheduler's memory.
            ErrorCode.PolicyViolation => _topic == FeaturePlan.Schedule && IsTransactional,

            // The leader has replicated the log from after the producer's previous batch.
            ErrorCode.OutOfOrderSequenceNumber => Ledger.DeletedEnd > 0,
            _ => false,
        };
    }

    /// <inheritdoc/>
    protected override void OnEnded(bool isCommitted)
    {
        _outcomes.AddRange(_undecided.Select(batch => (batch, isCommitted)));
        _undecided.Clear();
    }

    private int? GetLatestLeaderEpoch() => World.Hosts.Max(host => host.Node?.Image.Topics.Find(_topic)?.Partitions[Partition].LeaderEpoch);

    private TextRecord CreateRecord()
    {
        var (id, key) = (
            $"{name}-{_serial++}",
            $"{(site.Plan.ValidatesKeys ? site.Schemas!.KeyPrefix : "")}k{Random.Next(site.Plan.KeyCount)}"
        );
        if (_topic != FeaturePlan.Schedule)
        {
            return new TextRecord(key, id + new string('x', Random.Next(site.Plan.MaxValueBytes)));
        }

        // A recent record is the most likely to become due while its cancel is undecided.
        var scheduled = site.ScheduledIds[Partition];
        if (scheduled.Count > 0 && Random.Chance(0.3))
        {
            return new TextRecord(key, id)
                .With(ScheduleHeaders.Id, scheduled[^(1 + Random.Next(Math.Min(scheduled.Count, 12)))])
                .With(ScheduleHeaders.Action, ScheduleHeaders.Cancel);
        }

        var delayMs = Random.Chance(0.15) ? LongDelayMs : Random.Next(8) * 500;
        site.Deliveries.OnSending(id, delayMs);
        return new TextRecord(key, id + new string('x', Random.Next(site.Plan.MaxValueBytes / 2)))
            .With(ScheduleHeaders.Id, id)
            .With(ScheduleHeaders.DelayMs, delayMs);
    }
}
