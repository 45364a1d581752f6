using System.Net;

namespace Barnabas.App;

/// <summary>Addresses as people type them. .NET alone takes 10.1 for 10.0.0.1, and 010.0.0.1 for 8.0.0.1. Stateless.</summary>
internal static class AddressText
{
    /// <summary>The address; null for what is none, or not written in full.</summary>
    public static IPAddress? Find(string text) =>
        IPAddress.TryParse(text, out var address) && (text.Contains(':', StringComparison.Ordinal) || address.ToString() == text) ? address : null;

    /// <summary>True for what can only be meant as an IPv4 address.</summary>
    public static bool IsMeant(string text) => text.All(letter => char.IsAsciiDigit(letter) || letter == '.');
}
