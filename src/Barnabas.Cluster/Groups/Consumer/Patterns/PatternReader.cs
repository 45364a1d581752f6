using System.Globalization;
using System.Text;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>Reads the text of a regular expression from left to right. Owned by one parse.</summary>
internal sealed class PatternReader(string text)
{
    private int _position;

    public bool AtEnd => _position >= text.Length;

    /// <summary>The next character, or 0 at the end.</summary>
    public char Peek => AtEnd ? '\0' : text[_position];

    public char Take() => text[_position++];

    /// <summary>Consumes one code point.</summary>
    public int TakeRune()
    {
        if (!Rune.TryGetRuneAt(text, _position, out var rune))
        {
            _position++;
            return Rune.ReplacementChar.Value;
        }

        _position += rune.Utf16SequenceLength;
        return rune.Value;
    }

    public bool TryTake(char c)
    {
        var takes = !AtEnd && text[_position] == c;
        _position += takes ? 1 : 0;
        return takes;
    }

    /// <summary>Consumes the hyphen of a range in a class. A hyphen before the closing bracket is a literal instead.</summary>
    public bool TryTakeRangeHyphen() => !text.AsSpan(_position).StartsWith("-]", StringComparison.Ordinal) && TryTake('-');

    public bool TryTake(string expected)
    {
        var takes = string.CompareOrdinal(text, _position, expected, 0, expected.Length) == 0;
        _position += takes ? expected.Length : 0;
        return takes;
    }

    /// <summary>
    /// Consumes and returns the text before <paramref name="end"/>, and consumes the terminator. Without a terminator, consumes the rest.
    /// </summary>
    public string TakeUntil(string end)
    {
        var found = text.IndexOf(end, _position, StringComparison.Ordinal);
        var taken = found < 0 ? text[_position..] : text[_position..found];
        _position = found < 0 ? text.Length : found + end.Length;
        return taken;
    }

    /// <summary>Like <see cref="TakeUntil"/>, but throws if the terminator is missing.</summary>
    public string TakeUntilRequired(char end, string errorMessage)
    {
        if (text.IndexOf(end, _position) < 0)
        {
            throw new PatternException(errorMessage);
        }

        return TakeUntil(end.ToString());
    }

    /// <summary>Returns whether the remaining text starts with one string, and contains another after its first character.</summary>
    public bool IsAtDelimited(string start, string end) => text.AsSpan(_position).StartsWith(start, StringComparison.Ordinal)
        && text.AsSpan(_position + 1).Contains(end, StringComparison.Ordinal);

    /// <summary>Consumes a repetition operator. Returns null, without consuming, if there is none.</summary>
    public (int Min, int? Max)? TakeRepetition(int maxRepeat)
    {
        if (Peek is '*' or '+' or '?')
        {
            var sign = Take();
            return (sign == '+' ? 1 : 0, sign == '?' ? 1 : null);
        }

        var start = _position;
        if (!TryTake('{') || TakeNumber() is not { } min)
        {
            // A brace that does not start a count is a literal.
            _position = start;
            return null;
        }

        int? max = min;
        if (TryTake(','))
        {
            max = Peek == '}' ? null : TakeNumber() ?? -1;
        }

        if (max == -1 || !TryTake('}'))
        {
            _position = start;
            return null;
        }

        if (min > maxRepeat || max > maxRepeat || min > max)
        {
            throw new PatternException("invalid repeat count");
        }

        return (min, max);
    }

    // Consumes digits without a leading zero. A very large number saturates.
    private int? TakeNumber()
    {
        var start = _position;
        while (char.IsAsciiDigit(Peek))
        {
            _position++;
        }

        var digits = text[start.._position];
        if (digits.Length == 0 || (digits.Length > 1 && digits[0] == '0'))
        {
            return null;
        }

        return digits.Length > 8 ? int.MaxValue : int.Parse(digits, CultureInfo.InvariantCulture);
    }
}
