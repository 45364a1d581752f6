using System.Runtime.InteropServices;
using Barnabas.Base.Seams;

namespace Barnabas.Base.Bytes;

/// <summary>
/// A reference-counted block of native memory. The last <see cref="Release"/> returns it to its pool. Only the owner writes; any holder of
/// a reference may read. Retaining and releasing are thread-safe.
/// </summary>
public sealed unsafe class BufferLease
{
    private const int PageBytes = 4096;

    [ThreadStatic]
    private static HashSet<BufferLease>? _tracked;

    private readonly BufferPool? _pool;
    private readonly int _leadBytes;
    private int _references;
    private int _unwrittenBytes;

    internal BufferLease(BufferPool? pool, int capacityBytes)
    {
        _pool = pool;
        CapacityBytes = capacityBytes;

        // Kernel buffers start at a page boundary, and large C library allocations start a few bytes after a page boundary. An AMD EPYC
        // copies much more slowly between two such buffers, so large blocks start in the middle of a page.
        var slackBytes = capacityBytes >= 16 * PageBytes ? PageBytes - 1 : 0;
        var memory = (byte*)NativeMemory.Alloc((nuint)capacityBytes + (nuint)slackBytes);
        _leadBytes = ((PageBytes / 2) - (int)memory) & slackBytes;
        Pointer = memory + _leadBytes;
        _references = 1;
        Track();
    }

    /// <summary>The address of the first byte. It changes only when the block is resized.</summary>
    public byte* Pointer { get; private set; }

    public int CapacityBytes { get; private set; }

    public Span<byte> Span
    {
        get
        {
            CheckAlive();
            return new Span<byte>(Pointer, CapacityBytes);
        }
    }

    /// <summary>Returns a part of the block, for a vectored write.</summary>
    public BytePiece Piece(int offset, int length)
    {
        CheckAlive();
        Check.That(offset >= 0 && length >= 0 && offset + length <= CapacityBytes);
        return new BytePiece(Pointer + offset, length);
    }

    /// <summary>Whether the caller holds the only reference, so that the bytes may be overwritten.</summary>
    public bool IsExclusive => Volatile.Read(ref _references) == 1;

    /// <summary>Adds a reference.</summary>
    public void Retain()
    {
        var references = Interlocked.Increment(ref _references);
        Check.That(references > 1);
    }

    /// <summary>Removes a reference. The last release returns or frees the block.</summary>
    public void Release()
    {
        var references = Interlocked.Decrement(ref _references);
        Check.That(references >= 0);
        if (references != 0)
        {
            return;
        }

        Track();
        Poison();
        if (_pool is null || !_pool.TryReturn(this))
        {
            Free();
        }
    }

    /// <summary>Declares that nothing at or after this position is written, so that only the bytes before it are poisoned.</summary>
    public void SetWrittenEnd(int end)
    {
        if (DebugChecks.AreEnabled)
        {
            CheckAlive();
            _unwrittenBytes = CapacityBytes - end;
        }
    }

    /// <summary>
    /// Runs an action, and with <see cref="DebugChecks"/> then frees the blocks that it has rented on this thread and not released. A
    /// simulated node that crashes releases nothing.
    /// </summary>
    internal static void RunAndFree(Action action)
    {
        var tracked = _tracked = [];
        try
        {
            action();
        }
        finally
        {
            _tracked = null;
            foreach (var lease in tracked)
            {
                lease.Free();
            }
        }
    }

    internal void Reactivate()
    {
        Check.That(_references == 0 && Pointer != null);
        _references = 1;
        Track();
    }

    /// <summary>Grows the block and keeps its contents. The block must be unpooled and have a single reference.</summary>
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

    private void Track()
    {
        if (DebugChecks.AreEnabled)
        {
            _ = _references > 0 ? _tracked?.Add(this) : _tracked?.Remove(this);
        }
    }

    private void CheckAlive() => Check.That(Volatile.Read(ref _references) > 0);

    private void Poison()
    {
        if (DebugChecks.AreEnabled)
        {
            new Span<byte>(Pointer, CapacityBytes - _unwrittenBytes).Fill(0xDB);
            _unwrittenBytes = 0;
        }
    }
}
