using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Client.Connections;

/// <summary>Observes the validation of a broker's certificate, in order to explain a rejection. Owned by the connecting thread.</summary>
internal sealed class CertificateDiagnostics
{
    private string? _rejection;

    /// <summary>Wraps the validation callback of the options without changing its result.</summary>
    /// <param name="options">The options of the connection.</param>
    /// <param name="peer">The name of the server in messages.</param>
    /// <param name="caKey">The setting that names the file of trusted CAs.</param>
    public CertificateDiagnostics(SslClientAuthenticationOptions options, string peer = "broker", string caKey = "ssl.ca.location")
    {
        var validate = options.RemoteCertificateValidationCallback;
        var host = options.TargetHost;
        options.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            var isValid = validate?.Invoke(sender, certificate, chain, errors) ?? errors == SslPolicyErrors.None;
            _rejection = isValid ? null : DescribeRejection(errors, certificate as X509Certificate2, chain, host, peer, caKey);
            return isValid;
        };
    }

    /// <summary>
    /// Returns an exception that states why the certificate was rejected, or the original exception if the handshake failed for another
    /// reason.
    /// </summary>
    public AuthenticationException Explain(AuthenticationException error) =>
        _rejection is null ? error : new AuthenticationException(_rejection, error);

    private static string? DescribeRejection(
        SslPolicyErrors errors,
        X509Certificate2? certificate,
        X509Chain? chain,
        string? host,
        string peer,
        string caKey
    )
    {
        if (certificate is null)
        {
            return null;
        }

        var status = (chain?.ChainStatus ?? []).Aggregate(X509ChainStatusFlags.NoError, (all, each) => all | each.Status);
        if (status.HasFlag(X509ChainStatusFlags.NotTimeValid))
        {
            return $"the {peer}'s certificate is expired or not yet valid: "
                + $"it is valid from {certificate.NotBefore:yyyy-MM-dd HH:mm} to {certificate.NotAfter:yyyy-MM-dd HH:mm}";
        }

        if ((status & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain)) != 0 && !HasTrustedElement(chain!))
        {
            return $"the {peer}'s certificate is not signed by a trusted CA; set {caKey} to the file with its CA certificate";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            return $"the {peer}'s certificate is for {GetHostNames(certificate)}, not for {host}; connect to one of those names, "
                + $"or reissue the certificate";
        }

        return $"the {peer}'s certificate was rejected: {status}";
    }

    /// <summary>
    /// Whether the chain contains a certificate from the configured truststore. .NET reports an untrusted root even for a chain that ends
    /// at a trusted intermediate CA.
    /// </summary>
    private static bool HasTrustedElement(X509Chain chain) =>
        chain.ChainElements.Any(element => chain.ChainPolicy.CustomTrustStore.Contains(element.Certificate));

    private static string GetHostNames(X509Certificate2 certificate)
    {
        var names = certificate
            .Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString())))
            .ToList();
        return names.Count > 0 ? string.Join(", ", names) : "no host";
    }
}
