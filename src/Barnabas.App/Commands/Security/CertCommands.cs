using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Security;
using Barnabas.Protocol;
using Barnabas.Protocol.Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// <c>barnabas cert</c>: creates a certificate authority (CA) and TLS certificates, and shows the principal of a certificate. Stateless.
/// </summary>
internal static class CertCommands
{
    private const int DefaultDays = 365,
        MaxDays = 3650;

    public static Command CreateCommand() => new("cert", "Create and inspect TLS certificates") { Node(), User(), Show() };

    private static Command Node()
    {
        var hosts = new Argument<string[]>("host")
        {
            Description = "The host names and IP addresses that clients and other nodes connect to",
            Arity = ArgumentArity.OneOrMore,
        };
        return CreateCommand(
            "node",
            "Create a key and a certificate for a node. The first run also creates the certificate authority (CA)",
            hosts,
            parsed =>
                Array.Find(parsed.GetValue(hosts)!, host => !IsValidHost(host)) is { } invalid
                    ? $"'{invalid}' is not a host name or an IP address; write it without a port, such as kafka.example.org"
                    : CheckNotReserved(
                        parsed.GetValue(hosts)![0],
                        "list another host name or address first, because the first names the file"
                    ),
            (folder, parsed, days, replaces) => folder.IssueNodeCertificate(parsed.GetValue(hosts)!, days, replaces)
        );
    }

    private static Command User()
    {
        var user = new Argument<string>("user") { Description = "The user name" };
        return CreateCommand(
            "user",
            "Create a key and a client certificate for a user, for mTLS authentication",
            user,
            parsed =>
                IsValidUserName(parsed.GetValue(user)!)
                    ? CheckNotReserved(parsed.GetValue(user)!, "choose another user name")
                    : $"'{parsed.GetValue(user)}' is not a valid user and file name: "
                        + $"use up to {CertificateIssuer.MaxNameLength} characters, without / \\ : * or a leading dot",
            (folder, parsed, days, replaces) => folder.IssueUserCertificate(parsed.GetValue(user)!, days, replaces)
        );
    }

    private static Command Show()
    {
        var file = new Argument<string>("file") { Description = "A certificate or keystore: PEM, DER, PKCS12 or JKS" };
        var password = new Option<string?>(PasswordInput.FileOption)
        {
            Description = "Read the keystore password from the first line of a file",
            HelpName = "FILE",
        };
        var rules = new Option<string?>("--rules")
        {
            Description = "Apply ssl.principal.mapping.rules from this file. With --brokers, the rules of a running broker apply instead",
            HelpName = "server.properties",
        };
        var listener = new Option<string?>("--listener")
        {
            Description = "The listener, if it has listener-specific mapping rules",
            HelpName = "NAME",
        };
        var format = AdminCommand.CreateFormatOption();
        var command = new Command("show", "Show a certificate and the principal that brokers derive from it")
        {
            file,
            rules,
            listener,
            password,
            format,
        };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                CryptoLibrary.Check("a certificate needs");
                if (parsed.Has(rules) && ConnectionOptions.Shared.IsSpecified(parsed))
                {
                    throw new ArgumentException("--rules reads a file, so the connection options have no effect; remove them");
                }

                var path = parsed.GetValue(file)!;
                var listenerName = parsed.GetValue(listener);
                var certificate = Read(path, parsed.GetValue(password) is { } secret ? PasswordInput.Read(path, secret) : null);
                var names =
                    parsed.GetValue(rules) is { } properties ? CertificateNames.FromFile(properties, listenerName)
                    : ConnectionOptions.Shared.IsSpecified(parsed)
                        ? await GetBrokerMappingAsync(parsed, listenerName, cancellationToken).ConfigureAwait(false)
                    : CertificateNames.FromSettings([], listenerName, "");
                var subject = SubjectName.Format(certificate.SubjectName.RawData);
                var table = new Table("user", "subject", "signed by", "until", "hosts");
                table.Add(
                    $"{Principal.UserType}:{names.GetPrincipalName(subject)}",
                    subject,
                    SubjectName.Format(certificate.IssuerName.RawData),
                    certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
                    string.Join(',', CertificateUse.GetAlternativeNames(certificate)) is { Length: > 0 } hosts ? hosts : null
                );
                AdminCommand.Print(table, parsed.GetValue(format));
                return 0;
            }
        );
        return command;
    }

    private static X509Certificate2 Read(string path, string? password)
    {
        try
        {
            return CertificateStore.Read(File.ReadAllBytes(path), password, includeKey: false).Certificates[0];
        }
        catch (CertificateStoreException exception)
        {
            throw new ArgumentException($"{path} {exception.Message}", exception);
        }
    }

    private static async Task<CertificateNames> GetBrokerMappingAsync(
        ParseResult parsed,
        string? listener,
        CancellationToken cancellationToken
    )
    {
        var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
        await using (admin.ConfigureAwait(false))
        {
            return CertificateNames.FromSettings(
                await AdminCommand.GetBrokerConfigAsync(admin, cancellationToken).ConfigureAwait(false),
                listener,
                "the broker"
            );
        }
    }

    private static Command CreateCommand(
        string name,
        string description,
        Argument argument,
        Func<ParseResult, string?> validate,
        Func<CertificateAuthority, ParseResult, int, bool, string> create
    )
    {
        var folder = new Option<string>("--folder")
        {
            Description = "The directory of the CA and the certificates. Default: the current directory",
            HelpName = "DIR",
            DefaultValueFactory = _ => "",
        };
        var days = new Option<int>("--days")
        {
            Description = "The validity period, in days",
            HelpName = "N",
            DefaultValueFactory = _ => DefaultDays,
        };
        var replace = new Option<bool>("--replace") { Description = "Replace an existing certificate, for example to renew it" };
        var command = new Command(name, description) { argument, folder, days, replace };
        command.SetCheckedAction(
            (parsed, _) =>
            {
                CryptoLibrary.Check("a certificate needs");
                var validDays = parsed.GetValue(days);
                if (
                    (validate(parsed) ?? (validDays is < 1 or > MaxDays ? $"--days {validDays}: expected 1 to {MaxDays}" : null)) is
                    { } problem
                )
                {
                    throw new ArgumentException(problem);
                }

                var file = create(Open(parsed.GetValue(folder)!), parsed, validDays, parsed.GetValue(replace));
                Console.Error.WriteLine($"{file}: created a key and a certificate, valid for {validDays} days");
                return Task.FromResult(0);
            }
        );
        return command;
    }

    private static CertificateAuthority Open(string path)
    {
        var folder = CertificateAuthority.Open(path);
        if (folder.IsNew)
        {
            Console.Error.WriteLine(
                $"{Path.Join(path, CertificateAuthority.CaFile)}: created a CA certificate; distribute it to all clients and nodes"
            );
            Console.Error.WriteLine(
                $"{Path.Join(path, CertificateAuthority.CaKeyFile)}: created the CA's private key; keep it secret, "
                    + $"because it can issue certificates"
            );
        }

        return folder;
    }

    private static string? CheckNotReserved(string name, string hint) =>
        CertificateAuthority.IsReservedName(name)
            ? $"'{name}' is reserved for the CA certificate {CertificateAuthority.CaFile}; {hint}"
            : null;

    // A wildcard matches one DNS label.
    private static bool IsValidHost(string name) =>
        name.Length <= 253
        && (AddressText.ParseOrNull(name) is not null || !AddressText.LooksLikeIPv4(name))
        && Uri.CheckHostName(name.StartsWith("*.", StringComparison.Ordinal) ? name[2..] : name)
            is UriHostNameType.Dns
                or UriHostNameType.IPv4
                or UriHostNameType.IPv6;

    private static bool IsValidUserName(string name) =>
        name.Length is > 0 and <= CertificateIssuer.MaxNameLength
        && name[0] != '.'
        && name.AsSpan().IndexOfAny("/\\:*") < 0
        && !name.Any(char.IsControl);
}
