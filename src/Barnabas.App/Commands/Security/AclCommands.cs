using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Security;

/// <summary><c>barnabas acl</c>: lists, adds and removes ACLs, and explains authorization decisions. Stateless.</summary>
internal static class AclCommands
{
    private const string Wildcard = "*";

    public static Command CreateCommand() => new("acl", "Manage access control lists (ACLs)") { List(), Add(), Remove(), Explain() };

    /// <summary>Returns the output of <c>acl explain</c>.</summary>
    public static async Task<string> ExplainAsync(
        Admin admin,
        string principal,
        string operation,
        string resource,
        string host,
        CancellationToken cancellationToken
    )
    {
        var (kind, name, isPrefix) = AclSyntax.ParseResource(resource);
        if (isPrefix || name == Wildcard)
        {
            throw new ArgumentException($"{resource}: explain needs a specific resource, not a pattern");
        }

        var address = AddressText.ParseOrNull(host) ?? throw new ArgumentException($"--host {host}: expected an IP address");
        var principalParts = AclSyntax.ParsePrincipal(principal).Split(':', 2);
        var caller = new Caller(new Principal(principalParts[0], principalParts[1]), address);

        // Super users and allow.everyone.if.no.acl.found are configured per broker. This assumes that all brokers have the same values.
        var settings = await AdminCommand.GetBrokerConfigAsync(admin, cancellationToken).ConfigureAwait(false);
        var rules = AclAuthorizer.Create(
            ReadAuthorizerSettings(settings),
            (await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false)).Select(AclText.ToAuthorizerAcl),
            hasNetworks: await SupportsCidrHostsAsync(admin, cancellationToken).ConfigureAwait(false)
        );
        var reason = rules.Explain(caller, (AclOperationCode)AclSyntax.ParseOperation(operation), (ResourceKind)kind, name);
        var denied = IsTrue(settings, "barnabas.authorizer.shadow") ? "would be denied (shadow mode does not enforce ACLs)" : "denied";
        return $"{(reason.IsAllowed ? "allowed" : denied)}: {reason.Text}";
    }

    private static Command List()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create("list", "List the ACLs", [format], async (admin, parsed, cancellationToken) =>
        {
            var acls = await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
            AdminCommand.Print(CreateTable(acls), parsed.GetValue(format));
            WarnAboutIneffectiveAcls(acls);
        });
    }

    private static Command Add()
    {
        var arguments = new AclArguments();
        return AdminCommand.Create("add", "Add ACLs", arguments.Symbols, async (admin, parsed, cancellationToken) =>
        {
            var acls = arguments.Read(parsed);
            WarnAboutIneffectiveAcls(acls);
            await admin.Acls.AddAsync(acls, cancellationToken).ConfigureAwait(false);
            AdminCommand.Print(CreateTable(acls), null);
        });
    }

    private static Command Remove()
    {
        var arguments = new AclArguments();
        return AdminCommand.Create("remove", "Remove ACLs", arguments.Symbols, async (admin, parsed, cancellationToken) =>
        {
            var acls = arguments.Read(parsed);
            var removed = await admin.Acls.RemoveAsync(acls, cancellationToken).ConfigureAwait(false);
            if (removed.Count > 0)
            {
                AdminCommand.Print(CreateTable(removed), null);
            }

            if (removed.Count < acls.Count)
            {
                throw new ArgumentException(
                    removed.Count == 0
                        ? "there is no such ACL; see 'barnabas acl list'"
                        : $"{acls.Count - removed.Count} of these ACLs did not exist"
                );
            }
        });
    }

    private static Command Explain()
    {
        var principal = Principal();
        var operation = new Argument<string>("operation") { Description = "One operation, such as read" };
        var resource = Resource();
        var host = new Option<string>("--host")
        {
            Description = "The client's IP address",
            DefaultValueFactory = _ => "127.0.0.1",
            HelpName = "ADDRESS",
        };
        return AdminCommand.Create(
            "explain",
            "Show whether a principal is authorized for an operation, and which ACL decides",
            [principal, operation, resource, host],
            async (admin, parsed, cancellationToken) =>
            {
                Console.Out.WriteLine(
                    await ExplainAsync(
                            admin,
                            parsed.GetValue(principal)!,
                            parsed.GetValue(operation)!,
                            parsed.GetValue(resource)!,
                            parsed.GetValue(host)!,
                            cancellationToken
                        )
                        .ConfigureAwait(false)
                );
            }
        );
    }

    private static Argument<string> Principal() =>
        new("principal") { Description = "A user name, a principal such as User:alice, or User:* for all users" };

    private static Argument<string> Resource() => new("resource") { Description = $"{AclSyntax.Resources}. A trailing * matches a prefix" };

    /// <summary>Returns the settings of the authorizer from the configuration of a broker.</summary>
    public static AuthorizerSettings ReadAuthorizerSettings(IReadOnlyDictionary<string, string> broker) =>
        new(
            broker
                .GetValueOrDefault("super.users", "")
                .Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .ToHashSet(StringComparer.Ordinal),
            IsTrue(broker, "allow.everyone.if.no.acl.found")
        );

    private static bool IsTrue(IReadOnlyDictionary<string, string> broker, string key) =>
        broker.GetValueOrDefault(key, "").Equals("true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the host of an ACL may be a CIDR range.</summary>
    public static async Task<bool> SupportsCidrHostsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Cluster.ListFeaturesAsync(cancellationToken).ConfigureAwait(false)).Any(feature =>
            feature is { Name: "metadata.version", Level: >= 32 }
        );

    /// <summary>Returns the output of <c>acl list</c>.</summary>
    public static Table CreateTable(IReadOnlyList<Acl> acls)
    {
        var table = new Table("principal", "rule", "operation", "resource", "host");
        foreach (var acl in acls)
        {
            table.Add(acl.Principal, acl.IsDenial ? "deny" : "allow", $"{acl.Operation}", AclSyntax.FormatResource(acl), acl.Host);
        }

        return table;
    }

    private static void WarnAboutIneffectiveAcls(IReadOnlyList<Acl> acls)
    {
        foreach (var acl in acls)
        {
            if (AclText.FindIneffectiveReason(acl) is { } reason)
            {
                Console.Error.WriteLine($"This ACL matches nothing: {AclText.ToAuthorizerAcl(acl)}: {reason}.");
            }
        }
    }

    /// <summary>The arguments that <c>acl add</c> and <c>acl remove</c> share. Immutable.</summary>
    private sealed class AclArguments
    {
        private readonly Argument<string> _principal = Principal(),
            _resource = Resource();
        private readonly Argument<string> _operations = new("operations")
        {
            Description = "Operations separated by commas, such as read,describe; or all",
        };
        private readonly Option<bool> _deny = new("--deny") { Description = "Deny the operations. A deny ACL overrides every allow ACL" };

        private readonly Option<string> _host = new("--host")
        {
            Description = "The client IP address to which the ACL applies",
            DefaultValueFactory = _ => Wildcard,
            HelpName = "ADDRESS",
        };

        public Symbol[] Symbols => [_principal, _operations, _resource, _deny, _host];

        public IReadOnlyList<Acl> Read(ParseResult parsed)
        {
            var (kind, name, isPrefix) = AclSyntax.ParseResource(parsed.GetValue(_resource)!);
            return
            [
                .. parsed
                    .GetValue(_operations)!
                    .Split(',')
                    .Select(AclSyntax.ParseOperation)
                    .Select(operation => new Acl(kind, name, AclSyntax.ParsePrincipal(parsed.GetValue(_principal)!), operation)
                    {
                        IsPrefix = isPrefix,
                        Host = AclText.NormalizeHost(parsed.GetValue(_host)!),
                        IsDenial = parsed.GetValue(_deny),
                    }),
            ];
        }
    }
}
