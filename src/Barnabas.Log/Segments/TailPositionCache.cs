namespace Barnabas.Log.Segments;

/// <summary>
/// Caches the positions of recently published log end offsets in the active segment, so that a consumer at the tail needs no file read.
/// Owned by the log's owner, which writes. Any thread may read: a reader rechecks the entry's offset after reading its position, to detect
/// a concurrent overwrite.
/// </summary>
internal sealed class TailPositionCache
{
    private const int Count = 64;
    private readonly long[] _offsets = new long[Count];
    private readonly int[] _positions = new int[Count];
    private int _next;

    internal TailPositionCache() => _offsets.AsSpan().Fill(-1);

    /// <summary>Records that <paramref name="offset"/> starts at <paramref name="position"/>. Owner only.</summary>
    internal void Add(long offset, int position)
    {
        var slot = _next++ & (Count - 1);
        Volatile.Write(ref _offsets[slot], -1);
        Volatile.Write(ref _positions[slot], position);
        Volatile.Write(ref _offsets[slot], offset);
    }

    internal bool TryFind(long offset, out int position)
    {
        var slot = _offsets.AsSpan().IndexOf(offset);
        if (slot >= 0 && Volatile.Read(ref _offsets[slot]) == offset)
        {
            position = Volatile.Read(ref _positions[slot]);
            return Volatile.Read(ref _offsets[slot]) == offset;
        }

        position = 0;
        return false;
    }
}
