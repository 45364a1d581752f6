using System.Globalization;

namespace Barnabas.Protocol.Patterns;

/// <summary>Parses RE2/J escape sequences. Stateless.</summary>
internal static class PatternEscapes
{
    private const string OctalDigits = "01234567",
        HexDigits = "0123456789abcdefABCDEF";
    private const string ControlLetters = "atnvfr",
        ControlCharacters = "\a\t\n\v\f\r";
    private const int MaxCodePoint = 0x10FFFF;

    /// <summary>Consumes an escape that stands for one code point, starting at its backslash.</summary>
    public static int TakeCodePoint(PatternReader reader)
    {
        reader.Take();
        if (!char.IsAsciiLetterOrDigit(reader.Peek))
        {
            return reader.AtEnd ? throw new PatternException(PatternErrors.UnfinishedEscape) : reader.TakeRune();
        }

        if (ControlLetters.IndexOf(reader.Peek, StringComparison.Ordinal) is >= 0 and var control)
        {
            reader.Take();
            return ControlCharacters[control];
        }

        return reader.TryTake('x') ? TakeHex(reader) : TakeOctal(reader);
    }

    /// <summary>Consumes a class such as <c>\d</c> or <c>\p{Greek}</c>. Returns null, without consuming, for anything else.</summary>
    public static PatternClass? TryTakeClass(PatternReader reader, bool ignoresCase)
    {
        foreach (var (name, set) in new[] { ('d', PatternClass.Digits), ('s', PatternClass.Spaces), ('w', PatternClass.Words) })
        {
            if (reader.TryTake($@"\{name}"))
            {
                return set;
            }

            if (reader.TryTake($@"\{char.ToUpperInvariant(name)}"))
            {
                return ~set;
            }
        }

        if (reader.TryTake(@"\p"))
        {
            return Named(reader, isNegated: false, ignoresCase);
        }

        return reader.TryTake(@"\P") ? Named(reader, isNegated: true, ignoresCase) : null;
    }

    private static int TakeOctal(PatternReader reader) =>
        reader.TakeAny(OctalDigits, 3) is (['0'] or { Length: > 1 }) and var digits
            ? Convert.ToInt32(digits.ToString(), 8)
            : throw new PatternException(PatternErrors.UnknownEscape);

    private static int TakeHex(PatternReader reader)
    {
        var hasBraces = reader.TryTake('{');
        var digits = reader.TakeAny(HexDigits, hasBraces ? int.MaxValue : 2);
        var isComplete = hasBraces ? reader.TryTake('}') : digits.Length == 2;
        var isNumber = uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value);
        return isComplete && isNumber && value <= MaxCodePoint ? (int)value : throw new PatternException(PatternErrors.HexEscape);
    }

    private static PatternClass Named(PatternReader reader, bool isNegated, bool ignoresCase)
    {
        if (reader.AtEnd)
        {
            throw new PatternException(PatternErrors.UnicodeClass);
        }

        var name = reader.TryTake('{')
            ? reader.TakeUntilRequired('}', PatternErrors.UnicodeClass)
            : char.ConvertFromUtf32(reader.TakeRune());
        if (name.StartsWith('^'))
        {
            isNegated = !isNegated;
            name = name[1..];
        }

        var set = PatternClass.Unicode(name, ignoresCase) ?? throw new PatternException(PatternErrors.UnicodeClass);
        return isNegated ? ~set : set;
    }
}
