using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// Reads the valid frames of one journal file. Shards write concurrently, so a crash can leave an incomplete frame before a complete one.
/// The reader then searches for the file's salt. Owned by the replay; blocks.
/// </summary>
internal sealed class JournalReader
{
    private const int ReadBytes = 1 << 20;
    private readonly IDiskFile _file;
    private readonly long _length;
    private readonly byte[] _header = new byte[JournalFormat.FileHeaderBytes];
    private byte[] _window = [];
    private int _windowLength;
    private long _windowStart,
        _position = JournalFormat.FileHeaderBytes,
        _validEnd = JournalFormat.FileHeaderBytes;

    /// <exception cref="IOException">The header is corrupt or has an unknown version.</exception>
    internal JournalReader(IDiskFile file)
    {
        _file = file;
        _length = file.Length;
        file.Read(_header, 0);

        // The header is synced before the first frame is written, so only a file without frames can have an incomplete one.
        if (_length > _header.Length && JournalFormat.ReadVersion(_header) is var version and not JournalFormat.Version)
        {
            throw new CorruptLogException(
                version is null
                    ? $"{file.Path} has a corrupt header, so its records cannot be read. Restore the file, or move it elsewhere to "
                        + "continue without its records"
                    : $"{file.Path} has journal format {version}, which this release cannot read. Run 'barnabas log replay' with the "
                        + "release that wrote it"
            );
        }
    }

    /// <summary>The number of invalid bytes that were followed by a valid frame.</summary>
    internal long SkippedBytes { get; private set; }

    /// <summary>Whether the file has invalid bytes after the last frame that was read.</summary>
    internal bool HasInvalidEnd => _validEnd < _length;

    /// <summary>Returns the entries of the next valid frame, which stay valid until the next call. Returns no bytes at the end.</summary>
    internal ReadOnlySpan<byte> ReadFrame()
    {
        var salt = JournalFormat.GetSalt(_header);
        while (Peek(JournalFormat.FrameHeaderBytes) is { Length: >= JournalFormat.FrameHeaderBytes } bytes)
        {
            if (!bytes.StartsWith(salt))
            {
                _position += bytes.IndexOf(salt) is > 0 and var found ? found : bytes.Length - salt.Length;
                continue;
            }

            var size = JournalFormat.ReadFrameSize(bytes);
            var frame = Peek(size);
            if (size > 0 && frame.Length >= size && JournalFormat.IsFrameValid(frame[..size]))
            {
                SkippedBytes += _position - _validEnd;
                _validEnd = _position += size;
                return frame[JournalFormat.FrameHeaderBytes..(size - 1)];
            }

            _position++;
        }

        return default;
    }

    // Returns the bytes from the current position: at least this many, unless the file ends first.
    private ReadOnlySpan<byte> Peek(int count)
    {
        var end = Math.Min(_position + count, _length);
        if (end > _windowStart + _windowLength)
        {
            var size = (int)Math.Clamp(_length - _position, 0, Math.Max(count, ReadBytes));
            _window = _window.Length < size ? new byte[size] : _window;
            (_windowStart, _windowLength) = (_position, _file.Read(_window.AsSpan(0, size), _position));
        }

        return _window.AsSpan(0, _windowLength)[(int)Math.Min(_position - _windowStart, _windowLength)..];
    }
}
