using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Formats certificate subjects by RFC 2253 exactly as Java does, because the super users and ACLs of a Kafka cluster contain these
/// strings. Stateless.
/// </summary>
public static class SubjectName
{
    private const string Escaped = ",=+<>#;\"\\";

    /// <summary>Formats a certificate's subject.</summary>
    /// <exception cref="AsnContentException">The subject is malformed.</exception>
    public static string FromCertificate(byte[] certificate)
    {
        using var parsed = X509CertificateLoader.LoadCertificate(certificate);
        return Format(parsed.SubjectName.RawData);
    }

    /// <summary>Formats an encoded distinguished name, with its components in reverse order.</summary>
    /// <inheritdoc cref="FromCertificate"/>
    public static string Format(byte[] name)
    {
        var parts = new AsnReader(name, AsnEncodingRules.BER).ReadSequence();
        var texts = new List<string>();
        while (parts.HasData)
        {
            // A relative distinguished name may have several attributes.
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
        if (name is null || DecodeString(encoded) is not { } value)
        {
            // An attribute with an unknown type or a non-string value is written as its hexadecimal encoding.
            text.Append('#').Append(Convert.ToHexStringLower(encoded));
            return;
        }

        var first = IndexOfNonSpace(value);
        var last = value.Length - IndexOfNonSpace(string.Concat(value.Reverse()));
        for (var i = 0; i < value.Length; i++)
        {
            var isEdge = i < first || i >= last;
            text.Append(
                value[i] == '\0' ? "\\00"
                : isEdge || Escaped.Contains(value[i]) ? $"\\{value[i]}"
                : $"{value[i]}"
            );
        }
    }

    private static int IndexOfNonSpace(string value) => value.AsSpan().IndexOfAnyExcept(' ', '\r') is >= 0 and var at ? at : value.Length;

    private static string? DecodeString(ReadOnlySpan<byte> encoded)
    {
        var tag = AsnDecoder.ReadEncodedValue(encoded, AsnEncodingRules.BER, out var start, out var length, out _);
        var content = encoded.Slice(start, length);

        // Java decodes every string type as UTF-8, regardless of its actual encoding.
        return
            (UniversalTagNumber)tag.TagValue
                is UniversalTagNumber.UTF8String
                    or UniversalTagNumber.PrintableString
                    or UniversalTagNumber.IA5String
                    or UniversalTagNumber.GeneralString
                    or UniversalTagNumber.TeletexString
                    or UniversalTagNumber.BMPString
            ? Encoding.UTF8.GetString(content)
            : null;
    }
}
