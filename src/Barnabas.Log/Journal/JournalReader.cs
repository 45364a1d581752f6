using System.Buffers.Binary;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// Reads the valid frames of one journal file. After invalid bytes, it searches for the file's salt. Owned by the replay; blocks.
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
        _position,
        _validEnd;

    /// <exception cref="IOException">The header is corrupt or has an unknown version.</exception>
    internal JournalReader(IDiskFile file)
    {
        _file = file;
        _length = file.Length;
        var version = ReadHeader();
        if (version is not (JournalFormat.UnsyncedVersion or JournalFormat.SyncedVersion) && !IsIncomplete(version))
        {
            throw new CorruptLogException(
                version is null
                    ? $"{file.Path} has a corrupt header, so its records cannot be read. Restore the file, or move it elsewhere to "
                        + "continue without its records"
                    : $"{file.Path} has journal format {version}, which this release cannot read. Run 'barnabas log replay' with the "
                        + "release that wrote it"
            );
        }

        IsSynced = version == JournalFormat.SyncedVersion;
        _position = _validEnd =
            version is null ? _length
            : IsSynced ? JournalFormat.SyncedHeaderBytes
            : JournalFormat.FileHeaderBytes;
    }

    /// <summary>Whether this is a <see cref="SyncedJournalFile"/>.</summary>
    internal bool IsSynced { get; }

    /// <summary>The number of the last frame that was read from a synced file, or -1.</summary>
    internal long FrameNumber { get; private set; } = -1;

    /// <summary>The ranges of invalid bytes that were followed by a valid frame.</summary>
    internal List<(long Start, long End)> Skipped { get; } = [];

    /// <summary>Returns the entries of the next valid frame, which stay valid until the next call. Returns no bytes at the end.</summary>
    internal ReadOnlySpan<byte> ReadFrame()
    {
        var salt = JournalFormat.GetSalt(_header);
        var entriesStart = JournalFormat.FrameHeaderBytes + (IsSynced ? JournalFormat.FrameNumberBytes : 0);
        while (Peek(JournalFormat.FrameHeaderBytes) is { Length: >= JournalFormat.FrameHeaderBytes } bytes)
        {
            if (!bytes.StartsWith(salt))
            {
                _position += bytes.IndexOf(salt) is > 0 and var found ? found : bytes.Length - salt.Length;
                continue;
            }

            var size = JournalFormat.ReadFrameSize(bytes);
            var frame = Peek(size);
            if (size > entriesStart + 1 && frame.Length >= size && JournalFormat.IsFrameValid(frame[..size]))
            {
                if (_position > _validEnd)
                {
                    Skipped.Add((_validEnd, _position));
                }

                FrameNumber = IsSynced ? BinaryPrimitives.ReadInt64BigEndian(frame[JournalFormat.FrameHeaderBytes..]) : -1;
                _validEnd = _position += IsSynced ? JournalFormat.RoundUpToBlock(size) : size;
                return frame[entriesStart..(size - 1)];
            }

            _position++;
        }

        return default;
    }

    /// <summary>
    /// Returns the range of the invalid frame that follows the last valid one, or null. Call it after the last <see cref="ReadFrame"/>. A
    /// synced file ends with zeros or with frames of its earlier use, which have neither this salt nor the next number.
    /// </summary>
    internal (long Start, long End)? FindInvalidEnd()
    {
        Span<byte> start = stackalloc byte[JournalFormat.FrameHeaderBytes + JournalFormat.FrameNumberBytes];
        if (!IsSynced || _validEnd >= _length)
        {
            return _validEnd < _length ? (_validEnd, _length) : null;
        }

        _file.Read(start, _validEnd);
        var hasNextNumber =
            FrameNumber >= 0 && BinaryPrimitives.ReadInt64BigEndian(start[JournalFormat.FrameHeaderBytes..]) == FrameNumber + 1;
        var size = Math.Max(IDiskFile.BlockBytes, JournalFormat.ReadFrameSize(start));
        return hasNextNumber || start.StartsWith(JournalFormat.GetSalt(_header)) ? (_validEnd, Math.Min(_length, _validEnd + size)) : null;
    }

    // Returns null if no copy of the header is valid. Only a synced file has a second one.
    private int? ReadHeader()
    {
        _file.Read(_header, 0);
        if (JournalFormat.ReadVersion(_header) is { } version)
        {
            return version;
        }

        _file.Read(_header, IDiskFile.BlockBytes);
        return JournalFormat.ReadVersion(_header) is JournalFormat.SyncedVersion and var copy ? copy : null;
    }

    // The header is synced before the first frame is written, so only a file without frames can have an incomplete one.
    private bool IsIncomplete(int? version) =>
        version is null
        && _length <= IDiskFile.BlockBytes
        && !Peek(IDiskFile.BlockBytes)[(int)Math.Min(_length, _header.Length)..].ContainsAnyExcept((byte)0);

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
