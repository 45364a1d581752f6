using Barnabas.Base;
using Barnabas.Broker.ControllerClient;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
using Barnabas.Messages;
namespace Barnabas.Broker.Membership;

/// <summary>Tells the controller of this broker's log directories, and which replicas lie in them. Immutable; any thread may tell.</summary>
/// <param name="brokerId">This broker.</param>
/// <param name="directories">All that are in use.</param>
/// <param name="lifecycle">Tells of the directories.</param>
/// <param name="controller">Is told of the replicas.</param>
/// <param name="isCordoned">True for the path of a directory that takes no new replicas, as the configuration has it now.</param>
internal sealed class DirectoryReports(
    int brokerId, IReadOnlyList<LogDirectory> directories, BrokerLifecycle lifecycle, ControllerChannel controller,
    Func<string, bool> isCordoned)
    : IMetadataSubscriber
{
    /// <summary>Says which directories take no new replicas, as the configuration has it now.</summary>
    public void TellCordoned() =>
        lifecycle.TellCordoned([.. directories.Where(directory => isCordoned(directory.Path)).Select(d => d.Id)]);

    /// <summary>Replicas lie where the metadata does not have them.</summary>
    public void Assign(IReadOnlyList<ReplicaAssignment> assignments) => Assign(assignments, _ => { });

    /// <summary>As the other; <paramref name="done"/> runs on the metadata loop when it is committed, or was refused.</summary>
    public void Assign(IReadOnlyList<ReplicaAssignment> assignments, Action<ErrorCode> done)
    {
        var request = new AssignReplicasToDirsRequest { BrokerId = brokerId, BrokerEpoch = lifecycle.BrokerEpoch };
        foreach (var directory in assignments.GroupBy(a => a.DirectoryId))
        {
            request.Directories.Add(new AssignReplicasToDirsRequest.DirectoryData
            {
                Id = directory.Key,
                Topics = [.. directory.GroupBy(a => a.TopicId).Select(topic => new AssignReplicasToDirsRequest.TopicData
                {
                    TopicId = topic.Key,
                    Partitions = [.. topic.Select(a => new AssignReplicasToDirsRequest.PartitionData { PartitionIndex = a.Partition })],
                })],
            });
        }

        controller.Ask<AssignReplicasToDirsResponse>(
            request, AssignReplicasToDirsRequest.HighestVersion, long.MaxValue, (error, reply) => done(reply?.ErrorCode ?? error));
    }

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Any(resource => resource.Kind == ConfigKind.Broker))
        {
            TellCordoned();
        }
    }
}
