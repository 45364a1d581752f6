using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.App.Commands.Security;

/// <summary><c>barnabas acl</c>: lists, adds and removes ACLs, and explains authorization decisions. Stateless.</summary>
internal static class AclCommands
{
    private const string Anywhere = "*";

    /// <summary>Creates the command and its subcommands.</summary>
    public static Command New() => new("acl", "Manage access control lists (ACLs)") { List(), Add(), Remove(), Explain() };

    private static Command List()
    {
        var format = AdminCommand.Format();
        return AdminCommand.New("list", "List the ACLs", [format], async (admin, parsed, cancel) =>
        {
            var acls = await admin.Acls.ListAsync(cancel).ConfigureAwait(false);
            AdminCommand.Print(TableOf(acls), parsed.GetValue(format));
            Warn(acls);
        });
    }

    private static Command Add()
    {
        var rule = new RuleArguments();
        return AdminCommand.New("add", "Add ACLs", rule.Symbols, async (admin, parsed, cancel) =>
        {
            var acls = rule.Read(parsed);
            Warn(acls);
            await admin.Acls.AddAsync(acls, cancel).ConfigureAwait(false);
            AdminCommand.Print(TableOf(acls), null);
        });
    }

    private static Command Remove()
    {
        var rule = new RuleArguments();
        return AdminCommand.New("remove", "Remove ACLs", rule.Symbols, async (admin, parsed, cancel) =>
        {
            var acls = rule.Read(parsed);
            var removed = await admin.Acls.RemoveAsync(acls, cancel).ConfigureAwait(false);
            if (removed.Count > 0)
            {
                AdminCommand.Print(TableOf(removed), null);
            }

            if (removed.Count < acls.Count)
            {
                throw new ArgumentException(removed.Count == 0 ? "there is no such ACL; see 'barnabas acl list'"
                    : $"{acls.Count - removed.Count} of these ACLs did not exist");
            }
        });
    }

    private static Command Explain()
    {
        var (principal, operation, resource) = (Principal(), new Argument<string>("operation") { Description = "One operation, such as read" }, Resource());
        var host = new Option<string>("--host") { Description = "The client's IP address", DefaultValueFactory = _ => "127.0.0.1", HelpName = "ADDRESS" };
        return AdminCommand.New("explain", "Show whether a principal is authorized for an operation, and which ACL decides", [principal, operation, resource, host], async (admin, parsed, cancel) =>
        {
            var (kind, name, isPrefix) = AclText.Resource(parsed.GetValue(resource)!);
            if (isPrefix || name == Anywhere)
            {
                throw new ArgumentException($"{parsed.GetValue(resource)}: explain needs a specific resource, not a pattern");
            }

            var address = AddressText.Find(parsed.GetValue(host)!) ?? throw new ArgumentException($"--host {parsed.GetValue(host)}: expected an IP address");
            var who = AclText.Principal(parsed.GetValue(principal)!).Split(':', 2);
            var caller = new Caller(new Principal(who[0], who[1]), address);

            // Super users and the default decision are configured per broker. This assumes that all brokers agree.
            var settings = await AdminCommand.BrokerSettingsAsync(admin, cancel).ConfigureAwait(false);
            var rules = AccessRules.Of(
                SettingsOf(settings),
                (await admin.Acls.ListAsync(cancel).ConfigureAwait(false)).Select(AclText.RuleOf),
                hasNetworks: await HasNetworksAsync(admin, cancel).ConfigureAwait(false));
            var reason = rules.Explain(caller, (AccessOperation)AclText.Operation(parsed.GetValue(operation)!), (ResourceKind)kind, name);
            var denied = IsTrue(settings, "barnabas.authorizer.shadow") ? "would be denied (shadow mode does not enforce ACLs)" : "denied";
            Console.Out.WriteLine($"{(reason.IsAllowed ? "allowed" : denied)}: {reason.Text}");
        });
    }

    private static Argument<string> Principal() => new("principal") { Description = "A user name, a principal such as User:alice, or User:* for all users" };

    private static Argument<string> Resource() => new("resource") { Description = $"{AclText.Resources}. A trailing * matches a prefix" };

    private static AccessSettings SettingsOf(IReadOnlyDictionary<string, string> broker) => new(
        broker.GetValueOrDefault("super.users", "").Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).ToHashSet(StringComparer.Ordinal),
        IsTrue(broker, "allow.everyone.if.no.acl.found"));

    private static bool IsTrue(IReadOnlyDictionary<string, string> broker, string key) => broker.GetValueOrDefault(key, "").Equals("true", StringComparison.OrdinalIgnoreCase);

    private static async Task<bool> HasNetworksAsync(Admin admin, CancellationToken cancel) =>
        (await admin.Cluster.ListFeaturesAsync(cancel).ConfigureAwait(false)).Any(feature => feature is { Name: "metadata.version", Level: >= 32 });

    private static Table TableOf(IReadOnlyList<Acl> acls)
    {
        var table = new Table("principal", "rule", "operation", "resource", "host");
        foreach (var acl in acls)
        {
            table.Add(acl.Principal, acl.IsDenial ? "deny" : "allow", $"{acl.Operation}", AclText.Of(acl), acl.Host);
        }

        return table;
    }

    private static void Warn(IReadOnlyList<Acl> acls)
    {
        foreach (var acl in acls)
        {
            if (AclText.Oddity(acl) is { } oddity)
            {
                Console.Error.WriteLine($"This ACL matches nothing: {AclText.RuleOf(acl)}: {oddity}.");
            }
        }
    }

    /// <summary>The arguments that <c>acl add</c> and <c>acl remove</c> share. Immutable.</summary>
    private sealed class RuleArguments
    {
        private readonly Argument<string> _principal = Principal(), _resource = Resource();
        private readonly Argument<string> _operations = new("operations") { Description = "Operations separated by commas, such as read,describe; or all" };
        private readonly Option<bool> _deny = new("--deny") { Description = "Deny the operations. A deny ACL overrides every allow ACL" };

        private readonly Option<string> _host = new("--host")
        {
            Description = "The client IP address to which the ACL applies", DefaultValueFactory = _ => Anywhere, HelpName = "ADDRESS",
        };

        public Symbol[] Symbols => [_principal, _operations, _resource, _deny, _host];

        public IReadOnlyList<Acl> Read(ParseResult parsed)
        {
            var (kind, name, isPrefix) = AclText.Resource(parsed.GetValue(_resource)!);
            return [.. parsed.GetValue(_operations)!.Split(',').Select(AclText.Operation).Select(operation =>
                new Acl(kind, name, AclText.Principal(parsed.GetValue(_principal)!), operation)
                {
                    IsPrefix = isPrefix, Host = AclText.Host(parsed.GetValue(_host)!), IsDenial = parsed.GetValue(_deny),
                })];
        }
    }
}
