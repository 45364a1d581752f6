using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log.Compaction;

/// <summary>A batch as it was appended. A marker has no records, and its <paramref name="IsAbort"/> is not null.</summary>
internal sealed record SentBatch(
    long BaseOffset,
    long LastOffset,
    BatchOptions Options,
    (string Key, string? Value, long TimestampMs)[] Records,
    bool? IsAbort
);

/// <summary>A list of all appended batches, which determines what compaction must retain.</summary>
internal sealed class CompactionModel
{
    private readonly Dictionary<long, long> _horizons = []; // The earliest deletion time of each tombstone, by offset.

    private long _cleanedBelow;

    /// <summary>The log end offset at the last cleaning. Everything below it counts as committed, and is never truncated.</summary>
    public long CommittedBelow { get; private set; }

    public List<SentBatch> Sent { get; } = [];

    public int Removed { get; private set; }

    public long End => Sent.Count == 0 ? 0 : Sent[^1].LastOffset + 1;

    public void TruncateTo(long end)
    {
        Sent.RemoveAll(b => b.LastOffset >= end);
        Assert.True(end >= CommittedBelow);
        foreach (var truncatedOffset in _horizons.Keys.Where(o => o >= end).ToList())
        {
            _horizons.Remove(truncatedOffset);
        }
    }

    /// <summary>Records a cleaning of the segments below an offset, which starts the retention period of their tombstones.</summary>
    public void Cleaned(long belowOffset, long nowMs, long retentionMs)
    {
        CommittedBelow = End;
        _cleanedBelow = Math.Max(_cleanedBelow, belowOffset);
        foreach (var (offset, _, value, _) in Records().Where(r => r.Offset < belowOffset && r.Value is null))
        {
            _horizons.TryAdd(offset, nowMs + retentionMs);
        }
    }

    /// <summary>Checks a partly or fully compacted log against the model.</summary>
    /// <param name="view">The log.</param>
    /// <param name="nowMs">The current time.</param>
    /// <param name="loadsIndexes">False to skip the checks that would load lazily read indexes.</param>
    public void Check(LogView view, long nowMs, bool loadsIndexes = true)
    {
        CheckBatches(view);
        var all = Records().ToDictionary(r => r.Offset);
        var found = CompactedLog.Read(view);
        foreach (var record in found.Where(r => !r.Batch.IsControl))
        {
            Assert.Equal(all[record.Offset], (record.Offset, record.Key!, record.Value, record.TimestampMs));
        }

        Removed = all.Count - found.Count(r => !r.Batch.IsControl);
        if (loadsIndexes)
        {
            CheckLatest(view, all, nowMs);
            CheckAborted(view);
        }

        CheckDirtyPart(found, all.Keys);
    }

    private void CheckBatches(LogView view)
    {
        var sent = Sent.ToDictionary(b => b.BaseOffset);
        foreach (var batch in LogFixture.ReadAll(view, view.LogStartOffset))
        {
            var before = sent[batch.BaseOffset];
            var options = before.Options;
            Assert.Equal(before.LastOffset, batch.LastOffset);
            Assert.Equal(
                (options.ProducerId, options.ProducerEpoch, options.BaseSequence, options.IsTransactional, before.IsAbort is not null),
                (batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence, batch.IsTransactional, batch.IsControl)
            );
            Assert.True(batch.RecordCount == 0 || batch.Compression == options.Compression);
        }
    }

    /// <summary>
    /// Checks that a read_committed consumer ends with the last committed value of each key. Expired tombstones may be missing.
    /// </summary>
    private void CheckLatest(LogView view, Dictionary<long, (long Offset, string Key, string? Value, long)> all, long nowMs)
    {
        var committed = Committed(view.LastStableOffset).Select(o => all[o]);
        var expected = Latest(committed.Select(r => (r.Offset, r.Key, r.Value)));
        var read = Latest(CompactedLog.Read(view, committed: true).Select(r => (r.Offset, r.Key!, r.Value)));
        foreach (var (key, (offset, value)) in expected)
        {
            if (value is null && !read.ContainsKey(key))
            {
                Assert.True(
                    _horizons.TryGetValue(offset, out var horizon) && horizon <= nowMs,
                    $"the tombstone of {key} at {offset} was removed too early"
                );
                continue;
            }

            Assert.True(read.TryGetValue(key, out var latest) && latest == (offset, value), $"{key} is {latest}, not {(offset, value)}");
        }

        Assert.All(read.Keys, key => Assert.True(expected.ContainsKey(key)));
    }

    /// <summary>Checks that the transaction index lists every aborted transaction that still has a batch.</summary>
    private void CheckAborted(LogView view)
    {
        var indexed = view.GetAbortedTransactions(0, long.MaxValue).Select(a => (a.ProducerId, a.LastOffset)).ToHashSet();
        var open = new Dictionary<long, long>();
        var batches = LogFixture.ReadAll(view, view.LogStartOffset);
        foreach (var sent in Sent.Where(b => b.Options.IsTransactional))
        {
            var producer = sent.Options.ProducerId;
            if (sent.IsAbort is null)
            {
                open.TryAdd(producer, sent.BaseOffset);
            }
            else if (
                open.Remove(producer, out var first)
                && sent.IsAbort.Value
                && batches.Exists(b => b.ProducerId == producer && b.BaseOffset >= first && b.BaseOffset < sent.BaseOffset)
            )
            {
                Assert.Contains((producer, sent.BaseOffset), indexed);
            }
        }
    }

    /// <summary>Checks that no record is missing from the range that was never cleaned.</summary>
    private void CheckDirtyPart(List<FoundRecord> found, IEnumerable<long> all) =>
        Assert.Equal(
            all.Where(o => o >= _cleanedBelow).Order(),
            found.Where(r => r.Offset >= _cleanedBelow && !r.Batch.IsControl).Select(r => r.Offset)
        );

    /// <summary>Returns the offsets of non-transactional and committed records.</summary>
    public IEnumerable<long> Committed(long below)
    {
        var open = new Dictionary<long, List<long>>();
        var committed = new List<long>();
        foreach (var batch in Sent)
        {
            var offsets = batch.Records.Select((_, i) => batch.BaseOffset + i).Where(o => o < below);
            if (batch.IsAbort is { } isAbort)
            {
                open.Remove(batch.Options.ProducerId, out var ended);
                committed.AddRange(isAbort ? [] : ended ?? []);
            }
            else if (batch.Options.IsTransactional)
            {
                open.TryAdd(batch.Options.ProducerId, []);
                open[batch.Options.ProducerId].AddRange(offsets);
            }
            else
            {
                committed.AddRange(offsets);
            }
        }

        return committed.Order();
    }

    private static Dictionary<string, (long Offset, string? Value)> Latest(IEnumerable<(long Offset, string Key, string? Value)> records)
    {
        var latest = new Dictionary<string, (long, string?)>();
        foreach (var (offset, key, value) in records)
        {
            latest[key] = (offset, value);
        }

        return latest;
    }

    private IEnumerable<(long Offset, string Key, string? Value, long TimestampMs)> Records() =>
        Sent.SelectMany(b => b.Records.Select((r, i) => (b.BaseOffset + i, r.Key, r.Value, r.TimestampMs)));
}
