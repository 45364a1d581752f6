using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Tiering;
using Barnabas.Messages;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>
/// One attempt to restart the log of a follower whose next records are not on its leader's disk, or that has lost records.
/// Owned by the fetcher's loop.
/// </summary>
/// <param name="followed">The partition, whose task applies the result.</param>
/// <param name="dependencies">The fetcher's dependencies.</param>
/// <param name="loop">The fetcher's loop.</param>
/// <param name="send">Sends a request to the leader.</param>
/// <param name="retry">Fetches again after a backoff.</param>
internal sealed class FollowerReset(
    FollowedPartition followed,
    ReplicaFetcherDependencies dependencies,
    Loop loop,
    Action<PeerCall> send,
    Action retry
)
{
    // The first attempts can fail because the follower's metadata is a little behind the leader's.
    private const int QuietFailures = 5;

    private Replica Replica => followed.Replica;

    private string Subject => $"replicating {Replica.Partition}";

    /// <summary>Handles OFFSET_OUT_OF_RANGE.</summary>
    public void StartAtLogStart() => ListOffset(SpecialOffsets.Earliest, offset => Apply(offset, null));

    /// <summary>
    /// Handles OFFSET_MOVED_TO_TIERED_STORAGE. The log continues after the first remote segment that reaches the leader's local log,
    /// because only the end of a segment has a producer snapshot.
    /// </summary>
    public void StartAfterRemoteSegment(long logStartOffset)
    {
        if (Replica.Extensions.Find<TieredReplica>() is not { } tiered)
        {
            Fail(
                new TieredStorageException(
                    "the leader returns OFFSET_MOVED_TO_TIERED_STORAGE, but this broker has no store. Configure tiered storage, "
                        + "or cancel the reassignment"
                )
            );
            return;
        }

        var skipsUploaded = Replica.View.SizeBytes == 0 && dependencies.StartsAtLastTieredOffset();
        ListOffset(skipsUploaded ? SpecialOffsets.EarliestPendingUpload : SpecialOffsets.EarliestLocal, offset =>
            tiered.Refresh((segments, error) => Continue(error, () =>
                    {
                        // If no segment reaches the local log, the leader sends the records after the nearest one.
                        var candidates = segments
                            .All.Where(segment =>
                                segment.State == RemoteSegmentState.CopyFinished
                                && segment.EndOffset > Math.Max(logStartOffset, followed.Requested.EndOffset)
                            )
                            .OrderBy(segment => (segment.EndOffset < offset, Math.Abs(segment.EndOffset - offset)));
                        FindInLeaderHistory([.. candidates], segment => StartAfter(tiered, segment, logStartOffset));
                    }))
        );
    }

    /// <summary>
    /// Permits an incomplete follower to replace its log, unless the leader lacks records too. Such a leader fails every timestamp lookup.
    /// </summary>
    public void VerifyLeader() => Query(long.MaxValue, (error, _) =>
        {
            if (error == ErrorCode.None)
            {
                followed.Task.OnLeaderComplete(followed.LeaderEpoch);
            }
            else if (error == ErrorCode.KafkaStorageError && followed.ErrorCount >= QuietFailures && int.IsPow2(followed.ErrorCount))
            {
                dependencies.Warn($"{Replica.Partition} keeps its incomplete log, because its leader lacks records too");
            }

            retry();
        });

    private void StartAfter(TieredReplica tiered, RemoteSegment segment, long logStartOffset)
    {
        if (Replica.View.HasMissingRecords)
        {
            // An incomplete log only needs the end of the uploads. It deletes nothing, so its newer records need no remote copies.
            Continue(null, () => Apply(logStartOffset, RemotePrefix.CreateEmpty(segment.EndOffset)));
            return;
        }

        tiered.LoadPrefix(segment, logStartOffset, (prefix, failure) => Continue(failure, () => Apply(prefix!.StartOffset, prefix)));
    }

    // After an unclean election, the metadata also lists segments with records that the leader does not have.
    private void FindInLeaderHistory(List<RemoteSegment> candidates, Action<RemoteSegment> found)
    {
        if (candidates is not [var segment, ..])
        {
            Fail(new TieredStorageException("the metadata lists no remote segment that belongs to the leader's log"));
            return;
        }

        var request = new OffsetForLeaderEpochRequest
        {
            ReplicaId = dependencies.NodeId,
            Topics =
            [
                new()
                {
                    Topic = Replica.Partition.Topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = Replica.Partition.Partition,
                            CurrentLeaderEpoch = followed.LeaderEpoch,
                            LeaderEpoch = segment.LastEpoch,
                        },
                    ],
                },
            ],
        };
        send(new PeerCall<OffsetForLeaderEpochResponse>(request, (response, _) =>
            {
                if (response?.Topics is not [{ Partitions: [{ ErrorCode: ErrorCode.None } end] }])
                {
                    retry();
                }
                else if (end.LeaderEpoch == segment.LastEpoch && end.EndOffset >= segment.EndOffset)
                {
                    found(segment);
                }
                else
                {
                    var validEnd = end.LeaderEpoch == segment.LastEpoch ? end.EndOffset : -1;
                    candidates.RemoveAll(other => other.LastEpoch == segment.LastEpoch && other.EndOffset > validEnd);
                    FindInLeaderHistory(candidates, found);
                }
            }));
    }

    private void ListOffset(long timestamp, Action<long> found) => Query(timestamp, (error, offset) =>
        {
            if (error == ErrorCode.None && offset >= 0)
            {
                found(offset);
            }
            else
            {
                retry();
            }
        });

    private void Query(long timestamp, Action<ErrorCode?, long> done)
    {
        var request = OffsetQueries.Create([(Replica.Partition.Topic, Replica.Partition.Partition, followed.LeaderEpoch)], timestamp);
        request.ReplicaId = dependencies.NodeId;
        send(new PeerCall<ListOffsetsResponse>(request, (response, _) =>
            {
                var result = response?.Topics is [{ Partitions: [var only] }] ? only : null;
                if (followed.ErrorCount == QuietFailures && result?.ErrorCode == ErrorCode.TopicAuthorizationFailed)
                {
                    dependencies.Warn($"Cannot replicate {Replica.Partition}: its leader requires Describe on the topic for this broker");
                }

                done(result?.ErrorCode, result?.Offset ?? -1);
            }));
    }

    private void Continue(Exception? error, Action next) =>
        loop.Post(
            new ActionTask(() =>
            {
                if (error is not null)
                {
                    Fail(error);
                }
                else if (followed.IsCurrent)
                {
                    next();
                }
            })
        );

    private void Fail(Exception error)
    {
        if (followed.ErrorCount >= QuietFailures)
        {
            dependencies.Failures.Report(FailureKind.Tiering, Subject, error);
        }

        retry();
    }

    private void Apply(long logStartOffset, RemotePrefix? prefix)
    {
        dependencies.Failures.Resolve(FailureKind.Tiering, Subject);
        followed.Task.Requested = followed.Requested;
        followed.Task.LogStartOffset = logStartOffset;
        followed.Task.ResetsLog = true;
        followed.Task.Prefix = prefix;
        Replica.Shard.Loop.Post(followed.Task);
    }
}
