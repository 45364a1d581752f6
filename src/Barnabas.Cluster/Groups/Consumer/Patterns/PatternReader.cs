using System.Globalization;
using System.Text;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>Reads the text of a regular expression from left to right. Owned by one parse.</summary>
internal sealed class PatternReader(string text)
{
    private int _at;

    public bool AtEnd => _at >= text.Length;

    /// <summary>The next character, or 0 at the end.</summary>
    public char Peek => AtEnd ? '\0' : text[_at];

    public char Take() => text[_at++];

    /// <summary>Consumes one code point.</summary>
    public int TakeRune()
    {
        if (!Rune.TryGetRuneAt(text, _at, out var rune))
        {
            _at++;
            return Rune.ReplacementChar.Value;
        }

        _at += rune.Utf16SequenceLength;
        return rune.Value;
    }

    public bool TryTake(char c)
    {
        var takes = !AtEnd && text[_at] == c;
        _at += takes ? 1 : 0;
        return takes;
    }

    public bool TryTake(string what)
    {
        var takes = string.CompareOrdinal(text, _at, what, 0, what.Length) == 0;
        _at += takes ? what.Length : 0;
        return takes;
    }

    /// <summary>
    /// Consumes and returns the text before <paramref name="end"/>, and consumes the terminator. Without a terminator, consumes the rest.
    /// </summary>
    public string TakeUntil(string end)
    {
        var found = text.IndexOf(end, _at, StringComparison.Ordinal);
        var taken = found < 0 ? text[_at..] : text[_at..found];
        _at = found < 0 ? text.Length : found + end.Length;
        return taken;
    }

    /// <summary>Like <see cref="TakeUntil"/>, but throws if the terminator is missing.</summary>
    public string TakeUntilRequired(char end, string otherwise)
    {
        if (text.IndexOf(end, _at) < 0)
        {
            throw new PatternException(otherwise);
        }

        return TakeUntil(end.ToString());
    }

    /// <summary>Consumes a repetition operator. Returns null, without consuming, if there is none.</summary>
    public (int Least, int? Most)? TakeRepetition(int repeatMax)
    {
        if (Peek is '*' or '+' or '?')
        {
            var sign = Take();
            return (sign == '+' ? 1 : 0, sign == '?' ? 1 : null);
        }

        var start = _at;
        if (!TryTake('{') || TakeNumber() is not { } least)
        {
            // A brace that does not start a count is a literal.
            _at = start;
            return null;
        }

        int? most = least;
        if (TryTake(','))
        {
            most = Peek == '}' ? null : TakeNumber() ?? -1;
        }

        if (most == -1 || !TryTake('}'))
        {
            _at = start;
            return null;
        }

        if (least > repeatMax || most > repeatMax || least > most)
        {
            throw new PatternException("invalid repeat count");
        }

        return (least, most);
    }

    // Consumes digits without a leading zero. A very large number saturates.
    private int? TakeNumber()
    {
        var start = _at;
        while (char.IsAsciiDigit(Peek))
        {
            _at++;
        }

        var digits = text[start.._at];
        if (digits.Length == 0 || (digits.Length > 1 && digits[0] == '0'))
        {
            return null;
        }

        return digits.Length > 8 ? int.MaxValue : int.Parse(digits, CultureInfo.InvariantCulture);
    }
}
