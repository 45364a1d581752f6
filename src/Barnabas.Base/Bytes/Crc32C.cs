using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Barnabas.Base.Bytes;

/// <summary>
/// CRC-32C (Castagnoli), the checksum of record batches and producer snapshots. Long inputs are folded with carry-less multiplication,
/// using the widest vectors that the CPU supports. Short inputs, the tails of long inputs, and other CPUs process eight bytes per
/// instruction.
/// </summary>
/// <remarks>Folding maintains a remainder that is congruent to the bytes read so far. Moving a 128-bit lane past D more bits of data
/// multiplies it by x^D, which takes one multiplication of each half by a constant. With the reflected bit order of CRC-32C, the constants
/// are x^(D+31) for the low half and x^(D-33) for the high half, both modulo the polynomial.</remarks>
public static class Crc32C
{
    /// <summary>Below this size the serial code is faster, and startup does not need to compile the vector code.</summary>
    internal const int MinFoldBytes = 512;

    private const ulong By2048Low = 0xdcb17aa4,
        By2048High = 0xb9e02b86;
    private const ulong By1536Low = 0xa87ab8a8,
        By1536High = 0xab7aff2a;
    private const ulong By512Low = 0x740eef02,
        By512High = 0x9e4addf8;
    private const ulong By384Low = 0x1c291d04,
        By384High = 0xddc0152b;

    /// <summary>Returns the checksum of <paramref name="bytes"/>, which is 0 for empty input.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>Extends the checksum <paramref name="crc"/> with <paramref name="bytes"/>.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < MinFoldBytes)
        {
            return ~Serial(~crc, bytes);
        }

        if (Pclmulqdq.V512.IsSupported)
        {
            return ~Fold512(~crc, bytes);
        }

        return Pclmulqdq.IsSupported && Sse42.X64.IsSupported ? ~Fold128(~crc, bytes) : ~Serial(~crc, bytes);
    }

    /// <summary>Processes eight bytes at a time with the CPU's CRC instruction, or with a table if it has none.</summary>
    internal static uint Serial(uint state, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= 8)
        {
            state = BitOperations.Crc32C(state, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[8..];
        }

        foreach (var b in bytes)
        {
            state = BitOperations.Crc32C(state, b);
        }

        return state;
    }

    /// <summary>
    /// Folds four 512-bit remainders in parallel, 256 bytes per iteration. Requires <see cref="Pclmulqdq.V512"/> and at least 256 bytes.
    /// </summary>
    internal static uint Fold512(uint state, ReadOnlySpan<byte> bytes)
    {
        ref var at = ref MemoryMarshal.GetReference(bytes);
        var remaining = bytes.Length - 256;
        var a = Vector512.LoadUnsafe(ref at).AsUInt64() ^ Vector512.CreateScalar((ulong)state);
        var b = Vector512.LoadUnsafe(ref at, 64).AsUInt64();
        var c = Vector512.LoadUnsafe(ref at, 128).AsUInt64();
        var d = Vector512.LoadUnsafe(ref at, 192).AsUInt64();
        var by = Vector512.Create(Vector256.Create(Vector128.Create(By2048Low, By2048High)));
        for (; remaining >= 256; remaining -= 256)
        {
            at = ref Unsafe.Add(ref at, 256);
            a = Move(a, by) ^ Vector512.LoadUnsafe(ref at).AsUInt64();
            b = Move(b, by) ^ Vector512.LoadUnsafe(ref at, 64).AsUInt64();
            c = Move(c, by) ^ Vector512.LoadUnsafe(ref at, 128).AsUInt64();
            d = Move(d, by) ^ Vector512.LoadUnsafe(ref at, 192).AsUInt64();
        }

        by = Vector512.Create(Vector256.Create(Vector128.Create(By512Low, By512High)));
        a = Move(Move(Move(a, by) ^ b, by) ^ c, by) ^ d;
        for (at = ref Unsafe.Add(ref at, 256); remaining >= 64; remaining -= 64)
        {
            a = Move(a, by) ^ Vector512.LoadUnsafe(ref at).AsUInt64();
            at = ref Unsafe.Add(ref at, 64);
        }

        state = 0;
        for (var i = 0; i < 8; i++)
        {
            state = BitOperations.Crc32C(state, a[i]);
        }

        return Serial(state, bytes[^remaining..]);
    }

    /// <summary>
    /// Folds four 128-bit remainders in parallel, 192 bytes per iteration. Two thirds of the bytes go through the CRC instruction, which
    /// runs on a different execution unit than the multiplication. Requires <see cref="Pclmulqdq"/>, <see cref="Sse42.X64"/> and at least
    /// 192 bytes.
    /// </summary>
    internal static uint Fold128(uint state, ReadOnlySpan<byte> bytes)
    {
        ref var at = ref MemoryMarshal.GetReference(bytes);
        var remaining = bytes.Length - 192;
        var a = Lane(state, ref at, 0);
        var b = Lane(0, ref at, 48);
        var c = Lane(0, ref at, 96);
        var d = Lane(0, ref at, 144);
        var by = Vector128.Create(By1536Low, By1536High);
        for (; remaining >= 192; remaining -= 192)
        {
            at = ref Unsafe.Add(ref at, 192);
            a = Move(a, by) ^ Lane(0, ref at, 0);
            b = Move(b, by) ^ Lane(0, ref at, 48);
            c = Move(c, by) ^ Lane(0, ref at, 96);
            d = Move(d, by) ^ Lane(0, ref at, 144);
        }

        by = Vector128.Create(By384Low, By384High);
        a = Move(Move(Move(a, by) ^ b, by) ^ c, by) ^ d;
        state = BitOperations.Crc32C(BitOperations.Crc32C(0u, a[0]), a[1]);
        return Serial(state, bytes[^remaining..]);
    }

    /// <summary>Returns the remainder of 48 bytes: the CRC state of the first 32 bytes, XORed into the last 16.</summary>
    /// <remarks><see cref="BitOperations"/> is avoided because, under Native AOT, it checks for CPU support on every call.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Lane(ulong state, ref byte bytes, nuint at)
    {
        state = Sse42.X64.Crc32(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref bytes, at)));
        state = Sse42.X64.Crc32(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref bytes, at + 8)));
        state = Sse42.X64.Crc32(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref bytes, at + 16)));
        state = Sse42.X64.Crc32(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref bytes, at + 24)));
        return Vector128.LoadUnsafe(ref bytes, at + 32).AsUInt64() ^ Vector128.CreateScalar(state);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<ulong> Move(Vector512<ulong> lane, Vector512<ulong> by) =>
        Pclmulqdq.V512.CarrylessMultiply(lane, by, 0x00) ^ Pclmulqdq.V512.CarrylessMultiply(lane, by, 0x11);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Move(Vector128<ulong> lane, Vector128<ulong> by) =>
        Pclmulqdq.CarrylessMultiply(lane, by, 0x00) ^ Pclmulqdq.CarrylessMultiply(lane, by, 0x11);
}
