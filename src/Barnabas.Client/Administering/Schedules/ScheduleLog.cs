using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Reading;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>Processes one batch, and returns the next offset that is needed, which is after that batch.</summary>
internal delegate long BatchVisitor(ReadOnlySpan<byte> batch, in RecordBatchHeader header);

/// <summary>
/// Reads the raw batches of one partition from its current leader. A consumer would hide the batches and the transaction markers, which a
/// replay needs. Each request has its own time limit, because a long log takes many. Immutable.
/// </summary>
internal sealed class ScheduleLog(AdminCalls calls, TopicPartition partition, Uuid topicId, CancellationToken cancellationToken)
{
    private const int MinFetchBytes = 16 << 10,
        MaxFetchBytes = 1 << 20,
        MaxWaitMs = 200;

    public TopicPartition Partition => partition;

    /// <summary>Returns the log start offset and the high watermark.</summary>
    public async Task<(long Start, long End)> GetRangeAsync()
    {
        // The start is read first: the leader trims the log only after the copies of its live records are below the high watermark.
        var start = await FindOffsetAsync(OffsetLookup.Earliest).ConfigureAwait(false);
        return (start, await FindOffsetAsync(OffsetLookup.Latest).ConfigureAwait(false));
    }

    /// <summary>
    /// Visits the batches from an offset up to <paramref name="end"/>, skipping those that the visitor does not need. Returns false if a
    /// needed offset is no longer in the log.
    /// </summary>
    /// <exception cref="BarnabasException">The partition cannot be read, or a batch is corrupt.</exception>
    public async Task<bool> TryScanAsync(long offset, long end, BatchVisitor visit)
    {
        for (var maxBytes = MinFetchBytes; offset < end; )
        {
            if (await FetchAsync(offset, maxBytes).ConfigureAwait(false) is not { } records)
            {
                return false;
            }

            var first = offset;
            (offset, var fetchedEnd) = Visit(records.Span, offset, end, visit);

            // Fetches grow while the needed offsets are close together, and shrink while most of each response is skipped.
            maxBytes = Math.Clamp(offset - fetchedEnd <= fetchedEnd - first ? maxBytes * 2 : maxBytes / 2, MinFetchBytes, MaxFetchBytes);
        }

        return true;
    }

    private static FetchResponse.PartitionData GetPartition(FetchResponse response) =>
        AdminCalls.GetSingle(AdminCalls.GetSingle(response.Responses).Partitions);

    private async Task<long> FindOffsetAsync(long time) =>
        (
            await calls
                .FindOffsetsAsync(new Dictionary<TopicPartition, long> { [partition] = time }, calls.Begin(cancellationToken))
                .ConfigureAwait(false)
        )[partition].Offset;

    // Unlike TopicReader.FetchAsync, this retries and fails as other admin calls do, and detects a log that has lost its end.
    private async Task<ReadOnlyMemory<byte>?> FetchAsync(long offset, int maxBytes)
    {
        var request = TopicReader.CreateRequest(
            [new(partition, topicId, offset, maxBytes)],
            minBytes: 1,
            maxBytes,
            MaxWaitMs,
            readsCommitted: false
        );
        for (var deadline = calls.Begin(cancellationToken); deadline.RemainingMs > 1; )
        {
            var reply = await calls
                .SendAsync<FetchResponse>(
                    new RequestTarget.Leader(partition.Topic, partition.Partition),
                    request,
                    response => response.ErrorCode != ErrorCode.None ? response.ErrorCode : GetPartition(response).ErrorCode,
                    deadline
                )
                .ConfigureAwait(false);
            AdminFailureCollector.ThrowIf($"{partition}", reply.ErrorCode);

            // A response to a throttled client has no partitions.
            var data = reply.Responses is { Count: > 0 } ? GetPartition(reply) : null;
            if (data?.ErrorCode == ErrorCode.OffsetOutOfRange)
            {
                return null;
            }

            AdminFailureCollector.ThrowIf($"{partition}", data?.ErrorCode ?? ErrorCode.None);
            if (data?.Records is { Length: > 0 } records)
            {
                return records;
            }

            // The high watermark of a new leader lags briefly. ListOffsets waits for it, and so reveals a log that has lost its end.
            if (await FindOffsetAsync(OffsetLookup.Latest).ConfigureAwait(false) <= offset)
            {
                return null;
            }
        }

        throw new BarnabasException(ErrorCode.RequestTimedOut, $"{partition}: the leader returns no records for offset {offset}");
    }

    private (long NextOffset, long FetchedEnd) Visit(ReadOnlySpan<byte> records, long offset, long end, BatchVisitor visit)
    {
        var first = offset;
        var fetchedEnd = offset;
        try
        {
            for (var cursor = new BatchCursor(records); offset < end && cursor.TryRead(out var header, out var batch); )
            {
                fetchedEnd = header.NextOffset;
                if (offset >= header.NextOffset)
                {
                    continue;
                }

                if (header.BaseOffset >= end)
                {
                    return (end, fetchedEnd);
                }

                BatchDecoder.VerifyChecksum(header, batch);
                offset = visit(batch, header);
            }

            return offset > first ? (offset, fetchedEnd) : throw new MalformedException("it is incomplete, or has an old message format");
        }
        catch (MalformedException malformed)
        {
            throw new BarnabasException(
                ErrorCode.CorruptMessage,
                $"{partition}: cannot read the batch at offset {offset}: {malformed.Message}",
                malformed
            );
        }
        catch (DecompressionLimitException limit)
        {
            throw new BarnabasException(ErrorCode.MessageTooLarge, $"{partition}: {limit.Message}", limit);
        }
    }
}
