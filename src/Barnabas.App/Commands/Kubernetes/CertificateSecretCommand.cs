using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Barnabas.App.Commands.Security;

namespace Barnabas.App.Commands.Kubernetes;

/// <summary><c>barnabas kubernetes certificate</c>: keeps a valid certificate in a Secret. Stateless.</summary>
internal static class CertificateSecretCommand
{
    private const string Key = "tls.key",
        Certificate = "tls.crt",
        TrustedCas = "ca.crt";
    private const int ValidDays = 365,
        RenewalDays = 120;

    public static Command CreateCommand()
    {
        var name = new Argument<string>("secret") { Description = "The name of the Secret" };
        var hosts = new Argument<string[]>("host") { Description = "The host names and IP addresses", Arity = ArgumentArity.OneOrMore };
        var ca = new Option<string>("--ca")
        {
            Description = "The Secret of the CA, which the first run creates",
            HelpName = "SECRET",
            Required = true,
        };
        var unlessRunning = KubernetesCommands.CreateUnlessRunningOption();
        var command = new Command(
            "certificate",
            $"Issue a certificate if it is missing, lacks a host, or expires within {RenewalDays} days"
        )
        {
            name,
            hosts,
            ca,
            unlessRunning,
        };
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                using var api = new KubernetesApi(cancellationToken);
                var secret = await api.GetSecretAsync(parsed.GetRequiredValue(name), parsed.GetValue(unlessRunning)).ConfigureAwait(false);
                if (!secret.IsManaged)
                {
                    throw new InvalidDataException(
                        $"Barnabas did not create the Secret {secret.Name}; name it in the chart's existingSecret"
                    );
                }

                var isCurrent = secret.Exists && IsCurrent(secret, parsed.GetRequiredValue(hosts));
                if (!isCurrent)
                {
                    await IssueAsync(api, secret, parsed.GetRequiredValue(ca), parsed.GetRequiredValue(hosts)).ConfigureAwait(false);
                }

                Console.WriteLine($"{secret.Name}: {(isCurrent ? "unchanged" : "issued")}");
                return 0;
            }
        );
        return command;
    }

    private static bool IsCurrent(Secret secret, string[] hosts)
    {
        using var certificate = ReadCertificate(secret);
        return certificate.NotAfter > DateTime.Now.AddDays(RenewalDays) && !hosts.Except(GetHosts(certificate)).Any();
    }

    private static async Task IssueAsync(KubernetesApi api, Secret secret, string caName, string[] hosts)
    {
        var ca = await api.GetSecretAsync(caName).ConfigureAwait(false);
        if (secret.Exists)
        {
            if (!ca.Exists || !secret[TrustedCas].Contains(ca[Certificate].Trim(), StringComparison.Ordinal))
            {
                throw new InvalidDataException(
                    $"cannot renew {secret.Name}, because the Secret {caName} does not have a CA of its {TrustedCas}; restore that Secret"
                );
            }

            // Pods that an upgrade has not replaced yet still advertise the previous hosts.
            using var previous = ReadCertificate(secret);
            hosts = [.. hosts.Union(GetHosts(previous))];
        }

        Issue(secret, ca, hosts);
        if (!ca.Exists)
        {
            await api.SaveAsync(ca).ConfigureAwait(false);
        }

        await api.SaveAsync(secret).ConfigureAwait(false);
    }

    private static void Issue(Secret secret, Secret ca, string[] hosts)
    {
        try
        {
            if (!ca.Exists)
            {
                (ca[Key], ca[Certificate]) = CertificateIssuer.CreateCa();
            }

            using var issuer = X509Certificate2.CreateFromPem(ca[Certificate], ca[Key]);
            (secret[Key], secret[Certificate]) = CertificateIssuer.IssueForNode(issuer, hosts, ValidDays);
            secret[TrustedCas] = secret.Exists ? secret[TrustedCas] : ca[Certificate];
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw new InvalidDataException($"cannot issue {secret.Name} with the CA in the Secret {ca.Name}: {error.Message}", error);
        }
    }

    private static X509Certificate2 ReadCertificate(Secret secret)
    {
        try
        {
            return X509Certificate2.CreateFromPem(secret[Certificate]);
        }
        catch (CryptographicException error)
        {
            throw new InvalidDataException($"{Certificate} in the Secret {secret.Name} is not a PEM certificate", error);
        }
    }

    private static IEnumerable<string> GetHosts(X509Certificate2 certificate) =>
        certificate
            .Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => $"{address}")));
}
