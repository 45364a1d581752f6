using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Network;

/// <summary>
/// The bytes of one response, interleaved with file slices, and its send position. Owned by the request's owner until the request
/// completes, and then by the connection's loop.
/// </summary>
internal sealed class Reply
{
    private const int MaxRetainedBytes = 4096;

    private readonly ByteWriter _bytes = new();
    private ReplySlice[] _slices = [];
    private int _sliceCount;
    private int _sliceIndex;
    private int _sliceSent;
    private int _bytesSent;

    /// <summary>The writer for the in-memory bytes.</summary>
    public ByteWriter Bytes => _bytes;

    /// <summary>The in-memory size of the response.</summary>
    public int HeldBytes => _bytes.Length;

    /// <summary>Whether the whole response has been sent.</summary>
    public bool IsSent => _bytesSent == _bytes.Length && _sliceIndex == _sliceCount;

    /// <summary>Whether a file slice is the next thing to send.</summary>
    public bool IsAtSlice => _sliceIndex < _sliceCount && _bytesSent == _slices[_sliceIndex].BytesBefore;

    /// <summary>The unsent bytes up to the next slice.</summary>
    public ReadOnlySpan<byte> NextBytes =>
        _bytes.Written[_bytesSent..(_sliceIndex < _sliceCount ? _slices[_sliceIndex].BytesBefore : _bytes.Length)];

    /// <summary>The unsent part of the next slice.</summary>
    public (IByteSource File, long Position, int Length) NextSlice
    {
        get
        {
            ref var slice = ref _slices[_sliceIndex];
            return (slice.File, slice.Position + _sliceSent, slice.Length - _sliceSent);
        }
    }

    /// <summary>Inserts a file slice, after all slices that were added earlier.</summary>
    /// <param name="offset">The offset of the written byte that follows the slice.</param>
    /// <param name="file">The file to send from.</param>
    /// <param name="position">The slice's position in the file.</param>
    /// <param name="length">The slice's length.</param>
    /// <param name="lease">Released when the slice has been sent.</param>
    /// <param name="readFailed">Called if reading the slice fails.</param>
    public void AddSlice(int offset, IByteSource file, long position, int length, IFileLease? lease, Action<IOException>? readFailed)
    {
        Check.That(position >= 0 && length >= 0 && offset <= _bytes.Length);
        Check.That(_sliceCount == 0 || offset >= _slices[_sliceCount - 1].BytesBefore);
        if (length == 0)
        {
            lease?.Release();
            return;
        }

        if (_sliceCount == _slices.Length)
        {
            Array.Resize(ref _slices, Math.Max(4, _sliceCount * 2));
        }

        _slices[_sliceCount++] = new ReplySlice(file, position, length, lease, offset, readFailed);
    }

    /// <summary>The total size including the length prefix; set by <see cref="Finish"/>.</summary>
    public int TotalBytes { get; private set; }

    /// <summary>Writes the length prefix.</summary>
    public void Finish()
    {
        long total = _bytes.Length - sizeof(int);
        for (var i = 0; i < _sliceCount; i++)
        {
            total += _slices[i].Length;
        }

        Check.That(total <= int.MaxValue - sizeof(int));
        TotalBytes = (int)total + sizeof(int);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(_bytes.At(0, sizeof(int)), (int)total);
    }

    /// <summary>Whether the response was truncated, so that the connection closes after it.</summary>
    public bool IsTruncated { get; private set; }

    /// <summary>Truncates the response for an injected fault, leaving the length prefix unchanged.</summary>
    public void Truncate(int bytesKept)
    {
        IsTruncated = true;
        long before = 0;
        var keptSlices = 0;
        for (; keptSlices < _sliceCount && _slices[keptSlices].BytesBefore + before < bytesKept; keptSlices++)
        {
            var remaining = bytesKept - before - _slices[keptSlices].BytesBefore;
            _slices[keptSlices] = _slices[keptSlices] with { Length = (int)Math.Min(_slices[keptSlices].Length, remaining) };
            before += _slices[keptSlices].Length;
        }

        for (var i = keptSlices; i < _sliceCount; i++)
        {
            _slices[i].Lease?.Release();
            _slices[i] = default;
        }

        _sliceCount = keptSlices;
        _bytes.Truncate((int)Math.Min(_bytes.Length, Math.Max(0, bytesKept - before)));
    }

    /// <summary>Whether unsent file slices remain.</summary>
    public bool HasSlicesLeft => _sliceIndex < _sliceCount;

    /// <summary>Whether nothing follows <see cref="NextSlice"/>.</summary>
    public bool EndsWithNextSlice => _sliceIndex == _sliceCount - 1 && _slices[_sliceIndex].BytesBefore == _bytes.Length;

    /// <summary>Copies as many unsent bytes as fit, without marking them as sent.</summary>
    /// <param name="buffer">The destination.</param>
    /// <param name="maxSliceBytes">Copying stops at a larger slice, which is left for sendfile.</param>
    /// <param name="isComplete">Whether the entire rest of the response was copied.</param>
    /// <returns>The number of bytes copied, or -1 if a slice cannot be read in full.</returns>
    public int CopyTo(Span<byte> buffer, int maxSliceBytes, out bool isComplete)
    {
        var filled = 0;
        var bytesOffset = _bytesSent;
        isComplete = false;
        for (var index = _sliceIndex; index <= _sliceCount; index++)
        {
            var bytesEnd = index < _sliceCount ? _slices[index].BytesBefore : _bytes.Length;
            var count = Math.Min(bytesEnd - bytesOffset, buffer.Length - filled);
            _bytes.Written.Slice(bytesOffset, count).CopyTo(buffer[filled..]);
            filled += count;
            bytesOffset += count;
            if (bytesOffset < bytesEnd)
            {
                return filled;
            }

            if (index < _sliceCount)
            {
                var sent = index == _sliceIndex ? _sliceSent : 0;
                ref var slice = ref _slices[index];
                var remaining = slice.Length - sent;
                if (remaining > maxSliceBytes || remaining > buffer.Length - filled)
                {
                    return filled;
                }

                if (!TryRead(slice, buffer.Slice(filled, remaining), slice.Position + sent))
                {
                    return -1;
                }

                filled += remaining;
            }
        }

        isComplete = true;
        return filled;
    }

    /// <summary>Reports that reading the next slice failed.</summary>
    public void OnSliceFailed(IOException exception) => _slices[_sliceIndex].ReadFailed?.Invoke(exception);

    /// <summary>Marks up to this many bytes as sent, and returns how many of them belonged to this response.</summary>
    public int Advance(int count)
    {
        var remaining = count;
        while (remaining > 0 && !IsSent)
        {
            if (IsAtSlice)
            {
                var sliceBytes = Math.Min(remaining, _slices[_sliceIndex].Length - _sliceSent);
                AdvanceSlice(sliceBytes);
                remaining -= sliceBytes;
            }
            else
            {
                var memoryBytes = Math.Min(remaining, NextBytes.Length);
                _bytesSent += memoryBytes;
                remaining -= memoryBytes;
            }
        }

        return count - remaining;
    }

    /// <summary>Marks bytes of <see cref="NextSlice"/> as sent, and releases the slice once it is complete.</summary>
    public void AdvanceSlice(int count)
    {
        _sliceSent += count;
        if (_sliceSent == _slices[_sliceIndex].Length)
        {
            _slices[_sliceIndex].Lease?.Release();
            _slices[_sliceIndex++] = default;
            _sliceSent = 0;
        }
    }

    /// <summary>Discards the response and releases the remaining slices.</summary>
    public void Clear()
    {
        for (; _sliceIndex < _sliceCount; _sliceIndex++)
        {
            _slices[_sliceIndex].Lease?.Release();
            _slices[_sliceIndex] = default;
        }

        IsTruncated = false;
        _sliceCount = 0;
        _sliceIndex = 0;
        _sliceSent = 0;
        _bytesSent = 0;
        _bytes.Release(MaxRetainedBytes);
    }

    private static bool TryRead(in ReplySlice slice, Span<byte> buffer, long position)
    {
        if (slice.Lease?.TryReadRecent(buffer, position) == true)
        {
            return true;
        }

        try
        {
            CorruptLogException.ThrowIfShort(slice.File, position + slice.File.Read(buffer, position), position + buffer.Length);
            return true;
        }
        catch (IOException exception)
        {
            slice.ReadFailed?.Invoke(exception);
            return false;
        }
    }

    private readonly record struct ReplySlice(
        IByteSource File,
        long Position,
        int Length,
        IFileLease? Lease,
        int BytesBefore,
        Action<IOException>? ReadFailed
    );
}
