using System.Runtime.InteropServices;
using Barnabas.Base.Seams;

namespace Barnabas.Base.Bytes;

/// <summary>
/// A block of native memory with one owner at a time and a count of the places that still need it. The last <see cref="Release"/> gives it
/// back to its pool. The owner alone writes; whoever retained it may read. Safe to retain and release from any thread.
/// </summary>
public sealed unsafe class BufferLease
{
    private const int PageBytes = 4096;

    private readonly BufferPool? _pool;
    private readonly int _leadBytes;
    private int _references;
#if DEBUG
    private int _unwrittenBytes;
#endif

    internal BufferLease(BufferPool? pool, int capacityBytes)
    {
        _pool = pool;
        CapacityBytes = capacityBytes;

        // The kernel's buffers begin with a page, and the C library's large ones a few bytes behind. An AMD EPYC takes much longer to copy from the first
        // to the second then: so a large block begins in the middle of a page.
        var slackBytes = capacityBytes >= 16 * PageBytes ? PageBytes - 1 : 0;
        var memory = (byte*)NativeMemory.Alloc((nuint)capacityBytes + (nuint)slackBytes);
        _leadBytes = ((PageBytes / 2) - (int)memory) & slackBytes;
        Pointer = memory + _leadBytes;
        _references = 1;
    }

    /// <summary>Address of the first byte; fixed for the life of the lease.</summary>
    public byte* Pointer { get; private set; }

    /// <summary>Bytes in the block.</summary>
    public int CapacityBytes { get; private set; }

    /// <summary>The whole block.</summary>
    public Span<byte> Span
    {
        get
        {
            CheckAlive();
            return new Span<byte>(Pointer, CapacityBytes);
        }
    }

    /// <summary>A part of the block, for a gathered write.</summary>
    public BytePiece Piece(int offset, int length)
    {
        CheckAlive();
        Check.That(offset >= 0 && length >= 0 && offset + length <= CapacityBytes);
        return new BytePiece(Pointer + offset, length);
    }

    /// <summary>True when nobody but the caller, who must hold it, needs the bytes: they may be written over.</summary>
    public bool IsSole => Volatile.Read(ref _references) == 1;

    /// <summary>One more place needs the bytes.</summary>
    public void Retain()
    {
        var references = Interlocked.Increment(ref _references);
        Check.That(references > 1);
    }

    /// <summary>One place fewer needs the bytes; the last gives the block back.</summary>
    public void Release()
    {
        var references = Interlocked.Decrement(ref _references);
        Check.That(references >= 0);
        if (references != 0)
        {
            return;
        }

        Poison();
        if (_pool is null || !_pool.TakeBack(this))
        {
            Free();
        }
    }

    /// <summary>The owner writes no more, and has written nothing from here on: only what lies before is poisoned in the end.</summary>
    [System.Diagnostics.Conditional("DEBUG")]
    public void WrittenTo(int end)
    {
        CheckAlive();
#if DEBUG
        _unwrittenBytes = CapacityBytes - end;
#endif
    }

    internal void Revive()
    {
        Check.That(_references == 0 && Pointer != null);
        _references = 1;
    }

    /// <summary>Makes the block bigger, keeping its bytes; only while there is one holder and the block is not pooled.</summary>
    internal void Resize(int capacityBytes)
    {
        Check.That(_pool is null && _references == 1);
        Pointer = (byte*)NativeMemory.Realloc(Pointer - _leadBytes, (nuint)capacityBytes + (nuint)_leadBytes) + _leadBytes;
        CapacityBytes = capacityBytes;
    }

    internal void Free()
    {
        NativeMemory.Free(Pointer - _leadBytes);
        Pointer = null;
    }

    private void CheckAlive() => Check.That(Volatile.Read(ref _references) > 0);

    private void Poison()
    {
#if DEBUG
        new Span<byte>(Pointer, CapacityBytes - _unwrittenBytes).Fill(0xDB);
        _unwrittenBytes = 0;
#endif
    }
}
