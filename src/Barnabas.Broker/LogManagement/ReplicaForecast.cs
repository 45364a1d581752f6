using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Predicts the decisions of <see cref="ReplicaRules"/> for one log directory, from the metadata that it has. Immutable; may block.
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

    /// <summary>Why not all facts are known, or null.</summary>
    public string? Limitation =>
        image.Brokers.Find(directory.Meta.NodeId) is not { } broker ? "it has no metadata log with the registration of its broker"
        : broker.Directories.Any(id => id != directory.Id) ? "its broker has registered other log directories"
        : null;

    /// <summary>Returns the assigned replicas that have had a directory here, or that cannot be created.</summary>
    public IEnumerable<DataProblem> FindAbsent() =>
        from replica in Limitation is null ? _inspector.InspectListed(image, minReplicas: 1) : []
        where replica.Facts.IsAbsent
        let isCreated = IsCreated(replica.Facts)
        where !isCreated || replica.Facts.Absence == Absence.Removed
        select new DataProblem(
            Path.Join(directory.Path, $"{new TopicPartition(replica.Topic.Name, replica.Index)}"),
            "the partition's log is missing",
            !isCreated ? Offline
                : replica.Facts is { HasPeers: true, CanCatchUp: false }
                    ? "creates an empty log; if that is elected, all replicas lose their records"
                : "creates an empty log"
        );

    /// <summary>Returns why a startup would not use a partition directory, or null. <paramref name="log"/> is its recovered log.</summary>
    public DataProblem? Check(PartitionDirectory found, PartitionLog? log)
    {
        const string Stray = "renames it with the suffix -stray and ignores it";
        var topic = image.Topics.Find(found.Partition.Topic);
        if (topic is null || topic.Id != found.TopicId)
        {
            var description = found.TopicId is null ? "it has no partition.metadata" : "the metadata has no topic with this name and ID";
            return image.Topics.Count == 0 ? null : new DataProblem(found.Path, description, Stray);
        }

        var facts = topic.Find(found.Partition.Partition) is null
            ? default
            : _inspector.Inspect(image, topic, found.Partition.Partition, [new(directory, found.Path, log)], hasClosedCopy: false);
        return ReplicaRules.Decide(facts).Reason switch
        {
            ReplicaReason.NotAssigned => new DataProblem(found.Path, "the metadata does not assign the partition to this broker", Stray),
            _ when facts.Placement == Placement.Unknown && Limitation is not null => null,
            ReplicaReason.Ambiguous => new DataProblem(found.Path, "a move may have outdated this copy", Offline),
            ReplicaReason.LacksCommittedRecords => new DataProblem(found.Path, "the log lacks committed records at its end", Offline),
            _ => null,
        };
    }

    // The broker decides again once it has reported a removed replica.
    private static bool IsCreated(ReplicaFacts facts)
    {
        var reported = facts with { Placement = Placement.ReportedMissing, Absence = Absence.PossiblyRemoved };
        return ReplicaRules.Decide(ReplicaRules.Decide(facts).Action == ReplicaAction.Wait ? reported : facts).Action
            == ReplicaAction.Create;
    }
}
