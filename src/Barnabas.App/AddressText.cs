using System.Net;

namespace Barnabas.App;

/// <summary>Parses IP addresses strictly. .NET alone reads 10.1 as 10.0.0.1, and 010.0.0.1 as 8.0.0.1. Stateless.</summary>
internal static class AddressText
{
    /// <summary>Returns the address, or null if the text is invalid or abbreviated.</summary>
    public static IPAddress? ParseOrNull(string text) =>
        IPAddress.TryParse(text, out var address) && (text.Contains(':', StringComparison.Ordinal) || address.ToString() == text)
            ? address
            : null;

    /// <summary>Whether the text has only digits and dots, and so cannot be a host name.</summary>
    public static bool LooksLikeIPv4(string text) => text.All(character => char.IsAsciiDigit(character) || character == '.');
}
