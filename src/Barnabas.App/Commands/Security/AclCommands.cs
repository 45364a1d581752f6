using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.App.Commands.Security;

/// <summary><c>barnabas acl</c>: shows and changes who may do what, and says why. Stateless.</summary>
internal static class AclCommands
{
    private const string Anywhere = "*";

    /// <summary>The command, with those below it.</summary>
    public static Command New() => new("acl", "Shows and changes who may do what") { List(), Add(), Remove(), Explain() };

    private static Command List()
    {
        var format = AdminCommand.Format();
        return AdminCommand.New("list", "Lists the rules", [format], async (admin, parsed, cancel) =>
        {
            var acls = await admin.Acls.ListAsync(cancel).ConfigureAwait(false);
            AdminCommand.Print(TableOf(acls), parsed.GetValue(format));
            Warn(acls);
        });
    }

    private static Command Add()
    {
        var rule = new RuleArguments();
        return AdminCommand.New("add", "Adds rules", rule.Symbols, async (admin, parsed, cancel) =>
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
        return AdminCommand.New("remove", "Removes rules", rule.Symbols, async (admin, parsed, cancel) =>
        {
            var acls = rule.Read(parsed);
            var removed = await admin.Acls.RemoveAsync(acls, cancel).ConfigureAwait(false);
            if (removed.Count > 0)
            {
                AdminCommand.Print(TableOf(removed), null);
            }

            if (removed.Count < acls.Count)
            {
                throw new ArgumentException(removed.Count == 0 ? "there is no such rule: 'barnabas acl list' shows what there is"
                    : $"{acls.Count - removed.Count} of these rules were not there");
            }
        });
    }

    private static Command Explain()
    {
        var (principal, operation, resource) = (Principal(), new Argument<string>("operation") { Description = "One, such as read" }, Resource());
        var host = new Option<string>("--host") { Description = "The address that he comes from", DefaultValueFactory = _ => "127.0.0.1", HelpName = "ADDRESS" };
        return AdminCommand.New("explain", "Says whether somebody may do something, and which rule decides", [principal, operation, resource, host], async (admin, parsed, cancel) =>
        {
            var (kind, name, isPrefix) = AclText.Resource(parsed.GetValue(resource)!);
            if (isPrefix || name == Anywhere)
            {
                throw new ArgumentException($"{parsed.GetValue(resource)}: name one thing, to hear about that");
            }

            var address = AddressText.Find(parsed.GetValue(host)!) ?? throw new ArgumentException($"--host {parsed.GetValue(host)}: expected an address");
            var who = AclText.Principal(parsed.GetValue(principal)!).Split(':', 2);
            var caller = new Caller(new Principal(who[0], who[1]), address);

            // What besides rules counts is set on each broker; they should have the same.
            var settings = await AdminCommand.BrokerSettingsAsync(admin, cancel).ConfigureAwait(false);
            var rules = AccessRules.Of(
                SettingsOf(settings),
                (await admin.Acls.ListAsync(cancel).ConfigureAwait(false)).Select(AclText.RuleOf),
                hasNetworks: await HasNetworksAsync(admin, cancel).ConfigureAwait(false));
            var reason = rules.Explain(caller, (AccessOperation)AclText.Operation(parsed.GetValue(operation)!), (ResourceKind)kind, name);
            var denied = IsTrue(settings, "barnabas.authorizer.shadow") ? "would be denied, if rules were not only tried out" : "denied";
            Console.Out.WriteLine($"{(reason.IsAllowed ? "allowed" : denied)}: {reason.Text}");
        });
    }

    private static Argument<string> Principal() => new("principal") { Description = "Who: a user's name, or User:* for all" };

    private static Argument<string> Resource() => new("resource") { Description = $"{AclText.Resources}; * at the end stands for all that begin so" };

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
                Console.Error.WriteLine($"This rule matches nothing: {AclText.RuleOf(acl)}: {oddity}.");
            }
        }
    }

    /// <summary>What the commands have in common that change rules. Immutable.</summary>
    private sealed class RuleArguments
    {
        private readonly Argument<string> _principal = Principal(), _resource = Resource();
        private readonly Argument<string> _operations = new("operations") { Description = "What: read, write and the like, with commas; all for everything" };
        private readonly Option<bool> _deny = new("--deny") { Description = "Forbids it, whatever other rules allow" };

        private readonly Option<string> _host = new("--host")
        {
            Description = "The address that he has to come from", DefaultValueFactory = _ => Anywhere, HelpName = "ADDRESS",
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
