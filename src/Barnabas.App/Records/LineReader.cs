namespace Barnabas.App.Records;

/// <summary>Splits a stream at a delimiter without changing a byte, in bounded memory. Used by one caller.</summary>
/// <param name="input">The stream. The reader does not close it.</param>
internal sealed class LineReader(Stream input)
{
    private byte[] _buffer = new byte[64 * 1024];
    private int _start,
        _end;
    private bool _isAtEnd;

    /// <summary>The line delimiter. If it is empty, the whole stream is one line.</summary>
    public byte[] Delimiter { get; set; } = "\n"u8.ToArray();

    /// <summary>The size of a code unit, such as 2 for UTF-16. A delimiter is recognized only at a multiple of this size.</summary>
    public int UnitBytes { get; set; } = 1;

    /// <summary>The maximum line length, in bytes.</summary>
    public int MaxBytes { get; init; } = 1 << 20;

    /// <summary>True if the last line ended with the stream, not with a delimiter.</summary>
    public bool IsUnterminated { get; private set; }

    /// <summary>Skips a prefix, and returns true, if the unread input starts with it. Reads no more than needed to decide.</summary>
    public async ValueTask<bool> SkipAsync(ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        while (!_isAtEnd && _end - _start < prefix.Length && prefix.Span.StartsWith(_buffer.AsSpan(_start.._end)))
        {
            await FillAsync(cancellationToken).ConfigureAwait(false);
        }

        var isPresent = _buffer.AsSpan(_start.._end).StartsWith(prefix.Span);
        _start += isPresent ? prefix.Length : 0;
        return isPresent;
    }

    /// <summary>Returns the next line without its delimiter, valid until the next call; null after the last line.</summary>
    /// <exception cref="LineTooLongException">The line is longer than <see cref="MaxBytes"/>.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(CancellationToken cancellationToken)
    {
        for (var searched = 0; ; )
        {
            var index = FindDelimiter(searched);
            var available = _end - _start;
            var length = index >= 0 ? index : available;
            if (length - (index >= 0 || _isAtEnd ? 0 : Delimiter.Length) > MaxBytes)
            {
                throw new LineTooLongException();
            }

            if (index >= 0 || _isAtEnd)
            {
                var line = new ReadOnlyMemory<byte>(_buffer, _start, length);
                _start = index >= 0 ? _start + index + Delimiter.Length : _end;
                IsUnterminated = index < 0;
                return index >= 0 || length > 0 ? line : new ReadOnlyMemory<byte>?();
            }

            searched = Math.Max(available - Delimiter.Length, 0);
            await FillAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private int FindDelimiter(int from)
    {
        var unread = _buffer.AsSpan(_start.._end);
        while (Delimiter.Length > 0 && unread[from..].IndexOf(Delimiter) is >= 0 and var index)
        {
            if ((from + index) % UnitBytes == 0)
            {
                return from + index;
            }

            from += index + 1;
        }

        return -1;
    }

    private async ValueTask FillAsync(CancellationToken cancellationToken)
    {
        if (_end == _buffer.Length && _start == 0)
        {
            Array.Resize(ref _buffer, (int)Math.Min(_buffer.Length * 4L, (long)MaxBytes + Delimiter.Length + 1));
        }
        else if (_end == _buffer.Length)
        {
            Buffer.BlockCopy(_buffer, _start, _buffer, 0, _end - _start);
            (_start, _end) = (0, _end - _start);
        }

        // A read from a terminal or a pipe cannot be cancelled, only abandoned.
        var read = await input
            .ReadAsync(_buffer.AsMemory(_end), cancellationToken)
            .AsTask()
            .WaitAsync(cancellationToken)
            .ConfigureAwait(false);
        _end = _end + read;
        _isAtEnd = read == 0;
    }
}

/// <summary>A line is longer than <see cref="LineReader.MaxBytes"/>.</summary>
internal sealed class LineTooLongException : Exception;
