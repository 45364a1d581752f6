using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Moves leadership away from the log directories that brokers report as impaired, and takes their replicas out of the ISRs that can spare
/// them. It also moves leadership away from damaged replicas, and from one end of each <see cref="BrokenLinks">broken link</see>. The
/// reports are not replicated; every heartbeat repeats them. Owned by the metadata loop.
/// </summary>
internal sealed class Demotions
{
    // Within these times, the other brokers also report the start or the end of a fault that all of them share.
    private const long SlowConfirmationUs = 4_000_000,
        HangConfirmationUs = 1_000_000;

    private readonly Dictionary<int, Report> _reports = [];
    private readonly BrokenLinks _links = new();
    private readonly Dictionary<int, DamageReport> _damaged = [];

    /// <summary>Forgets all reports when this controller loses leadership.</summary>
    public void Clear()
    {
        _reports.Clear();
        _links.Clear();
        _damaged.Clear();
    }

    /// <summary>Stores the report of a heartbeat, and returns the directories whose replicas are kept out of ISRs.</summary>
    public List<Uuid> Add(MetadataImage image, BrokerHeartbeatRequest heartbeat, long nowUs)
    {
        foreach (var (id, _) in _reports.Where(report => !image.IsActive(report.Key, report.Value.BrokerEpoch)).ToList())
        {
            _reports.Remove(id);
        }

        _links.Add(image, heartbeat.BrokerId, heartbeat.LostFollowers, IsDiskStalling);
        AddDamage(heartbeat);
        _reports.Remove(heartbeat.BrokerId, out var earlier);
        if (heartbeat.ImpairedLogDirs.Count == 0)
        {
            return [];
        }

        var report = new Report(heartbeat.BrokerEpoch, heartbeat.MinInsyncReplicas);
        heartbeat.ImpairedLogDirs.ForEach(impaired => report.Causes[impaired.DirectoryId] = (Impairment)impaired.Cause);
        if (report.IsStalling)
        {
            var others = image.Brokers.Values.Where(other => other.IsActive && other.Id != heartbeat.BrokerId).Select(other => other.Id);
            var (isShared, confirmationUs) = report.Has(Impairment.Hung)
                ? (others.All(IsDiskStalling), HangConfirmationUs)
                : (others.Any(IsDiskStalling), SlowConfirmationUs);
            report.UnsharedSinceUs = isShared ? null : earlier?.UnsharedSinceUs ?? nowUs;
            report.IsStallConfirmed =
                earlier?.IsStallConfirmed == true
                || heartbeat.ImpairedLogDirs.Exists(impaired => impaired.IsStallConfirmed)
                || nowUs - report.UnsharedSinceUs >= confirmationUs;
        }

        _reports[heartbeat.BrokerId] = report;
        return [.. report.Causes.Keys.Where(directory => report.GetConfirmed(directory) != Impairment.None)];
    }

    /// <summary>Returns whether a broker has reported a lack of disk space.</summary>
    public bool LacksSpace(int brokerId) =>
        _reports.TryGetValue(brokerId, out var report) && (report.Has(Impairment.LowSpace) || report.Has(Impairment.Full));

    /// <summary>
    /// Demotes the impaired replicas of one broker as far as each partition allows. Returns false if leaderships must wait until the broker
    /// has resigned: it would otherwise trust its session, although it may be unable to store the new metadata.
    /// </summary>
    public bool TryApply(MetadataImage image, LeaderElection election, int brokerId, bool hasResigned, Decision<MetadataRecord> decision)
    {
        var isComplete = true;
        var isAffected =
            _reports.ContainsKey(brokerId) || _links.IsDemoted(brokerId) || _damaged.GetValueOrDefault(brokerId)?.Replicas.Count > 0;
        foreach (var topic in isAffected ? image.Topics.All : [])
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var partition = topic.Partitions[i];
                var isSettled = !partition.IsRecovering && partition.Isr.Contains(partition.Leader);
                if (!isSettled || !partition.Isr.Contains(brokerId) || !IsDemoted(image, topic, i, brokerId))
                {
                    continue;
                }

                var successor = FindSuccessor(image, election, topic, i, brokerId);
                var leader = partition.Leader == brokerId && successor >= 0 ? successor : partition.Leader;
                var leaves = leader != brokerId && IsSpare(image, election, topic, i, partition.Isr, brokerId);
                if (leader != partition.Leader && !hasResigned)
                {
                    isComplete = false;
                }
                else if (leaves || leader != partition.Leader)
                {
                    var isr = leaves ? partition.Isr.Remove(brokerId) : partition.Isr;
                    election.Change(topic, i, partition with { Leader = leader, Isr = isr }, decision);
                }
            }
        }

        return isComplete;
    }

    /// <summary>Returns whether a replica should not lead while a healthy one can.</summary>
    public bool IsDemoted(MetadataImage image, TopicImage topic, int index, int brokerId) =>
        IsImpaired(image, topic, index, brokerId) || IsDamaged(topic, index, brokerId);

    /// <summary>Returns whether a replica should stay outside an ISR, which has enough healthy members without it.</summary>
    public bool IsSpare(MetadataImage image, LeaderElection election, TopicImage topic, int index, ImmutableArray<int> isr, int brokerId)
    {
        var partition = topic.Partitions[index];
        if (_damaged.GetValueOrDefault(brokerId)?.Replicas.GetValueOrDefault((topic.Id, index)) is > 0 and var minIsr)
        {
            return isr.Count(id => id != brokerId) >= minIsr;
        }

        return FindCause(image, topic, partition, brokerId) != Impairment.None
            && FindHealthy(image, election, topic, partition, isr).Length
                >= ReplicaState.GetSafeIsrSize(election.GetMinIsr(topic.Name, _reports[brokerId].MinInsyncReplicas));
    }

    /// <summary>Returns whether a broker has reported its replica as damaged.</summary>
    public bool IsDamaged(TopicImage topic, int index, int brokerId) =>
        _damaged.TryGetValue(brokerId, out var report) && report.Replicas.ContainsKey((topic.Id, index));

    /// <summary>Returns whether this controller has a complete list of a broker's damaged replicas.</summary>
    public bool KnowsDamage(int brokerId) => _damaged.GetValueOrDefault(brokerId) is { IsComplete: true };

    private void AddDamage(BrokerHeartbeatRequest heartbeat)
    {
        var report = _damaged[heartbeat.BrokerId] = new DamageReport(IsComplete: !heartbeat.IsDamageIncomplete);
        heartbeat.DamagedReplicas.ForEach(replica => report.Replicas[(replica.TopicId, replica.PartitionIndex)] = replica.MinIsrForCopy);
    }

    private bool IsImpaired(MetadataImage image, TopicImage topic, int index, int brokerId) =>
        _links.IsDemoted(brokerId) || FindCause(image, topic, topic.Partitions[index], brokerId) != Impairment.None;

    // A damaged replica serves more than an impaired one, but no more than another damaged one.
    private int FindSuccessor(MetadataImage image, LeaderElection election, TopicImage topic, int index, int brokerId)
    {
        var partition = topic.Partitions[index];
        var healthy = FindHealthy(image, election, topic, partition, partition.Isr);
        var intact = healthy.RemoveAll(id => IsDamaged(topic, index, id));
        return election.FindFirstAvailable(partition, intact.IsEmpty && IsImpaired(image, topic, index, brokerId) ? healthy : intact);
    }

    private bool IsDiskStalling(int brokerId) => _reports.TryGetValue(brokerId, out var report) && report.IsStalling;

    // A broker whose stall is not confirmed is neither demoted nor a better choice.
    private ImmutableArray<int> FindHealthy(
        MetadataImage image,
        LeaderElection election,
        TopicImage topic,
        PartitionImage partition,
        ImmutableArray<int> isr
    ) =>
        isr.RemoveAll(id =>
            !election.CanLead(partition, id)
            || _links.IsDemoted(id)
            || FindCause(image, topic, partition, id, needsConfirmation: false) != Impairment.None
        );

    private Impairment FindCause(MetadataImage image, TopicImage topic, PartitionImage partition, int id, bool needsConfirmation = true)
    {
        if (!_reports.TryGetValue(id, out var report) || image.Brokers.Find(id) is not { } broker || broker.Epoch != report.BrokerEpoch)
        {
            return Impairment.None;
        }

        // The metadata need not name the directory of a broker that has only one.
        var directory = broker.Directories switch
        {
            [] => report.Causes.Keys.First(),
            [var only] => only,
            _ => partition.GetDirectory(id),
        };
        var cause = needsConfirmation ? report.GetConfirmed(directory) : report.Causes.GetValueOrDefault(directory);
        return cause.Affects(topic.Name) ? cause : Impairment.None;
    }

    /// <summary>The damaged replicas in a broker's last heartbeat, and whether it has listed all that it knows.</summary>
    private sealed record DamageReport(bool IsComplete)
    {
        /// <summary>Each value is the size that an ISR must keep if the replica leaves it for a new copy, or 0 if it stays.</summary>
        public Dictionary<(Uuid TopicId, int Index), int> Replicas { get; } = [];
    }

    /// <summary>The impaired directories of one registration of a broker, with its default of <c>min.insync.replicas</c>.</summary>
    private sealed record Report(long BrokerEpoch, int MinInsyncReplicas)
    {
        public Dictionary<Uuid, Impairment> Causes { get; } = [];

        public bool IsStalling => Causes.Values.Any(cause => cause.IsStall());

        public long? UnsharedSinceUs { get; set; }

        public bool IsStallConfirmed { get; set; }

        public bool Has(Impairment cause) => Causes.ContainsValue(cause);

        public Impairment GetConfirmed(Uuid directory) =>
            Causes.GetValueOrDefault(directory) is var cause && (IsStallConfirmed || !cause.IsStall()) ? cause : Impairment.None;
    }
}
