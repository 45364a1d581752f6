using System.Buffers.Text;
using Barnabas.Protocol.OAuth;

namespace Barnabas.Client.OAuth;

/// <summary>A token, and how long it is valid from the time of its request. Immutable.</summary>
internal sealed class IssuedToken(string text, TimeSpan lifetime)
{
    /// <summary>The assumed lifetime of a token whose provider states none.</summary>
    private const int DefaultSeconds = 60;

    private const int MaxSeconds = 365 * 24 * 3600;

    public string Text => text;

    public TimeSpan Lifetime => lifetime;

    /// <summary>Reads a token endpoint's response. Returns null unless it has a token that fits into an HTTP or SASL header.</summary>
    public static IssuedToken? Read(byte[] response, DateTimeOffset now)
    {
        if (TokenRequest.ReadToken(response) is not { } token || token.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            return null;
        }

        // Brokers go by the exp claim, which precedes expires_in if the provider has cached the token. A claim in the past indicates a
        // wrong local clock instead.
        double?[] stated = [JsonFields.GetNumber(response, "expires_in"), ReadExpiry(token) - (now.ToUnixTimeMilliseconds() / 1000.0)];
        var seconds = stated.Where(each => each > 0).Min() ?? DefaultSeconds;
        return new(token, TimeSpan.FromSeconds(Math.Min(seconds, MaxSeconds)));
    }

    private static double? ReadExpiry(string token) =>
        token.Split('.') is [_, var claims, _] && Base64Url.IsValid(claims)
            ? JsonFields.GetNumber(Base64Url.DecodeFromChars(claims), "exp")
            : null;
}
