using System.Text.Json;
using System.Text.Unicode;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Navigates JSON of any shape. Whatever is missing or has another kind is undefined, null or empty. Stateless.</summary>
internal static class JsonAccess
{
    private const int MaxDepth = 300;

    public static JsonElement Parse(ReadOnlySpan<byte> bytes)
    {
        try
        {
            // The parser rejects an unpaired surrogate only when its string is read.
            for (var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = MaxDepth }); reader.Read(); )
            {
                _ = reader.ValueIsEscaped ? reader.GetString() : null;
            }

            return Utf8.IsValid(bytes) ? JsonElement.Parse(bytes, new JsonDocumentOptions { MaxDepth = MaxDepth }) : default;
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            return default;
        }
    }

    public static bool HasValue(this JsonElement json) => json.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

    public static JsonElement Find(this JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) ? value : default;

    public static string? FindText(this JsonElement json, string name) =>
        json.Find(name) is var value && value.HasValue() ? $"{value}" : null;

    public static JsonElement[] GetItems(this JsonElement json) => json.ValueKind == JsonValueKind.Array ? [.. json.EnumerateArray()] : [];

    public static string[] GetNames(this JsonElement json) =>
        json.ValueKind == JsonValueKind.Object ? [.. json.EnumerateObject().Select(property => property.Name)] : [];
}
