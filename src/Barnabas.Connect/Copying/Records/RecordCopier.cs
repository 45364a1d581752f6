using System.Buffers.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Producing;
using Barnabas.Client.Reading;
using Barnabas.Connect.Runtime;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Copying.Records;

/// <summary>
/// Appends the committed records of fetched batches to the open transaction, without allocating. Owned by the session's loop.
/// </summary>
internal sealed class RecordCopier : IDisposable
{
    private readonly TransactionWriter _writer;
    private readonly BatchDecoder _decoder = new((_, offset, reason) => throw new UnreadableBatchException(offset, reason));
    private readonly ByteWriter _headers = new();
    private readonly RecordVisitor _visit;
    private CopiedPartition _partition = null!;
    private TopicRoute _route = null!;
    private MirrorTotals _totals;
    private bool _stopsAfterOne;

    public RecordCopier(TransactionWriter writer)
    {
        _writer = writer;
        _visit = Visit;
    }

    /// <summary>Whether the open transaction has records.</summary>
    public bool HasRecords => _totals.Records > 0;

    /// <summary>Returns whether any offset from a position on is missing in fetched batches, as it is after compaction.</summary>
    public static bool HasHoles(CompletedFetch fetched, long position)
    {
        for (var cursor = new BatchCursor(fetched.Records); cursor.TryRead(out var header, out _); )
        {
            if (header.BaseOffset > position || header.RecordCount != header.NextOffset - header.BaseOffset)
            {
                return true;
            }

            position = header.NextOffset;
        }

        return false;
    }

    /// <summary>Copies the batches, and advances the partition's position.</summary>
    /// <exception cref="UnreadableBatchException">A batch is corrupt. The open transaction must then be aborted.</exception>
    public async ValueTask CopyAsync(CopiedPartition partition, CompletedFetch fetched)
    {
        _partition = partition;
        _route = partition.Topic.Route!;

        // The producer allocates for each record until it has the partition's metadata, so the first record goes alone.
        _stopsAfterOne = partition.Index >= partition.Topic.RoutedPartitions;
        while (true)
        {
            var range = new OffsetRange(partition.Index, partition.Offset, fetched.EndOffset);
            var position = _decoder.Read(fetched.Records, fetched.Aborted, range, _visit);
            if (position >= range.End)
            {
                partition.Advance(position, fetched.EndEpoch);
                return;
            }

            partition.Advance(position, -1);
            await _writer.FlushAsync();
            partition.Topic.RoutedPartitions = partition.Topic.Partitions.Length;
            _stopsAfterOne = false;
        }
    }

    /// <summary>Returns the totals of the open transaction, and resets them.</summary>
    public MirrorTotals TakeTotals()
    {
        var totals = _totals;
        _totals = default;
        return totals;
    }

    public void Dispose()
    {
        _decoder.Dispose();
        _headers.Dispose();
    }

    private bool Visit(in RecordView record)
    {
        if (_route.OmitsKeyless && !record.Key.HasValue)
        {
            _partition.Topic.KeylessCount++;
            return true;
        }

        _headers.Reset();
        var count = 1;
        var origin = default(OriginHeader);
        for (var reader = record.Headers; reader.TryRead(out var name, out var value); )
        {
            if (!name.SequenceEqual(OriginHeader.Name))
            {
                WriteField(name);
                WriteField(value);
                count++;
            }
            else if (OriginHeader.TryParse(value.Span, _route.SourceId, out var found))
            {
                origin = found;
            }
        }

        if (!origin.Clusters.IsEmpty && origin.HasPassed(_route.TargetCluster))
        {
            _totals.Looped++;
            return true;
        }

        WriteOrigin(record.Offset, origin.Clusters);
        var bytes = record.Key.Span.Length + record.Value.Span.Length + _headers.Length;
        _partition.Topic.LargestRecordBytes = Math.Max(_partition.Topic.LargestRecordBytes, bytes);
        _partition.OnSent(
            record.Offset,
            _writer.Send(
                _partition.Topic.Target,
                _partition.Index,
                new SerializedRecord
                {
                    Key = record.Key,
                    Value = record.Value,
                    Headers = _headers.Written,
                    HeaderCount = count,
                    TimestampMs = record.TimestampMs,
                }
            )
        );
        _totals.Records++;
        _totals.Bytes += bytes;
        return !_stopsAfterOne;
    }

    private void WriteField(OptionalBytes bytes)
    {
        _headers.WriteVarInt(bytes.Length);
        _headers.WriteSpan(bytes.Span);
    }

    private void WriteOrigin(long offset, ReadOnlySpan<byte> passed)
    {
        Span<byte> digits = stackalloc byte[20];
        Check.That(Utf8Formatter.TryFormat(offset, digits, out var length));
        WriteField(OriginHeader.Name);
        _headers.WriteVarInt(length + _route.TargetId.Length + _route.SourceCluster.Length + 2 + (passed.IsEmpty ? 0 : passed.Length + 1));
        _headers.WriteSpan(digits[..length]);
        WritePart(_route.TargetId);
        if (!passed.IsEmpty)
        {
            WritePart(passed);
        }

        WritePart(_route.SourceCluster);
    }

    private void WritePart(ReadOnlySpan<byte> part)
    {
        _headers.WriteUInt8(OriginHeader.Separator);
        _headers.WriteSpan(part);
    }
}

/// <summary>Reports a batch that cannot be decoded.</summary>
internal sealed class UnreadableBatchException(long offset, string reason)
    : Exception($"the batch at offset {offset} is unreadable: {reason}");
