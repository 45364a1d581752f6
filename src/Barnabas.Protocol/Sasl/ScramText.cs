using System.Diagnostics.CodeAnalysis;

namespace Barnabas.Protocol.Sasl;

/// <summary>Parses and escapes SCRAM messages, which are comma-separated attributes. Stateless.</summary>
public static class ScramText
{
    /// <summary>Returns the value of the first attribute with this name, such as <c>r</c>, or null.</summary>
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

    /// <summary>Escapes the commas and equals signs in a username.</summary>
    public static string EscapeName(string name) =>
        name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal);

    /// <summary>Unescapes a username. Returns false if the escaping is invalid.</summary>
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

    /// <summary>Decodes a Base64 attribute value. Returns false if it is invalid.</summary>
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
