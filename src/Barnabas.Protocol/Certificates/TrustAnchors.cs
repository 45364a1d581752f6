using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Protocol.Certificates;

/// <summary>
/// Validates a server's certificate chain against a truststore as Java does: every certificate of the store is a trust anchor. On its own,
/// .NET accepts only self-signed roots, and so rejects a store that holds an intermediate CA or the server's certificate. Immutable.
/// </summary>
/// <param name="certificates">The trusted certificates.</param>
public sealed class TrustAnchors(IReadOnlyList<X509Certificate2> certificates)
{
    private const X509ChainStatusFlags NoTrustedRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Creates the chain policy for one connection. It downloads nothing and does not check revocation.</summary>
    public X509ChainPolicy CreatePolicy()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(certificates.ToArray());
        policy.ExtraStore.AddRange(certificates.ToArray());
        return policy;
    }

    /// <summary>Returns the errors that remain when the chain may end at any trust anchor.</summary>
    /// <param name="chain">The chain that .NET built with <see cref="CreatePolicy"/>; null if the server sent no certificate.</param>
    /// <param name="errors">The errors that .NET reported.</param>
    public SslPolicyErrors Validate(X509Chain? chain, SslPolicyErrors errors) =>
        chain is not null && ReachesAnchor(chain) ? errors & ~SslPolicyErrors.RemoteCertificateChainErrors : errors;

    private bool ReachesAnchor(X509Chain chain)
    {
        foreach (var element in chain.ChainElements)
        {
            var status = element.ChainElementStatus.Aggregate(X509ChainStatusFlags.NoError, (all, entry) => all | entry.Status);
            if ((status & ~NoTrustedRoot) != X509ChainStatusFlags.NoError)
            {
                return false;
            }

            // The chain is valid from the server's certificate up to this element. If this element is trusted, its issuers do not matter.
            if (certificates.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span)))
            {
                return true;
            }
        }

        return false;
    }
}
