using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Network;

/// <summary>The block that all connections of a loop read into, one after the other. Owned by that loop.</summary>
internal sealed class ReadBlock
{
    private const int FreeBytesMin = 64 * 1024;

    private BufferLease? _block;
    private int _start;

    /// <summary>The block and where to read into it; <see cref="End"/> follows when bytes came.</summary>
    public BufferLease Begin(out int start)
    {
        if (_block is not null && _block.CapacityBytes - _start < FreeBytesMin)
        {
            Release();
        }

        _block ??= FrameBlocks.Rent(FrameBlocks.ScratchBytes);
        start = _start;
        return _block;
    }

    /// <summary>
    /// The turn is through with what was read, up to <paramref name="end"/>. What somebody needs for longer stays: the next read goes
    /// behind it, or into another block.
    /// </summary>
    public void End(int end)
    {
        if (_block!.IsSole)
        {
            Poison(end);
            _start = 0;
        }
        else
        {
            _start = end;
        }
    }

    /// <summary>Nobody reads for now: the next read takes a new block.</summary>
    public void Release()
    {
        _block?.WrittenTo(_start);
        _block?.Release();
        _block = null;
        _start = 0;
    }

    [System.Diagnostics.Conditional("DEBUG")]
    private void Poison(int end) => _block!.Span[..end].Fill(0xDB);
}
