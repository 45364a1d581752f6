using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Segments;

/// <summary>
/// A copy of one shard's latest small writes, so that the followers and consumers that wait for them need no file read. It is a ring, whose
/// addresses grow without end. Owned by the shard's loop. Any thread may read, and checks afterwards that its bytes were not overwritten.
/// </summary>
public sealed class TailCache
{
    /// <summary>The size of the largest write that is cached. Beyond it, a system call costs little in comparison with the copy.</summary>
    public const int MaxWriteBytes = 4 << 10;

    /// <summary>The address of no entry.</summary>
    internal const long None = -CapacityBytes - 1;

    private const int CapacityBytes = 16 << 10;

    private readonly byte[] _ring = new byte[CapacityBytes];

    // The address after the latest entry, including one that is being written.
    private long _end;

    private static int HeaderBytes => Unsafe.SizeOf<Header>();

    /// <summary>Stores a write of at most <see cref="MaxWriteBytes"/>, and returns the address of its entry.</summary>
    /// <param name="previous">The address of the same file's previous entry, or <see cref="None"/>.</param>
    /// <param name="position">The position of the write in its file.</param>
    /// <param name="length">The total size of the pieces.</param>
    /// <param name="pieces">The written bytes.</param>
    internal long Add(long previous, int position, int length, ReadOnlySpan<BytePiece> pieces)
    {
        // An entry never wraps around.
        var remaining = CapacityBytes - (int)(_end % CapacityBytes);
        var address = HeaderBytes + length <= remaining ? _end : _end + remaining;

        // The barrier makes readers see the new end before any byte that it overwrites.
        Interlocked.Exchange(ref _end, address + HeaderBytes + length);
        var free = _ring.AsSpan((int)(address % CapacityBytes));
        MemoryMarshal.Write(free, new Header(previous, position, length));
        free = free[HeaderBytes..];
        foreach (var piece in pieces)
        {
            piece.Span.CopyTo(free);
            free = free[piece.Length..];
        }

        return address;
    }

    /// <summary>Fills the buffer from a file's entry and its predecessors. Returns false if they lack a byte. Thread-safe.</summary>
    internal bool TryRead(long address, Span<byte> buffer, long position)
    {
        while (IsIntact(address))
        {
            var entry = _ring.AsSpan((int)(address % CapacityBytes));
            var header = MemoryMarshal.Read<Header>(entry);
            if (!IsIntact(address) || header.Position + header.Length < position + buffer.Length)
            {
                return false;
            }

            // The entries descend, so the buffer fills from its end.
            var missing = (int)Math.Clamp(header.Position - position, 0, buffer.Length);
            var start = (int)Math.Max(0, position - header.Position);
            entry.Slice(HeaderBytes + start, buffer.Length - missing).CopyTo(buffer[missing..]);
            if (missing == 0)
            {
                return IsIntact(address);
            }

            // If this entry is overwritten by now, so is its predecessor.
            buffer = buffer[..missing];
            address = header.Previous;
        }

        return false;
    }

    private bool IsIntact(long address)
    {
        Volatile.ReadBarrier();
        return Volatile.Read(ref _end) - address <= CapacityBytes;
    }

    private readonly record struct Header(long Previous, int Position, int Length);
}
