using System.Text;

namespace Barnabas.Protocol.Patterns;

/// <summary>Reads the text of a regular expression from left to right. Owned by one parse.</summary>
internal sealed class PatternReader(string text)
{
    private readonly int _lastPosixEnd = text.LastIndexOf(":]", StringComparison.Ordinal);
    private int _position;

    public bool AtEnd => _position >= text.Length;

    /// <summary>The next character, or 0 at the end.</summary>
    public char Peek => AtEnd ? '\0' : text[_position];

    /// <summary>Whether the remaining text starts with <c>[:</c>, and contains <c>:]</c>.</summary>
    public bool IsAtPosixClass => _position < _lastPosixEnd && Rest is ['[', ':', ..];

    private ReadOnlySpan<char> Rest => text.AsSpan(_position);

    public char Take() => text[_position++];

    public void Skip(int count) => _position += count;

    /// <summary>Consumes and returns as many characters of an alphabet as follow, up to a limit.</summary>
    public ReadOnlySpan<char> TakeAny(string alphabet, int maxLength)
    {
        var taken = GetPrefix(Rest[..Math.Min(maxLength, Rest.Length)], alphabet);
        Skip(taken.Length);
        return taken;
    }

    /// <summary>
    /// Returns the text between the braces that start here, if it has only characters of an alphabet, and otherwise nothing. The search
    /// stops at the first other character, so that many unclosed braces take linear time.
    /// </summary>
    public ReadOnlySpan<char> PeekInBraces(string alphabet)
    {
        if (Peek != '{')
        {
            return [];
        }

        var content = GetPrefix(Rest[1..], alphabet);
        return Rest[(content.Length + 1)..] is ['}', ..] ? content : [];
    }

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

    private static ReadOnlySpan<char> GetPrefix(ReadOnlySpan<char> source, string alphabet) =>
        source.IndexOfAnyExcept(alphabet) is >= 0 and var end ? source[..end] : source;
}
