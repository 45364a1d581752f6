using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Shares;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Compares the topic and the group offsets of two simulated clusters. Stateless.</summary>
internal static class MirrorChecker
{
    public const string TransactionAborted = "transaction aborted by a promotion",
        TailLost = "tail lost by a promotion";

    /// <summary>Checks a replica after a step that has changed it.</summary>
    public static void VerifyReplica(ClusterHost host, Replica replica)
    {
        // A replica that a move has retired does not change its log any more.
        if (replica.State.Config.Mirror is not { } settings || replica.Failure is not null)
        {
            return;
        }

        Invariant.MirrorIdentical.Require(settings.State != MirrorState.Failed, $"the topic has failed: {settings.Reason}");
        Invariant.SourceProducersForgotten.Require(
            replica.Log.LogEndOffset != settings.GetPromotedEnd(replica.Partition.Partition) || replica.Log.Producers.Count == 0,
            $"node {host.Id} remembers producers at the promoted end of {replica.Partition}"
        );
    }

    /// <summary>Checks that a node never has the mirror topic without the configuration of its share group.</summary>
    public static void VerifyGroupConfigured(ClusterHost host) =>
        Invariant.PromotionComplete.Require(
            host.Node?.Image is not { } image
                || image.Topics.Find(WholeClusterWorld.Topic) is null
                || image.Configs.GetValues(new ConfigResource(ConfigKind.Group, ShareWorkload.Group)).Find("share.isolation.level")
                    is not null,
            $"node {host.Id} has the mirror topic before the configuration of its share group"
        );

    /// <summary>Checks the logs of a promoted topic and of its source, whose replicas have all records.</summary>
    public static void VerifyPromotion(FeatureSite target, string topic, MirrorTopicSettings settings)
    {
        for (var partition = 0; partition < WholeClusterWorld.Partitions; partition++)
        {
            var ledger = target.Logs.Get(topic, partition);
            var (end, promotedEnd) = (settings.Ends[partition], settings.PromotedEnds[partition]);
            VerifyMarkers(ledger, promotedEnd);
            var local = ledger.GetBatches(promotedEnd, ledger.End).Select(batch => batch.ProducerId).Where(id => id >= 0).ToHashSet();
            foreach (var replica in target.Cluster.GetReplicas(partition, topic))
            {
                var known = replica.Log.Producers.Entries.Select(entry => entry.ProducerId).ToHashSet();
                Invariant.SourceProducersForgotten.Require(
                    ledger.DeletedEnd > promotedEnd ? known.IsSubsetOf(local) : known.SetEquals(local),
                    $"a replica of {ledger} has other producers than its batches from {promotedEnd} on"
                );
            }

            // The source keeps releasing after the promotion, and a coordinator may repeat a marker at any time.
            var lost = ledger.Origin!.Records.Where(each => each.Offset >= end && !DeliveryLedger.IsFromBroker(each.Record)).ToList();
            var isComplete = promotedEnd == end && lost.Count == 0;
            Invariant.PromotionComplete.Require(
                settings.IsForced || isComplete,
                $"{ledger} was promoted at {end}..{promotedEnd}, before {string.Concat(lost)}"
            );
            if (!isComplete)
            {
                target.Cluster.Faults.Add(promotedEnd > end ? TransactionAborted : TailLost);
            }

            ledger.Used |= Feature.Promotion;
            ledger.Origin.Used |= Feature.Promotion;
        }
    }

    /// <summary>Checks that the group of a promoted topic skips no record, and after a planned promotion also repeats none.</summary>
    public static void VerifyOffsets(WholeClusterWorld source, WholeClusterWorld target, MirrorTopicSettings settings)
    {
        var (original, copied) = (FetchOffsets(source), FetchOffsets(target));
        for (var partition = 0; partition < WholeClusterWorld.Partitions; partition++)
        {
            var (expected, found) = (original.GetValueOrDefault(partition, -1), copied.GetValueOrDefault(partition, -1));

            // Only abort markers lie between the mirrored end and the promoted end.
            Invariant.FetchedOffsetValid.Require(
                found <= settings.PromotedEnds[partition],
                $"the group is at {found}, beyond the promoted end of partition {partition}"
            );
            Invariant.PromotionComplete.Require(
                settings.IsForced || found == expected,
                $"the group is at {found} instead of {expected} in partition {partition}"
            );
        }
    }

    // A leader may not know a transaction whose batches were all deleted.
    private static void VerifyMarkers(PartitionLedger ledger, long promotedEnd)
    {
        var transactions = new TransactionModel();
        var mirrored = ledger.GetBatches(0, ledger.MirroredEnd).ToList();
        mirrored.ForEach(transactions.Add);
        var open = mirrored.Where(batch => transactions.IsOpen(batch.ProducerId)).GroupBy(batch => batch.ProducerId).ToList();
        var markers = ledger.GetBatches(ledger.MirroredEnd, promotedEnd).ToList();
        var aborted = markers.Where(batch => batch.IsAbort).Select(batch => batch.ProducerId).ToHashSet();
        Invariant.TransactionAtomic.Require(
            aborted.Count == markers.Count
                && aborted.IsSubsetOf(open.Select(each => each.Key))
                && open.TrueForAll(each => aborted.Contains(each.Key) || ledger.MayBeGone(each.Last().LastOffset)),
            $"the transactions of [{string.Join(' ', open.Select(each => each.Key))}] are open at {ledger.MirroredEnd}, "
                + $"but {ledger} continues with {string.Concat(markers)}"
        );
    }

    private static Dictionary<int, long> FetchOffsets(WholeClusterWorld world)
    {
        var request = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = MirrorCommitter.Group,
                    MemberEpoch = -1,
                    Topics = null,
                },
            ],
        };
        OffsetFetchResponse.OffsetFetchResponseGroup? group = null;
        for (var attempt = 0; world.Checker.GroupCoordinator > 0 && group?.ErrorCode != ErrorCode.None; attempt++)
        {
            Invariant.Progress.Require(attempt < 100, $"the coordinator responds with {group?.ErrorCode}");
            world.Send<OffsetFetchResponse>(request, world.Checker.GroupCoordinator, 9092, reply => group = reply?.Groups[0]);
            world.RunFor(100);
        }

        return (group?.Topics ?? [])
            .SelectMany(topic => topic.Partitions)
            .ToDictionary(partition => partition.PartitionIndex, partition => partition.CommittedOffset);
    }
}
