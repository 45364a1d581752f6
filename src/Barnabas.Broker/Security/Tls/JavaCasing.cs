using System.Text;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Changes case as Java does for <c>Locale.ENGLISH</c>, so that a principal keeps the name that its ACLs use. .NET's invariant casing
/// leaves the Turkish i alone and never changes the length of a string. Stateless.
/// </summary>
internal static class JavaCasing
{
    public static string ToUpper(string text) =>
        string.Concat(
            text.EnumerateRunes()
                .Select(rune =>
                    rune.Value switch
                    {
                        'ß' => "SS",
                        'ı' => "I",
                        'ſ' => "S",
                        'µ' => "\u039C",
                        'ŉ' => "\u02BCN",
                        'ǰ' => "J\u030C",
                        '\u0390' => "\u0399\u0308\u0301",
                        '\u03B0' => "\u03A5\u0308\u0301",
                        '\u0587' => "\u0535\u0552",
                        >= '\uFB00' and <= '\uFB06' => ((string[])["FF", "FI", "FL", "FFI", "FFL", "ST", "ST"])[rune.Value - '\uFB00'],
                        _ => Rune.ToUpperInvariant(rune).ToString(),
                    }
                )
        );

    public static string ToLower(string text) =>
        string.Concat(
                text.Select(
                    (letter, i) =>
                        letter switch
                        {
                            'İ' => "i\u0307",
                            '\u03A3' when i > 0 && char.IsLetter(text[i - 1]) && (i + 1 == text.Length || !char.IsLetter(text[i + 1])) =>
                                "\u03C2",
                            _ => letter.ToString(),
                        }
                )
            )
            .ToLowerInvariant();
}
