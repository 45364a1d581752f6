using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Barnabas.Base.Bytes;

/// <summary>
/// Hints for the processor's caches. They change no result, and do nothing on processors without the instruction. Stateless.
/// </summary>
public static unsafe class CpuCache
{
    private const int LineBytes = 64;

    /// <summary>
    /// Starts loading an object and the memory after it, without waiting. The objects that a constructor creates follow their owner, and
    /// the garbage collector keeps that order. A prefetch never faults, so the object may move, and the range may exceed the heap.
    /// </summary>
    /// <param name="target">The object, or null.</param>
    /// <param name="bytes">The size of the range.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Prefetch(object? target, int bytes)
    {
        if (Sse.IsSupported && target is not null)
        {
            var start = (byte*)Unsafe.As<object, nint>(ref target);
            for (var offset = 0; offset < bytes + (LineBytes / 2); offset += LineBytes)
            {
                Sse.Prefetch0(start + offset);
            }
        }
    }

    /// <summary>Starts loading one value, without waiting.</summary>
    public static void Prefetch(ref ulong value)
    {
        if (Sse.IsSupported)
        {
            Sse.Prefetch0(Unsafe.AsPointer(ref value));
        }
    }
}
