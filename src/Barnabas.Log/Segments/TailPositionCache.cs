using System.Runtime.CompilerServices;
using Barnabas.Base.Bytes;

namespace Barnabas.Log.Segments;

/// <summary>
/// Caches the positions of recently published log end offsets in the active segment, so that a consumer at the tail needs no file read.
/// Owned by the log's owner, which writes. Any thread may read, because an entry is a single word.
/// </summary>
internal sealed class TailPositionCache
{
    private const int Count = 64;

    // Each entry has the relative offset in its high half, and the position in its low half.
    private Entries _entries;
    private int _next;

    /// <summary>Records that an offset, relative to the segment's base offset, starts at <paramref name="position"/>. Owner only.</summary>
    internal void Add(uint relativeOffset, int position) =>
        Volatile.Write(ref _entries[_next++ & (Count - 1)], ((ulong)relativeOffset << 32) | (uint)position);

    /// <summary>Starts loading the entry that <see cref="Add"/> writes next into the processor's cache.</summary>
    internal void PrefetchNext() => CpuCache.Prefetch(ref _entries[_next & (Count - 1)]);

    /// <summary>Finds a positive relative offset, starting with the newest entry.</summary>
    internal bool TryFind(long relativeOffset, out int position)
    {
        for (var (slot, left) = (_next - 1, Count); left > 0; slot--, left--)
        {
            var entry = Volatile.Read(ref _entries[slot & (Count - 1)]);
            if ((long)(entry >> 32) == relativeOffset)
            {
                position = (int)entry;
                return true;
            }
        }

        position = 0;
        return false;
    }

    [InlineArray(Count)]
    private struct Entries
    {
        private ulong _first;
    }
}
