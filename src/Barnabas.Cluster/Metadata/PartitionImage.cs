using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>The metadata of one partition. Immutable; any thread may read it.</summary>
public sealed record PartitionImage
{
    /// <summary>The leader ID of a partition without a leader.</summary>
    public const int NoLeader = -1;

    /// <summary>The leader ID in a <see cref="PartitionChangeRecord"/> that does not change the leader.</summary>
    public const int LeaderUnchanged = -2;

    /// <summary>What a quorum recovery adds to both epochs. It exceeds the number of changes that a controller can be missing.</summary>
    public const int RecoveryEpochStep = 10_000;

    /// <summary>The node IDs of all replicas, preferred leader first.</summary>
    public required ImmutableArray<int> Replicas { get; init; }

    /// <summary>The log directory of each replica, parallel to <see cref="Replicas"/>. Unknown directories have reserved IDs.</summary>
    public required ImmutableArray<Uuid> Directories { get; init; }

    /// <summary>The node IDs of the in-sync replicas.</summary>
    public required ImmutableArray<int> Isr { get; init; }

    public ImmutableArray<int> RemovingReplicas { get; init; } = [];

    public ImmutableArray<int> AddingReplicas { get; init; } = [];

    /// <summary>
    /// The replicas that left the ISR while it was smaller than min.insync.replicas, and so still have all committed records.
    /// </summary>
    public ImmutableArray<int> EligibleLeaderReplicas { get; init; } = [];

    /// <summary>The last known eligible replicas, used for an election when the ISR and ELR are both empty.</summary>
    public ImmutableArray<int> LastKnownElr { get; init; } = [];

    /// <summary>
    /// While there is no leader, the members of the ISR and the ELR at the time when the last one was lost. Each had confirmed all
    /// committed records. Empty if the partition comes from a snapshot of Kafka or of an earlier release.
    /// </summary>
    public ImmutableArray<int> LastComplete { get; init; } = [];

    /// <summary>The leader's node ID, or <see cref="NoLeader"/>.</summary>
    public required int Leader { get; init; }

    public required int LeaderEpoch { get; init; }

    /// <summary>Increases with every change to the partition.</summary>
    public required int PartitionEpoch { get; init; }

    /// <summary>True from an unclean election until the leader reports that it has recovered.</summary>
    public bool IsRecovering { get; init; }

    /// <summary>Whether the ISR and the ELR are both empty, as after a crash of all replicas.</summary>
    public bool HasNoCompleteReplica => Isr.IsEmpty && EligibleLeaderReplicas.IsEmpty;

    /// <summary>Whether the leader is known to have the previous leader's log after all replicas crashed. Snapshots omit this.</summary>
    public bool IsReelected { get; private init; }

    /// <summary>Whether the leader was elected after all replicas crashed, with all committed records. Snapshots omit this.</summary>
    public bool IsLeaderSynced { get; private init; }

    /// <summary>
    /// Returns the log directory of a broker's replica, or <see cref="DirectoryIds.Unassigned"/> if the broker has no replica.
    /// </summary>
    public Uuid GetDirectory(int brokerId) =>
        Replicas.IndexOf(brokerId) is >= 0 and var index ? Directories[index] : DirectoryIds.Unassigned;

    /// <summary>Whether the broker has reported its replica as <see cref="DirectoryIds.Outdated"/>.</summary>
    public bool IsOutdated(int brokerId) => GetDirectory(brokerId) == DirectoryIds.Outdated;

    /// <summary>
    /// Whether the ISR is not empty and excludes the broker, so that the broker can replicate every committed record from others.
    /// </summary>
    public bool CanBeReplicatedTo(int brokerId) => !Isr.IsEmpty && !Isr.Contains(brokerId);

    internal static PartitionImage From(PartitionRecord record) =>
        new()
        {
            Replicas = [.. record.Replicas],
            Directories = GetDirectories(record.Directories, record.Replicas.Count),
            Isr = [.. record.Isr],
            RemovingReplicas = [.. record.RemovingReplicas],
            AddingReplicas = [.. record.AddingReplicas],
            EligibleLeaderReplicas = OrEmpty(record.EligibleLeaderReplicas),
            LastKnownElr = OrEmpty(record.LastKnownElr),
            LastComplete = OrEmpty(record.LastComplete),
            Leader = record.Leader,
            LeaderEpoch = record.LeaderEpoch,
            PartitionEpoch = record.PartitionEpoch,
            IsRecovering = record.LeaderRecoveryState == 1,
        };

    /// <summary>Returns the partition after a change. Absent fields are unchanged, and setting the leader bumps the leader epoch.</summary>
    internal PartitionImage Apply(PartitionChangeRecord change)
    {
        var replicas = change.Replicas is null ? Replicas : [.. change.Replicas];
        var directories =
            change.Directories is { Count: > 0 } given ? [.. given]
            : change.Replicas is null ? Directories
            : GetDirectories(null, replicas.Length);
        var elects = change.Leader != LeaderUnchanged;
        return this with
        {
            Replicas = replicas,
            Directories = directories,
            Isr = change.Isr is null ? Isr : [.. change.Isr],
            RemovingReplicas = change.RemovingReplicas is null ? RemovingReplicas : [.. change.RemovingReplicas],
            AddingReplicas = change.AddingReplicas is null ? AddingReplicas : [.. change.AddingReplicas],
            EligibleLeaderReplicas = change.EligibleLeaderReplicas is null ? EligibleLeaderReplicas : [.. change.EligibleLeaderReplicas],
            LastKnownElr = change.LastKnownElr is null ? LastKnownElr : [.. change.LastKnownElr],
            LastComplete = (elects ? change.Leader : Leader) == NoLeader ? GetLastComplete(replicas) : [],
            Leader = elects ? change.Leader : Leader,
            LeaderEpoch = elects ? LeaderEpoch + 1 : LeaderEpoch,
            PartitionEpoch = PartitionEpoch + 1,
            IsReelected = elects && change.Leader != Leader ? LastKnownElr is [var last] && last == change.Leader : IsReelected,
            IsLeaderSynced = elects && change.Leader != Leader ? change.IsLeaderSynced : IsLeaderSynced,
            IsRecovering = change.LeaderRecoveryState < 0 ? IsRecovering : change.LeaderRecoveryState == 1,
        };
    }

    /// <summary>Creates the record that recreates this partition.</summary>
    internal MetadataRecord ToRecord(Uuid topicId, int partition, MetadataVersion metadataVersion)
    {
        var version = metadataVersion.PartitionRecordVersion;
        var record = new PartitionRecord
        {
            PartitionId = partition,
            TopicId = topicId,
            Replicas = [.. Replicas],
            Isr = [.. Isr],
            RemovingReplicas = [.. RemovingReplicas],
            AddingReplicas = [.. AddingReplicas],
            Leader = Leader,
            LeaderRecoveryState = IsRecovering ? (sbyte)1 : (sbyte)0,
            LeaderEpoch = LeaderEpoch,
            PartitionEpoch = PartitionEpoch,
        };
        if (version >= 1)
        {
            record.Directories = [.. Directories];
        }

        if (version >= 2)
        {
            record.EligibleLeaderReplicas = EligibleLeaderReplicas.Length > 0 ? [.. EligibleLeaderReplicas] : null;
            record.LastKnownElr = LastKnownElr.Length > 0 ? [.. LastKnownElr] : null;
            record.LastComplete = LastComplete.Length > 0 ? [.. LastComplete] : null;
        }

        return new MetadataRecord(PartitionRecord.RecordType, version, record);
    }

    // A replica that is removed and added again starts empty.
    private ImmutableArray<int> GetLastComplete(ImmutableArray<int> replicas) =>
        (Leader == NoLeader ? LastComplete : Isr.AddRange(EligibleLeaderReplicas)).RemoveAll(id => !replicas.Contains(id));

    private static ImmutableArray<int> OrEmpty(List<int>? ids) => ids is null ? [] : [.. ids];

    private static ImmutableArray<Uuid> GetDirectories(List<Uuid>? given, int replicas)
    {
        if (given is { Count: > 0 })
        {
            return [.. given];
        }

        var unknown = new Uuid[replicas];
        Array.Fill(unknown, DirectoryIds.Migrating);
        return [.. unknown];
    }
}

/// <summary>Reserved log directory IDs.</summary>
public static class DirectoryIds
{
    /// <summary>The replica predates directory assignments in the metadata.</summary>
    public static readonly Uuid Migrating = new(0, 0);

    /// <summary>The broker has not yet chosen and reported a directory.</summary>
    public static readonly Uuid Unassigned = new(0, 1);

    /// <summary>The directory is offline.</summary>
    public static readonly Uuid Lost = new(0, 2);

    /// <summary>
    /// The broker has an outdated copy of the replica, which can become leader only in an unclean election. This ID and
    /// <see cref="Missing"/> are specific to Barnabas and are at the end of the reserved range. Kafka treats both as offline directories.
    /// </summary>
    public static readonly Uuid Outdated = new(0, 98);

    /// <summary>
    /// No directory of the broker has the replica. The broker creates it empty if an unclean election makes it the leader.
    /// </summary>
    public static readonly Uuid Missing = new(0, 99);

    /// <summary>Whether an ID marks a replica as offline.</summary>
    public static bool IsOffline(Uuid id) => id == Lost || id == Outdated || id == Missing;
}
