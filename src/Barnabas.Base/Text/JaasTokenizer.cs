using System.Text;

namespace Barnabas.Base.Text;

/// <summary>
/// Tokenizes JAAS text by Java's rules, which often break unquoted passwords: a token that starts with a digit is not a word, and a slash
/// starts a comment. Only quoting preserves arbitrary text. Owned by one caller.
/// </summary>
internal sealed class JaasTokenizer(string text)
{
    /// <summary>The result of <see cref="Next"/> at the end of the text.</summary>
    public const char End = '\0';

    /// <summary>The result of <see cref="Next"/> for a word, whose text is in <see cref="Word"/>.</summary>
    public const char WordToken = 'w';

    /// <summary>The result of <see cref="Next"/> for a number, which is not valid anywhere.</summary>
    private const char NumberToken = '0';

    private int _position;

    /// <summary>The current word, or null if the current token is not a word.</summary>
    public string? Word { get; private set; }

    /// <summary>Advances to the next token, and returns its kind or the punctuation character itself.</summary>
    public char Next()
    {
        Word = null;
        SkipWhitespaceAndComments();
        if (_position == text.Length)
        {
            return End;
        }

        var first = text[_position];
        if (IsNumberChar(first))
        {
            return SkipNumber();
        }

        if (IsWordChar(first))
        {
            var start = _position;
            while (_position < text.Length && (IsWordChar(text[_position]) || IsNumberChar(text[_position])))
            {
                _position++;
            }

            Word = text[start.._position];
            return WordToken;
        }

        _position++;
        if (first is '"' or '\'')
        {
            Word = ReadQuoted(first);
            return WordToken;
        }

        return first;
    }

    private static bool IsWordChar(char c) => char.IsAsciiLetter(c) || c is '_' or '$' or '-' or >= '\u00A0';

    private static bool IsNumberChar(char c) => char.IsAsciiDigit(c) || c is '.' or '-';

    private void SkipWhitespaceAndComments()
    {
        while (_position < text.Length && (text[_position] <= ' ' || text[_position] == '/'))
        {
            if (text[_position] != '/')
            {
                _position++;
                continue;
            }

            var isBlockComment = _position + 1 < text.Length && text[_position + 1] == '*';
            var end =
                isBlockComment ? text.IndexOf("*/", _position + 2, StringComparison.Ordinal)
                : text.AsSpan(_position).IndexOfAny('\n', '\r') is >= 0 and var length ? _position + length
                : -1;
            _position =
                end < 0 ? text.Length
                : isBlockComment ? end + 2
                : end;
        }
    }

    private char SkipNumber()
    {
        if (
            text[_position] == '-'
            && (_position + 1 == text.Length || !(char.IsAsciiDigit(text[_position + 1]) || text[_position + 1] == '.'))
        )
        {
            _position++;
            return '-';
        }

        _position++;
        while (_position < text.Length && (char.IsAsciiDigit(text[_position]) || text[_position] == '.'))
        {
            _position++;
        }

        return NumberToken;
    }

    /// <summary>Reads a quoted string up to its closing quote or the end of the line.</summary>
    private string ReadQuoted(char quote)
    {
        var word = new StringBuilder();
        while (_position < text.Length && text[_position] is not ('\n' or '\r'))
        {
            var c = text[_position++];
            if (c == quote)
            {
                break;
            }

            word.Append(c != '\\' || _position == text.Length ? c : ReadEscape());
        }

        return word.ToString();
    }

    private char ReadEscape()
    {
        var c = text[_position++];
        if (c is < '0' or > '7')
        {
            return c switch
            {
                'a' => '\a',
                'b' => '\b',
                'f' => '\f',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\v',
                _ => c,
            };
        }

        // An octal escape has up to three digits, and must fit in one byte.
        var code = c - '0';
        for (var digits = c <= '3' ? 2 : 1; digits > 0 && _position < text.Length && text[_position] is >= '0' and <= '7'; digits--)
        {
            code = (code * 8) + text[_position++] - '0';
        }

        return (char)code;
    }
}
