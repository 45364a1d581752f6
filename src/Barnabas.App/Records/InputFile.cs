using System.Text;

namespace Barnabas.App.Records;

/// <summary>How an <see cref="InputFile"/> is split and decoded. Immutable.</summary>
internal sealed record InputOptions
{
    /// <summary>The encoding of text without a byte order mark; null to keep every byte.</summary>
    public InputEncoding? Encoding { get; init; } = InputEncoding.Utf8;

    /// <summary>The line delimiter, in UTF-8; null for line breaks, and empty to read the file as one line.</summary>
    public byte[]? Delimiter { get; init; }

    /// <summary>True for formats in which a lone carriage return can only be a line break.</summary>
    public bool SplitsAtCarriageReturn { get; init; }

    /// <summary>The maximum line length, in bytes before decoding.</summary>
    public int MaxLineBytes { get; init; } = 1 << 20;

    /// <summary>The advice that is appended to the error for a line that is too long.</summary>
    public string SizeAdvice { get; init; } = "check that this is the right file";

    /// <summary>The advice that is appended to the error for invalid text.</summary>
    public string EncodingAdvice { get; init; } = "save the file as UTF-8";
}

/// <summary>
/// Reads the lines of a file. Text is returned as UTF-8 without byte order marks and line endings, whatever the file's encoding. Every
/// error names the file and the line. Used by one caller.
/// </summary>
internal sealed class InputFile : IDisposable
{
    private readonly Stream _stream;
    private readonly LineReader _reader;
    private readonly InputOptions _options;
    private InputEncoding? _encoding;
    private ReadOnlyMemory<byte>? _remainder;

    /// <summary>Reads a stream, and disposes it with this object.</summary>
    public InputFile(string name, Stream stream, InputOptions options)
    {
        Name = name;
        _stream = stream;
        _options = options;
        _encoding = options.Encoding;
        _reader = new LineReader(stream) { MaxBytes = options.MaxLineBytes, Delimiter = options.Delimiter ?? "\n"u8.ToArray() };
    }

    /// <summary>The path, or <c>standard input</c>.</summary>
    public string Name { get; }

    /// <summary>The number of the line that was read last, from 1.</summary>
    public long Line { get; private set; }

    /// <summary>Opens a file, or standard input for <c>-</c>.</summary>
    /// <exception cref="IOException">The file does not exist or cannot be read.</exception>
    public static InputFile Open(string path, InputOptions options)
    {
        CheckExists(path);
        return path == "-"
            ? new InputFile("standard input", Console.OpenStandardInput(), options)
            : new InputFile(path, new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite), options);
    }

    /// <summary>Checks a path before any work is done.</summary>
    /// <exception cref="IOException">The path is not a file.</exception>
    public static void CheckExists(string path)
    {
        if (path != "-" && !File.Exists(path))
        {
            throw new IOException(Directory.Exists(path) ? $"{path} is a directory; name a file" : $"there is no file '{path}'");
        }
    }

    /// <summary>True for a line of blanks, or the end-of-file character that some Windows programs append.</summary>
    public static bool IsBlank(ReadOnlySpan<byte> line) => !line.ContainsAnyExcept(" \t\r\n\u001a"u8);

    /// <summary>Returns the next line, valid until the next call; null after the last line.</summary>
    /// <exception cref="InvalidDataException">The line is too long, or is invalid text.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(CancellationToken cancellationToken)
    {
        if (++Line == 1 && _encoding is not null)
        {
            await DetectEncodingAsync(cancellationToken).ConfigureAwait(false);
        }

        if (_remainder is { } rest)
        {
            return Split(rest);
        }

        try
        {
            var line = await _reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (line is { } bytes)
            {
                return _encoding is null ? bytes : Decode(bytes);
            }

            return Line == 1 && _options.Delimiter is [] ? ReadOnlyMemory<byte>.Empty : line;
        }
        catch (LineTooLongException)
        {
            throw Fail($"the line is longer than {_options.MaxLineBytes} bytes; {_options.SizeAdvice}");
        }
    }

    /// <summary>Creates the error for the line that was read last.</summary>
    public InvalidDataException Fail(string problem) => new($"{Name}, line {Line}: {problem}");

    /// <inheritdoc/>
    public void Dispose() => _stream.Dispose();

    private async ValueTask DetectEncodingAsync(CancellationToken cancellationToken)
    {
        foreach (var encoding in InputEncoding.All.Where(encoding => encoding.ByteOrderMark.Length > 0))
        {
            if (await _reader.SkipAsync(encoding.ByteOrderMark, cancellationToken).ConfigureAwait(false))
            {
                _encoding = encoding;
                break;
            }
        }

        _reader.Delimiter = _encoding!.Encode(_reader.Delimiter);
        _reader.UnitBytes = _encoding.UnitBytes;
    }

    private ReadOnlyMemory<byte> Decode(ReadOnlyMemory<byte> bytes)
    {
        // UTF-16 is detected by its zero bytes, because ASCII text in UTF-16 is also valid UTF-8.
        if (
            Line == 1
            && _encoding == InputEncoding.Utf8
            && bytes.Span is [not 0, 0, not 0, 0, ..] or [0, not 0, 0, not 0, ..] or [13, 0]
            && bytes.Span.Count((byte)0) >= bytes.Length / 3
        )
        {
            throw Fail($"the input seems to be UTF-16 without a byte order mark; {_options.EncodingAdvice}");
        }

        if (!_encoding!.TryDecode(bytes, out var text))
        {
            throw Fail($"the line is not valid {_encoding.Name.ToUpperInvariant()}; {_options.EncodingAdvice}");
        }

        if (_options.Delimiter is not null)
        {
            return text;
        }

        // Concatenated files have a byte order mark each.
        text = (text.Span.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text).TrimEnd((byte)'\r');
        return _options.SplitsAtCarriageReturn ? Split(text)
            : Line == 1 && _reader.IsUnterminated && text.Span.Contains((byte)'\r')
                ? throw Fail(@"the lines end with carriage returns only; save the file with LF or CRLF, or pass --delimiter '\r'")
            : text;
    }

    private ReadOnlyMemory<byte> Split(ReadOnlyMemory<byte> text)
    {
        var end = text.Span.IndexOf((byte)'\r');
        _remainder = end < 0 ? new ReadOnlyMemory<byte>?() : text[(end + 1)..];
        return end < 0 ? text : text[..end];
    }
}
