using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>The claims of a JSON Web Token (RFC 7519) in the forms that a login needs; nothing of it is believed yet. Owned by who has read it.</summary>
internal sealed class BearerToken(JsonWebToken read)
{
    /// <summary>By so much a time may be off: the library rounds to seconds, and clients that make their own tokens write fractions.</summary>
    public const long RoundingMs = 500;

    /// <summary>As the library has read it.</summary>
    public JsonWebToken Jwt => read;

    /// <summary>Reads a token. One that is encrypted is none, as for Kafka.</summary>
    public static bool TryRead(string text, [NotNullWhen(true)] out BearerToken? token)
    {
        try
        {
            token = new JsonWebToken(text, ReadList) is { IsEncrypted: false } read ? new BearerToken(read) : null;
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException)
        {
            token = null;
        }

        return token is not null;
    }

    /// <summary>A claim as text; null where it is not there, or is none.</summary>
    public string? Text(string claim) => Value(claim) as string;

    /// <summary>One of the claims that are times, wall-clock milliseconds; null where it is not there, or is none.</summary>
    public long? TimeMs(string claim) => Value(claim) is long seconds and >= 0 and < 1_000_000_000_000 ? seconds * 1000 : null;

    /// <summary>A claim that is a list of texts, or a text with blanks between them.</summary>
    public IReadOnlyList<string> Texts(string claim) => Value(claim) switch
    {
        string text => text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
        IReadOnlyList<string> list => list,
        _ => [],
    };

    /// <summary>For claims that the library does not know. It would leave lists unread, and what is no text in them would show only later, by an exception.</summary>
    private static bool ReadList(ref Utf8JsonReader reader, JwtSegmentType segment, string claim, out object? value)
    {
        value = reader.TokenType != JsonTokenType.StartArray ? null
            : JsonElement.ParseValue(ref reader).EnumerateArray().Where(item => item.ValueKind == JsonValueKind.String).Select(item => item.GetString()!).ToList();
        return value is not null;
    }

    private object? Value(string claim) => read.TryGetPayloadValue<object>(claim, out var value) ? value : null;
}
