using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>A JSON Web Token in its short form (RFC 7519), cut into its parts; nothing of it is believed yet. Immutable.</summary>
internal sealed class BearerToken
{
    /// <summary>Deeper than that no token is that anybody means.</summary>
    private static readonly JsonDocumentOptions Strict = new() { MaxDepth = 8 };

    private readonly JsonElement _header, _claims;

    private BearerToken(JsonElement header, JsonElement claims, byte[] signed, byte[] signature) =>
        (_header, _claims, Signed, Signature) = (header, claims, signed, signature);

    /// <summary>What the signature is over.</summary>
    public byte[] Signed { get; }

    /// <summary>Empty for a token without one.</summary>
    public byte[] Signature { get; }

    /// <summary>How it says that it is signed; empty where it does not say.</summary>
    public string Algorithm => Text(_header, "alg") ?? "";

    /// <summary>The id of the key that it is signed with; null where it does not say.</summary>
    public string? KeyId => Text(_header, "kid");

    /// <summary>True where it wants to be understood in ways that nobody here knows.</summary>
    public bool HasDemands => _header.TryGetProperty("crit", out _);

    /// <summary>Cuts a token.</summary>
    public static bool TryRead(string text, [NotNullWhen(true)] out BearerToken? token)
    {
        token = null;
        var parts = text.Split('.');
        if (parts.Length != 3)
        {
            return false;
        }

        try
        {
            var (header, claims, signature) = (Decode(parts[0]), Decode(parts[1]), Decode(parts[2]));
            token = new BearerToken(Object(header), Object(claims), Encoding.ASCII.GetBytes($"{parts[0]}.{parts[1]}"), signature);
            return true;
        }
        catch (Exception wrong) when (wrong is FormatException or JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>A claim as text; null where it is not there, or is none.</summary>
    public string? Text(string claim) => Text(_claims, claim);

    /// <summary>A claim that is a time, wall-clock milliseconds; null where it is not there, or is none.</summary>
    public long? TimeMs(string claim) =>
        _claims.TryGetProperty(claim, out var value) && value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out var seconds)
        && seconds is >= 0 and < 1e12 ? (long)(seconds * 1000) : null;

    /// <summary>A claim that is a text or a list of texts; a text is cut at its blanks where <paramref name="isCut"/> says so.</summary>
    public IReadOnlyList<string> Texts(string claim, bool isCut = false)
    {
        if (!_claims.TryGetProperty(claim, out var value))
        {
            return [];
        }

        return value.ValueKind switch
        {
            JsonValueKind.String when isCut => value.GetString()!.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            JsonValueKind.String => [value.GetString()!],
            JsonValueKind.Array => [.. value.EnumerateArray().Where(item => item.ValueKind == JsonValueKind.String).Select(item => item.GetString()!)],
            _ => [],
        };
    }

    private static string? Text(JsonElement from, string name) =>
        from.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static byte[] Decode(string part) => Base64Url.DecodeFromChars(part);

    private static JsonElement Object(byte[] bytes)
    {
        using var document = JsonDocument.Parse(bytes, Strict);
        ReadTexts(document.RootElement);
        return document.RootElement.ValueKind == JsonValueKind.Object ? document.RootElement.Clone() : throw new FormatException("no object");
    }

    /// <summary>Reads all names and texts once: what is no text in there shows only then, by an <see cref="InvalidOperationException"/>.</summary>
    private static void ReadTexts(JsonElement element)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.String:
                element.GetString();
                break;
            case JsonValueKind.Array:
                foreach (var item in element.EnumerateArray())
                {
                    ReadTexts(item);
                }

                break;
            case JsonValueKind.Object:
                foreach (var property in element.EnumerateObject())
                {
                    _ = property.Name;
                    ReadTexts(property.Value);
                }

                break;
        }
    }
}
