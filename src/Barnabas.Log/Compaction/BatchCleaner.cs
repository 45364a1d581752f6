using Barnabas.Base.Bytes;
using Barnabas.Log.Indexes;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>The offsets and times that determine which records a compaction retains. Immutable.</summary>
/// <param name="MapEndOffset">The first offset that the offset map does not cover. Records from this offset on are retained.</param>
/// <param name="CleanableEndOffset">The end of the cleanable range. The last batch in the range is retained, even if empty, so that readers
/// still advance to this offset.</param>
/// <param name="NowMs">The time against which delete horizons are compared.</param>
/// <param name="DeleteRetentionMs"><c>delete.retention.ms</c>: how far in the future a new delete horizon is set.</param>
internal sealed record CleaningRules(long MapEndOffset, long CleanableEndOffset, long NowMs, long DeleteRetentionMs);

/// <summary>
/// Rewrites a batch without the records that compaction removes. The remaining records keep their offsets, and the batch keeps its base
/// offset, last offset, producer and sequence. Owned by its compaction job.
/// </summary>
internal sealed class BatchCleaner(
    OffsetMap map, CleanedTransactions transactions, LiveProducers producers, CleaningRules rules) : IDisposable
{
    private readonly BatchBody _body = new();
    private readonly List<bool> _retained = [];
    private int _leaderEpoch;

    /// <summary>
    /// The transaction index entry for the batch that was just cleaned, or null unless that batch is a retained abort marker.
    /// </summary>
    internal AbortedTransaction? Aborted { get; private set; }

    /// <summary>Writes the retained records of a batch to the output as one batch. Writes nothing if the whole batch is removed.</summary>
    internal void Clean(ReadOnlySpan<byte> batch, in RecordBatchHeader header, ByteWriter output)
    {
        var startsEpoch = header.PartitionLeaderEpoch > _leaderEpoch;
        _leaderEpoch = Math.Max(_leaderEpoch, header.PartitionLeaderEpoch);
        var mayDrop = CanDiscard(batch, header);
        var isPastHorizon = header.HasDeleteHorizon && header.BaseTimestamp <= rules.NowMs;
        if (mayDrop && (!header.IsControl || isPastHorizon))
        {
            WriteEmptyIfNeeded(header, startsEpoch, output);
            return;
        }

        if (!_body.TryLoad(batch, header))
        {
            output.WriteSpan(batch); // The records are unreadable, so they cannot be proven obsolete.
            return;
        }

        var (count, hasTombstones) = SelectRecords(header);
        if (count == 0)
        {
            WriteEmptyIfNeeded(header, startsEpoch, output);
            return;
        }

        var needsHorizon = !header.HasDeleteHorizon && (hasTombstones || mayDrop);
        if (count == _retained.Count && !needsHorizon)
        {
            output.WriteSpan(batch);
            return;
        }

        Rewrite(header, needsHorizon ? rules.NowMs + rules.DeleteRetentionMs : header.HasDeleteHorizon ? header.BaseTimestamp : -1, output);
    }

    public void Dispose() => _body.Dispose();

    private bool CanDiscard(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        Aborted = null;
        if (!header.IsControl)
        {
            return transactions.IsAborted(header);
        }

        var mayDrop = transactions.MayDropMarker(header, batch, out var kept);
        Aborted = kept;
        return mayDrop;
    }

    private (int Count, bool HasTombstones) SelectRecords(in RecordBatchHeader header)
    {
        _retained.Clear();
        var count = 0;
        var hasTombstones = false;
        var reader = _body.CreateReader(header);
        while (reader.TryRead(out var record))
        {
            var retain = header.IsControl || ShouldRetain(record, header);
            _retained.Add(retain);
            count += retain ? 1 : 0;
            hasTombstones |= retain && !record.Value.HasValue;
        }

        return (count, hasTombstones);
    }

    private bool ShouldRetain(in Record record, in RecordBatchHeader header)
    {
        var offset = header.BaseOffset + record.OffsetDelta;
        if (offset >= rules.MapEndOffset)
        {
            return true;
        }

        if (!record.Key.HasValue || offset < map.GetOffset(record.Key.Span))
        {
            return false;
        }

        return record.Value.HasValue || !header.HasDeleteHorizon || rules.NowMs < header.BaseTimestamp;
    }

    private void Rewrite(in RecordBatchHeader header, long horizonMs, ByteWriter output)
    {
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(CreateOptions(header) with { Compression = header.Compression, DeleteHorizonMs = horizonMs });
        var isAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        var reader = _body.CreateReader(header);
        for (var i = 0; reader.TryRead(out var record); i++)
        {
            if (_retained[i])
            {
                var timestampMs = isAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta;
                builder.Append(record.OffsetDelta, timestampMs, record.Key, record.Value, record.HeaderCount, record.HeaderBytes);
            }
        }

        builder.End(header.LastOffsetDelta);
    }

    // The first batch of each leader epoch is retained, because recovery and followers derive the epoch's start offset from that batch, and
    // replicas truncate to that offset. A batch retained only for this reason has no producer ID, so it does not prevent the removal of a
    // transaction marker.
    private void WriteEmptyIfNeeded(in RecordBatchHeader header, bool startsEpoch, ByteWriter output)
    {
        var isNeeded = producers.IsLastBatch(header) || header.NextOffset == rules.CleanableEndOffset;
        if (!isNeeded && !startsEpoch)
        {
            return;
        }

        var start = output.Length;
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(isNeeded ? CreateOptions(header) : CreatePlaceholderOptions(header));
        var size = builder.End(header.LastOffsetDelta);
        BatchStamp.SetMaxTimestamp(output.At(start, size), header.TimestampType, header.MaxTimestamp);
    }

    private static BatchOptions CreatePlaceholderOptions(in RecordBatchHeader header) => new()
    {
        BaseOffset = header.BaseOffset,
        PartitionLeaderEpoch = header.PartitionLeaderEpoch,
        LogAppendTimeMs = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : -1,
    };

    private static BatchOptions CreateOptions(in RecordBatchHeader header) => CreatePlaceholderOptions(header) with
    {
        ProducerId = header.ProducerId,
        ProducerEpoch = header.ProducerEpoch,
        BaseSequence = header.BaseSequence,
        IsTransactional = header.IsTransactional,
        IsControl = header.IsControl,
    };
}
