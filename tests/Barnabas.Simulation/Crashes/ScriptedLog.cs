using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// A partition written by a script, with a model of what must survive a crash at each point. Each batch has two records of one idempotent
/// producer. Owned by its script.
/// </summary>
internal sealed class ScriptedLog(string topic, Uuid id)
{
    private const long ProducerId = 5;
    private const int RecordsPerBatch = 2;

    // The value and sequence at each offset, now and before the last truncation.
    private readonly SortedDictionary<long, (int Value, int Sequence)> _values = [];
    private SortedDictionary<long, (int Value, int Sequence)>? _before;
    private long _durableEnd;
    private long _maxStartOffset;
    private int _nextValue,
        _sequence;
    private bool _isTruncating;

    public TopicPartition Partition { get; } = new(topic, 0);

    public Uuid Id => id;

    public PartitionLog Log { get; set; } = null!;

    /// <summary>The published log end offset.</summary>
    public long End { get; private set; }

    /// <summary>Whether the log's creation has completed.</summary>
    public bool IsCreated { get; set; }

    /// <summary>Whether the log's deletion has started.</summary>
    public bool MayBeDeleted { get; set; }

    /// <summary>Appends and publishes the next batch.</summary>
    public void Append(long nowMs, int epoch)
    {
        for (var i = 0; i < RecordsPerBatch; i++)
        {
            _values[End + i] = (_nextValue + i, _sequence + i);
        }

        var bytes = CreateBatch(_nextValue, _sequence, nowMs);
        var result = AppendTo(Log, bytes, epoch, nowMs);
        Assert.Equal((ErrorCode.None, End), (result.ErrorCode, result.BaseOffset));
        _nextValue += RecordsPerBatch;
        _sequence += RecordsPerBatch;
        End += RecordsPerBatch;
    }

    /// <summary>Records that everything below the offset is flushed.</summary>
    public void MarkDurable(long end)
    {
        _durableEnd = Math.Max(_durableEnd, end);
        _before = _durableEnd >= End ? null : _before;
    }

    /// <summary>
    /// Records that a truncation starts. Either state may be recovered until it completes, or until the next flush in case of a power loss.
    /// </summary>
    public void BeginTruncation(long offset)
    {
        _before = new SortedDictionary<long, (int Value, int Sequence)>(_values);
        foreach (var removed in _values.Keys.Where(at => at >= offset).ToArray())
        {
            _values.Remove(removed);
        }

        _isTruncating = true;
        _durableEnd = Math.Min(_durableEnd, offset);
        _sequence -= (int)(End - offset);
        End = offset;
    }

    /// <summary>Records that the log is about to be emptied and restarted at another offset.</summary>
    public void BeginFullTruncation(long start)
    {
        BeginTruncation(_values.Count > 0 ? _values.Keys.First() : End);
        (End, _durableEnd, _maxStartOffset, _sequence) = (start, 0, start, 0);
    }

    /// <summary>Records that the truncation has completed.</summary>
    public void EndTruncation() => _isTruncating = false;

    /// <summary>Records that the log start offset is about to advance.</summary>
    public void AllowStartOffset(long offset) => _maxStartOffset = Math.Max(_maxStartOffset, offset);

    /// <summary>Verifies the log that was recovered after a crash.</summary>
    public void Verify(PartitionLog log, bool isPowerLoss)
    {
        var view = log.Publish(log.LogEndOffset);
        var state =
            $"{Partition}: recovered {view.LogStartOffset} to {view.LogEndOffset}, published {_maxStartOffset} to {End}, "
            + $"durable to {_durableEnd}";
        var mayBeUntruncated = _before is not null && (isPowerLoss || _isTruncating);
        Assert.True(view.LogStartOffset <= _maxStartOffset, $"the log start offset is too high: {state}");
        Assert.True(view.LogEndOffset >= (isPowerLoss ? _durableEnd : End) || mayBeUntruncated, $"the tail is lost: {state}");
        var next = -1L;
        foreach (var (offset, value) in Read(view))
        {
            Assert.True(next < 0 || next == offset, $"gap before offset {offset}: {state}");
            next = offset + 1;
            var isNow = _values.TryGetValue(offset, out var expected) && expected.Value == value;
            var wasBefore = mayBeUntruncated && _before!.TryGetValue(offset, out var old) && old.Value == value;
            Assert.True(isNow || wasBefore, $"unexpected record {value} at offset {offset}: {state}");
        }

        Assert.True(next < 0 || next == view.LogEndOffset, $"the records end at {next}: {state}");
        if (!mayBeUntruncated)
        {
            CheckProducer(log, state);
        }
    }

    // The last surviving batch must be detected as a duplicate, and the next sequence must be accepted.
    private void CheckProducer(PartitionLog log, string state)
    {
        var records = Read(log.View).ToArray();
        if (records.Length == 0)
        {
            return;
        }

        var last = records[^1];
        var sequence = _values[last.Offset].Sequence + 1;
        var retry = AppendTo(log, CreateBatch(last.Value - 1, sequence - RecordsPerBatch, 0), 1000, 0);
        Assert.True(
            retry.ErrorCode == ErrorCode.None && retry.BaseOffset == last.Offset - 1 && log.LogEndOffset == last.Offset + 1,
            $"retrying the last batch gave {retry.ErrorCode} at {retry.BaseOffset}, {state}"
        );
        var next = AppendTo(log, CreateBatch(last.Value + 1, sequence, 0), 1000, 0);
        Assert.True(next.ErrorCode == ErrorCode.None, $"appending the next batch gave {next.ErrorCode}, {state}");
    }

    private static IEnumerable<(long Offset, int Value)> Read(LogView view)
    {
        var found = new List<(long, int)>();
        for (var offset = view.LogStartOffset; offset < view.LogEndOffset; )
        {
            var slice = view.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true);
            Assert.Equal(ErrorCode.None, slice.ErrorCode);
            Assert.False(slice.Bytes.IsEmpty, $"no batch at offset {offset} of {view.LogEndOffset}");
            var bytes = new byte[slice.Bytes.Length];
            Assert.Equal(bytes.Length, slice.Bytes.Data.Read(bytes, slice.Bytes.Position));
            slice.Bytes.Release();
            for (ReadOnlySpan<byte> remaining = bytes; remaining.Length > 0; )
            {
                Assert.True(RecordBatchHeader.TryRead(remaining, out var header));
                var records = new RecordReader(remaining[RecordBatchHeader.HeaderBytes..(int)header.SizeBytes], header.RecordCount);
                for (var at = header.BaseOffset; records.TryRead(out var record); at++)
                {
                    found.Add((at, int.Parse(record.Value.Span)));
                }

                offset = header.NextOffset;
                remaining = remaining[(int)header.SizeBytes..];
            }
        }

        return found;
    }

    private static AppendResult AppendTo(PartitionLog log, byte[] batch, int epoch, long nowMs)
    {
        var lease = BufferPool.RentUnpooled(batch.Length);
        batch.CopyTo(lease.Span);
        var result = log.AppendAsLeader(lease.Piece(0, batch.Length), epoch, nowMs);
        log.WriteStaged();
        log.Publish(log.LogEndOffset);
        lease.Release();
        return result;
    }

    private static byte[] CreateBatch(int firstValue, int sequence, long nowMs)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = ProducerId,
                ProducerEpoch = 0,
                BaseSequence = sequence,
            }
        );
        for (var i = 0; i < RecordsPerBatch; i++)
        {
            builder.Append(nowMs, OptionalBytes.Null, System.Text.Encoding.ASCII.GetBytes($"{firstValue + i:D40}"));
        }

        builder.End();
        return output.Written.ToArray();
    }
}
