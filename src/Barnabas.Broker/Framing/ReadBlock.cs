using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Framing;

/// <summary>The buffer that all connections of a loop read into, one at a time. Owned by that loop.</summary>
internal sealed class ReadBlock
{
    private const int MinFreeBytes = 64 * 1024;

    private BufferLease? _block;
    private int _start;

    /// <summary>Returns the buffer and the offset to read to. Call <see cref="End"/> if bytes arrived.</summary>
    public BufferLease Begin(out int start)
    {
        if (_block is not null && _block.CapacityBytes - _start < MinFreeBytes)
        {
            Release();
        }

        _block ??= FrameBlocks.Rent(FrameBlocks.ReadBlockBytes);
        start = _start;
        return _block;
    }

    /// <summary>
    /// Releases the bytes before <paramref name="end"/>. If a request still references them, the next read does not overwrite them.
    /// </summary>
    public void End(int end)
    {
        if (_block!.IsExclusive)
        {
            Poison(end);
            _start = 0;
        }
        else
        {
            _start = end;
        }
    }

    /// <summary>Releases the buffer. The next read rents a new one.</summary>
    public void Release()
    {
        _block?.SetWrittenEnd(_start);
        _block?.Release();
        _block = null;
        _start = 0;
    }

    private void Poison(int end)
    {
        if (DebugChecks.AreEnabled)
        {
            _block!.Span[..end].Fill(0xDB);
        }
    }
}
