using System.Buffers.Binary;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>
/// Holds the events of one transaction until its outcome is known. The servers log rows that a later ROLLBACK undoes, and nothing
/// announces that in advance. Events beyond a fixed buffer go to a temporary file. Owned by the stream's thread.
/// </summary>
/// <param name="bufferBytes">The size of the buffer.</param>
internal sealed class EventSpool(int bufferBytes = 4 << 20) : IDisposable
{
    private const int HeaderBytes = sizeof(int) + sizeof(long);

    // While events are appended, the buffer holds the bytes after the file's. While they are read, it is a window of the file.
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(bufferBytes);
    private FileStream? _file;
    private long _bufferStart;
    private int _bufferLength;
    private long _readOffset;

    /// <summary>The size of the events and their headers, in bytes.</summary>
    public long Length { get; private set; }

    /// <summary>Appends an event and its offset in the binlog file.</summary>
    /// <exception cref="ConnectException">The temporary file cannot be written.</exception>
    public void Append(ReadOnlySpan<byte> bytes, long position)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        BinaryPrimitives.WriteInt32LittleEndian(header, bytes.Length);
        BinaryPrimitives.WriteInt64LittleEndian(header[sizeof(int)..], position);
        Import(header);
        Import(bytes);
    }

    /// <summary>Appends a result of <see cref="Export"/>, or its next part.</summary>
    public void Import(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_bufferLength == _buffer.Length)
            {
                Flush();
            }

            var count = Math.Min(bytes.Length, _buffer.Length - _bufferLength);
            bytes[..count].CopyTo(_buffer.AsSpan(_bufferLength));
            bytes = bytes[count..];
            _bufferLength += count;
            Length += count;
        }
    }

    /// <summary>Discards the events after an earlier <see cref="Length"/>. Not allowed once reading has started.</summary>
    public void Truncate(long length)
    {
        _bufferStart = Math.Min(_bufferStart, length);
        _bufferLength = (int)(length - _bufferStart);
        Length = length;
    }

    /// <summary>Discards all events and the temporary file.</summary>
    public void Clear()
    {
        _file?.Dispose();
        _file = null;
        _bufferStart = 0;
        _bufferLength = 0;
        _readOffset = 0;
        Length = 0;
    }

    /// <summary>Reads the next event, which is valid until the next call. Returns false after the last event.</summary>
    public bool TryRead(out ReadOnlyMemory<byte> bytes, out long position)
    {
        if (_readOffset == Length)
        {
            bytes = default;
            position = 0;
            return false;
        }

        var header = Read(HeaderBytes).Span;
        position = BinaryPrimitives.ReadInt64LittleEndian(header[sizeof(int)..]);
        bytes = Read(BinaryPrimitives.ReadInt32LittleEndian(header));
        return true;
    }

    /// <summary>Reads the content in parts of a maximum size. An empty spool has one empty part.</summary>
    public IEnumerable<byte[]> Export(int maxPartBytes)
    {
        do
        {
            yield return Read((int)Math.Min(maxPartBytes, Length - _readOffset)).ToArray();
        } while (_readOffset < Length);
    }

    public void Dispose() => Clear();

    private static FileStream CreateFile()
    {
        // The file holds rows, so only its owner may read it. Without a name, it also disappears when the process is killed.
        var path = Path.GetTempFileName();
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
        File.Delete(path);
        return file;
    }

    private ReadOnlyMemory<byte> Read(int count)
    {
        if (_readOffset == 0 && _bufferStart > 0)
        {
            Flush();
        }

        var offset = _readOffset;
        _readOffset += count;
        if (offset < _bufferStart || _readOffset > _bufferStart + _bufferLength)
        {
            _file!.Position = offset;
            if (count > _buffer.Length)
            {
                var large = GC.AllocateUninitializedArray<byte>(count);
                _file.ReadExactly(large);
                return large;
            }

            (_bufferStart, _bufferLength) = (offset, (int)Math.Min(_buffer.Length, Length - offset));
            _file.ReadExactly(_buffer, 0, _bufferLength);
        }

        return _buffer.AsMemory((int)(offset - _bufferStart), count);
    }

    private void Flush()
    {
        try
        {
            _file ??= CreateFile();
            _file.Position = _bufferStart;
            _file.Write(_buffer, 0, _bufferLength);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ConnectException(
                $"cannot store a transaction of more than {Length >> 20} MiB in {Path.GetTempPath()}: {error.Message.TrimEnd('.')}; "
                    + "set TMPDIR to a writable folder with free space",
                error
            );
        }

        _bufferStart = Length;
        _bufferLength = 0;
    }
}
