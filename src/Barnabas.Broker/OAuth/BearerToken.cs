using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.OAuth;

/// <summary>The unverified claims of a JSON Web Token (RFC 7519). Owned by the code that parsed it.</summary>
internal sealed class BearerToken(JsonWebToken jwt)
{
    /// <summary>
    /// The tolerance for time claims: the library rounds them to seconds, but clients that create their own tokens write fractions.
    /// </summary>
    public const long RoundingMs = 500;

    /// <summary>The parsed token.</summary>
    public JsonWebToken Jwt => jwt;

    /// <summary>Parses a token. Encrypted tokens are rejected, as in Kafka.</summary>
    public static bool TryRead(string text, [NotNullWhen(true)] out BearerToken? token)
    {
        try
        {
            token = new JsonWebToken(text, ReadList) is { IsEncrypted: false } jwt ? new BearerToken(jwt) : null;
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException)
        {
            token = null;
        }

        return token is not null;
    }

    /// <summary>Returns a string claim, or null if it is missing or has another type.</summary>
    public string? GetString(string claim) => GetValue(claim) as string;

    /// <summary>Returns a time claim in Unix milliseconds, or null if it is missing or invalid.</summary>
    public long? GetTimeMs(string claim) => GetValue(claim) is long seconds and >= 0 and < 1_000_000_000_000 ? seconds * 1000 : null;

    /// <summary>Returns a claim that is either an array of strings or a space-separated string.</summary>
    public IReadOnlyList<string> GetStrings(string claim) =>
        GetValue(claim) switch
        {
            string text => text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            IReadOnlyList<string> list => list,
            _ => [],
        };

    /// <summary>Parses array claims eagerly. The library would defer that, and a non-string element would then throw later.</summary>
    private static bool ReadList(ref Utf8JsonReader reader, JwtSegmentType segment, string claim, out object? value)
    {
        value =
            reader.TokenType != JsonTokenType.StartArray
                ? null
                : JsonElement
                    .ParseValue(ref reader)
                    .EnumerateArray()
                    .Where(item => item.ValueKind == JsonValueKind.String)
                    .Select(item => item.GetString()!)
                    .ToList();
        return value is not null;
    }

    private object? GetValue(string claim) => jwt.TryGetPayloadValue<object>(claim, out var value) ? value : null;
}
