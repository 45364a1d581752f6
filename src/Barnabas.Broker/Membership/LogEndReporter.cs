using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Repair;
using Barnabas.Messages;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Describes this broker's logs of offline partitions that it could lead only after an unclean election, until they have leaders. Owned by
/// the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class LogEndReporter(int nodeId, LocalReplicas replicas, BrokerLifecycle lifecycle)
{
    // These limits keep a heartbeat below a megabyte.
    private const int MaxLogs = 5000,
        MaxEpochs = 8;

    private static readonly RetryBackoff Backoff = new(10, 1000, MaxExponent: 7);

    private readonly HashSet<Replica> _waiting = [];
    private int _attempt;
    private bool _isReporting;

    /// <summary>Handles a replica that was created, changed or removed.</summary>
    public void OnReplica(Replica replica, bool isPresent)
    {
        var partition = isPresent ? replicas.Image.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition) : null;
        if (
            partition is not { Leader: PartitionImage.NoLeader, Replicas.Length: > 1 }
            || partition.Isr.Contains(nodeId)
            || partition.EligibleLeaderReplicas.Contains(nodeId)
        )
        {
            _waiting.Remove(replica);
            return;
        }

        _waiting.Add(replica);
        if (!_isReporting)
        {
            _attempt = 0;
            Schedule();
        }
    }

    // The repetitions inform a new controller, and let a controller notice that the other replicas are overdue.
    private void Schedule()
    {
        _isReporting = _waiting.Count > 0;
        if (_isReporting)
        {
            new LoopTimer(replicas.Loop, () => Send(new(_waiting.Select(Describe).OfType<LogEnd>().Chunk(MaxLogs)))).Set(
                Backoff.GetDelayMs(_attempt++)
            );
        }
    }

    private void Send(Queue<LogEnd[]> chunks)
    {
        if (chunks.TryDequeue(out var logs))
        {
            lifecycle.ReportLogEnds([.. logs], () => replicas.Post(() => Send(chunks)));
        }
        else
        {
            Schedule();
        }
    }

    // The log can change until its shard has learned that the partition has no leader.
    private LogEnd? Describe(Replica replica)
    {
        if (replica is not { Failure: null, State: { LeaderId: PartitionImage.NoLeader } state })
        {
            return null;
        }

        var view = replica.View;
        var epochs = view.Epochs.TruncatedTo(view.LogEndOffset).Entries.TakeLast(MaxEpochs);
        return new LogEnd
        {
            TopicId = replica.TopicId,
            PartitionIndex = replica.Partition.Partition,
            LeaderEpoch = state.LeaderEpoch,
            EndOffset = view.LogEndOffset,
            HasHole = replica.HasHole,
            IsSynced = replicas.IsSynced(replica) && DamagedRange.List(view).Count == 0,
            HighWatermark = view.HighWatermark,
            LastEpochs =
            [
                .. epochs.Select(entry => new BrokerHeartbeatRequest.EpochStart { Epoch = entry.Epoch, StartOffset = entry.StartOffset }),
            ],
        };
    }
}
