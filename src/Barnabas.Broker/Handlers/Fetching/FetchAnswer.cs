using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Messages.Views;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Writes a fetch response. Headers are written to the reply buffer, and records are inserted between them as file slices.
/// </summary>
internal static class FetchAnswer
{
    /// <summary>The first version that identifies topics by ID.</summary>
    public const short FirstVersionById = 13;

    // The first version that returns the current leader to a client that contacted the wrong broker (KIP-951).
    private const short FirstVersionWithLeaders = 16;

    /// <summary>Writes a response without partitions, with the error of the request or its session, if any.</summary>
    public static void WriteRefusal(Request request, ErrorCode error, int sessionId = 0)
    {
        var response = new FetchResponseWriter(request.Reply, request.ApiVersion, throttleMs: 0, error, sessionId, topicCount: 0);
        response.End();
    }

    /// <summary>
    /// Writes an error response as Kafka does: a top-level error and, for versions that identify topics by name, the error for each
    /// requested partition.
    /// </summary>
    public static void WriteRefusal(Request request, in FetchRequestView view, ErrorCode error)
    {
        var topics = request.ApiVersion < FirstVersionById ? view.TopicCount : 0;
        var response = new FetchResponseWriter(request.Reply, request.ApiVersion, throttleMs: 0, error, view.SessionId, topics);
        var cursor = view.Cursor();
        while (topics-- > 0 && cursor.NextTopic())
        {
            response.Topic(cursor.TopicName, cursor.TopicId, cursor.PartitionCount);
            while (cursor.NextPartition())
            {
                response.Partition(new FetchedPartition { Index = cursor.Partition, Error = error, HasAbortedTransactions = true });
            }
        }

        response.End();
    }

    /// <summary>Writes all partitions that belong in the response, and records in the session what the client has received.</summary>
    public static void Write(Request request, FetchReads reads, FetchSession? session, PartitionFinder finder)
    {
        List<FetchResponse.NodeEndpoint>? leaders = null;
        var response = new FetchResponseWriter(
            request.Reply, request.ApiVersion, throttleMs: 0, ErrorCode.None, session?.Id ?? 0, CountTopics(reads));
        for (var i = NextTold(reads, 0); i < reads.Count;)
        {
            var end = TopicEnd(reads, i, out var partitions);
            var first = reads.Wanted(i);
            response.Topic(first.TopicName, first.TopicId, partitions);
            for (; i < end; i++)
            {
                if (reads.Result(i).IsTold)
                {
                    var leader = LeaderFor(request, finder, reads.Wanted(i), reads.Result(i).Error);
                    WritePartition(request, ref response, reads.Wanted(i), ref reads.Result(i), reads.ReadsCommitted, leader);
                    if (leader?.Endpoint is not null && !reads.IsFromReplica)
                    {
                        AddOnce(leaders ??= [], leader);
                    }
                }
            }

            i = NextTold(reads, i);
        }

        response.End(leaders);
        if (session is not null)
        {
            Remember(reads, session);
        }
    }

    private static PartitionLeader? LeaderFor(Request request, PartitionFinder finder, FetchPartition wanted, ErrorCode error) =>
        error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch && request.ApiVersion >= FirstVersionWithLeaders
            ? finder.LeaderOf(wanted.FoundName, wanted.Partition, request.Connection.Listener.Name)
            : null;

    private static void AddOnce(List<FetchResponse.NodeEndpoint> leaders, PartitionLeader leader)
    {
        if (!leaders.Exists(known => known.NodeId == leader.NodeId))
        {
            var (host, port) = (leader.Endpoint!.Host, leader.Endpoint.Port);
            leaders.Add(new() { NodeId = leader.NodeId, Host = host, Port = port, Rack = leader.Rack });
        }
    }

    private static void WritePartition(
        Request request, ref FetchResponseWriter response, FetchPartition wanted, ref FetchRead read, bool committed,
        PartitionLeader? leader)
    {
        var view = read.View;
        var listed = committed && view is not null && !read.Found.IsTooSmall ? view.ListAborted(read.Found, wanted.FetchOffset) : null;
        var aborted = listed is { Count: > 0 } ? listed.Select(Told).ToArray() : [];
        var isUnknown = read.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId;
        var at = response.Partition(new FetchedPartition
        {
            Index = wanted.Partition,
            Error = read.Error,
            HighWatermark = view?.HighWatermark ?? -1,
            LastStableOffset = view?.LastStableOffset ?? -1,
            LogStartOffset = view?.LogStartOffset ?? -1,
            DivergingEpoch = read.Diverging?.Epoch ?? -1,
            DivergingEndOffset = read.Diverging?.StartOffset ?? -1,
            PreferredReadReplica = read.Nearest ?? -1,
            CurrentLeaderId = leader?.NodeId ?? -1,
            CurrentLeaderEpoch = leader?.Epoch ?? -1,
            AbortedTransactions = aborted,
            HasAbortedTransactions = isUnknown || listed is not null || (committed && read.Diverging is not null),
            RecordsLength = read.RecordBytes,
        });
        // The reply takes ownership of the reference.
        read.Length = read.RecordBytes;
        if (read.Cold is { } cold)
        {
            read.Cold = null;
            request.AddSlice(at, cold, 0, cold.Length, cold);
        }
        else if (!read.Records.IsEmpty)
        {
            var records = read.Records;
            read.Records = default;
            request.AddSlice(at, records.Data, records.Position, records.Length, records.Lease, wanted.Replica!.OnReadFailed);
        }
    }

    private static AbortedTransaction Told(Log.Indexes.AbortedTransaction aborted) => new(aborted.ProducerId, aborted.FirstOffset);

    private static void Remember(FetchReads reads, FetchSession session)
    {
        for (var i = 0; i < reads.Count; i++)
        {
            ref var read = ref reads.Result(i);
            if (!read.IsTold)
            {
                continue;
            }

            // After an error, the client has no offsets for the partition.
            var wanted = reads.Wanted(i);
            wanted.ToldHighWatermark = read.View?.HighWatermark ?? -1;
            wanted.ToldLogStart = read.View?.LogStartOffset ?? -1;
            if (read.Length > 0)
            {
                session.MoveToEnd(wanted);
            }
        }
    }

    private static int CountTopics(FetchReads reads)
    {
        var topics = 0;
        for (var i = NextTold(reads, 0); i < reads.Count; i = NextTold(reads, TopicEnd(reads, i, out _)))
        {
            topics++;
        }

        return topics;
    }

    private static int NextTold(FetchReads reads, int index)
    {
        while (index < reads.Count && !reads.Result(index).IsTold)
        {
            index++;
        }

        return index;
    }

    /// <summary>Returns the index after the last consecutive response partition of the same topic.</summary>
    private static int TopicEnd(FetchReads reads, int start, out int partitions)
    {
        var first = reads.Wanted(start);
        partitions = 0;
        var index = start;
        for (; index < reads.Count; index++)
        {
            if (!reads.Result(index).IsTold)
            {
                continue;
            }

            var wanted = reads.Wanted(index);
            if (wanted.TopicId != first.TopicId || !wanted.TopicName.AsSpan().SequenceEqual(first.TopicName))
            {
                break;
            }

            partitions++;
        }

        return index;
    }
}
