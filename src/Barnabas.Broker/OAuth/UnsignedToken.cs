using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.OAuth;

/// <summary>Creates unsigned tokens from JAAS options, as Kafka does. They are only suitable for tests. Stateless.</summary>
internal static class UnsignedToken
{
    private const string Text = NodeTokenConfigReader.UnsignedPrefix + "StringClaim_",
        Number = NodeTokenConfigReader.UnsignedPrefix + "NumberClaim_",
        List = NodeTokenConfigReader.UnsignedPrefix + "ListClaim_";

    private const long DefaultLifetimeSeconds = 3600;

    /// <summary>Creates a token that is valid from the given time.</summary>
    public static string Create(IReadOnlyDictionary<string, string> options, long nowMs)
    {
        var lifetimeSeconds = long.TryParse(
            options.GetValueOrDefault(NodeTokenConfigReader.UnsignedPrefix + "LifetimeSeconds"),
            out var set
        )
            ? set
            : DefaultLifetimeSeconds;
        var claims = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(claims))
        {
            json.WriteStartObject();
            json.WriteNumber("iat", nowMs / 1000.0);
            json.WriteNumber("exp", (nowMs / 1000.0) + lifetimeSeconds);
            foreach (var (option, value) in options)
            {
                WriteClaim(json, option, value);
            }

            json.WriteEndObject();
        }

        return $"{Base64Url.EncodeToString("{\"alg\":\"none\"}"u8)}.{Base64Url.EncodeToString(claims.WrittenSpan)}.";
    }

    private static void WriteClaim(Utf8JsonWriter json, string option, string value)
    {
        if (option.StartsWith(Text, StringComparison.Ordinal))
        {
            json.WriteString(option[Text.Length..], value);
        }
        else if (
            option.StartsWith(Number, StringComparison.Ordinal)
            && double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        )
        {
            json.WriteNumber(option[Number.Length..], number);
        }
        else if (option.StartsWith(List, StringComparison.Ordinal))
        {
            // The first character is the delimiter of the list.
            json.WriteStartArray(option[List.Length..]);
            foreach (var item in value.Length > 1 ? value[1..].Split(value[0]) : [])
            {
                json.WriteStringValue(item);
            }

            json.WriteEndArray();
        }
    }
}
