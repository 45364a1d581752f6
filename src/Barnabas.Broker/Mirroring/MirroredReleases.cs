using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Broker.Mirroring;

using Release = DescribeStatisticsResponse.Release;

/// <summary>
/// Finds the released records in the mirrored part of a promoted target, on that partition's leader. Thread-safe.
/// </summary>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="replicas">This broker's replicas.</param>
/// <param name="brokers">The connections to the other brokers.</param>
/// <param name="reads">A loop that may block on the disk.</param>
internal sealed class MirroredReleases(int nodeId, ReplicaTable replicas, BrokerConnections brokers, Loop reads)
{
    /// <summary>A search ends at these limits, so that it cannot stall the releases. Records beyond them are released again.</summary>
    private const int MaxSearchedBytes = 256 << 20,
        MaxReleases = 500_000;

    private const int ChunkBytes = 1 << 20,
        TimeoutMs = 30_000,
        MaxRemoteWaitMs = 5_000,
        RemotePollMs = 5,
        MaxSuspendedSearches = 16;

    // A search that waits for tiered storage continues with the next request, because it can cover more than the cache holds.
    private static readonly ConditionalWeakTable<Replica, List<Progress>> Suspended = [];

    /// <summary>
    /// Responds to a request of <see cref="Find"/> on a loop that may block. It waits up to 5 s for tiered storage, because the scheduler's
    /// backoff would allow only one download per second.
    /// </summary>
    public static void Search(ReplicaTable replicas, DescribeStatisticsRequest request, Loop loop, Action<DescribeStatisticsResponse> done)
    {
        loop.Post(new ActionTask(() => Attempt(loop.DueIn(MaxRemoteWaitMs))));

        void Attempt(long deadlineUs)
        {
            var response = new DescribeStatisticsResponse { ErrorCode = ErrorCode.UnknownServerError };
            try
            {
                response = TrySearch(replicas, request);
            }
            catch (Exception e) when (loop.Failures is not null && ContainedFailures.CanContain(e))
            {
                loop.Failures.Report(FailureKind.Request, loop.Name, e);
            }

            if (response.ErrorCode == ErrorCode.OffsetMovedToTieredStorage && loop.NowUs < deadlineUs)
            {
                new LoopTimer(loop, () => loop.Post(new ActionTask(() => Attempt(deadlineUs)))).Set(RemotePollMs);
            }
            else
            {
                done(response);
            }
        }
    }

    /// <inheritdoc cref="SchedulerDependencies.FindMirroredReleases"/>
    public void Find(ScheduleDestination target, int partition, long sinceMs, Action<IReadOnlySet<ScheduleKey>?> done)
    {
        var request = new DescribeStatisticsRequest
        {
            Kind = (sbyte)StatisticsKind.MirroredReleases,
            SinceMs = sinceMs,
            Positions = [new() { TopicId = target.Topic.Id, Partition = partition }],
        };
        if (target.Topic.Partitions[partition].Leader is var leader && leader == nodeId)
        {
            Search(replicas, request, reads, OnResponse);
        }
        else
        {
            brokers.Send<DescribeStatisticsResponse>(leader, request, TimeoutMs, OnResponse);
        }

        // An earlier version rejects the request, and has therefore found nothing.
        void OnResponse(DescribeStatisticsResponse? response) =>
            done(
                response?.ErrorCode is ErrorCode.None or ErrorCode.InvalidRequest
                    ? response.Releases.Select(release => new ScheduleKey(release.DueMs, release.Offset)).ToHashSet()
                    : null
            );
    }

    private static DescribeStatisticsResponse TrySearch(ReplicaTable replicas, DescribeStatisticsRequest request)
    {
        var replica = replicas.Find(request.Positions[0].TopicId, request.Positions[0].Partition);
        if (replica is not { Failure: null, State: { IsLeader: true, Config.Mirror: not { IsReadOnly: true } } state })
        {
            return new DescribeStatisticsResponse { ErrorCode = ErrorCode.NotLeaderOrFollower };
        }

        var progress = TakeProgress(replica, request.SinceMs);
        var end = Math.Min(replica.View.LogEndOffset, state.Config.Mirror?.GetEnd(replica.Partition.Partition) ?? 0);
        if (progress is null)
        {
            var lookup = PartitionReader.FindByTimestamp(replica, request.SinceMs, out _, out var first);
            if (lookup.Status != ReadStatus.Completed)
            {
                return new DescribeStatisticsResponse { ErrorCode = GetError(lookup) };
            }

            progress = new Progress(request.SinceMs, first?.Offset ?? end, 0, []);
        }

        try
        {
            if (Read(replica, progress, end) is not ErrorCode.None and var error)
            {
                return new DescribeStatisticsResponse { ErrorCode = error };
            }
        }
        catch (DecompressionLimitException e)
        {
            return new DescribeStatisticsResponse { ErrorCode = PartitionReader.Fail(replica, replica.View, e).Error };
        }
        catch (MalformedException)
        {
            // A batch that cannot be read ends the search.
        }

        return new DescribeStatisticsResponse { Releases = progress.Found };
    }

    private static Progress? TakeProgress(Replica replica, long sinceMs)
    {
        lock (Suspended)
        {
            var searches = Suspended.GetOrCreateValue(replica);
            var progress = searches.Find(search => search.SinceMs == sinceMs);
            searches.RemoveAll(search => search.SinceMs == sinceMs);
            return progress;
        }
    }

    private static void Suspend(Replica replica, Progress progress)
    {
        lock (Suspended)
        {
            Suspended.AddOrUpdate(replica, [progress, .. Suspended.GetOrCreateValue(replica).Take(MaxSuspendedSearches - 1)]);
        }
    }

    private static ErrorCode Read(Replica replica, Progress progress, long end)
    {
        var (_, offset, searched, found) = progress;
        using var decompressed = new ByteWriter();
        while (offset < end && searched < MaxSearchedBytes && found.Count < MaxReleases)
        {
            var read = PartitionReader.Copy(replica, new ReadRange(offset, ChunkBytes, ReadLimit.LogEnd), out var chunk);
            if (read.Status != ReadStatus.Completed)
            {
                if (read.IsPending)
                {
                    Suspend(replica, progress with { Offset = offset, SearchedBytes = searched });
                }

                return GetError(read);
            }

            var start = offset;
            ReadOnlySpan<byte> bytes = chunk;
            searched += bytes.Length;
            while (offset < end && RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length)
            {
                // A scheduler is an idempotent producer without transactions.
                if (header is { HasProducerId: true, IsTransactional: false } && header.BaseOffset < end)
                {
                    AddReleases(header, bytes[RecordBatchHeader.HeaderBytes..(int)header.SizeBytes], decompressed, found);
                }

                bytes = bytes[(int)header.SizeBytes..];
                offset = header.NextOffset;
            }

            if (offset <= start)
            {
                break;
            }
        }

        return ErrorCode.None;
    }

    private static ErrorCode GetError(ReadResult read) =>
        read == ReadResult.PendingRemote ? ErrorCode.OffsetMovedToTieredStorage
        : read.Cause is null ? ErrorCode.OffsetNotAvailable
        : read.Error;

    private static void AddReleases(in RecordBatchHeader header, ReadOnlySpan<byte> records, ByteWriter decompressed, List<Release> found)
    {
        if (header.Compression != CompressionType.None)
        {
            decompressed.Reset();
            if (StoredRecords.Decompress(header, records, decompressed) != ErrorCode.None)
            {
                return;
            }

            records = decompressed.Written;
        }

        // Every record of a release has both headers, so the first record without them ends the batch.
        for (var reader = new RecordReader(records, header.RecordCount); reader.TryRead(out var record); )
        {
            if (
                (FindNumber(record, ScheduleHeaders.ScheduledOffset), FindNumber(record, ScheduleHeaders.ScheduledDue))
                is not
                ({ } offset, { } dueMs)
            )
            {
                return;
            }

            found.Add(new Release { Offset = offset, DueMs = dueMs });
        }
    }

    private static long? FindNumber(Record record, string name)
    {
        for (var headers = record.Headers; headers.TryRead(out var key, out var value); )
        {
            if (Ascii.Equals(key, name) && Utf8Parser.TryParse(value.Span, out long number, out _))
            {
                return number;
            }
        }

        return null;
    }

    private sealed record Progress(long SinceMs, long Offset, long SearchedBytes, List<Release> Found);
}
