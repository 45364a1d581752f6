using System.Globalization;
using System.Text.Json;

namespace Barnabas.Protocol.OAuth;

/// <summary>Reads single properties of a JSON object that an identity provider has sent. Stateless.</summary>
public static class JsonFields
{
    /// <summary>Returns a string property, or null if the property is missing or the document is not a JSON object.</summary>
    public static string? GetString(byte[] document, string name) => Find(document, name, allowsNumber: false);

    /// <summary>Returns a finite number, which some providers write as a string, or null if there is none.</summary>
    public static double? GetNumber(byte[] document, string name) =>
        double.TryParse(Find(document, name, allowsNumber: true), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && double.IsFinite(number)
            ? number
            : null;

    private static string? Find(byte[] document, string name, bool allowsNumber)
    {
        try
        {
            using var json = JsonDocument.Parse(document);
            if (json.RootElement.ValueKind != JsonValueKind.Object || !json.RootElement.TryGetProperty(name, out var value))
            {
                return null;
            }

            return value.ValueKind switch
            {
                JsonValueKind.String => value.GetString(),
                JsonValueKind.Number when allowsNumber => value.GetRawText(),
                _ => null,
            };
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
