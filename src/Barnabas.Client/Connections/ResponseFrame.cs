using Barnabas.Base.Bytes;

namespace Barnabas.Client.Connections;

/// <summary>
/// A response frame without its size prefix. It is valid only during the call that receives it; <see cref="Retain"/> keeps its bytes for
/// longer.
/// </summary>
internal readonly ref struct ResponseFrame
{
    private readonly int _bodyOffset;
    private readonly BufferLease? _block;

    /// <summary>
    /// Wraps a frame whose header ends at <paramref name="bodyStart"/>. <paramref name="block"/> is the frame's dedicated buffer, if it has
    /// one.
    /// </summary>
    public ResponseFrame(ReadOnlySpan<byte> frame, int bodyStart, BufferLease? block)
    {
        Body = frame[bodyStart..];
        _bodyOffset = bodyStart;
        _block = block;
    }

    /// <summary>The bytes after the response header.</summary>
    public ReadOnlySpan<byte> Body { get; }

    /// <summary>
    /// Returns a lease on the frame, which the caller must release. The body spans <paramref name="bodyOffset"/> to
    /// <paramref name="bodyEnd"/>. A large frame is not copied.
    /// </summary>
    public BufferLease Retain(out int bodyOffset, out int bodyEnd)
    {
        if (_block is not null)
        {
            _block.Retain();
            bodyOffset = _bodyOffset;
            bodyEnd = _bodyOffset + Body.Length;
            return _block;
        }

        var copy = FrameBlocks.Rent(Body.Length);
        Body.CopyTo(copy.Span);
        bodyOffset = 0;
        bodyEnd = Body.Length;
        return copy;
    }
}
