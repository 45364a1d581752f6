using System.Runtime.InteropServices;
using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;

namespace Barnabas.Log.Segments;

/// <summary>The offsets and largest timestamp of a staged batch.</summary>
internal readonly record struct StagedOffsets(long Base, long Last, long MaxTimestampMs);

/// <summary>The metadata that the segment needs after a batch is written.</summary>
internal readonly record struct StagedBatch(StagedOffsets Offsets, int SizeBytes, int Piece, bool RollsBefore);

/// <summary>
/// The batches that a turn has staged but not yet written, with their buffers for one vectored write. Batches that are adjacent in memory
/// share a buffer entry. Owned by the log's owner. The arrays are reused across turns.
/// </summary>
internal sealed unsafe class StagedBatches
{
    private StagedBatch[] _batches = new StagedBatch[1];
    private BytePiece[] _pieces = new BytePiece[1];
    private Queue<byte[]>? _rollSnapshots;
    private List<AbortedTransaction>? _aborted;
    private int _pieceCount;

    internal int Count { get; private set; }

    internal int SizeBytes { get; private set; }

    /// <summary>Whether a staged batch starts a new segment.</summary>
    internal bool HasRoll { get; private set; }

    internal ReadOnlySpan<StagedBatch> Batches => _batches.AsSpan(0, Count);

    /// <summary>The producer snapshot for each staged roll, in order.</summary>
    internal Queue<byte[]> RollSnapshots => _rollSnapshots ??= new();

    /// <summary>The transactions that staged markers abort, in marker order.</summary>
    internal ReadOnlySpan<AbortedTransaction> Aborted => CollectionsMarshal.AsSpan(_aborted);

    internal void AddAborted(in AbortedTransaction aborted) => (_aborted ??= []).Add(aborted);

    internal void Add(BytePiece bytes, in StagedOffsets offsets, bool rollsBefore)
    {
        var isAdjacent =
            _pieceCount > 0 && !rollsBefore && _pieces[_pieceCount - 1].Pointer + _pieces[_pieceCount - 1].Length == bytes.Pointer;
        if (isAdjacent)
        {
            ref var last = ref _pieces[_pieceCount - 1];
            last = new BytePiece(last.Pointer, last.Length + bytes.Length);
        }
        else
        {
            Grow(ref _pieces, _pieceCount);
            _pieces[_pieceCount++] = bytes;
        }

        SizeBytes += bytes.Length;
        HasRoll |= rollsBefore;
        Grow(ref _batches, Count);
        _batches[Count++] = new StagedBatch(offsets, bytes.Length, _pieceCount - 1, rollsBefore);
    }

    /// <summary>Returns the index after the last batch that goes to the same segment as batch <paramref name="from"/>.</summary>
    internal int FindGroupEnd(int from)
    {
        var end = from + 1;
        while (end < Count && !_batches[end].RollsBefore)
        {
            end++;
        }

        return end;
    }

    /// <summary>Returns the buffers of a group of batches.</summary>
    internal ReadOnlySpan<BytePiece> Pieces(int from, int end) => _pieces.AsSpan(_batches[from].Piece..(_batches[end - 1].Piece + 1));

    internal void Clear()
    {
        Count = 0;
        SizeBytes = 0;
        HasRoll = false;
        _pieceCount = 0;
        _rollSnapshots = null;
        _aborted?.Clear();
    }

    private static void Grow<T>(ref T[] array, int count)
    {
        if (count == array.Length)
        {
            Array.Resize(ref array, count * 2);
        }
    }
}
