namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The characters in which .NET's code pages differ from the server's character sets. Stateless.</summary>
internal static class CodePageCorrections
{
    private const int RowLength = 94;

    /// <summary>The characters from code C6A1 of Big5, which code page 950 maps to private use from U+F6B1.</summary>
    private const string Big5Extension =
        "ヾゝゞ々ぁあぃいぅうぇえぉおかがきぎくぐけげこごさざしじすずせぜそぞただちぢっつづて"
        + "でとどなにぬねのはばぱひびぴふぶぷへべぺほぼぽまみむめもゃやゅゆょよらりるれろゎわゐ"
        + "ゑをんァアィイゥウェエォオカガキギクグケゲコゴサザシジスズセゼソゾタダチヂッツヅテデ"
        + "トドナニヌネノハバパヒビピフブプヘベペホボポマミムメモャヤュユョヨラリルレロヮワヰヱ"
        + "ヲンヴヵヶДЕЁЖЗИЙКЛМУФХЦЧШЩЪЫЬЭЮЯабвгдеёжзийклм"
        + "нопрстуфхцчшщъыьэюя①②③④⑤⑥⑦⑧⑨⑩⑴⑵⑶⑷⑸⑹⑺⑻⑼⑽";

    /// <summary>IBM's characters from code 8FF3F3 of eucjpms. They are escaped because Unicode normalization would change some.</summary>
    private const string IbmExtension =
        "\u2170\u2171\u2172\u2173\u2174\u2175\u2176\u2177\u2178\u2179\u2160\u2161\u2162\u2163\u2164\u2165\u2166\u2167\u2168\u2169"
        + "\uFF07\uFF02\u3231\u2116\u2121\u70BB\u4EFC\u50F4\u51EC\u5307\u5324\uFA0E\u548A\u5759\uFA0F\uFA10\u589E\u5BEC\u5CF5\u5D53"
        + "\uFA11\u5FB7\u6085\u6120\u654E\u663B\u6665\uFA12\uF929\u6801\uFA13\uFA14\u6A6B\u6AE2\u6DF8\u6DF2\u7028\uFA15\uFA16\u7501"
        + "\u7682\u769E\uFA17\u7930\uFA18\uFA19\uFA1A\uFA1B\u7AE7\uFA1C\uFA1D\u7DA0\u7DD6\uFA1E\u8362\uFA1F\u85B0\uFA20\uFA21\u8807"
        + "\uFA22\u8B7F\u8CF4\u8D76\uFA23\uFA24\uFA25\u90DE\uFA26\u9115\uFA27\uFA28\u9592\uF9DC\uFA29\u973B\u974D\u9751\uFA2A\uFA2B"
        + "\uFA2C\u999E\u9AD9\u9B72\uFA2D\u9ED1";

    /// <summary>Returns characters that the code page produces, and in the same order the characters that the server produces.</summary>
    public static (string From, string To) GetReplacements(string characterSet) =>
        characterSet switch
        {
            "big5" => (
                string.Concat(Big5Extension.Select((_, i) => (char)(0xF6B1 + i)))
                    + "\uFFE0\uFFE1\uFFE5\u2027\uFE51\u00AF\uFF5E\u2295\u2299\u2215\uFE68",
                Big5Extension + "\u00A2\u00A3\u00A5\u2022\uFF64\u203E\u223C\u2641\u2609\uFF0F\uFF3C"
            ),
            "cp866" => ("\u00A4\u2116", "\u00B2\u207F"),
            "eucjpms" => ("\u2016\u301E\u00A6\u301C\u2212\u00A2\u00A3\u00AC", "\u2225\u301D\uFFE4\uFF5E\uFF0D\uFFE0\uFFE1\uFFE2"),
            "gb18030" => ("\uE7C7\u1E3F", "\u1E3F\uE7C7"),
            "gb2312" => ("\u2014\u00B7", "\u2015\u30FB"),
            "hebrew" => ("\uF7BF\uF7C0", "\u200E\u200F"),
            "koi8u" => ("\u2219\u045E\u040E", "\u2022\u255D\u256C"),
            "macroman" => ("\u2126", "\u03A9"),
            "sjis" => ("\uFF3C\uFFE0\uFFE1\uFFE2\u2225\uFF0D\uFF5E", "\\\u00A2\u00A3\u00AC\u2016\u2212\u301C"),
            "tis620" => (
                "\u20AC\u2026\u2018\u2019\u201C\u201D\u2022\u2013\u2014",
                "\u0080\u0085\u0091\u0092\u0093\u0094\u0095\u0096\u0097"
            ),
            "ujis" => ("\uFF3C\uFF5E", "\\~"),
            _ => ("", ""),
        };

    /// <summary>Returns the character of an EUC-JP code that code page 20932 lacks, or null.</summary>
    public static char? GetEucJpExtension(ReadOnlySpan<byte> code) =>
        code switch
        {
            [0x8F, 0xA2, 0xB7] => '\uFF5E',
            [0x8F, 0xA2, 0xF1] => '\u2116',
            [0x8F, 0xF3, >= 0xF3 and <= 0xFE] or [0x8F, 0xF4, >= 0xA1 and <= 0xFE] => IbmExtension[
                ((code[1] - 0xF3) * RowLength) + code[2] - 0xF3
            ],
            [0xAD, >= 0xF0 and <= 0xFC] => "≒≡∫∮∑√⊥∠∟⊿∵∩∪"[code[1] - 0xF0],
            _ => null,
        };
}
