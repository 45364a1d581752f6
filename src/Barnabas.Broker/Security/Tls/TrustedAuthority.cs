using System.Formats.Asn1;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>One of the authorities of a trust store. Immutable.</summary>
/// <param name="Subject">As Kafka writes it.</param>
/// <param name="Until">The day on which its certificate ends, which tells one from its successor of the same name.</param>
internal sealed record TrustedAuthority(string Subject, string Until)
{
    /// <summary>The one of a certificate.</summary>
    public static TrustedAuthority Of(X509Certificate2 certificate)
    {
        var until = certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        try
        {
            return new TrustedAuthority(SubjectName.TextOf(certificate.SubjectName.RawData), until);
        }
        catch (AsnContentException)
        {
            return new TrustedAuthority(certificate.Subject, until);
        }
    }
}
