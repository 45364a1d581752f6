using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Repair;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Runs a <see cref="DirectoryRepair"/> for each log directory, connects it to the other brokers, and reports the damaged replicas to the
/// controller. Thread-safe.
/// </summary>
internal sealed class BrokerRepair : BrokerFeature
{
    // This limit keeps a heartbeat small.
    private const int MaxReported = 5000;
    private const int FetchBytes = 1 << 20,
        FetchTimeoutMs = 5_000,
        FoundHoldMs = 1_000;

    private readonly BrokerContext _broker;
    private readonly BrokerLifecycle _lifecycle;
    private readonly BrokerConnections _connections;
    private readonly OrderedDictionary<DirectoryHealth, DirectoryRepair> _directories = [];
    private readonly Lock _reporting = new();

    public BrokerRepair(
        BrokerContext broker,
        IDisk disk,
        LogManager logs,
        BrokerLifecycle lifecycle,
        BrokerConnections connections,
        ConditionHistory history
    )
    {
        (_broker, _lifecycle, _connections) = (broker, lifecycle, connections);
        var dependencies = new RepairDependencies
        {
            NodeId = broker.Config.NodeId,
            Disk = disk,
            Replicas = broker.Replicas,
            Metadata = broker.Metadata,
            IsEnabled = () => broker.Live.Broker.IsHealingEnabled,
            GetScrubRate = () => broker.Live.Broker.Long("barnabas.log.scrub.bytes.per.second"),
            Fetch = Fetch,
            FindCopyCommand = replica =>
                replica.State.Config.Mirror is { State: not (MirrorState.Promoting or MirrorState.Promoted) } mirror
                    ? $"barnabas mirror resync {mirror.Mirror} {replica.Partition.Topic}"
                    : null,
            Report = message => broker.Log.Warn("healing", message),
            // A repair can end before anything lists its condition.
            OnFound = damage => history.Record(Describe(damage), FoundHoldMs),
            AreLogsOpening = () => logs.IsOpening,
            OnChanged = () =>
            {
                ReportDamage();
                history.Refresh();
            },
        };
        foreach (var directory in logs.Directories.All)
        {
            var loop = new Loop("repair", broker.Threads.NewDiskHost(), broker.Clock);
            _directories.Add(directory.Health, new DirectoryRepair(directory, loop, dependencies));
        }

        // A recovered replica starts its directory's loading before it stops counting as recovering.
        lifecycle.IsDamageIncomplete = count =>
            dependencies.IsEnabled() && (count == MaxReported || logs.IsOpening || _directories.Values.Any(each => each.IsLoading));
    }

    /// <summary>The damaged replicas.</summary>
    public IEnumerable<ReplicaDamage> Damage => _directories.Values.SelectMany(directory => directory.Damage);

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent) => _directories[replica.Shard.Health].OnReplica(replica);

    /// <inheritdoc/>
    /// <remarks>One more than the limit shows that the list is incomplete.</remarks>
    public override void ListConditions(List<Condition> conditions) =>
        conditions.AddRange(Damage.Where(damage => !damage.Replica.HasEnded).Take(ConditionHistory.MaxPerKind + 1).Select(Describe));

    /// <summary>Ends the repairs. Call it before the logs close.</summary>
    public void Close(Action closed)
    {
        _connections.Close();
        AsyncSteps.RunInSequence([.. _directories.Values.Select(directory => (Action<Action>)directory.Stop)], closed);
    }

    private Condition Describe(ReplicaDamage damage)
    {
        var (partition, range) = (damage.Replica.Partition, damage.First);
        var name = $"the replica of {partition} on broker {_broker.Config.NodeId}";
        var records = $"the records from {range.FirstOffset} to {range.NextOffset - 1}";
        return new(ConditionKind.ReplicaDamaged, $"{partition}")
        {
            Topic = partition.Topic,
            Partition = partition.Partition,
            Severity = damage.Advice is not null && damage.Replica.State.IsLeader ? ConditionSeverity.Critical : ConditionSeverity.Warning,
            Cause = $"{name} is damaged: {range}",
            PastCause = $"{name} was damaged: {records} were {(range.IsMissing ? "missing" : "corrupt")}",
            Action = damage.State switch
            {
                RepairState.Repairing => "the broker began to repair the damaged segments",
                RepairState.Copying => "the broker began to copy the whole log from the leader",
                RepairState.NoIntactCopy => "none, because no reachable replica was intact",
                RepairState.Denied => "none, because another broker denied the fetch of its copy",
                RepairState.AwaitsController => "none, because the controller could not let the replica leave the ISR for a new copy",
                RepairState.OldMetadataVersion =>
                    "none, because the broker has started below metadata.version 3.7-IV2, which a whole copy needs",
                RepairState.NoSpace => "none, because the disk had no space for the repair",
                _ => HealingConditions.Disabled,
            },
            Remedy = damage.Advice ?? "wait for the repair",
            FollowUp =
                damage.State == RepairState.Copying ? "check the disk, and delete the partition's stray directory" : "check the disk",
        };
    }

    private void Fetch(int brokerId, Replica replica, long offset, Action<PeerBatches> done) =>
        _connections.Send<FetchResponse>(
            brokerId,
            RepairFetch.Create(replica.TopicId, replica.Partition.Partition, offset, FetchBytes),
            FetchTimeoutMs,
            response =>
                done(
                    response is { Responses: [{ Partitions: [var only] }] }
                        ? new PeerBatches(only.ErrorCode, only.Records ?? [], only.LogStartOffset, only.HighWatermark)
                        : new PeerBatches(response?.ErrorCode is { } error and not ErrorCode.None ? error : ErrorCode.NetworkException, [])
                )
        );

    // The lock keeps an older list from overtaking a newer one.
    private void ReportDamage()
    {
        lock (_reporting)
        {
            var reported = Damage.Where(damage => damage.Replica.State.ReplicaCount > 1 && _broker.Live.Broker.IsHealingEnabled);
            _lifecycle.ReportDamaged([
                .. reported.Take(MaxReported).Select(each => (each.Replica.TopicId, each.Replica.Partition.Partition, each.MinIsrForCopy)),
            ]);
        }
    }
}
