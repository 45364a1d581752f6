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
internal sealed class BatchCleaner(CleaningPolicy policy, LiveProducers producers, CleaningRules rules, ByteWriter output) : IDisposable
{
    private readonly BatchBody _body = new();
    private readonly RecordBatchBuilder _builder = new(output);
    private readonly List<bool> _retained = [];
    private int _leaderEpoch;

    /// <summary>
    /// Writes the retained records of a batch to the output as one batch, or nothing if the whole batch is removed. Returns the batch's
    /// entry for the transaction index, if any.
    /// </summary>
    internal AbortedTransaction? Clean(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var startsEpoch = header.PartitionLeaderEpoch > _leaderEpoch;
        _leaderEpoch = Math.Max(_leaderEpoch, header.PartitionLeaderEpoch);

        var (action, indexEntry) = policy.Decide(batch, header);
        if (action == BatchAction.Remove)
        {
            WriteEmptyIfNeeded(header, startsEpoch);
        }
        else if (action == BatchAction.Copy || !_body.TryLoad(batch, header))
        {
            output.WriteSpan(batch); // Unreadable records cannot be proven obsolete.
        }
        else
        {
            WriteLoaded(batch, header, action, startsEpoch);
        }

        return indexEntry;
    }

    public void Dispose()
    {
        _body.Dispose();
        _builder.Dispose();
    }

    private void WriteLoaded(ReadOnlySpan<byte> batch, in RecordBatchHeader header, BatchAction action, bool startsEpoch)
    {
        var (count, hasTombstones) = SelectRecords(header, action);
        if (count == 0)
        {
            WriteEmptyIfNeeded(header, startsEpoch);
            return;
        }

        var needsHorizon = action == BatchAction.SetHorizon || (hasTombstones && !header.HasDeleteHorizon);
        if (count == _retained.Count && !needsHorizon)
        {
            output.WriteSpan(batch);
            return;
        }

        Rewrite(
            header,
            needsHorizon ? rules.NowMs + rules.DeleteRetentionMs
                : header.HasDeleteHorizon ? header.BaseTimestamp
                : -1
        );
    }

    private (int Count, bool HasTombstones) SelectRecords(in RecordBatchHeader header, BatchAction action)
    {
        _retained.Clear();
        var count = 0;
        var hasTombstones = false;
        var reader = _body.CreateReader(header);
        while (reader.TryRead(out var record))
        {
            var retain = action == BatchAction.SetHorizon || policy.Retains(header, record);
            _retained.Add(retain);
            count += retain ? 1 : 0;
            hasTombstones |= retain && !record.Value.HasValue;
        }

        return (count, hasTombstones);
    }

    private void Rewrite(in RecordBatchHeader header, long horizonMs)
    {
        _builder.Begin(CreateOptions(header) with { Compression = header.Compression, DeleteHorizonMs = horizonMs });
        var isAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        var reader = _body.CreateReader(header);
        for (var i = 0; reader.TryRead(out var record); i++)
        {
            if (_retained[i])
            {
                var timestampMs = isAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta;
                _builder.Append(record.OffsetDelta, timestampMs, record.Key, record.Value, record.HeaderCount, record.HeaderBytes);
            }
        }

        _builder.End(header.LastOffsetDelta);
    }

    // The first batch of each leader epoch is retained, because recovery and followers derive the epoch's start offset from that batch, and
    // replicas truncate to that offset. A batch retained only for this reason has no producer ID, so it does not prevent the removal of a
    // transaction marker.
    private void WriteEmptyIfNeeded(in RecordBatchHeader header, bool startsEpoch)
    {
        var isNeeded = producers.IsLastBatch(header) || header.NextOffset == rules.CleanableEndOffset;
        if (!isNeeded && !startsEpoch)
        {
            return;
        }

        var start = output.Length;
        _builder.Begin(isNeeded ? CreateOptions(header) : CreatePlaceholderOptions(header));
        var size = _builder.End(header.LastOffsetDelta);
        BatchStamp.SetMaxTimestamp(output.At(start, size), header.TimestampType, header.MaxTimestamp);
    }

    private static BatchOptions CreatePlaceholderOptions(in RecordBatchHeader header) =>
        new()
        {
            BaseOffset = header.BaseOffset,
            PartitionLeaderEpoch = header.PartitionLeaderEpoch,
            LogAppendTimeMs = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : -1,
        };

    private static BatchOptions CreateOptions(in RecordBatchHeader header) =>
        CreatePlaceholderOptions(header) with
        {
            ProducerId = header.ProducerId,
            ProducerEpoch = header.ProducerEpoch,
            BaseSequence = header.BaseSequence,
            IsTransactional = header.IsTransactional,
            IsControl = header.IsControl,
        };
}
