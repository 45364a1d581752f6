using System.Globalization;
using System.Text.Json.Nodes;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Tiering;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>
/// Compares every complete remote segment with the ledger, and checks that the store has every record that some replica has deleted only
/// locally. It does not use the brokers' metadata. Owned by the simulator's thread.
/// </summary>
internal sealed class TierLedger(WholeClusterWorld cluster, ClusterLedger logs)
{
    public const string FollowerStarted = "follower started from the tier",
        RemoteDeleted = "remote segment deleted";

    private readonly Dictionary<string, (PartitionLedger Ledger, long Start, long End)> _segments = [];
    private readonly Dictionary<Replica, long> _ends = [];

    /// <summary>Whether the leaders have uploaded and listed all that they may, and have finished every attempt and deletion.</summary>
    public bool IsSettled =>
        Enumerable
            .Range(0, WholeClusterWorld.Partitions)
            .SelectMany(partition => cluster.GetReplicas(partition, WholeClusterWorld.Topic))
            .Where(replica => replica.State.IsLeader)
            .All(replica =>
                replica.View is var view
                && replica.Extensions.Find<TieredReplica>() is { Segments: { } segments, Error: null } tiered
                && SegmentUpload.FindSealedEnd(view, tiered.GetRanges(view)!.GetCoveredEnd(view.LocalLogStartOffset))
                    > view.LastStableOffset
                && tiered.Catalog.Stored is { } catalog
                && catalog.StartOffset == view.LogStartOffset
                && segments.All.All(catalog.Lists)
                && segments.All.All(segment =>
                    segment.EndOffset > view.LogStartOffset
                    && (
                        segment.State == RemoteSegmentState.CopyFinished
                        || segment.EndOffset > view.ActiveSegmentOffset
                        || MayBeLastCopy(segment, tiered, view)
                    )
                )
            );

    public void OnReplicaChanged(Replica replica)
    {
        var view = replica.View;
        var ledger = logs.Get(replica.Partition.Topic, replica.Partition.Partition);
        if (view.HasRemotePrefix && _ends.TryGetValue(replica, out var end) && end < view.FirstSegmentOffset)
        {
            cluster.Faults.Add(FollowerStarted);
        }

        _ends[replica] = view.LogEndOffset;
        if (view.HasRemotePrefix && view.LocalLogStartOffset > ledger.RemoteEnd)
        {
            ledger.RemoteEnd = view.LocalLogStartOffset;
            ledger.Used |= Feature.Tiering;
            VerifyCoverage(ledger);
        }
    }

    public void OnObjectChanged(string key)
    {
        var name = Path.ChangeExtension(key, null);
        var objects = cluster.Store.Objects;
        if (cluster.Checker.IsTopicTruncated)
        {
            return;
        }

        if (
            objects.TryGetValue(name + SegmentObjects.LogSuffix, out var log)
            && objects.TryGetValue(name + SegmentObjects.ManifestSuffix, out var manifest)
            && objects.ContainsKey(name + SegmentObjects.IndexesSuffix)
        )
        {
            Add(name, log, JsonNode.Parse(manifest)!["remoteLogSegmentMetadata"]!);
        }
        else if (_segments.Remove(name, out var removed))
        {
            cluster.Faults.Add(RemoteDeleted);
            VerifyCoverage(removed.Ledger);
        }
    }

    // After a corrupt read, a leader distrusts a copy. It cannot replace the part before its local log, so it keeps any attempt there.
    private static bool MayBeLastCopy(RemoteSegment attempt, TieredReplica tiered, LogView view) =>
        tiered.Segments!.All.Any(copy =>
            tiered.Damaged.Contains(copy.Id)
            && Math.Max(copy.StartOffset, attempt.StartOffset)
                < Math.Min(Math.Min(copy.EndOffset, attempt.EndOffset), view.LocalLogStartOffset)
        );

    private void Add(string name, byte[] log, JsonNode metadata)
    {
        var ledger = logs.Get(WholeClusterWorld.Topic, int.Parse(name.Split('/')[1], CultureInfo.InvariantCulture));
        var (_, next, end) = _segments[name] = (ledger, (long)metadata["startOffset"]!, (long)metadata["endOffset"]! + 1);
        Invariant.ReplicasAgree.Require(end <= ledger.End || end <= ledger.MirroredEnd, $"{name} ends at {end}, which is not committed");
        foreach (var bytes in CommittedLogModel.SplitBatches(log))
        {
            var batch = LoggedBatch.Read(bytes, name)[0];
            ledger.VerifyAbsent(next, batch.BaseOffset, name);
            ledger.Verify(bytes, batch, name);
            next = batch.LastOffset + 1;
        }

        ledger.VerifyAbsent(next, end, name);
    }

    private void VerifyCoverage(PartitionLedger ledger)
    {
        var covered = _segments
            .Values.Where(segment => segment.Ledger == ledger)
            .OrderBy(segment => segment.Start)
            .Aggregate(ledger.DeletedEnd, (end, segment) => segment.Start <= end ? Math.Max(end, segment.End) : end);
        Invariant.AcknowledgedRecordsPresent.Require(
            covered >= ledger.RemoteEnd,
            $"a replica of {ledger} relies on the store for offset {covered}, which it lacks"
        );
    }
}
