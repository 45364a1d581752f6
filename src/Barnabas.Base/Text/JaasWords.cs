using System.Text;

namespace Barnabas.Base.Text;

/// <summary>
/// Cuts the text of a JAAS configuration into words and marks, by the rules that Java has for it. They are odd, and passwords meet them: what begins
/// with a digit is no word, a slash begins a comment, and only quotes keep everything together. Used by one caller.
/// </summary>
internal sealed class JaasWords(string text)
{
    /// <summary>What <see cref="Next"/> says behind the last word.</summary>
    public const char End = '\0';

    /// <summary>What <see cref="Next"/> says for a word, which is then in <see cref="Word"/>.</summary>
    public const char IsWord = 'w';

    /// <summary>What <see cref="Next"/> says for a number, which nobody may use.</summary>
    private const char IsNumber = '0';

    private int _at;

    /// <summary>The word that was read last; null behind anything else.</summary>
    public string? Word { get; private set; }

    /// <summary>Reads on; says what came: a word, the end, or the mark itself, such as a semicolon.</summary>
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

    /// <summary>What is between quotes; the end of the line closes them too.</summary>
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

        // Up to three digits to the base of eight, as long as they are one byte.
        var code = c - '0';
        for (var digits = c <= '3' ? 2 : 1; digits > 0 && _at < text.Length && text[_at] is >= '0' and <= '7'; digits--)
        {
            code = (code * 8) + text[_at++] - '0';
        }

        return (char)code;
    }
}
