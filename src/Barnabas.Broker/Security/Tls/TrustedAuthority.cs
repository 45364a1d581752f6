using System.Formats.Asn1;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>A CA in a truststore. Immutable.</summary>
/// <param name="Subject">The subject, formatted as in Kafka.</param>
/// <param name="ExpiryDate">The expiry date, which distinguishes a CA from a successor with the same subject.</param>
internal sealed record TrustedAuthority(string Subject, string ExpiryDate)
{
    /// <summary>Creates an instance from a CA certificate.</summary>
    public static TrustedAuthority FromCertificate(X509Certificate2 certificate)
    {
        var until = certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        try
        {
            return new TrustedAuthority(SubjectName.Format(certificate.SubjectName.RawData), until);
        }
        catch (AsnContentException)
        {
            return new TrustedAuthority(certificate.Subject, until);
        }
    }
}
