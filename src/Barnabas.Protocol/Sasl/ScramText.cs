using System.Diagnostics.CodeAnalysis;

namespace Barnabas.Protocol.Sasl;

/// <summary>The text that SCRAM's messages are made of: fields of a letter each, with commas between them. Stateless.</summary>
public static class ScramText
{
    /// <summary>The value of the first field with that name, such as <c>r</c>; null for none.</summary>
    public static string? Field(string message, string name)
    {
        foreach (var field in message.Split(','))
        {
            if (field.Length > name.Length && field[name.Length] == '=' && field.StartsWith(name, StringComparison.Ordinal))
            {
                return field[(name.Length + 1)..];
            }
        }

        return null;
    }

    /// <summary>A user's name, in which a comma would end the field.</summary>
    public static string EscapeName(string name) =>
        name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal);

    /// <summary>The name that was escaped. False for text that nobody has escaped.</summary>
    public static bool TryUnescapeName(string text, [NotNullWhen(true)] out string? name)
    {
        name = text.Replace("=2C", ",", StringComparison.Ordinal);
        if (name.Replace("=3D", "", StringComparison.Ordinal).Contains('='))
        {
            name = null;
            return false;
        }

        name = name.Replace("=3D", "=", StringComparison.Ordinal);
        return true;
    }

    /// <summary>The bytes behind a field in Base64. False for other text.</summary>
    public static bool TryDecode(string? text, [NotNullWhen(true)] out byte[]? bytes)
    {
        bytes = new byte[(text?.Length ?? 0) * 3 / 4];
        if (text is null || !Convert.TryFromBase64String(text, bytes, out var length))
        {
            bytes = null;
            return false;
        }

        bytes = bytes[..length];
        return true;
    }
}
