using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Writes the subject of a certificate as Java does, by RFC 2253: super users and access rules of a Kafka cluster hold these texts. Stateless.
/// </summary>
public static class SubjectName
{
    private const string Escaped = ",=+<>#;\"\\";

    /// <summary>The text of a certificate's subject.</summary>
    /// <exception cref="AsnContentException">The subject is malformed.</exception>
    public static string Of(byte[] certificate)
    {
        using var parsed = X509CertificateLoader.LoadCertificate(certificate);
        return TextOf(parsed.SubjectName.RawData);
    }

    /// <summary>The text of an encoded name: its parts from the last to the first.</summary>
    /// <inheritdoc cref="Of"/>
    public static string TextOf(byte[] name)
    {
        var parts = new AsnReader(name, AsnEncodingRules.BER).ReadSequence();
        var texts = new List<string>();
        while (parts.HasData)
        {
            // Several values may make up one part.
            var values = parts.ReadSetOf(skipSortOrderValidation: true);
            var text = new StringBuilder();
            while (values.HasData)
            {
                var value = values.ReadSequence();
                Append(text.Append(text.Length > 0 ? "+" : ""), value.ReadObjectIdentifier(), value.ReadEncodedValue().Span);
            }

            texts.Add(text.ToString());
        }

        texts.Reverse();
        return string.Join(',', texts);
    }

    private static void Append(StringBuilder text, string type, ReadOnlySpan<byte> encoded)
    {
        var name = type switch
        {
            "2.5.4.3" => "CN",
            "2.5.4.6" => "C",
            "2.5.4.7" => "L",
            "2.5.4.8" => "ST",
            "2.5.4.9" => "STREET",
            "2.5.4.10" => "O",
            "2.5.4.11" => "OU",
            "0.9.2342.19200300.100.1.1" => "UID",
            "0.9.2342.19200300.100.1.25" => "DC",
            _ => null,
        };
        text.Append(name ?? type).Append('=');
        if (name is null || ValueOf(encoded) is not { } value)
        {
            // What has no name of its own, or is no text, stands there as it is encoded.
            text.Append('#').Append(Convert.ToHexStringLower(encoded));
            return;
        }

        var first = IndexOfOther(value);
        var last = value.Length - IndexOfOther(string.Concat(value.Reverse()));
        for (var i = 0; i < value.Length; i++)
        {
            var isEdge = i < first || i >= last;
            text.Append(value[i] == '\0' ? "\\00" : isEdge || Escaped.Contains(value[i]) ? $"\\{value[i]}" : $"{value[i]}");
        }
    }

    private static int IndexOfOther(string value) => value.AsSpan().IndexOfAnyExcept(' ', '\r') is >= 0 and var at ? at : value.Length;

    private static string? ValueOf(ReadOnlySpan<byte> encoded)
    {
        var tag = AsnDecoder.ReadEncodedValue(encoded, AsnEncodingRules.BER, out var start, out var length, out _);
        var content = encoded.Slice(start, length);

        // Java takes the bytes of each kind of text for UTF-8, whatever they are.
        return (UniversalTagNumber)tag.TagValue is UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String
            or UniversalTagNumber.GeneralString or UniversalTagNumber.TeletexString or UniversalTagNumber.BMPString
            ? Encoding.UTF8.GetString(content) : null;
    }
}
