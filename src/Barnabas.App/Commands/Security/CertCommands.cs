using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Security;
using Barnabas.Protocol;
using Barnabas.Protocol.Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary><c>barnabas cert</c>: makes certificates for those who have no authority that gives them out, and says how brokers see one. Stateless.</summary>
internal static class CertCommands
{
    private const int DaysDefault = 365, DaysMax = 3650;

    /// <summary>The command, with those below it.</summary>
    public static Command New() => new("cert", "Makes certificates for TLS, and shows what one says") { Node(), User(), Show() };

    private static Command Node()
    {
        var hosts = new Argument<string[]>("host") { Description = "Names and addresses by which clients and other nodes connect", Arity = ArgumentArity.OneOrMore };
        return New(
            "node", "Makes the key and certificate of a node; with the first one also the authority that signs them", hosts,
            parsed => Array.Find(parsed.GetValue(hosts)!, host => !IsHost(host)) is { } wrong
                ? $"'{wrong}' is no host; write the name or address alone, without a port, as in kafka.example.org" : null,
            (folder, parsed, days, replaces) => folder.MakeNode(parsed.GetValue(hosts)!, days, replaces));
    }

    private static Command User()
    {
        var user = new Argument<string>("user");
        return New(
            "user", "Makes a key and certificate by which a user is known, in place of a password", user,
            parsed => IsName(parsed.GetValue(user)!) ? null
                : $"'{parsed.GetValue(user)}' cannot be the name of a user and of a file: it takes up to {CertificateFolder.NameCharsMax} letters, digits and signs, but no / \\ : *",
            (folder, parsed, days, replaces) => folder.MakeUser(parsed.GetValue(user)!, days, replaces));
    }

    private static Command Show()
    {
        var file = new Argument<string>("file") { Description = "A certificate or key store: PEM, DER, PKCS12 or JKS" };
        var password = new Option<string?>(PasswordInput.FileOption) { Description = "Holds the password of a store in its first line", HelpName = "FILE" };
        var rules = new Option<string?>("--rules") { Description = "Whose ssl.principal.mapping.rules name the owner; with --brokers, those of a running broker do", HelpName = "server.properties" };
        var listener = new Option<string?>("--listener") { Description = "Where he connects, if that listener has rules of its own", HelpName = "NAME" };
        var format = AdminCommand.Format();
        var command = new Command("show", "Shows a certificate, and the user by which brokers know its owner") { file, rules, listener, password, format };
        ClusterFlags.Shared.AddTo(command);
        command.Does(async (parsed, cancel) =>
        {
            CryptoLibrary.Check("a certificate needs");
            if (parsed.Has(rules) && ClusterFlags.Shared.IsNamed(parsed))
            {
                throw new ArgumentException("--rules reads a file, so the options for a cluster have no effect; remove them");
            }

            var (path, at) = (parsed.GetValue(file)!, parsed.GetValue(listener));
            var certificate = Read(path, parsed.GetValue(password) is { } secret ? PasswordInput.Read(path, secret) : null);
            var names = parsed.GetValue(rules) is { } properties ? CertificateNames.OfFile(properties, at)
                : ClusterFlags.Shared.IsNamed(parsed) ? await NamesOfBrokerAsync(parsed, at, cancel).ConfigureAwait(false) : CertificateNames.Of([], at, "");
            var subject = SubjectName.TextOf(certificate.SubjectName.RawData);
            var table = new Table("user", "subject", "signed by", "until", "hosts");
            table.Add(
                $"{Principal.UserType}:{names.NameOf(subject)}", subject, SubjectName.TextOf(certificate.IssuerName.RawData),
                certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
                string.Join(',', CertificateUse.NamesOf(certificate)) is { Length: > 0 } hosts ? hosts : null);
            AdminCommand.Print(table, parsed.GetValue(format));
            return 0;
        });
        return command;
    }

    private static X509Certificate2 Read(string path, string? password)
    {
        try
        {
            return CertificateStore.Read(File.ReadAllBytes(path), password, wantsKey: false).Certificates[0];
        }
        catch (CertificateStoreException fault)
        {
            throw new ArgumentException($"{path} {fault.Message}", fault);
        }
    }

    private static async Task<CertificateNames> NamesOfBrokerAsync(ParseResult parsed, string? listener, CancellationToken cancel)
    {
        var admin = await AdminCommand.NewAdminAsync(parsed, cancel).ConfigureAwait(false);
        await using (admin.ConfigureAwait(false))
        {
            return CertificateNames.Of(await AdminCommand.BrokerSettingsAsync(admin, cancel).ConfigureAwait(false), listener, "the broker");
        }
    }

    private static Command New(
        string name, string description, Argument argument, Func<ParseResult, string?> problemOf, Func<CertificateFolder, ParseResult, int, bool, string> make)
    {
        var folder = new Option<string>("--folder") { Description = "Where the files are; here by default", HelpName = "DIR", DefaultValueFactory = _ => "" };
        var days = new Option<int>("--days") { Description = $"How long it is good; {DaysDefault} by default", HelpName = "N", DefaultValueFactory = _ => DaysDefault };
        var replace = new Option<bool>("--replace") { Description = "Puts it in the place of one that is there, for example before that runs out" };
        var command = new Command(name, description) { argument, folder, days, replace };
        command.Does((parsed, _) =>
        {
            CryptoLibrary.Check("a certificate needs");
            var lastsDays = parsed.GetValue(days);
            if ((problemOf(parsed) ?? (lastsDays is < 1 or > DaysMax ? $"--days {lastsDays}: expected 1 to {DaysMax}" : null)) is { } problem)
            {
                throw new ArgumentException(problem);
            }

            var made = make(Open(parsed.GetValue(folder)!), parsed, lastsDays, parsed.GetValue(replace));
            Console.Error.WriteLine($"{made}: key and certificate, for {lastsDays} days");
            return Task.FromResult(0);
        });
        return command;
    }

    private static CertificateFolder Open(string path)
    {
        var folder = CertificateFolder.Open(path);
        if (folder.IsNew)
        {
            Console.Error.WriteLine($"{Path.Join(path, CertificateFolder.AuthorityFile)}: a new authority; give this file to all clients and nodes");
            Console.Error.WriteLine($"{Path.Join(path, CertificateFolder.AuthorityKeyFile)}: its key; keep it, for whoever has it can make certificates");
        }

        return folder;
    }

    // A star stands for one part of a name.
    private static bool IsHost(string name) => name.Length <= 253 && (AddressText.Find(name) is not null || !AddressText.IsMeant(name))
        && Uri.CheckHostName(name.StartsWith("*.", StringComparison.Ordinal) ? name[2..] : name) is UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6;

    private static bool IsName(string name) =>
        name.Length is > 0 and <= CertificateFolder.NameCharsMax && name[0] != '.' && name.AsSpan().IndexOfAny("/\\:*") < 0 && !name.Any(char.IsControl);
}
