using System.Collections.Immutable;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Computes a partition's leader, ISR and ELR after any change in replica availability. Immutable. The rules are Kafka's: an unavailable
/// replica leaves the ISR unless it is the last member, and a leader stays while it is available.
/// </summary>
/// <param name="image">The metadata after the change that triggers the elections.</param>
/// <param name="settings">The controller settings.</param>
internal sealed class LeaderElection(MetadataImage image, ControllerSettings settings)
{
    public const int NoBroker = -1;

    private const string UncleanKey = "unclean.leader.election.enable";

    /// <summary>Whether eligible leader replicas (ELR) are enabled.</summary>
    public static bool IsElrEnabled(MetadataImage image) =>
        image.Features.MetadataVersion.HasElr && image.Features.GetLevel(SupportedFeatures.EligibleLeaderReplicas) > 0;

    /// <summary>Updates every partition after a broker change.</summary>
    /// <param name="decision">Receives the records.</param>
    /// <param name="getUncleanId">Returns the broker that may have lost records of a partition, or <see cref="NoBroker"/>.</param>
    public void Run(Decision<MetadataRecord> decision, Func<PartitionImage, int>? getUncleanId = null)
    {
        foreach (var topic in image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                Run(topic, i, topic.Partitions[i], decision, getUncleanId?.Invoke(topic.Partitions[i]) ?? NoBroker);
            }
        }
    }

    /// <summary>
    /// Updates one partition. <paramref name="partition"/> is its current state, which may be newer than the state in
    /// <paramref name="topic"/>.
    /// </summary>
    public void Run(TopicImage topic, int index, PartitionImage partition, Decision<MetadataRecord> decision, int uncleanId = NoBroker)
    {
        if (ComputeChange(topic.Name, partition, partition, uncleanId, allowUnclean: null) is { } change)
        {
            Add(topic, index, change, decision);
        }
    }

    /// <summary>Elects the preferred leader. Returns false if it is unavailable, demoted or not in the ISR.</summary>
    public bool ElectPreferred(TopicImage topic, int index, Demotions demotions, Decision<MetadataRecord> decision)
    {
        var partition = topic.Partitions[index];
        var preferred = partition.Replicas[0];
        if (!partition.Isr.Contains(preferred) || !CanLead(partition, preferred) || demotions.IsDemoted(image, topic, index, preferred))
        {
            return false;
        }

        Add(topic, index, new PartitionChangeRecord { Leader = preferred }, decision);
        return true;
    }

    /// <summary>Returns whether a partition gets a new leader without a comparison of logs.</summary>
    public bool FindsLeader(string topic, PartitionImage partition) =>
        ComputeChange(topic, partition, partition, NoBroker, allowUnclean: null) is { Leader: >= 0 };

    /// <summary>Elects the available replica that <see cref="LogComparisons"/> has chosen, and records whether it qualifies.</summary>
    public void ElectCompared(TopicImage topic, int index, int leaderId, bool isSynced, Decision<MetadataRecord> decision)
    {
        if (!topic.Partitions[index].LastKnownElr.Contains(leaderId))
        {
            // This record tells the brokers that the new leader has merely crashed, and was not out of sync.
            Add(topic, index, new PartitionChangeRecord { LastKnownElr = [leaderId] }, decision);
        }

        var isElected = ElectUnclean(topic, index, leaderId, decision, isSynced);
        Check.That(isElected);
    }

    /// <summary>
    /// Performs an unclean election, which may lose acknowledged records. <paramref name="bestId"/> is the available replica with the
    /// latest log, or <see cref="NoBroker"/> if that is unknown. Returns false if no replica is available.
    /// </summary>
    public bool ElectUnclean(TopicImage topic, int index, int bestId, Decision<MetadataRecord> decision, bool isBestSynced = false)
    {
        var partition = topic.Partitions[index];
        if (ComputeChange(topic.Name, partition, partition, NoBroker, allowUnclean: true, bestId) is { Leader: >= 0 } change)
        {
            change.IsLeaderSynced = isBestSynced && change.Leader == bestId;
            Add(topic, index, change, decision);
            return true;
        }

        // As a last resort, elect an outdated replica, or else a missing replica, which starts empty. The elected broker reports its
        // directory afterwards.
        foreach (var marker in (ReadOnlySpan<Uuid>)[DirectoryIds.Outdated, DirectoryIds.Missing])
        {
            for (var i = 0; i < partition.Replicas.Length; i++)
            {
                if (partition.Directories[i] == marker && image.IsActive(partition.Replicas[i]))
                {
                    var usable = partition with { Directories = partition.Directories.SetItem(i, DirectoryIds.Unassigned) };
                    var election = ComputeChange(topic.Name, partition, usable, NoBroker, allowUnclean: true)!;
                    election.Directories = [.. usable.Directories];
                    Add(topic, index, election, decision);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Changes the replica set. Returns false if the new ISR has no current ISR member and unclean election is disabled.</summary>
    public bool Assign(TopicImage topic, int index, PartitionImage desired, Demotions demotions, Decision<MetadataRecord> decision)
    {
        var before = topic.Partitions[index];
        if (!desired.Isr.IsEmpty && !desired.Isr.Any(before.Isr.Contains) && !AllowsUncleanElection(topic.Name))
        {
            return false;
        }

        var after = Reassignment.CompleteIfReady(image, topic, index, desired, demotions);
        if (ComputeChange(topic.Name, before, after, NoBroker, allowUnclean: null) is { } change)
        {
            Add(topic, index, change, decision);
        }

        return true;
    }

    /// <summary>
    /// Applies the ISR and recovery state that a leader proposed, and returns the resulting partition. The change can complete a
    /// reassignment that removes this leader.
    /// </summary>
    public PartitionImage ApplyIsr(
        TopicImage topic,
        int index,
        ImmutableArray<int> isr,
        bool isRecovering,
        Demotions demotions,
        Decision<MetadataRecord> decision
    )
    {
        var partition = topic.Partitions[index];
        var desired = Reassignment.CompleteIfReady(
            image,
            topic,
            index,
            partition with
            {
                Isr = isr,
                IsRecovering = isRecovering,
            },
            demotions
        );
        if (ComputeChange(topic.Name, partition, desired, NoBroker, allowUnclean: false) is not { } change)
        {
            return partition;
        }

        Add(topic, index, change, decision);
        return partition.Apply(change);
    }

    /// <summary>Moves the leadership within the ISR, or shrinks the ISR.</summary>
    public void Change(TopicImage topic, int index, PartitionImage desired, Decision<MetadataRecord> decision)
    {
        Check.That(desired.Isr.Contains(desired.Leader) && desired.Isr.All(topic.Partitions[index].Isr.Contains));
        if (ComputeChange(topic.Name, topic.Partitions[index], desired, NoBroker, allowUnclean: false) is { } change)
        {
            Add(topic, index, change, decision);
        }
    }

    /// <summary>Returns a topic's <c>min.insync.replicas</c>. A cluster-wide value always exists while ELR is enabled.</summary>
    public int GetMinIsr(string topic, int brokerDefault = 1) =>
        GetConfig(topic, ClusterMinIsr.Key) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : brokerDefault;

    /// <summary>Bumps the leader epoch of every partition of a topic, and keeps the leaders.</summary>
    public void BumpEpochs(TopicImage topic, Decision<MetadataRecord> decision)
    {
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            Add(topic, i, new PartitionChangeRecord { Leader = topic.Partitions[i].Leader }, decision);
        }
    }

    /// <summary>Empties the ELRs of the online partitions of a topic, or of all topics if the name is empty.</summary>
    public void ClearElr(string topicName, Decision<MetadataRecord> decision)
    {
        decision.Add(new MetadataRecord(ClearElrRecord.RecordType, 0, new ClearElrRecord { TopicName = topicName }));

        // An offline partition commits nothing, so its ELR and its last leader stay valid. Without them, only an operator could elect.
        foreach (
            var topic in topicName.Length == 0 ? image.Topics.All
            : image.Topics.Find(topicName) is { } named ? [named]
            : []
        )
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (
                    topic.Partitions[i] is { Leader: PartitionImage.NoLeader } offline
                    && CreateChangeRecord(offline with { EligibleLeaderReplicas = [], LastKnownElr = [] }, offline) is { } restoration
                )
                {
                    Add(topic, i, restoration, decision);
                }
            }
        }
    }

    /// <summary>Whether the broker is active and its replica is online.</summary>
    public bool CanLead(PartitionImage partition, int id) =>
        image.IsActive(id) && image.Brokers.Find(id)!.IsDirectoryOnline(partition.GetDirectory(id));

    /// <summary>Returns the first candidate in replica order that can lead, or <see cref="NoBroker"/>.</summary>
    public int FindFirstAvailable(PartitionImage partition, ImmutableArray<int> candidates)
    {
        foreach (var id in partition.Replicas)
        {
            if (candidates.Contains(id) && CanLead(partition, id))
            {
                return id;
            }
        }

        return PartitionImage.NoLeader;
    }

    /// <summary>Returns the available last leader if no replica is known to be complete, or <see cref="NoBroker"/>.</summary>
    private int FindLastLeader(PartitionImage partition) =>
        partition.HasNoCompleteReplica ? FindFirstAvailable(partition, partition.LastKnownElr) : NoBroker;

    /// <summary>Returns whether the election is left to <see cref="LogComparisons"/>, although the last leader is available.</summary>
    private bool ComparesLogs(string topic, PartitionImage partition, int lastLeaderId) =>
        partition.Replicas.Length > 1
        && image.Brokers.Find(lastLeaderId) is { } last
        && LogEnds.AreReportedBy(last)
        && !AllowsUncleanElection(topic);

    /// <summary>Returns the record that changes the partition to the desired state, or null if nothing changes.</summary>
    private PartitionChangeRecord? ComputeChange(
        string topic,
        PartitionImage before,
        PartitionImage partition,
        int uncleanId,
        bool? allowUnclean,
        int bestId = NoBroker
    )
    {
        var isr = partition.Isr.RemoveAll(id => !CanLead(partition, id));
        if (
            ReferenceEquals(before, partition)
            && isr.Length == partition.Isr.Length
            && isr.Contains(partition.Leader)
            && !partition.EligibleLeaderReplicas.Contains(uncleanId)
        )
        {
            return null; // The common case: the event does not affect this partition.
        }

        var isClean = true;
        var leader = isr.Contains(partition.Leader) ? partition.Leader : FindFirstAvailable(partition, isr);
        if (leader == PartitionImage.NoLeader)
        {
            leader = FindFirstAvailable(partition, partition.EligibleLeaderReplicas);
            if (leader == PartitionImage.NoLeader)
            {
                // No available replica is known to have all committed records. The last known leader had them before it crashed.
                leader = bestId == NoBroker ? FindLastLeader(partition) : bestId;
                leader = allowUnclean != true && ComparesLogs(topic, partition, leader) ? PartitionImage.NoLeader : leader;
                leader =
                    leader == PartitionImage.NoLeader && (allowUnclean ?? AllowsUncleanElection(topic))
                        ? FindFirstAvailable(partition, partition.Replicas)
                        : leader;
                isClean = leader == PartitionImage.NoLeader;
            }

            isr =
                leader != PartitionImage.NoLeader ? [leader]
                : IsElrEnabled(image) ? []
                : partition.Isr;
        }

        // An elected leader is always in the ISR, and its broker is active with the replica online.
        Check.That(leader == PartitionImage.NoLeader || (isr.Contains(leader) && CanLead(partition, leader)));
        return CreateChangeRecord(
            before,
            partition with
            {
                Leader = leader,
                Isr = isr,
                EligibleLeaderReplicas = ComputeElr(topic, before, partition, isr).Remove(uncleanId),
                LastKnownElr =
                    leader != PartitionImage.NoLeader ? []
                    : isr.IsEmpty && partition.Leader != PartitionImage.NoLeader ? [partition.Leader]
                    : partition.LastKnownElr,
                IsRecovering = partition.IsRecovering || !isClean,
            }
        );
    }

    private void Add(TopicImage topic, int index, PartitionChangeRecord change, Decision<MetadataRecord> decision)
    {
        change.TopicId = topic.Id;
        change.PartitionId = index;
        decision.Add(new MetadataRecord(PartitionChangeRecord.RecordType, image.Features.MetadataVersion.PartitionRecordVersion, change));
    }

    // No records are committed while the ISR is smaller than min.insync.replicas, so a replica that leaves such an ISR still has all
    // committed records.
    private ImmutableArray<int> ComputeElr(string topic, PartitionImage before, PartitionImage partition, ImmutableArray<int> isr) =>
        !IsElrEnabled(image) ? partition.EligibleLeaderReplicas.RemoveAll(isr.Contains)
        : isr.Length >= GetMinIsr(topic) ? []
        : [.. partition.EligibleLeaderReplicas.Union(before.Isr).Union(partition.Isr).Except(isr).Intersect(partition.Replicas).Order()];

    private PartitionChangeRecord? CreateChangeRecord(PartitionImage before, PartitionImage after)
    {
        var shrinks = before.Isr.Any(id => !after.Isr.Contains(id));
        var isMoved = !after.Replicas.AsSpan().SequenceEqual(before.Replicas.AsSpan());
        var change = new PartitionChangeRecord
        {
            Replicas = GetIfChanged(before.Replicas, after.Replicas),
            AddingReplicas = GetIfChanged(before.AddingReplicas, after.AddingReplicas),
            RemovingReplicas = GetIfChanged(before.RemovingReplicas, after.RemovingReplicas),
            Isr = GetIfChanged(before.Isr, after.Isr),
            EligibleLeaderReplicas = GetIfChanged(before.EligibleLeaderReplicas, after.EligibleLeaderReplicas),
            LastKnownElr = GetIfChanged(before.LastKnownElr, after.LastKnownElr),
        };
        if (isMoved && image.Features.MetadataVersion.HasDirectories)
        {
            change.Directories = [.. after.Directories];
        }

        // Setting the leader bumps the leader epoch, which makes removed replicas stop fetching.
        if (
            after.Leader != before.Leader
            || (shrinks && !image.Features.MetadataVersion.KeepsEpochOnShrink)
            || before.Replicas.Any(id => !after.Replicas.Contains(id))
        )
        {
            change.Leader = after.Leader;
        }

        if (after.IsRecovering != before.IsRecovering)
        {
            change.LeaderRecoveryState = (sbyte)(after.IsRecovering ? 1 : 0);
        }

        return
            change.Leader == PartitionImage.LeaderUnchanged
            && !isMoved
            && change.AddingReplicas is null
            && change.RemovingReplicas is null
            && change.Isr is null
            && change.EligibleLeaderReplicas is null
            && change.LastKnownElr is null
            && change.LeaderRecoveryState < 0
            ? null
            : change;
    }

    private static List<int>? GetIfChanged(ImmutableArray<int> before, ImmutableArray<int> after) =>
        after.AsSpan().SequenceEqual(before.AsSpan()) ? null : [.. after];

    private bool AllowsUncleanElection(string topic) =>
        GetConfig(topic, UncleanKey) is { } value
            ? value.AsSpan().Trim().Equals("true", StringComparison.OrdinalIgnoreCase)
            : settings.UncleanLeaderElectionEnabled;

    private string? GetConfig(string topic, string key) =>
        image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), key) ?? image.Configs.Find(ConfigResource.ClusterDefault, key);
}
