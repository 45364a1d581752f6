using System.Text;

namespace Barnabas.Base.Text;

/// <summary>
/// Tokenizes JAAS text by Java's rules, which often surprise in passwords: a token that starts with a digit is not a word, a slash starts a
/// comment, and only quoting preserves arbitrary text. Owned by one caller.
/// </summary>
internal sealed class JaasWords(string text)
{
    /// <summary>The result of <see cref="Next"/> at the end of the text.</summary>
    public const char End = '\0';

    /// <summary>The result of <see cref="Next"/> for a word, whose text is in <see cref="Word"/>.</summary>
    public const char IsWord = 'w';

    /// <summary>The result of <see cref="Next"/> for a number, which is not valid anywhere.</summary>
    private const char IsNumber = '0';

    private int _at;

    /// <summary>The current word, or null if the current token is not a word.</summary>
    public string? Word { get; private set; }

    /// <summary>Advances to the next token, and returns its kind or the punctuation character itself.</summary>
    public char Next()
    {
        Word = null;
        SkipBlanks();
        if (_at == text.Length)
        {
            return End;
        }

        var first = text[_at];
        if (IsOfNumber(first))
        {
            return SkipNumber();
        }

        if (IsOfWord(first))
        {
            var start = _at;
            while (_at < text.Length && (IsOfWord(text[_at]) || IsOfNumber(text[_at])))
            {
                _at++;
            }

            Word = text[start.._at];
            return IsWord;
        }

        _at++;
        if (first is '"' or '\'')
        {
            Word = Quoted(first);
            return IsWord;
        }

        return first;
    }

    private static bool IsOfWord(char c) => char.IsAsciiLetter(c) || c is '_' or '$' or '-' or >= '\u00A0';

    private static bool IsOfNumber(char c) => char.IsAsciiDigit(c) || c is '.' or '-';

    private void SkipBlanks()
    {
        while (_at < text.Length && (text[_at] <= ' ' || text[_at] == '/'))
        {
            if (text[_at] != '/')
            {
                _at++;
                continue;
            }

            var isLong = _at + 1 < text.Length && text[_at + 1] == '*';
            var end = isLong ? text.IndexOf("*/", _at + 2, StringComparison.Ordinal) : text.AsSpan(_at).IndexOfAny('\n', '\r') is >= 0 and var length ? _at + length : -1;
            _at = end < 0 ? text.Length : isLong ? end + 2 : end;
        }
    }

    private char SkipNumber()
    {
        if (text[_at] == '-' && (_at + 1 == text.Length || !(char.IsAsciiDigit(text[_at + 1]) || text[_at + 1] == '.')))
        {
            _at++;
            return '-';
        }

        _at++;
        while (_at < text.Length && (char.IsAsciiDigit(text[_at]) || text[_at] == '.'))
        {
            _at++;
        }

        return IsNumber;
    }

    /// <summary>Reads a quoted string. The end of the line also closes it.</summary>
    private string Quoted(char quote)
    {
        var word = new StringBuilder();
        while (_at < text.Length && text[_at] is not ('\n' or '\r'))
        {
            var c = text[_at++];
            if (c == quote)
            {
                break;
            }

            word.Append(c != '\\' || _at == text.Length ? c : Escaped());
        }

        return word.ToString();
    }

    private char Escaped()
    {
        var c = text[_at++];
        if (c is < '0' or > '7')
        {
            return c switch { 'a' => '\a', 'b' => '\b', 'f' => '\f', 'n' => '\n', 'r' => '\r', 't' => '\t', 'v' => '\v', _ => c };
        }

        // An octal escape has up to three digits, and must fit in one byte.
        var code = c - '0';
        for (var digits = c <= '3' ? 2 : 1; digits > 0 && _at < text.Length && text[_at] is >= '0' and <= '7'; digits--)
        {
            code = (code * 8) + text[_at++] - '0';
        }

        return (char)code;
    }
}
