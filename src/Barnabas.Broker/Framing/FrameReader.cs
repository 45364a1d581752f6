using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Messages;

namespace Barnabas.Broker.Framing;

/// <summary>The bytes of one request or response, without the length prefix. To use them after the turn, retain the lease.</summary>
internal readonly record struct Frame(BufferLease Lease, int Offset, int Length);

/// <summary>The result of one read from the socket.</summary>
internal enum ReceiveOutcome
{
    /// <summary>Bytes arrived, and <see cref="FrameReader.TryNext"/> can split them into frames.</summary>
    Received,

    /// <summary>No bytes are available.</summary>
    Nothing,

    /// <summary>The shared byte limit is reached; retry when memory is released.</summary>
    Stalled,

    /// <summary>The peer closed the connection, or the connection failed.</summary>
    Ended,
}

/// <summary>
/// Splits the received bytes into frames. Between frames it holds no memory, because bytes arrive in the loop's read buffer. A partial
/// frame moves to a dedicated buffer, which grows with the bytes that arrive and never with the announced length. Owned by the connection's
/// loop.
/// </summary>
/// <param name="block">The loop's read buffer.</param>
/// <param name="admission">Counts the memory that is held beyond a turn.</param>
/// <param name="maxFrameBytes">A larger frame is rejected before it is read.</param>
internal sealed class FrameReader(ReadBlock block, RequestAdmission admission, int maxFrameBytes)
{
    private const int MaxCopyBytes = 32 * 1024;
    private const int GrowthFactor = 4;
    private const int TlsHandshakePrefix = 0x1603;

    /// <summary>
    /// The size of the first read after a large frame. It is small because these bytes are copied, while the rest of the frame is read in
    /// place.
    /// </summary>
    private const int FirstReadBytes = 16 * 1024;
    private const int LargeFrameBytes = 128 * 1024;
    private const int MaxPreviousFrameBytes = 4 * 1024 * 1024;

    // The partial frame, in its dedicated buffer.
    private BufferLease? _partial;
    private int _partialFilled;
    private int _partialLength;

    // The size of the previous frame if it needed several reads, otherwise 0. The next frame's buffer is sized as if this many bytes had
    // already arrived.
    private int _previousFrameBytes;

    // The bytes of the length prefix that have arrived so far.
    private int _length;
    private int _lengthBytes;

    // Received bytes that are not split into frames yet, either in the loop's read buffer or retained beyond the turn.
    private BufferLease? _window;
    private int _windowStart;
    private int _windowEnd;
    private bool _windowOwned;

    // The buffer of the large frame that was returned last.
    private BufferLease? _returned;
    private long _heldBytes;

    /// <summary>Changes the maximum frame size, starting with the next frame.</summary>
    public void SetMaxFrameBytes(int maxBytes) => maxFrameBytes = maxBytes;

    /// <summary>Whether buffered input remains for <see cref="TryNext"/>. It must be consumed before the socket is read again.</summary>
    public bool HasInput => _windowStart < _windowEnd || (_partial is not null && _partialFilled == _partialLength);

    /// <summary>Whether the reader holds memory for a frame whose remaining bytes it has not received.</summary>
    public bool IsIncomplete => _partial is not null && _partialFilled < _partialLength;

    /// <summary>Whether the length prefix looks like the start of a TLS ClientHello.</summary>
    public bool LooksLikeTls => _length >> 16 == TlsHandshakePrefix;

    /// <summary>Whether the last <see cref="Receive"/> completed a partial frame.</summary>
    public bool HasCompletedPartial { get; private set; }

    /// <summary>Reads from the socket once. Requires that no input is buffered and that <see cref="EndTurn"/> has been called.</summary>
    public ReceiveOutcome Receive(ITransportSocket socket)
    {
        Check.That(_window is null && !HasInput);
        HasCompletedPartial = false;
        return _partial is null ? ReceiveIntoLoopBlock(socket) : ReceiveIntoPartial(socket);
    }

    /// <summary>Returns the next complete frame, which is valid until the next call or <see cref="EndTurn"/>.</summary>
    /// <exception cref="MalformedException">The length prefix is out of range.</exception>
    public bool TryNext(out Frame frame)
    {
        ReleaseReturned();
        if (_partial is not null && _partialFilled == _partialLength)
        {
            _returned = _partial;
            frame = new Frame(_partial, 0, _partialLength);
            _partial = null;
            return true;
        }

        frame = default;
        if (_window is null || !TryReadLength())
        {
            return false;
        }

        if (_windowEnd - _windowStart < _length)
        {
            BeginPartial();
            return false;
        }

        frame = new Frame(_window, _windowStart, _length);
        _windowStart += _length;
        _lengthBytes = 0;
        _previousFrameBytes = 0;
        return true;
    }

    /// <summary>Returns whether the next frame arrived complete in the same read and is a request of this API.</summary>
    public bool IsNextFrameFor(ApiKey key)
    {
        var remaining = _window is null ? default : _window.Span[_windowStart.._windowEnd];
        return remaining.Length >= sizeof(int) + sizeof(short)
            && BinaryPrimitives.ReadInt32BigEndian(remaining) <= remaining.Length - sizeof(int)
            && BinaryPrimitives.ReadInt16BigEndian(remaining[sizeof(int)..]) == (short)key;
    }

    /// <summary>Releases the consumed bytes and retains the rest for a later turn.</summary>
    public void EndTurn()
    {
        ReleaseReturned();
        if (_window is null)
        {
            return;
        }

        if (_windowStart == _windowEnd)
        {
            DropWindow();
        }
        else if (!_windowOwned)
        {
            RetainWindow();
        }
    }

    /// <summary>Releases all memory when the connection closes.</summary>
    public void Release()
    {
        ReleaseReturned();
        if (_window is not null)
        {
            DropWindow();
        }

        _partial?.Release();
        _partial = null;
        ReleaseHeldBytes();
    }

    private ReceiveOutcome ReceiveIntoLoopBlock(ITransportSocket socket)
    {
        if (admission.IsAtByteLimit)
        {
            return ReceiveOutcome.Stalled;
        }

        var buffer = block.Begin(out var offset);
        var free = buffer.Span[offset..];
        var count = socket.Receive(_previousFrameBytes >= LargeFrameBytes && free.Length > FirstReadBytes ? free[..FirstReadBytes] : free);
        if (count <= 0)
        {
            return count == TransportResult.WouldBlock ? ReceiveOutcome.Nothing : ReceiveOutcome.Ended;
        }

        _window = buffer;
        _windowStart = offset;
        _windowEnd = offset + count;
        _windowOwned = false;
        return ReceiveOutcome.Received;
    }

    /// <summary>Reads exactly the bytes that the partial frame lacks, so that no bytes of the next frame need to be moved.</summary>
    private ReceiveOutcome ReceiveIntoPartial(ITransportSocket socket)
    {
        if (_partialFilled == _partial!.CapacityBytes && !GrowPartial())
        {
            return ReceiveOutcome.Stalled;
        }

        var end = Math.Min(_partial.CapacityBytes, _partialLength);
        var count = socket.Receive(_partial.Span[_partialFilled..end]);
        if (count <= 0)
        {
            return count == TransportResult.WouldBlock ? ReceiveOutcome.Nothing : ReceiveOutcome.Ended;
        }

        _partialFilled += count;
        HasCompletedPartial = _partialFilled == _partialLength;
        if (HasCompletedPartial)
        {
            _previousFrameBytes = Math.Min(_partialLength, MaxPreviousFrameBytes);
        }

        return ReceiveOutcome.Received;
    }

    private bool TryReadLength()
    {
        if (_lengthBytes == sizeof(int))
        {
            return true;
        }

        while (_lengthBytes < sizeof(int))
        {
            if (_windowStart == _windowEnd)
            {
                return false;
            }

            var remaining = sizeof(int) - _lengthBytes;
            if (_lengthBytes == 0 && _windowEnd - _windowStart >= remaining)
            {
                _length = BinaryPrimitives.ReadInt32BigEndian(_window!.Span[_windowStart..]);
                _windowStart += remaining;
                break;
            }

            _length = (_lengthBytes == 0 ? 0 : _length << 8) | _window!.Span[_windowStart++];
            _lengthBytes++;
        }

        _lengthBytes = sizeof(int);
        if (_length <= 0 || _length > maxFrameBytes)
        {
            throw new MalformedException($"invalid frame size {_length}: it must be between 1 and {maxFrameBytes} bytes");
        }

        return true;
    }

    private void BeginPartial()
    {
        var arrived = _windowEnd - _windowStart;
        _partial = FrameBlocks.Rent((int)Math.Min(_length, Math.Max(1L, Math.Max(_previousFrameBytes, arrived)) * GrowthFactor));
        _window!.Span.Slice(_windowStart, arrived).CopyTo(_partial.Span);
        _partialFilled = arrived;
        _partialLength = _length;
        _windowStart = _windowEnd;
        _lengthBytes = 0;
        Hold(_partial.CapacityBytes);
    }

    private bool GrowPartial()
    {
        var before = _partial!.CapacityBytes;
        var wanted = (int)Math.Min(_partialLength, (long)before * GrowthFactor);
        if (!admission.TryAddBytes(wanted - before, this))
        {
            return false;
        }

        _partial = FrameBlocks.Enlarge(_partial, _partialFilled, wanted);
        _heldBytes += wanted - before;
        return true;
    }

    private void RetainWindow()
    {
        var remaining = _windowEnd - _windowStart;
        if (remaining <= MaxCopyBytes)
        {
            var copy = FrameBlocks.Rent(remaining);
            _window!.Span.Slice(_windowStart, remaining).CopyTo(copy.Span);
            EndRead();
            _window = copy;
            _windowStart = 0;
            _windowEnd = remaining;
        }
        else
        {
            _window!.Retain();
            EndRead();
        }

        _windowOwned = true;
        Hold(remaining);
    }

    private void DropWindow()
    {
        if (_windowOwned)
        {
            _window!.Release();
            if (_partial is null)
            {
                ReleaseHeldBytes();
            }
        }
        else
        {
            EndRead();
        }

        _window = null;
        _windowOwned = false;
        _windowStart = 0;
        _windowEnd = 0;
    }

    private void EndRead() => block.End(_windowEnd);

    private void ReleaseReturned()
    {
        if (_returned is not null)
        {
            _returned.Release();
            _returned = null;
            ReleaseHeldBytes();
        }
    }

    private void Hold(long bytes)
    {
        _heldBytes += bytes;
        admission.AddBytes(bytes);
    }

    private void ReleaseHeldBytes()
    {
        if (_heldBytes > 0)
        {
            admission.ReleaseBytes(_heldBytes, this);
            _heldBytes = 0;
        }
    }
}
