using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Messages.Views;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Writes a fetch response. Headers are written to the reply buffer, and records are inserted between them as file slices.
/// </summary>
internal static class FetchResponseEncoder
{
    /// <summary>The first Fetch version that identifies topics by ID.</summary>
    public const short FirstVersionById = 13;

    // The first version that returns the current leader to a client that contacted the wrong broker (KIP-951).
    private const short FirstVersionWithLeaders = 16;

    /// <summary>Writes a response without partitions, with the error of the request or its session, if any.</summary>
    public static void WriteError(Request request, ErrorCode error, int sessionId = 0)
    {
        var response = new FetchResponseWriter(request.Reply, request.ApiVersion, throttleMs: 0, error, sessionId, topicCount: 0);
        response.End();
    }

    /// <summary>
    /// Writes an error response as Kafka does: a top-level error and, for versions that identify topics by name, the error for each
    /// requested partition.
    /// </summary>
    public static void WriteError(Request request, in FetchRequestView view, ErrorCode error)
    {
        var topics = request.ApiVersion < FirstVersionById ? view.TopicCount : 0;
        var response = new FetchResponseWriter(request.Reply, request.ApiVersion, throttleMs: 0, error, view.SessionId, topics);
        var cursor = view.Cursor();
        while (topics-- > 0 && cursor.NextTopic())
        {
            response.BeginTopic(cursor.TopicName, cursor.TopicId, cursor.PartitionCount);
            while (cursor.NextPartition())
            {
                response.WritePartition(
                    new FetchedPartition
                    {
                        Index = cursor.Partition,
                        Error = error,
                        HasAbortedTransactions = true,
                    }
                );
            }
        }

        response.End();
    }

    /// <summary>Writes all partitions that belong in the response, and records in the session what the client has received.</summary>
    public static void Write(Request request, FetchPartitionReads reads, FetchSession? session, PartitionFinder finder)
    {
        List<FetchResponse.NodeEndpoint>? leaders = null;
        var response = new FetchResponseWriter(
            request.Reply,
            request.ApiVersion,
            throttleMs: 0,
            ErrorCode.None,
            session?.Id ?? 0,
            CountTopics(reads)
        );
        for (var i = FindNextIncluded(reads, 0); i < reads.Count; )
        {
            var end = FindTopicEnd(reads, i, out var partitions);
            var first = reads.GetPartition(i);
            response.BeginTopic(first.TopicName, first.TopicId, partitions);
            for (; i < end; i++)
            {
                if (reads.GetResult(i).IsIncluded)
                {
                    var leader = FindLeaderHint(request, finder, reads.GetPartition(i), reads.GetResult(i).Error);
                    WritePartition(request, ref response, reads, i, leader);
                    if (leader?.Endpoint is not null && !reads.IsFromReplica)
                    {
                        AddOnce(leaders ??= [], leader);
                    }
                }
            }

            i = FindNextIncluded(reads, i);
        }

        response.End(leaders);
        if (session is not null)
        {
            UpdateSession(reads, session);
        }
    }

    private static PartitionLeader? FindLeaderHint(Request request, PartitionFinder finder, FetchPartition partition, ErrorCode error) =>
        error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch && request.ApiVersion >= FirstVersionWithLeaders
            ? finder.FindCurrentLeader(partition.ResolvedTopicName, partition.Partition, request.Connection.Listener.Name)
            : null;

    private static void AddOnce(List<FetchResponse.NodeEndpoint> leaders, PartitionLeader leader)
    {
        if (!leaders.Exists(known => known.NodeId == leader.NodeId))
        {
            var host = leader.Endpoint!.Host;
            var port = leader.Endpoint.Port;
            leaders.Add(
                new()
                {
                    NodeId = leader.NodeId,
                    Host = host,
                    Port = port,
                    Rack = leader.Rack,
                }
            );
        }
    }

    private static void WritePartition(
        Request request,
        ref FetchResponseWriter response,
        FetchPartitionReads reads,
        int index,
        PartitionLeader? leader
    )
    {
        ref var read = ref reads.GetResult(index);
        var (partition, view, readCommitted) = (reads.GetPartition(index), read.View, reads.ReadsCommitted);

        // Followers have no other use for the last stable offset, so an unknown one shows them that this leader lacks records.
        var isIncomplete = reads.IsFromReplica && partition.Replica is { IsIncomplete: true };
        var listed = readCommitted && !read.Slice.IsTooSmall ? view?.ListAborted(read.Slice, partition.FetchOffset) : null;
        var aborted = listed is { Count: > 0 } ? listed.Select(ToResponseEntry).ToArray() : [];
        var isUnknown = read.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId;
        var recordsPosition = response.WritePartition(
            new FetchedPartition
            {
                Index = partition.Partition,
                Error = read.Error,
                HighWatermark = view?.HighWatermark ?? -1,
                LastStableOffset = isIncomplete ? -1 : view?.LastStableOffset ?? -1,
                LogStartOffset = view?.LogStartOffset ?? -1,
                DivergingEpoch = read.Diverging?.Epoch ?? -1,
                DivergingEndOffset = read.Diverging?.StartOffset ?? -1,
                PreferredReadReplica = read.PreferredReadReplica ?? -1,
                CurrentLeaderId = leader?.NodeId ?? -1,
                CurrentLeaderEpoch = leader?.Epoch ?? -1,
                AbortedTransactions = aborted,
                HasAbortedTransactions = isUnknown || listed is not null || (readCommitted && read.Diverging is not null),
                RecordsLength = read.RecordBytes,
            }
        );
        // The reply takes ownership of the reference.
        read.Length = read.RecordBytes;
        if (read.Blocks is { } blocks)
        {
            var position = read.Records.Position;
            foreach (var block in blocks)
            {
                var length = Math.Min(block.End, read.Records.End) - position;
                request.AddSlice(recordsPosition, block, position - block.Start, length, block);
                position += length;
            }

            read.Blocks = null;
            read.Release();
        }
        else if (!read.Records.IsEmpty)
        {
            var records = read.Records;
            read.Records = default;

            // After a truncation, the replica's callback would take the end of the file for corruption.
            var readFailed = partition.Replica!.OnReadFailed;
            request.AddSlice(
                recordsPosition,
                records.Data,
                records.Position,
                records.Length,
                records.Lease,
                read.View!.Value.Generation.HasEnded ? null : readFailed
            );
        }
    }

    private static AbortedTransaction ToResponseEntry(Log.Indexes.AbortedTransaction aborted) =>
        new(aborted.ProducerId, aborted.FirstOffset);

    private static void UpdateSession(FetchPartitionReads reads, FetchSession session)
    {
        for (var i = 0; i < reads.Count; i++)
        {
            ref var read = ref reads.GetResult(i);
            if (!read.IsIncluded)
            {
                continue;
            }

            // After an error, the client has no offsets for the partition.
            var partition = reads.GetPartition(i);
            partition.SentHighWatermark = read.View?.HighWatermark ?? -1;
            partition.SentLogStartOffset = read.View?.LogStartOffset ?? -1;
            if (read.Length > 0)
            {
                session.MoveToEnd(partition);
            }
        }
    }

    private static int CountTopics(FetchPartitionReads reads)
    {
        var topics = 0;
        for (var i = FindNextIncluded(reads, 0); i < reads.Count; i = FindNextIncluded(reads, FindTopicEnd(reads, i, out _)))
        {
            topics++;
        }

        return topics;
    }

    private static int FindNextIncluded(FetchPartitionReads reads, int index)
    {
        while (index < reads.Count && !reads.GetResult(index).IsIncluded)
        {
            index++;
        }

        return index;
    }

    /// <summary>
    /// Returns the index after the run of partitions that share the topic of the partition at <paramref name="start"/>. Partitions that the
    /// response omits do not end the run.
    /// </summary>
    private static int FindTopicEnd(FetchPartitionReads reads, int start, out int partitions)
    {
        var first = reads.GetPartition(start);
        partitions = 0;
        var index = start;
        for (; index < reads.Count; index++)
        {
            if (!reads.GetResult(index).IsIncluded)
            {
                continue;
            }

            var partition = reads.GetPartition(index);
            if (partition.TopicId != first.TopicId || !partition.TopicName.AsSpan().SequenceEqual(first.TopicName))
            {
                break;
            }

            partitions++;
        }

        return index;
    }
}
