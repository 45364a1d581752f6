using System.Globalization;

namespace Barnabas.Protocol.Patterns;

/// <summary>
/// A character class of a regular expression. Topic names are ASCII, so only ASCII characters are represented exactly. Of the non-ASCII
/// characters, a class contains all, none, or a single character. Immutable.
/// </summary>
internal readonly record struct PatternClass(UInt128 Bits, bool HasOthers = false, char Other = '\0')
{
    // The only non-ASCII characters that are another case of an ASCII letter.
    private const int LongS = 0x17F,
        KelvinSign = 0x212A;

    public static readonly PatternClass All = new(UInt128.MaxValue, HasOthers: true);
    public static readonly PatternClass Digits = FromPredicate(c => c is >= '0' and <= '9');
    public static readonly PatternClass Words = FromPredicate(c => char.IsAsciiLetterOrDigit(c) || c == '_');
    public static readonly PatternClass Spaces = FromPredicate(c => c is '\t' or '\n' or '\f' or '\r' or ' ');

    // csharpier-ignore
    private static readonly string[] Scripts =
    [
        "Adlam", "Ahom", "Anatolian_Hieroglyphs", "Arabic", "Armenian", "Avestan", "Balinese", "Bamum", "Bassa_Vah", "Batak", "Bengali",
        "Bhaiksuki", "Bopomofo", "Brahmi", "Braille", "Buginese", "Buhid", "Canadian_Aboriginal", "Carian", "Caucasian_Albanian", "Chakma",
        "Cham", "Cherokee", "Chorasmian", "Coptic", "Cuneiform", "Cypriot", "Cyrillic", "Deseret", "Devanagari", "Dives_Akuru", "Dogra",
        "Duployan", "Egyptian_Hieroglyphs", "Elbasan", "Elymaic", "Ethiopic", "Georgian", "Glagolitic", "Gothic", "Grantha", "Greek",
        "Gujarati", "Gunjala_Gondi", "Gurmukhi", "Han", "Hangul", "Hanifi_Rohingya", "Hanunoo", "Hatran", "Hebrew", "Hiragana",
        "Imperial_Aramaic", "Inherited", "Inscriptional_Pahlavi", "Inscriptional_Parthian", "Javanese", "Kaithi", "Kannada", "Katakana",
        "Kayah_Li", "Kharoshthi", "Khitan_Small_Script", "Khmer", "Khojki", "Khudawadi", "Lao", "Lepcha", "Limbu", "Linear_A", "Linear_B",
        "Lisu", "Lycian", "Lydian", "Mahajani", "Makasar", "Malayalam", "Mandaic", "Manichaean", "Marchen", "Masaram_Gondi", "Medefaidrin",
        "Meetei_Mayek", "Mende_Kikakui", "Meroitic_Cursive", "Meroitic_Hieroglyphs", "Miao", "Modi", "Mongolian", "Mro", "Multani",
        "Myanmar",
        "Nabataean", "Nandinagari", "New_Tai_Lue", "Newa", "Nko", "Nushu", "Nyiakeng_Puachue_Hmong", "Ogham", "Ol_Chiki", "Old_Hungarian",
        "Old_Italic", "Old_North_Arabian", "Old_Permic", "Old_Persian", "Old_Sogdian", "Old_South_Arabian", "Old_Turkic", "Oriya", "Osage",
        "Osmanya", "Pahawh_Hmong", "Palmyrene", "Pau_Cin_Hau", "Phags_Pa", "Phoenician", "Psalter_Pahlavi", "Rejang", "Runic", "Samaritan",
        "Saurashtra", "Sharada", "Shavian", "Siddham", "SignWriting", "Sinhala", "Sogdian", "Sora_Sompeng", "Soyombo", "Sundanese",
        "Syloti_Nagri", "Syriac", "Tagalog", "Tagbanwa", "Tai_Le", "Tai_Tham", "Tai_Viet", "Takri", "Tamil", "Tangut", "Telugu", "Thaana",
        "Thai", "Tibetan", "Tifinagh", "Tirhuta", "Ugaritic", "Vai", "Wancho", "Warang_Citi", "Yezidi", "Yi", "Zanabazar_Square",
    ];

    // csharpier-ignore
    private static readonly string[] Categories =
    [
        "L", "Lu", "Ll", "Lt", "Lm", "Lo", "M", "Mn", "Mc", "Me", "N", "Nd", "Nl", "No", "Z", "Zs", "Zl", "Zp", "C", "Cc", "Cf", "Cs", "Co",
        "P", "Pc", "Pd", "Ps", "Pe", "Pi", "Pf", "Po", "S", "Sm", "Sc", "Sk", "So",
    ];

    // In the order of UnicodeCategory.
    // csharpier-ignore
    private static readonly string[] CategoryNames =
    [
        "Lu", "Ll", "Lt", "Lm", "Lo", "Mn", "Mc", "Me", "Nd", "Nl", "No", "Zs", "Zl", "Zp", "Cc", "Cf", "Cs", "Co", "Pc", "Pd", "Ps", "Pe",
        "Pi", "Pf", "Po", "Sm", "Sc", "Sk", "So", "Cn",
    ];

    public static PatternClass operator |(PatternClass left, PatternClass other) =>
        new(left.Bits | other.Bits, left.HasOthers || other.HasOthers);

    public static PatternClass operator ~(PatternClass left) => new(~left.Bits, !left.HasOthers);

    /// <summary>Returns a range of characters. Non-ASCII characters are included only if the range covers all of them.</summary>
    public static PatternClass Range(int first, int last) =>
        FromPredicate(c => c >= first && c <= last) with
        {
            HasOthers = first <= 128 && last >= 0x10FFFF,
        };

    /// <summary>Like <see cref="Range(int, int)"/>, optionally with every ASCII letter that is another case of a character in it.</summary>
    public static PatternClass Range(int first, int last, bool ignoresCase)
    {
        bool Has(int rune) => rune >= first && rune <= last;
        return ignoresCase
            ? (Range(first, last) | FromPredicate(c => (c == 's' && Has(LongS)) || (c == 'k' && Has(KelvinSign)))).IgnoreCase()
            : Range(first, last);
    }

    /// <summary>Returns the class with both cases of each letter.</summary>
    public PatternClass IgnoreCase()
    {
        var bits = Bits;
        return FromPredicate(c => Contains(bits, char.ToLowerInvariant(c)) || Contains(bits, char.ToUpperInvariant(c))) with
        {
            HasOthers = HasOthers,
        };
    }

    /// <summary>Returns the POSIX class with the name between <c>[:</c> and <c>:]</c>, or null.</summary>
    public static PatternClass? Posix(string name) =>
        name switch
        {
            "alnum" => FromPredicate(char.IsAsciiLetterOrDigit),
            "alpha" => FromPredicate(char.IsAsciiLetter),
            "ascii" => All,
            "blank" => FromPredicate(c => c is ' ' or '\t'),
            "cntrl" => FromPredicate(char.IsControl),
            "digit" => Digits,
            "graph" => FromPredicate(c => c is > ' ' and < '\x7f'),
            "lower" => FromPredicate(char.IsAsciiLetterLower),
            "print" => FromPredicate(c => c is >= ' ' and < '\x7f'),
            "punct" => FromPredicate(c => c is > ' ' and < '\x7f' && !char.IsAsciiLetterOrDigit(c)),
            "space" => Spaces | Range('\v', '\v'),
            "upper" => FromPredicate(char.IsAsciiLetterUpper),
            "word" => Words,
            "xdigit" => FromPredicate(char.IsAsciiHexDigit),
            _ => null,
        };

    /// <summary>Returns the Unicode category or script with this name, or null.</summary>
    public static PatternClass? Unicode(string name, bool ignoresCase)
    {
        if (ignoresCase)
        {
            // To the lowercase letters, RE2/J adds only those capitals that also have a non-ASCII case.
            var set = Unicode(name, ignoresCase: false);
            return name == "Ll" ? set | FromPredicate(c => c is 'K' or 'S') : set?.IgnoreCase();
        }

        if (name == "Any")
        {
            return All;
        }

        if (Categories.Contains(name))
        {
            return FromPredicate(c => CategoryNames[(int)CharUnicodeInfo.GetUnicodeCategory(c)].StartsWith(name, StringComparison.Ordinal));
        }

        return name switch
        {
            "Latin" => FromPredicate(char.IsAsciiLetter),
            "Common" => FromPredicate(c => !char.IsAsciiLetter(c)),
            _ => Scripts.Contains(name) ? default(PatternClass) : null,
        };
    }

    /// <summary>Whether the class contains the character.</summary>
    public bool Contains(char c) => c < 128 ? Contains(Bits, c) : HasOthers || c == Other;

    private static PatternClass FromPredicate(Func<char, bool> predicate)
    {
        UInt128 bits = 0;
        for (var c = 0; c < 128; c++)
        {
            bits |= predicate((char)c) ? UInt128.One << c : 0;
        }

        return new PatternClass(bits);
    }

    private static bool Contains(UInt128 bits, char c) => c < 128 && ((bits >> c) & 1) != 0;
}
