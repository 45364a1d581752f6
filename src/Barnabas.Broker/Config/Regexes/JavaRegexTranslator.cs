using System.Globalization;
using System.Text;

namespace Barnabas.Broker.Config.Regexes;

/// <summary>Java's inline flags, in the order of their letters <c>idmsuxU</c>.</summary>
[Flags]
internal enum JavaRegexFlags
{
    None = 0,
    IgnoreCase = 1,
    UnixLines = 2,
    Multiline = 4,
    DotAll = 8,
    UnicodeCase = 16,
    Comments = 32,
    UnicodeClasses = 64,
}

/// <summary>
/// Translates a pattern of <c>java.util.regex</c> into a .NET pattern with the same meaning. Nothing is passed through unparsed, because
/// much syntax is valid in both and differs: group numbers, nested classes, <c>\w</c>, <c>(?i)</c>. Owned by its caller; translates once.
/// </summary>
internal sealed class JavaRegexTranslator(string pattern)
{
    private const int MaxDepth = 100;
    private const string NotInsideCrLf = @"(?<!\r(?=\n))";

    private readonly string _text = ExpandQuotes(pattern);
    private readonly Dictionary<string, int> _groupNumbers = [];
    private JavaRegexFlags _flags;
    private int _position,
        _depth;

    /// <summary>The number of capturing groups.</summary>
    public int GroupCount { get; private set; }

    /// <summary>The numbers of the named groups, which are unnamed in the translation: .NET numbers named groups last.</summary>
    public IReadOnlyDictionary<string, int> GroupNumbers => _groupNumbers;

    private string LineTerminator => _flags.HasFlag(JavaRegexFlags.UnixLines) ? @"\n" : @"[\n\r\u0085\u2028\u2029]";

    private string EndOfInput =>
        _flags.HasFlag(JavaRegexFlags.UnixLines) ? @"(?=\n?\z)" : $@"(?:(?=(?:\r\n|{LineTerminator})?\z){NotInsideCrLf})";

    /// <exception cref="ArgumentException">The pattern is invalid or unsupported.</exception>
    public string Translate()
    {
        var translated = ReadAlternatives();
        return _position == _text.Length ? translated : throw Invalid("unmatched closing parenthesis");
    }

    /// <summary>Expands <c>\Q…\E</c> before parsing, as Java does, so that a quoted sequence may appear anywhere in the pattern.</summary>
    private static string ExpandQuotes(string pattern)
    {
        var text = new StringBuilder();
        for (var i = 0; i < pattern.Length; i++)
        {
            if (!pattern.AsSpan(i).StartsWith(@"\Q"))
            {
                text.Append(pattern[i] == '\\' && i + 1 < pattern.Length ? pattern.AsSpan(i++, 2) : pattern.AsSpan(i, 1));
                continue;
            }

            var end = pattern.IndexOf(@"\E", i + 2, StringComparison.Ordinal) is >= 0 and var found ? found : pattern.Length;
            foreach (var rune in pattern[(i + 2)..end].EnumerateRunes())
            {
                text.Append(CultureInfo.InvariantCulture, $@"\x{{{rune.Value:X}}}");
            }

            i = end + 1;
        }

        return text.ToString();
    }

    private static ArgumentException Invalid(string reason) => new(reason);

    private string ReadAlternatives()
    {
        var text = new StringBuilder();
        while (Peek() is not (')' or null))
        {
            text.Append(
                Take("|") ? "|"
                : ReadAtom() is { } atom ? ReadQuantifier(atom)
                : ""
            );
        }

        return text.ToString();
    }

    /// <summary>Translates the next atom. Returns null for a group that only sets flags.</summary>
    private string? ReadAtom()
    {
        var isMultiline = _flags.HasFlag(JavaRegexFlags.Multiline);
        var crLf = _flags.HasFlag(JavaRegexFlags.UnixLines) ? "" : NotInsideCrLf;
        return ReadCodePoint() switch
        {
            '(' => Nested(ReadGroup),
            '[' => Nested(ReadClass),
            '\\' => ReadAssertionOrReference() ?? ReadClassEscape() ?? Literal(ReadEscapedCharacter()),
            '.' => _flags.HasFlag(JavaRegexFlags.DotAll) ? JavaCharacterSets.Any : JavaCharacterSets.Not(LineTerminator),
            '^' => isMultiline ? $@"(?:(?<=\A|{LineTerminator}){crLf}(?!\z))" : @"(?:\A)",
            '$' => isMultiline ? $@"(?:(?={LineTerminator}|\z){crLf})" : EndOfInput,
            '*' or '+' or '?' or '{' => throw Invalid("a quantifier has nothing to repeat"),
            var literal => Literal(literal),
        };
    }

    private string ReadQuantifier(string atom)
    {
        if (Peek() is not ('*' or '+' or '?' or '{'))
        {
            return atom;
        }

        var quantifier = Take("{") ? $"{{{ReadUntil('}')}}}" : _text[_position++].ToString();
        if (
            quantifier is ['{', .. var bounds, _]
            && (
                bounds is not [>= '0' and <= '9', ..]
                || bounds.Count(c => !char.IsAsciiDigit(c)) > 1
                || bounds.Any(c => c != ',' && !char.IsAsciiDigit(c))
            )
        )
        {
            throw Invalid($"{quantifier} is not a repetition");
        }

        return Peek() switch
        {
            '+' when Take("+") => $"(?>{atom}{quantifier})",
            '?' when Take("?") => $"{atom}{quantifier}?",
            _ => atom + quantifier,
        };
    }

    private string? ReadGroup()
    {
        var outerFlags = _flags;
        var opening = Array.Find(["?:", "?=", "?!", "?>", "?<=", "?<!"], Take);
        if (opening is null && Take("?<"))
        {
            var name = ReadUntil('>');
            if (
                name is not [var first, ..]
                || !char.IsAsciiLetter(first)
                || !name.All(char.IsAsciiLetterOrDigit)
                || !_groupNumbers.TryAdd(name, ++GroupCount)
            )
            {
                throw Invalid($"the group name '{name}' is invalid or repeated");
            }
        }
        else if (opening is null && Take("?"))
        {
            ReadFlags();
            if (Take(")"))
            {
                return null;
            }

            opening = Take(":") ? "?:" : throw Invalid("a group begins with an unknown flag");
        }
        else if (opening is null)
        {
            GroupCount++;
        }

        var body = ReadAlternatives();
        _flags = outerFlags;
        return Take(")") ? $"({opening}{body})" : throw Invalid("unclosed group");
    }

    private void ReadFlags()
    {
        for (var isOn = true; _position < _text.Length; _position++)
        {
            if (_text[_position] == '-' && isOn)
            {
                isOn = false;
                continue;
            }

            if ("idmsuxU".IndexOf(_text[_position]) is not (>= 0 and var bit))
            {
                return;
            }

            var flag = (JavaRegexFlags)(1 << bit) | (_text[_position] == 'U' ? JavaRegexFlags.UnicodeCase : JavaRegexFlags.None);
            _flags = isOn ? _flags | flag : _flags & ~flag;
        }
    }

    private string? ReadAssertionOrReference()
    {
        var start = _position;
        switch (ReadCodePoint())
        {
            case 'A' or 'z' or 'G' or 'b' or 'B':
                return $@"(?:\{_text[start]})";
            case 'Z':
                return EndOfInput;
            case 'R':
                return $@"(?:\r\n|{JavaCharacterSets.VerticalSpace})";
            case 'k':
                return Take("<") && _groupNumbers.TryGetValue(ReadUntil('>'), out var named)
                    ? Reference(named)
                    : throw Invalid(@"\k names no earlier group");
            case >= '1' and <= '9':
                var number = _text[start] - '0';
                while (
                    _position < _text.Length && char.IsAsciiDigit(_text[_position]) && (number * 10) + _text[_position] - '0' <= GroupCount
                )
                {
                    number = (number * 10) + _text[_position++] - '0';
                }

                return Reference(number);
            default:
                _position = start;
                return null;
        }

        string Reference(int group) => $@"(?{(_flags.HasFlag(JavaRegexFlags.IgnoreCase) ? "i" : "")}:\k<{group}>)";
    }

    private string ReadClass()
    {
        var isNegated = Take("^");
        string? intersection = null;
        var union = new List<string>();
        for (var isFirst = true; Peek() != ']' || isFirst; isFirst = false)
        {
            if (Take("&&"))
            {
                EndOperand();
            }
            else
            {
                union.Add(Take("[") ? Nested(ReadClass)! : ReadClassMember());
            }
        }

        _position++;
        EndOperand();
        return isNegated ? JavaCharacterSets.Not(intersection!) : intersection!;

        void EndOperand()
        {
            var operand = union.Count > 0 ? JavaCharacterSets.Union(union) : throw Invalid("&& lacks an operand");
            intersection = intersection is null ? operand : JavaCharacterSets.Intersection(intersection, operand);
            union.Clear();
        }
    }

    private string ReadClassMember()
    {
        var isEscape = Take(@"\");
        if (isEscape && ReadClassEscape() is { } predefined)
        {
            return predefined;
        }

        var first = isEscape ? ReadEscapedCharacter() : ReadCodePoint();
        if (Peek() != '-' || _text.AsSpan(_position + 1) is ['[' or ']', ..])
        {
            return Literal(first);
        }

        _position++;
        Peek();
        var last = Take(@"\") ? ReadEscapedCharacter() : ReadCodePoint();
        return (first <= last ? JavaCharacterSets.Range(first, last, _flags) : null)
            ?? throw Invalid("a character range is reversed, or reaches beyond U+FFFF");
    }

    private string? ReadClassEscape()
    {
        if (_position == _text.Length || !"dDsSwWhHvVpP".Contains(_text[_position]))
        {
            return null;
        }

        var letter = _text[_position++];
        var name =
            letter is not ('p' or 'P') ? null
            : Take("{") ? ReadUntil('}')
            : char.ConvertFromUtf32(ReadCodePoint());
        var set = name is null
            ? JavaCharacterSets.Predefined(char.ToLowerInvariant(letter), _flags)
            : JavaCharacterSets.Property(name, _flags) ?? throw Invalid($@"\p{{{name}}} is not supported; list its characters in a class");
        return char.IsUpper(letter) ? JavaCharacterSets.Not(set) : set;
    }

    private int ReadEscapedCharacter() =>
        ReadCodePoint() switch
        {
            't' => '\t',
            'n' => '\n',
            'r' => '\r',
            'f' => '\f',
            'a' => '\a',
            'e' => '\e',
            'c' => ReadCodePoint() ^ 64,
            '0' => ReadOctal(),
            'x' => ParseHex(Take("{") ? ReadUntil('}') : ReadCharacters(2)),
            'u' => ReadUtf16Escape(),
            < 128 and var letter when char.IsAsciiLetterOrDigit((char)letter) => throw Invalid($@"\{(char)letter} is not supported here"),
            var quoted => quoted,
        };

    private int ReadUtf16Escape()
    {
        var unit = (char)ParseHex(ReadCharacters(4));
        return char.IsHighSurrogate(unit) && Take(@"\u") ? char.ConvertToUtf32(unit, (char)ParseHex(ReadCharacters(4))) : unit;
    }

    private int ReadOctal()
    {
        var start = _position;
        var value = 0;
        while (_position < Math.Min(_text.Length, start + 3) && _text[_position] is >= '0' and <= '7' && value < 32)
        {
            value = (value * 8) + _text[_position++] - '0';
        }

        return _position > start ? value : throw Invalid(@"\0 has no octal digits");
    }

    private static int ParseHex(string digits) =>
        int.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value) && value is >= 0 and <= 0x10FFFF
            ? value
            : throw Invalid($"{digits} is not a hexadecimal code point");

    private string Literal(int codePoint) => JavaCharacterSets.Range(codePoint, codePoint, _flags)!;

    private string? Nested(Func<string?> read)
    {
        var text = ++_depth <= MaxDepth ? read() : throw Invalid($"the pattern is nested more than {MaxDepth} levels deep");
        _depth--;
        return text;
    }

    /// <summary>Returns the next character, or null at the end. Skips white space and comments if <c>(?x)</c> is enabled.</summary>
    private char? Peek()
    {
        while (
            _flags.HasFlag(JavaRegexFlags.Comments) && _position < _text.Length && _text[_position] is ' ' or (>= '\t' and <= '\r') or '#'
        )
        {
            _position =
                _text[_position] != '#' ? _position + 1
                : _text.IndexOf('\n', _position) is >= 0 and var end ? end
                : _text.Length;
        }

        return _position < _text.Length ? _text[_position] : null;
    }

    private bool Take(string expected)
    {
        var isNext = _text.AsSpan(_position).StartsWith(expected);
        _position += isNext ? expected.Length : 0;
        return isNext;
    }

    private int ReadCodePoint() =>
        _position < _text.Length && char.IsSurrogatePair(_text, _position)
            ? char.ConvertToUtf32(ReadCharacters(2), 0)
            : ReadCharacters(1)[0];

    private string ReadCharacters(int count) =>
        _position + count <= _text.Length
            ? _text[_position..(_position += count)]
            : throw Invalid("the pattern ends inside a class or an escape");

    private string ReadUntil(char end) =>
        _text.IndexOf(end, _position) is >= 0 and var at ? ReadCharacters(at + 1 - _position)[..^1] : throw Invalid($"a {end} is missing");
}
