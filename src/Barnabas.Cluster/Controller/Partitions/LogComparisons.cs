using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Compares the logs of offline partitions, for the election after a crash of all replicas and for an operator's unclean election. The
/// reports are not replicated; brokers repeat them until the election. Owned by the metadata loop.
/// </summary>
internal sealed class LogComparisons
{
    // A running broker that has not reported a log is still recovering it.
    private const long RecoveryTimeoutFactor = 10;
    private const long SweepIntervalUs = 1_000_000;
    private const int MaxRecords = 10_000;

    private readonly Dictionary<(Uuid TopicId, int Index), Comparison> _pending = [];
    private long _nextSweepUs;

    /// <summary>Forgets all reports when this controller loses leadership.</summary>
    public void Clear() => _pending.Clear();

    /// <summary>Stores a broker's reports. A log does not change while its broker runs and its partition has no leader.</summary>
    public void Add(MetadataImage image, BrokerImage broker, List<LogEnd> logs)
    {
        foreach (var log in logs)
        {
            if (image.Topics.Find(log.TopicId)?.Find(log.PartitionIndex)?.LeaderEpoch == log.LeaderEpoch)
            {
                var key = (log.TopicId, log.PartitionIndex);
                if (_pending.GetValueOrDefault(key)?.LeaderEpoch != log.LeaderEpoch)
                {
                    _pending[key] = new Comparison(log.LeaderEpoch);
                }

                _pending[key].Logs[broker.Id] = (broker.Epoch, log);
            }
        }
    }

    /// <summary>Elects a leader for each partition whose reports are complete or overdue.</summary>
    /// <param name="stateMachine">The controller.</param>
    /// <param name="image">The metadata, with the decision's changes of brokers.</param>
    /// <param name="reported">The logs that this heartbeat describes.</param>
    /// <param name="decision">Receives the records.</param>
    public void Elect(ControllerStateMachine stateMachine, MetadataImage image, List<LogEnd> reported, Decision<MetadataRecord> decision)
    {
        var election = new LeaderElection(image, stateMachine.Settings);
        var (reelectedCount, syncedCount) = (0, 0);
        SortedSet<int> missed = [];
        var earlierCount = decision.Count;
        foreach (var key in SelectDue(stateMachine.NowUs, reported, hasBrokerChanged: earlierCount > 0))
        {
            if (decision.Count - earlierCount >= MaxRecords)
            {
                break;
            }

            var comparison = _pending[key];
            var topic = image.Topics.Find(key.TopicId);
            if (
                topic?.Find(key.Index) is not { Leader: PartitionImage.NoLeader } partition
                || partition.LeaderEpoch != comparison.LeaderEpoch
            )
            {
                _pending.Remove(key);
                continue;
            }

            var logs = comparison.GetElectable(image, election, partition);
            var lastId = election.FindFirstAvailable(partition, partition.LastKnownElr);
            var choice = new LogChoice(image, topic.Name, partition, logs, lastId);
            var leaderId = choice.FindAutomatic();

            // A change of the broker has already elected the leaders that need no comparison.
            if (leaderId == LeaderElection.NoBroker || (earlierCount > 0 && election.FindsLeader(topic.Name, partition)))
            {
                comparison.SinceUs = null;
                continue;
            }

            var absent = partition.Replicas.RemoveAll(id => logs.ContainsKey(id) || !MayReport(image, partition, id));
            var timeoutMs = stateMachine.Settings.LogComparisonTimeoutMs * (absent.Any(image.IsActive) ? RecoveryTimeoutFactor : 1);
            comparison.SinceUs ??= stateMachine.NowUs;
            if (!absent.IsEmpty && stateMachine.NowUs - comparison.SinceUs < timeoutMs * 1000)
            {
                continue;
            }

            election.ElectCompared(topic, key.Index, leaderId, choice.Qualifies(leaderId), decision);
            if (choice.Qualifies(leaderId))
            {
                syncedCount++;
                missed.UnionWith(absent);
                continue;
            }

            if (leaderId == lastId && absent.IsEmpty)
            {
                reelectedCount++;
                continue;
            }

            var last = logs[lastId];
            stateMachine.Settings.Warn(
                $"all replicas of {topic.Name}-{key.Index} have crashed: electing broker {leaderId}, "
                    + $"whose log ends at offset {logs[leaderId].EndOffset}"
                    + (leaderId == lastId ? "" : $", instead of the last leader {lastId}, whose log ends at offset {last.EndOffset}")
                    + (last.HasHole ? " and has a hole" : "")
                    + (absent.IsEmpty ? "" : $". Later records on the absent brokers ({string.Join(", ", absent)}) will be lost")
            );
        }

        if (syncedCount > 0)
        {
            stateMachine.Settings.Warn(
                "all replicas have crashed: electing replicas that have synced all committed records"
                    + (missed.Count == 0 ? "" : $", without the absent brokers ({string.Join(", ", missed)})")
                    + $" (partitions: {syncedCount})"
            );
        }

        if (reelectedCount > 0)
        {
            stateMachine.Settings.Warn(
                $"all replicas have crashed: electing the last leaders, because no other log is better (partitions: {reelectedCount})"
            );
        }
    }

    /// <summary>Returns the best replica that has reported its log so far, or <see cref="LeaderElection.NoBroker"/>.</summary>
    public int FindBest(MetadataImage image, LeaderElection election, TopicImage topic, int index)
    {
        var partition = topic.Partitions[index];
        if (!_pending.TryGetValue((topic.Id, index), out var comparison) || comparison.LeaderEpoch != partition.LeaderEpoch)
        {
            return LeaderElection.NoBroker;
        }

        var logs = comparison.GetElectable(image, election, partition);
        var lastId = election.FindFirstAvailable(partition, partition.LastKnownElr);
        return new LogChoice(image, topic.Name, partition, logs, lastId).FindBest();
    }

    // The number of heartbeats grows with the number of waiting partitions, so checking all of them each time would be quadratic.
    private IEnumerable<(Uuid TopicId, int Index)> SelectDue(long nowUs, List<LogEnd> reported, bool hasBrokerChanged)
    {
        if (nowUs < _nextSweepUs && !hasBrokerChanged)
        {
            return reported.Select(log => (log.TopicId, log.PartitionIndex)).Distinct().Where(_pending.ContainsKey);
        }

        _nextSweepUs = nowUs + SweepIntervalUs;
        return _pending.Keys;
    }

    private static bool MayReport(MetadataImage image, PartitionImage partition, int id) =>
        image.Brokers.Find(id) is { } broker && LogEnds.AreReportedBy(broker) && broker.IsDirectoryOnline(partition.GetDirectory(id));

    private sealed class Comparison(int leaderEpoch)
    {
        public int LeaderEpoch => leaderEpoch;

        public Dictionary<int, (long BrokerEpoch, LogEnd Log)> Logs { get; } = [];

        /// <summary>The time from which a leader could have been elected, or null.</summary>
        public long? SinceUs { get; set; }

        public Dictionary<int, LogEnd> GetElectable(MetadataImage image, LeaderElection election, PartitionImage partition) =>
            partition
                .Replicas.Where(id =>
                    election.CanLead(partition, id)
                    && Logs.TryGetValue(id, out var report)
                    && report.BrokerEpoch == image.Brokers.Find(id)!.Epoch
                )
                .ToDictionary(id => id, id => Logs[id].Log);
    }
}
