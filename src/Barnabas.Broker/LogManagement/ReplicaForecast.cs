using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Predicts the decisions of <see cref="ReplicaRules"/> for one log directory, from the metadata that it has. It finds nothing without
/// metadata, or for a replica that is assigned to another log directory. Immutable; may block on the disk.
/// </summary>
internal sealed class ReplicaForecast(LogDirectory directory, MetadataImage image)
{
    private const string Offline = "leaves the partition offline unless another replica leads";
    private const string UncleanKey = "unclean.leader.election.enable";

    private readonly ReplicaInspector _inspector = new(directory.Meta.NodeId, [directory], hasUnopenedDirectory: false)
    {
        AllowsUncleanElection = (metadata, topic) =>
            bool.TryParse(
                metadata.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), UncleanKey)
                    ?? metadata.Configs.Find(ConfigResource.ClusterDefault, UncleanKey),
                out var isAllowed
            ) && isAllowed,
    };

    private bool HasOtherDirectories => image.Brokers.Find(directory.Meta.NodeId)?.Directories.Any(id => id != directory.Id) == true;

    /// <summary>Returns the assigned replicas that have had a directory here, or that cannot be created.</summary>
    public IEnumerable<DataProblem> FindAbsent() =>
        from replica in _inspector.InspectListed(image)
        where replica.Facts.IsAbsent && (replica.Facts.IsOnline || !HasOtherDirectories)
        let isCreated = ReplicaRules.Decide(replica.Facts).Action == ReplicaAction.Create
        where !isCreated || replica.Facts.Absence == Absence.Removed
        select new DataProblem(
            Path.Join(directory.Path, $"{new TopicPartition(replica.Topic.Name, replica.Index)}"),
            "the partition's directory is missing",
            (isCreated ? "creates an empty log" : Offline) + (HasOtherDirectories ? ", if no other log directory has it" : "")
        );

    /// <summary>Returns why a startup would not use a partition directory, or null. <paramref name="log"/> is its recovered log.</summary>
    public DataProblem? Check(PartitionDirectory found, PartitionLog? log)
    {
        const string Stray = "renames it with the suffix -stray and ignores it";
        var topic = image.Topics.Find(found.Partition.Topic);
        if (topic is null || topic.Id != found.TopicId)
        {
            return image.Topics.Count == 0 ? null : new DataProblem(found.Path, "the metadata has no topic with this name and ID", Stray);
        }

        var facts = topic.Find(found.Partition.Partition) is null
            ? default
            : _inspector.Inspect(image, topic, found.Partition.Partition, [new(directory, found.Path, log)], hasClosedCopy: false);
        return ReplicaRules.Decide(facts).Reason switch
        {
            ReplicaReason.NotAssigned => new DataProblem(found.Path, "the metadata does not assign the partition to this broker", Stray),
            _ when facts.Placement == Placement.Unknown && HasOtherDirectories => null,
            ReplicaReason.Ambiguous => new DataProblem(found.Path, "a move may have outdated this copy", Offline),
            ReplicaReason.LacksCommittedRecords => new DataProblem(found.Path, "the log lacks committed records at its end", Offline),
            _ => null,
        };
    }
}
