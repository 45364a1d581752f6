using System.Collections.Immutable;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Decides who leads a partition and who may lead it next, for everything that changes where its replicas can be used. Immutable. The rules
/// are those of Apache Kafka: a replica that cannot be used leaves the in-sync set unless it is the last one, and a leader stays while it can.
/// </summary>
/// <param name="image">The metadata as it will be after what makes elections necessary.</param>
/// <param name="settings">The controller's.</param>
internal sealed class LeaderElection(MetadataImage image, ControllerSettings settings)
{
    /// <summary>Stands for no broker.</summary>
    public const int Nobody = -1;

    private const string UncleanKey = "unclean.leader.election.enable";

    /// <summary>True where the metadata says which replicas may lead though they are not in sync.</summary>
    public static bool KeepsEligible(MetadataImage image) =>
        image.Features.MetadataVersion.HasElr && image.Features.LevelOf(SupportedFeatures.EligibleLeaderReplicas) > 0;

    /// <summary>Puts every partition right after a change of the brokers.</summary>
    /// <param name="decision">Takes the records.</param>
    /// <param name="uncleanId">A broker that was killed: what it had in the page cache alone may be gone.</param>
    public void Run(Decision<MetadataRecord> decision, int uncleanId = Nobody)
    {
        foreach (var topic in image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                Run(topic, i, topic.Partitions[i], decision, uncleanId);
            }
        }
    }

    /// <summary>Puts one partition right, which may have changed itself.</summary>
    public void Run(TopicImage topic, int index, PartitionImage partition, Decision<MetadataRecord> decision, int uncleanId = Nobody)
    {
        if (Of(topic.Name, partition, partition, uncleanId, mayLose: null) is { } change)
        {
            Add(topic, index, change, decision);
        }
    }

    /// <summary>Has the first replica of a partition lead; false when it is not in sync.</summary>
    public bool Prefer(TopicImage topic, int index, Decision<MetadataRecord> decision)
    {
        var partition = topic.Partitions[index];
        if (!partition.Isr.Contains(partition.Replicas[0]) || !CanLead(partition, partition.Replicas[0]))
        {
            return false;
        }

        Add(topic, index, new PartitionChangeRecord { Leader = partition.Replicas[0] }, decision);
        return true;
    }

    /// <summary>
    /// Has any replica lead a partition without a leader, though it may lack records that others acknowledged; false when none is there.
    /// </summary>
    public bool Force(TopicImage topic, int index, Decision<MetadataRecord> decision)
    {
        var partition = topic.Partitions[index];
        if (Of(topic.Name, partition, partition, Nobody, mayLose: true) is { Leader: >= 0 } change)
        {
            Add(topic, index, change, decision);
            return true;
        }

        // The last resort is an old copy, then an empty replica. The elected broker reports its directory afterwards.
        foreach (var marker in (ReadOnlySpan<Uuid>)[DirectoryIds.Outdated, DirectoryIds.Missing])
        {
            for (var i = 0; i < partition.Replicas.Length; i++)
            {
                if (partition.Directories[i] == marker && image.IsActive(partition.Replicas[i]))
                {
                    var usable = partition with { Directories = partition.Directories.SetItem(i, DirectoryIds.Unassigned) };
                    var election = Of(topic.Name, partition, usable, Nobody, mayLose: true)!;
                    election.Directories = [.. usable.Directories];
                    Add(topic, index, election, decision);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Gives a partition other replicas; false where none of those that would be in sync is so now, and others may not lead.
    /// </summary>
    public bool Assign(TopicImage topic, int index, PartitionImage wanted, Decision<MetadataRecord> decision)
    {
        var before = topic.Partitions[index];
        if (!wanted.Isr.IsEmpty && !wanted.Isr.Any(before.Isr.Contains) && !MayLose(topic.Name))
        {
            return false;
        }

        if (Of(topic.Name, before, Reassignment.Finish(image, wanted), Nobody, mayLose: null) is { } change)
        {
            Add(topic, index, change, decision);
        }

        return true;
    }

    /// <summary>
    /// Takes in which replicas a leader has in sync, and whether it still recovers; gives the partition after that, which may have lost replicas
    /// with this leader among them.
    /// </summary>
    public PartitionImage TakeIsr(
        TopicImage topic, int index, ImmutableArray<int> isr, bool isRecovering, Decision<MetadataRecord> decision)
    {
        var partition = topic.Partitions[index];
        var wanted = Reassignment.Finish(image, partition with { Isr = isr, IsRecovering = isRecovering });
        if (Of(topic.Name, partition, wanted, Nobody, mayLose: false) is not { } change)
        {
            return partition;
        }

        Add(topic, index, change, decision);
        return partition.After(change);
    }

    /// <summary>True when the broker is there and has its replica of the partition.</summary>
    public bool CanLead(PartitionImage partition, int id) =>
        image.IsActive(id) && image.Brokers.Find(id)!.HasOnline(partition.DirectoryOf(id));

    /// <summary>What changes of a partition that is to be as wanted, or null.</summary>
    private PartitionChangeRecord? Of(string topic, PartitionImage before, PartitionImage partition, int uncleanId, bool? mayLose)
    {
        var isr = partition.Isr.RemoveAll(id => !CanLead(partition, id));
        if (ReferenceEquals(before, partition) && isr.Length == partition.Isr.Length && isr.Contains(partition.Leader)
            && !partition.EligibleLeaderReplicas.Contains(uncleanId))
        {
            return null; // Nearly all partitions, at every event.
        }

        var isClean = true;
        var leader = isr.Contains(partition.Leader) ? partition.Leader : FirstOf(partition, isr);
        if (leader == PartitionImage.NoLeader)
        {
            leader = FirstOf(partition, partition.EligibleLeaderReplicas);
            if (leader == PartitionImage.NoLeader)
            {
                // Nobody is there that surely has all that was committed. Who led last has most of it.
                leader = partition.Isr.IsEmpty && partition.EligibleLeaderReplicas.IsEmpty ? FirstOf(partition, partition.LastKnownElr) : leader;
                leader = leader == PartitionImage.NoLeader && (mayLose ?? MayLose(topic)) ? FirstOf(partition, partition.Replicas) : leader;
                isClean = leader == PartitionImage.NoLeader;
            }

            isr = leader != PartitionImage.NoLeader ? [leader] : KeepsEligible(image) ? [] : partition.Isr;
        }

        // An elected leader is always in the ISR, and its broker is active with the replica online.
        Check.That(leader == PartitionImage.NoLeader || (isr.Contains(leader) && CanLead(partition, leader)));
        return Change(before, partition with
        {
            Leader = leader,
            Isr = isr,
            EligibleLeaderReplicas = Eligible(topic, before, partition, isr).Remove(uncleanId),
            LastKnownElr = leader != PartitionImage.NoLeader ? []
                : isr.IsEmpty && partition.Leader != PartitionImage.NoLeader ? [partition.Leader]
                : partition.LastKnownElr,
            IsRecovering = partition.IsRecovering || !isClean,
        });
    }

    private void Add(TopicImage topic, int index, PartitionChangeRecord change, Decision<MetadataRecord> decision)
    {
        (change.TopicId, change.PartitionId) = (topic.Id, index);
        decision.Add(new MetadataRecord(PartitionChangeRecord.RecordType, image.Features.MetadataVersion.PartitionRecordVersion, change));
    }

    // Below the minimum nothing is committed any more, so that who leaves the in-sync set has all that was.
    private ImmutableArray<int> Eligible(string topic, PartitionImage before, PartitionImage partition, ImmutableArray<int> isr) =>
        !KeepsEligible(image) ? partition.EligibleLeaderReplicas.RemoveAll(isr.Contains)
        : isr.Length >= MinInsync(topic) ? []
        : [.. partition.EligibleLeaderReplicas.Union(before.Isr).Union(partition.Isr).Except(isr).Intersect(partition.Replicas).Order()];

    private PartitionChangeRecord? Change(PartitionImage before, PartitionImage after)
    {
        var shrinks = before.Isr.Any(id => !after.Isr.Contains(id));
        var isMoved = !after.Replicas.AsSpan().SequenceEqual(before.Replicas.AsSpan());
        var change = new PartitionChangeRecord
        {
            Replicas = Changed(before.Replicas, after.Replicas),
            AddingReplicas = Changed(before.AddingReplicas, after.AddingReplicas),
            RemovingReplicas = Changed(before.RemovingReplicas, after.RemovingReplicas),
            Isr = Changed(before.Isr, after.Isr),
            EligibleLeaderReplicas = Changed(before.EligibleLeaderReplicas, after.EligibleLeaderReplicas),
            LastKnownElr = Changed(before.LastKnownElr, after.LastKnownElr),
        };
        if (isMoved && image.Features.MetadataVersion.HasDirectories)
        {
            change.Directories = [.. after.Directories];
        }

        // Who is no replica any more learns it from the epoch.
        if (after.Leader != before.Leader || (shrinks && !image.Features.MetadataVersion.KeepsEpochOnShrink)
            || before.Replicas.Any(id => !after.Replicas.Contains(id)))
        {
            change.Leader = after.Leader;
        }

        if (after.IsRecovering != before.IsRecovering)
        {
            change.LeaderRecoveryState = (sbyte)(after.IsRecovering ? 1 : 0);
        }

        return change.Leader == PartitionImage.LeaderUnchanged && !isMoved && change.AddingReplicas is null
            && change.RemovingReplicas is null && change.Isr is null && change.EligibleLeaderReplicas is null && change.LastKnownElr is null
            && change.LeaderRecoveryState < 0 ? null : change;
    }

    private static List<int>? Changed(ImmutableArray<int> before, ImmutableArray<int> after) =>
        after.AsSpan().SequenceEqual(before.AsSpan()) ? null : [.. after];

    // In the order of the replicas, the preferred leader first.
    private int FirstOf(PartitionImage partition, ImmutableArray<int> candidates)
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

    // There is always a number for the whole cluster while eligible replicas are kept.
    private int MinInsync(string topic) =>
        Setting(topic, ClusterMinInsync.Key) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : 1;

    private bool MayLose(string topic) => Setting(topic, UncleanKey) is { } value
        ? value.AsSpan().Trim().Equals("true", StringComparison.OrdinalIgnoreCase) : settings.ElectsUnclean;

    private string? Setting(string topic, string key) =>
        image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), key) ?? image.Configs.Find(ConfigResource.ClusterDefault, key);
}
