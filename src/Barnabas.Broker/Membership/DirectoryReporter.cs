using Barnabas.Base;
using Barnabas.Broker.ControllerClient;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Reports this broker's cordoned directories and the directories of its replicas to the controller. Immutable; any thread may use it.
/// </summary>
/// <param name="brokerId">This broker's ID.</param>
/// <param name="directories">The usable log directories.</param>
/// <param name="lifecycle">Sends the heartbeats that carry the cordoned directories.</param>
/// <param name="controller">The channel to the active controller.</param>
/// <param name="isCordoned">Returns whether the current configuration cordons a path.</param>
internal sealed class DirectoryReporter(
    int brokerId,
    IReadOnlyList<LogDirectory> directories,
    BrokerLifecycle lifecycle,
    ControllerChannel controller,
    Func<string, bool> isCordoned
) : IMetadataSubscriber
{
    /// <summary>Reports the directories that the current configuration cordons.</summary>
    public void ReportCordoned() =>
        lifecycle.ReportCordoned([.. directories.Where(directory => isCordoned(directory.Path)).Select(d => d.Id)]);

    /// <summary>
    /// Reports replicas' directories. <paramref name="done"/> runs on the metadata loop once the change is committed or rejected.
    /// </summary>
    public void Assign(IReadOnlyList<ReplicaAssignment> assignments, Action<ErrorCode> done) => Assign(assignments, null, done);

    /// <summary>Reports replicas' directories in <paramref name="brokerEpoch"/>, or in the current epoch if it is null.</summary>
    public void Assign(IReadOnlyList<ReplicaAssignment> assignments, long? brokerEpoch, Action<ErrorCode> done)
    {
        var request = new AssignReplicasToDirsRequest { BrokerId = brokerId, BrokerEpoch = brokerEpoch ?? lifecycle.BrokerEpoch };
        foreach (var directory in assignments.GroupBy(a => a.DirectoryId))
        {
            request.Directories.Add(
                new AssignReplicasToDirsRequest.DirectoryData
                {
                    Id = directory.Key,
                    Topics =
                    [
                        .. directory
                            .GroupBy(a => a.TopicId)
                            .Select(topic => new AssignReplicasToDirsRequest.TopicData
                            {
                                TopicId = topic.Key,
                                Partitions =
                                [
                                    .. topic.Select(a => new AssignReplicasToDirsRequest.PartitionData { PartitionIndex = a.Partition }),
                                ],
                            }),
                    ],
                }
            );
        }

        controller.Send<AssignReplicasToDirsResponse>(
            request,
            AssignReplicasToDirsRequest.HighestVersion,
            long.MaxValue,
            (error, response) => done(response is null ? error : GetError(response))
        );
    }

    /// <summary>Returns the error of the request, or else that of the first partition that was rejected.</summary>
    public static ErrorCode GetError(AssignReplicasToDirsResponse response) =>
        response
            .Directories.SelectMany(directory => directory.Topics)
            .SelectMany(topic => topic.Partitions, (_, partition) => partition.ErrorCode)
            .Prepend(response.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Any(resource => resource.Kind == ConfigKind.Broker))
        {
            ReportCordoned();
        }
    }
}
