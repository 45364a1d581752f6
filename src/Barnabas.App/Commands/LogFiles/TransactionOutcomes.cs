using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Client.Reading;
using Barnabas.Protocol.Records;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>
/// How the transactions of a partition ended, according to the markers in its segments. The transaction index is not used, because it may
/// be stale in a directory that needs recovery. Immutable.
/// </summary>
internal sealed class TransactionOutcomes
{
    private readonly Dictionary<long, List<(long Offset, bool IsCommit)>> _markers = [];

    /// <summary>The last valid offset before each corrupt batch that may have been a transaction marker.</summary>
    private readonly List<long> _corruptAfterOffsets = [];

    /// <summary>Takes the transaction markers of a partition, in the order of their offsets.</summary>
    public TransactionOutcomes(IEnumerable<(long ProducerId, long Offset, bool IsCommit)> markers) =>
        _markers = markers
            .GroupBy(marker => marker.ProducerId, marker => (marker.Offset, marker.IsCommit))
            .ToDictionary(producer => producer.Key, producer => producer.ToList());

    /// <summary>Reads the transaction markers in the given segments, and closes each.</summary>
    public TransactionOutcomes(IEnumerable<IDiskFile> segments, CancellationToken cancellationToken)
    {
        var lastOffset = -1L;
        foreach (var segment in segments)
        {
            using var file = new BatchFile(segment);
            while (file.MoveNext())
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (file.Magic != RecordBatchHeader.MagicV2)
                {
                    continue;
                }

                if (file.HasValidCrc && (!file.Header.IsControl || TryAddMarker(file)))
                {
                    lastOffset = file.Header.LastOffset;
                }
                else if (file.Header.IsControl || file.Header.RecordCount == 1)
                {
                    _corruptAfterOffsets.Add(lastOffset);
                }
            }

            if (file.NextPosition < file.Length)
            {
                _corruptAfterOffsets.Add(lastOffset);
            }
        }

        foreach (var markers in _markers.Values)
        {
            markers.Sort();
        }
    }

    /// <summary>
    /// Returns the outcome of a transactional batch: <see cref="TransactionLabels.Aborted"/>, <see cref="TransactionLabels.Unresolved"/>,
    /// or null if it was committed.
    /// </summary>
    public string? Find(in RecordBatchHeader batch)
    {
        var markers = _markers.GetValueOrDefault(batch.ProducerId) ?? [];
        var offset = batch.LastOffset;
        var index = markers.BinarySearch((offset, true));
        index = index < 0 ? ~index : index + 1;
        return index == markers.Count || _corruptAfterOffsets.Exists(gap => gap >= offset && gap < markers[index].Offset)
                ? TransactionLabels.Unresolved
            : markers[index].IsCommit ? null
            : TransactionLabels.Aborted;
    }

    private bool TryAddMarker(BatchFile file)
    {
        try
        {
            if (
                file.ReadRecords().TryRead(out var record)
                && ControlRecords.TryReadType(record.Key, out var type)
                && type is ControlRecordType.Commit or ControlRecordType.Abort
            )
            {
                _markers.TryAdd(file.Header.ProducerId, []);
                _markers[file.Header.ProducerId].Add((file.Header.BaseOffset, type == ControlRecordType.Commit));
            }

            return true;
        }
        catch (MalformedException)
        {
            return false;
        }
    }
}
