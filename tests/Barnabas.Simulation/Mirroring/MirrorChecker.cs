using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Compares the topic and the group offsets of two simulated clusters. Stateless.</summary>
internal static class MirrorChecker
{
    public const string TransactionAborted = "transaction aborted by a promotion", TailLost = "tail lost by a promotion";

    /// <summary>Checks a replica after a step that has changed it.</summary>
    public static void VerifyReplica(ClusterHost host, Replica replica)
    {
        if (replica.State.Config.Mirror is not { } settings)
        {
            return;
        }

        Invariant.MirrorIdentical.Require(settings.State != MirrorState.Failed, $"the topic has failed: {settings.Reason}");
        Invariant.SourceProducersForgotten.Require(
            replica.Log.LogEndOffset != settings.GetPromotedEnd(replica.Partition.Partition) || replica.Log.Producers.Count == 0,
            $"node {host.Id} remembers producers at the promoted end of {replica.Partition}");
    }

    /// <summary>Checks the logs of a promoted topic and of its source, whose replicas have all records.</summary>
    public static void VerifyPromotion(WholeClusterWorld source, WholeClusterWorld target, MirrorTopicSettings settings, int partition)
    {
        var (end, promotedEnd) = (settings.Ends[partition], settings.PromotedEnds[partition]);
        var original = source.GetReplicas(partition).First();
        var tail = Decode(Read(original, end, original.View.LogEndOffset));
        foreach (var replica in target.GetReplicas(partition))
        {
            VerifyIdentical(original, replica, end);
            var transactions = new TransactionModel();
            var (mirrored, markers) = (Decode(Read(replica, 0, end)), Decode(Read(replica, end, promotedEnd)));
            mirrored.ForEach(transactions.Add);
            var open = mirrored.Select(batch => batch.ProducerId).Distinct().Where(transactions.IsOpen).Order();
            Invariant.TransactionAtomic.Require(
                markers.TrueForAll(batch => batch.IsAbort) && markers.Select(batch => batch.ProducerId).Order().SequenceEqual(open),
                $"the transactions of [{string.Join(' ', open)}] are open at {end}, but the log continues with {string.Concat(markers)}");
            var local = Decode(Read(replica, promotedEnd, replica.View.LogEndOffset)).Select(batch => batch.ProducerId);
            Invariant.SourceProducersForgotten.Require(
                replica.Log.Producers.Entries.Select(entry => entry.ProducerId).ToHashSet().SetEquals(local),
                $"a replica of partition {partition} has other producers than its batches from {promotedEnd} on");
        }

        // A coordinator may repeat a marker at any time.
        var isComplete = promotedEnd == end && tail.TrueForAll(batch => batch.IsControl);
        Invariant.PromotionComplete.Require(
            settings.IsForced || isComplete, $"partition {partition} was promoted at {end}..{promotedEnd}, before {string.Concat(tail)}");
        if (!isComplete)
        {
            target.Faults.Add(promotedEnd > end ? TransactionAborted : TailLost);
        }
    }

    /// <summary>Checks that the group of a promoted topic skips no record, and after a planned promotion also repeats none.</summary>
    public static void VerifyOffsets(WholeClusterWorld source, WholeClusterWorld target, MirrorTopicSettings settings)
    {
        var (original, copied) = (FetchOffsets(source), FetchOffsets(target));
        for (var partition = 0; partition < WholeClusterWorld.Partitions; partition++)
        {
            var (expected, found) = (original.GetValueOrDefault(partition, -1), copied.GetValueOrDefault(partition, -1));
            Invariant.FetchedOffsetValid.Require(
                found <= settings.Ends[partition], $"the group is at {found}, beyond the mirrored end of partition {partition}");
            Invariant.PromotionComplete.Require(
                settings.IsForced || found == expected, $"the group is at {found} instead of {expected} in partition {partition}");
        }
    }

    /// <summary>Checks that two replicas have the same batches below an offset, except for the leader epochs.</summary>
    public static void VerifyIdentical(Replica original, Replica copy, long end)
    {
        var (expected, found) = (Read(original, 0, end), Read(copy, 0, end));
        expected.Concat(found).ToList().ForEach(batch => BatchStamp.SetPartitionLeaderEpoch(batch, 0));
        var index = expected.Zip(found).TakeWhile(pair => pair.First.AsSpan().SequenceEqual(pair.Second)).Count();
        Invariant.MirrorIdentical.Require(
            index == expected.Count && index == found.Count,
            $"{copy.Partition} has {Decode(found).ElementAtOrDefault(index)} instead of {Decode(expected).ElementAtOrDefault(index)}");
    }

    private static List<byte[]> Read(Replica replica, long from, long to) => CommittedLogModel.Read(replica.View, from, to);

    private static List<LoggedBatch> Decode(List<byte[]> batches) => batches.ConvertAll(batch => LoggedBatch.Read(batch, "a replica")[0]);

    private static Dictionary<int, long> FetchOffsets(WholeClusterWorld world)
    {
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = MirrorCommitter.Group, MemberEpoch = -1, Topics = null }] };
        OffsetFetchResponse.OffsetFetchResponseGroup? group = null;
        for (var attempt = 0; world.Checker.GroupCoordinator > 0 && group?.ErrorCode != ErrorCode.None; attempt++)
        {
            Invariant.Progress.Require(attempt < 100, $"the coordinator responds with {group?.ErrorCode}");
            world.Send<OffsetFetchResponse>(request, world.Checker.GroupCoordinator, 9092, reply => group = reply?.Groups[0]);
            world.RunFor(100);
        }

        return (group?.Topics ?? []).SelectMany(topic => topic.Partitions)
            .ToDictionary(partition => partition.PartitionIndex, partition => partition.CommittedOffset);
    }
}
