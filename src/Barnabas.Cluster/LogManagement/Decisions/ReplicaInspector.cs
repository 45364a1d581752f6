using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement.Decisions;

/// <summary>A partition directory with a replica's name and topic ID.</summary>
/// <param name="Directory">The log directory.</param>
/// <param name="Path">The partition directory.</param>
/// <param name="Log">The recovered log, or null before the recovery, when no file of the copy is read.</param>
public readonly record struct ReplicaCopy(LogDirectory Directory, string Path, PartitionLog? Log = null);

/// <summary>Collects the <see cref="ReplicaFacts"/> of a broker's replicas. Immutable; may block on the disk.</summary>
/// <param name="nodeId">The broker's ID.</param>
/// <param name="directories">The log directories that the broker has opened.</param>
/// <param name="hasUnopenedDirectory">Whether an entry of <c>log.dirs</c> could not be opened.</param>
public sealed class ReplicaInspector(int nodeId, IReadOnlyList<LogDirectory> directories, bool hasUnopenedDirectory)
{
    /// <summary>Returns whether a directory has failed since it was opened.</summary>
    public Func<LogDirectory, bool> HasFailed { get; init; } = _ => false;

    /// <summary>Returns the effective <c>unclean.leader.election.enable</c> of a topic.</summary>
    public Func<MetadataImage, string, bool> AllowsUncleanElection { get; init; } = (_, _) => false;

    /// <summary>Returns the index of the copy that the broker would use. After a crash at the end of a move, two are complete.</summary>
    public int Choose(PartitionImage partition, IReadOnlyList<ReplicaCopy> copies) =>
        Math.Max(0, copies.ToList().FindIndex(copy => copy.Directory.Id == partition.GetDirectory(nodeId)));

    /// <summary>Returns the facts of a replica with these copies. Their <see cref="ReplicaFacts.Absence"/> is unknown.</summary>
    public ReplicaFacts Inspect(MetadataImage image, TopicImage topic, int index, IReadOnlyList<ReplicaCopy> copies, bool hasClosedCopy)
    {
        var (name, partition) = (new TopicPartition(topic.Name, index), topic.Partitions[index]);
        var assigned = FindDirectory(partition);
        var facts = ReadMetadata(image, topic, index) with { HasClosedCopy = hasClosedCopy };
        if (copies.Count == 0)
        {
            return facts with { HasUnusableRemains = assigned?.HadUnusableRemains(name, topic.Id) == true };
        }

        var copy = copies[Choose(partition, copies)];
        return facts with
        {
            Copies = copies.Count switch
            {
                _ when copy.Directory == assigned => Copies.Current,
                > 1 => Copies.Several,
                _ => copy.Log is not null && MayBeMarked(copy) ? Copies.MarkedElsewhere : Copies.Elsewhere,
            },
            WasClean = copy.Directory.WasClean,
            End =
                copy.Log is { HasLostEnd: true } ? LogEnd.Lost
                : copy.Directory.HighWatermarks.FindLoaded(name) > copy.Log?.LogEndOffset ? LogEnd.BeforeCheckpoint
                : LogEnd.Plausible,
            HasGap = copy.Log?.Missing is not null,
        };
    }

    /// <summary>Returns the facts of a replica that the broker has opened.</summary>
    public ReplicaFacts InspectOpen(MetadataImage image, TopicImage topic, Replica replica)
    {
        var (index, hasGap) = (replica.Partition.Partition, replica.Log.Missing is not null);
        var leaderId = topic.Partitions[index].Leader;
        return ReadMetadata(image, topic, index) with
        {
            Copies = Copies.Current,
            HasGap = hasGap,
            CatchUp =
                !hasGap && replica.Following.HasCaughtUp ? CatchUp.Done
                : leaderId == PartitionImage.NoLeader || leaderId == nodeId ? CatchUp.NotFollowing
                : CatchUp.Following,
        };
    }

    /// <summary>
    /// Returns the facts of the assigned replicas with at least this replication factor, as the listings and checkpoints show them. Use it
    /// before the logs are opened, which prunes the checkpoints.
    /// </summary>
    public IEnumerable<(TopicImage Topic, int Index, ReplicaFacts Facts)> InspectListed(MetadataImage image, int minReplicas)
    {
        var listed = directories
            .SelectMany(directory => directory.Partitions, (directory, found) => (Directory: directory, Found: found))
            .ToLookup(entry => entry.Found.Partition);
        return from topic in image.Topics.All
            from index in Enumerable.Range(0, topic.Partitions.Length)
            where topic.Partitions[index].Replicas.Length >= minReplicas && topic.Partitions[index].Replicas.Contains(nodeId)
            select (topic, index, InspectListed(image, topic, index, listed[new TopicPartition(topic.Name, index)]));
    }

    private static bool MayBeMarked(ReplicaCopy copy)
    {
        try
        {
            return copy.Directory.MoveMarker.Exists(copy.Path);
        }
        catch (IOException)
        {
            return true;
        }
    }

    private ReplicaFacts InspectListed(
        MetadataImage image,
        TopicImage topic,
        int index,
        IEnumerable<(LogDirectory Directory, PartitionDirectory Found)> named
    )
    {
        var copies = named
            .Where(entry => entry.Found.TopicId == topic.Id)
            .Select(entry => new ReplicaCopy(entry.Directory, entry.Found.Path));
        var facts = Inspect(image, topic, index, [.. copies], named.Any(entry => entry.Found.Error is not null));
        if (!facts.IsAbsent)
        {
            return facts;
        }

        // The broker removes a log's checkpoint entry before its directory, so an entry distinguishes a removed log from a new one. If a
        // directory has the log of an earlier topic with this name, its entry belongs to that log.
        var (name, assigned) = (new TopicPartition(topic.Name, index), FindDirectory(topic.Partitions[index]));
        var occupied = named.Where(entry => entry.Found.TopicId is not null).Select(entry => entry.Directory).ToList();
        var absence = assigned switch
        {
            not null when occupied.Contains(assigned) => Absence.NeverCreated,
            not null when assigned.HadFuture(name, topic.Id) => Absence.Removed,
            not null when assigned.HighWatermarks.FindLoaded(name) > 0 && !assigned.HadCheckpointedDeletion(name) => Absence.Removed,
            _ => directories.Except(occupied).Any(MayHaveEntry) ? Absence.PossiblyRemoved : Absence.NoTrace,
        };
        return facts with { Absence = absence };

        bool MayHaveEntry(LogDirectory directory) =>
            directory.HighWatermarks.FindLoaded(name) is not null || !directory.HighWatermarks.WasLoaded;
    }

    private ReplicaFacts ReadMetadata(MetadataImage image, TopicImage topic, int index)
    {
        var partition = topic.Partitions[index];
        return new ReplicaFacts
        {
            Membership = GetMembership(partition),
            HasPeers = partition.Replicas.Length > 1,
            AllowsUncleanElection = AllowsUncleanElection(image, topic.Name),
            Placement = GetPlacement(partition),
            HasOfflineDirectory = hasUnopenedDirectory || directories.Any(HasFailed),
        };
    }

    private Membership GetMembership(PartitionImage partition) =>
        partition switch
        {
            _ when !partition.Replicas.Contains(nodeId) => Membership.None,
            _ when partition.Isr.Contains(nodeId) => Membership.Isr,
            { Isr.IsEmpty: true } => partition.EligibleLeaderReplicas.Contains(nodeId) ? Membership.ElrWithoutIsr : Membership.WithoutIsr,
            _ => partition.EligibleLeaderReplicas.Contains(nodeId) ? Membership.ElrWithIsr : Membership.BehindIsr,
        };

    private Placement GetPlacement(PartitionImage partition) =>
        partition.GetDirectory(nodeId) switch
        {
            _ when FindDirectory(partition) is { } directory => HasFailed(directory) ? Placement.Failed : Placement.Online,
            var id when id == DirectoryIds.Unassigned || id == DirectoryIds.Migrating => Placement.New,
            var id when id == DirectoryIds.Lost => Placement.ReportedLost,
            var id when id == DirectoryIds.Outdated => Placement.ReportedOutdated,
            var id when id == DirectoryIds.Missing => Placement.ReportedMissing,
            _ => Placement.Unknown,
        };

    private LogDirectory? FindDirectory(PartitionImage partition) =>
        directories.FirstOrDefault(directory => directory.Id == partition.GetDirectory(nodeId));
}
