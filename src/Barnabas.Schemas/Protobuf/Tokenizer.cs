using System.Text;

namespace Barnabas.Schemas.Protobuf;

/// <summary>A word, a number or a symbol, or the bytes of a string. The text is empty for a string and at the end. Immutable.</summary>
internal readonly record struct Token(string Text, Position Position = default, byte[]? Bytes = null)
{
    public bool IsEnd => Text.Length == 0 && Bytes is null;

    public string GetString() =>
        StringLiteral.DecodeUtf8(Bytes ?? throw Position.CreateError($"expected a string, but found '{Text}'"), Position);

    public override string ToString() => Bytes is null ? Text : $"\"{StringLiteral.Escape(Bytes, keepUnicode: true)}\"";
}

/// <summary>Splits a .proto text into tokens. The parsing thread owns it.</summary>
internal sealed class Tokenizer
{
    private readonly string _text;
    private int _offset;
    private int _line;
    private int _lineStart;

    public Tokenizer(string text)
    {
        _text = text;
        Current = Scan();
    }

    public Token Current { get; private set; }
    public Position Position => Current.Position;

    /// <summary>The text from the current token to the end.</summary>
    public ReadOnlyMemory<char> Remainder { get; private set; }
    private Position ScanPosition => new(_line, _offset - _lineStart);

    public Token Read()
    {
        var token = Current;
        Current = Scan();
        return token;
    }

    public bool Accept(string text)
    {
        var matches = Current.Text == text;
        if (matches)
        {
            Read();
        }

        return matches;
    }

    public void Expect(string text)
    {
        if (!Accept(text))
        {
            throw CreateError($"'{text}'");
        }
    }

    public InvalidSchemaException CreateError(string expected) =>
        Position.CreateError($"expected {expected}, but found {(Current.IsEnd ? "the end of the schema" : $"'{Current}'")}");

    public string ReadIdentifier() => ProtoNames.IsIdentifier(Current.Text) ? Read().Text : throw CreateError("a name");

    public string ReadQualifiedName()
    {
        var name = new StringBuilder(Accept(".") ? "." : "").Append(ReadIdentifier());
        while (Accept("."))
        {
            name.Append('.').Append(ReadIdentifier());
        }

        Position.Require(name.Length <= ProtoLimits.MaxNameLength + 1, "the name is longer than 512 characters");
        return name.ToString();
    }

    public Token ReadScalar()
    {
        var position = Position;
        return Accept("-") ? new("-" + Read().Text, position) : Read();
    }

    public int ReadInt32() => (int)ScalarValue.ParseInteger(ReadScalar(), int.MinValue, int.MaxValue);

    private char Peek(int distance = 0) => _offset + distance < _text.Length ? _text[_offset + distance] : '\0';

    private Token Scan()
    {
        SkipSpace();
        var (start, position) = (_offset, ScanPosition);
        Remainder = _text.AsMemory(start);
        if (Peek() is '"' or '\'')
        {
            return new("", position, ScanStrings());
        }

        var isNumber = char.IsAsciiDigit(Peek(Peek() == '.' ? 1 : 0));
        while (ProtoNames.IsNameCharacter(Peek()) || (isNumber && (Peek() == '.' || (Peek() is '+' or '-' && Peek(-1) is 'e' or 'E'))))
        {
            _offset++;
        }

        if (_offset == start && start < _text.Length)
        {
            position.Require(Peek() is > ' ' and <= '~', "only strings and comments can contain this character");
            _offset++;
        }

        return new(_text[start.._offset], position);
    }

    private byte[] ScanStrings()
    {
        List<byte> bytes = [];
        while (Peek() is ('"' or '\'') and var quote)
        {
            var position = ScanPosition;
            var start = ++_offset;
            while (Peek() != quote)
            {
                position.Require(Peek() is not ('\0' or '\n'), "the string has no closing quote");
                _offset += Peek() == '\\' ? 2 : 1;
            }

            bytes.AddRange(StringLiteral.Unescape(_text.AsSpan(start, _offset++ - start), position));
            SkipSpace();
        }

        return [.. bytes];
    }

    private void SkipSpace()
    {
        while (FindEndOfSpace() is var end && end > _offset)
        {
            while (_offset < end)
            {
                if (_text[_offset++] == '\n')
                {
                    (_line, _lineStart) = (_line + 1, _offset);
                }
            }
        }
    }

    private int FindEndOfSpace() =>
        (Peek(), Peek(1)) switch
        {
            (' ' or (>= '\t' and <= '\r'), _) => _offset + 1,
            ('/', '/') => _text.IndexOf('\n', _offset) is >= 0 and var end ? end : _text.Length,
            ('/', '*') => _text.IndexOf("*/", _offset + 2, StringComparison.Ordinal) is >= 0 and var end
                ? end + 2
                : throw ScanPosition.CreateError("the comment has no closing '*/'"),
            _ => _offset,
        };
}
