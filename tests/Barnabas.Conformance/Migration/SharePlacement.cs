using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Migration;

/// <summary>The IDs of the three brokers that serve a partition to a share group; -1 where there is none. Immutable.</summary>
internal sealed record SharePlacement(string Group, int Partition, int GroupCoordinator, int Leader, int ShareCoordinator)
{
    private const sbyte GroupKey = 0,
        ShareKey = 2;

    public bool IsKnown => GroupCoordinator >= 0 && Leader >= 0 && ShareCoordinator >= 0;

    /// <summary>Requests the placement of each partition of the workload's topic from a broker.</summary>
    public static List<SharePlacement> Find(int port, string[] groups, Uuid topicId)
    {
        using var connection = new WireClient(port);
        var request = new MetadataRequest { Topics = [new() { Name = WorkloadProcess.Topic }] };
        var partitions = connection.Call<MetadataResponse>(request, 9).Topics[0].Partitions.OrderBy(each => each.PartitionIndex);
        return
        [
            .. from name in groups
            let coordinator = FindCoordinator(GroupKey, name)
            from partition in partitions
            select new SharePlacement(
                name,
                partition.PartitionIndex,
                coordinator,
                partition.LeaderId,
                FindCoordinator(ShareKey, $"{name}:{topicId}:{partition.PartitionIndex}")
            ),
        ];

        int FindCoordinator(sbyte type, string key) =>
            connection
                .Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = type, CoordinatorKeys = [key] }, 6)
                .Coordinators[0]
                .NodeId;
    }
}
