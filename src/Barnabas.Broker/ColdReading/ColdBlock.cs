using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// A range of a segment in a <see cref="ColdBlockCache"/>. Its bytes are immutable once loaded, and valid while a reference is held.
/// Thread-safe; the cache's lock guards the mutable properties.
/// </summary>
internal sealed unsafe class ColdBlock(ColdBlockCache cache, SliceOrigin origin, int start, int end) : IByteSource, IFileLease
{
    private readonly Lock _loading = new();
    private nint _memory;

    /// <summary>The segment.</summary>
    public SliceOrigin Origin => origin;

    /// <summary>The position of the first byte in the segment.</summary>
    public int Start => start;

    /// <summary>The position after the last byte in the segment.</summary>
    public int End => end;

    /// <summary>The number of responses and reads that use the block.</summary>
    public int References { get; set; }

    /// <summary>Whether the block contains read-ahead that no fetch has received yet.</summary>
    public bool IsUnread { get; set; }

    /// <summary>Whether the bytes have failed a verification, so that no later read may use them.</summary>
    public bool IsDiscarded { get; private set; }

    /// <summary>The monotonic time of the last use, in microseconds.</summary>
    public long UsedUs { get; set; }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> InMemory
    {
        get
        {
            Check.That(_memory != 0);
            return GetBytes(_memory);
        }
    }

    /// <summary>Reads the bytes unless they are loaded. Blocks on the disk, also while another thread is loading them.</summary>
    /// <exception cref="IOException">The disk failed. A later call tries again.</exception>
    public void Load(IDiskFile file)
    {
        lock (_loading)
        {
            if (_memory != 0)
            {
                return;
            }

            var memory = cache.Memory.Rent();
            try
            {
                CorruptLogException.ThrowIfShort(file, start + file.ReadUncached(GetBytes(memory), start), end);
                _memory = memory;
            }
            catch
            {
                cache.Memory.Return(memory);
                throw;
            }
        }
    }

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position) => MemorySource.Copy(InMemory, buffer, position);

    /// <inheritdoc/>
    public void Retain() => cache.AddReferences(this, 1);

    /// <inheritdoc/>
    public void Release() => cache.AddReferences(this, -1);

    /// <summary>Like <see cref="Release"/>, for a block whose bytes may have been read wrongly.</summary>
    public void Discard()
    {
        IsDiscarded = true;
        Release();
    }

    /// <summary>Returns the memory. Only the cache calls it, when no reference remains.</summary>
    public void Free()
    {
        if (_memory != 0)
        {
            cache.Memory.Return(_memory);
            _memory = 0;
        }
    }

    private Span<byte> GetBytes(nint memory) => new((void*)memory, end - start);
}
