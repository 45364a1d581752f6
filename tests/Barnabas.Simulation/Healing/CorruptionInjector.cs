using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Repair;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Healing;

/// <summary>
/// Marks committed records of one replica as corrupt, as the scrubber would. The bytes stay valid, so the checkers can still read the
/// files, and they verify every segment that a repair installs. Stateless.
/// </summary>
internal static class CorruptionInjector
{
    public const string Marked = "corrupt batch";

    /// <summary>Damages a replica of the faulted topic, if two others are intact and in the ISR.</summary>
    public static void Inject(WholeClusterWorld world)
    {
        var partitions =
            from host in world.Hosts
            where host.Node is { IsOpen: true }
            from replica in host.Node!.Replicas
            where replica.Failure is null && replica.Partition.Topic == world.FaultedTopic
            group (host.Node, replica) by replica.Partition.Partition into copies
            where
                copies.Count() >= 3
                && copies.All(copy => copy.replica.State.Isr.Length >= 3 && DamagedRange.List(copy.replica.View).Count == 0)
            select copies;
        if (partitions.SelectMany(copies => copies).ToList() is not { Count: > 0 } candidates)
        {
            return;
        }

        var (node, chosen) = candidates[world.Random.Next(candidates.Count)];
        var view = chosen.View;
        var offset = view.LocalLogStartOffset + world.Random.Next((int)Math.Max(1, view.HighWatermark - view.LocalLogStartOffset));
        var slice = view.Slice(offset, 1, ReadLimit.HighWatermark, minOneBatch: true);
        if (slice.Bytes.IsEmpty)
        {
            return;
        }

        var bytes = new byte[slice.Bytes.Length];
        slice.Bytes.ReadExactly(bytes);
        slice.Bytes.Release();
        var (segment, batch) = (view.Segments[slice.SegmentIndex], Checkers.LoggedBatch.Read(bytes, Marked)[0]);
        world.Log($"a batch of {chosen.Partition} at offset {batch.BaseOffset} is corrupt on node {node.Key.Id}");
        world.Faults.Add(Marked);
        world.Corrupted.Add($"{chosen.Partition}");
        node.Corrupted.Add($"{chosen.Partition}");
        segment.AddCorruptRange(new(segment.BaseOffset, slice.Bytes.Position, slice.Bytes.End, batch.BaseOffset, batch.LastOffset + 1));
        chosen.Suspect(offset);
    }

    /// <summary>
    /// Restores a corrupt batch from a backup, as an operator must, if power failures and reassignments have removed all its other copies.
    /// A restart has that effect, because the bytes are valid.
    /// </summary>
    public static void RestoreLastCopies(WholeClusterWorld world)
    {
        if (world.Hosts.Any(host => host.Node?.Replicas.Any(replica => DamagedRange.List(replica.View).Count > 0) == true))
        {
            world.RunUntil(() => world.Hosts.All(host => host.Node is { IsOpen: true }), "all nodes have started");
            foreach (var host in world.Hosts.Where(host => host.Node!.Replicas.Any(replica => HasLastCopy(world, replica))).ToList())
            {
                world.Log($"the operator restores a corrupt segment on node {host.Id}");
                host.Stop(StopKind.Clean);
                host.Start();
            }
        }
    }

    private static bool HasLastCopy(WholeClusterWorld world, Replica replica) =>
        DamagedRange.List(replica.View) is [{ IsMissing: false } range, ..]
        && !world
            .Hosts.Select(host => host.Node!.Find(replica.TopicId, replica.Partition.Partition))
            .Any(other => other != replica && other?.View.LogEndOffset >= range.NextOffset);
}
