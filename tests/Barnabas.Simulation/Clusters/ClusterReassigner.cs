using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// An operator that repeatedly reassigns partitions to two or three replicas and cancels some reassignments. Finally restores the full
/// replica set. Owned by its loop.
/// </summary>
internal sealed class ClusterReassigner(WholeClusterWorld world, PeerConnectionPool shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    /// <inheritdoc/>
    public override bool IsDone => true;

    /// <summary>The number of accepted reassignment requests.</summary>
    public int ReassignmentCount { get; private set; }

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (World.IsReassigning ? !Random.Chance(0.15) : World.HasAllReplicas)
        {
            Backoff();
            return;
        }

        var nodes = Enumerable.Range(1, World.Size).OrderBy(_ => Random.Next(1000)).ToList();
        var replicas =
            !World.IsReassigning ? nodes
            : Random.Chance(0.2) ? null
            : nodes[..(2 + Random.Next(2))];
        var partition = Random.Next(WholeClusterWorld.Partitions);
        var topic = World.Topics is [var only] ? only : World.Topics[Random.Next(World.Topics.Length)];
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Replicas = replicas }] }],
        };
        Send<AlterPartitionReassignmentsResponse>(RandomNode, request, reply =>
        {
            var error = reply?.Responses.FirstOrDefault()?.Partitions[0].ErrorCode;
            World.Log($"reassigning {topic}-{partition} to {string.Join(' ', replicas ?? [])}: {error}");
            ReassignmentCount += error == Barnabas.Base.ErrorCode.None ? 1 : 0;
            Backoff();
        });
    }
}
