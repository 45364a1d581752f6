using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The tabs of users, ACLs and quotas. Stateless.</summary>
internal static class SecurityPages
{
    private static readonly (string Page, string Label)[] Tabs =
    [
        ("users", "Users"),
        ("acls", "ACLs"),
        ("explain", "Explain access"),
        ("quotas", "Quotas"),
    ];

    public static async Task<Page> CreateUsersAsync(Visit visit)
    {
        var users = await visit.ReadAsync(new("the users", ClusterReads.DescribeCluster), visit.Admin.Users.ListAsync);
        var grid = users is null
            ? null
            : new Listing<UserInfo>(
                visit,
                "users",
                users,
                user => user.Name,
                new("User", user => user.Name, user => user.Name),
                new("Mechanisms", user => string.Join(", ", user.Mechanisms.Select(Wording.ScramName))),
                new(Column.Actions, user =>
                    Cell.From([
                        new Link("ACLs", Links.To("acls", ("q", $"User:{user.Name}"))),
                        Link.Change("Change password", Links.To("set-password", ("existing", user.Name))),
                        Link.Change("Remove", Links.To("remove-user", ("user", user.Name)), Tone.Danger),
                    ])
                )
            ).ToGrid(new EmptyState("user", "The cluster has no SCRAM user.") { Command = visit.Format(new("user add", "alice")) });
        return Create("users", [grid], Link.Change("Add user", "set-password", Tone.Accent));
    }

    public static async Task<Page> CreateAclsAsync(Visit visit) =>
        Create("acls", [await ListAclsAsync(visit, _ => true)], Link.Change("Add ACL", "add-acl", Tone.Accent));

    /// <summary>Returns the table of some ACLs, or the reason why there is none.</summary>
    public static async Task<Block?> ListAclsAsync(Visit visit, Func<Acl, bool> isShown)
    {
        var found = await visit.ReadAsync(new("the ACLs", ClusterReads.DescribeCluster), async token =>
        {
            try
            {
                return Tuple.Create(await visit.Admin.Acls.ListAsync(token), true);
            }
            catch (BarnabasException error) when (error.Error == ErrorCode.SecurityDisabled)
            {
                return Tuple.Create<IReadOnlyList<Acl>, bool>([], false);
            }
        });
        return found is not var (acls, hasAuthorizer) ? null
            : !hasAuthorizer ? new EmptyState("security", "The cluster has no authorizer, so every client may perform every operation.")
            : new Listing<Acl>(
                visit,
                "ACLs",
                acls.Where(isShown),
                acl => $"{acl.Principal} {AclSyntax.FormatResource(acl)} {acl.Operation}",
                new("Principal", acl => acl.Principal, acl => acl.Principal),
                new(
                    "Permission",
                    acl => acl.IsDenial ? Cell.Badge("deny", Tone.Danger) : Cell.Badge("allow", Tone.Good),
                    acl => acl.IsDenial
                ),
                new("Operation", acl => $"{acl.Operation}", acl => acl.Operation),
                new("Resource", acl => Cell.Code(AclSyntax.FormatResource(acl)), AclSyntax.FormatResource),
                new("Host", acl => Cell.Code(acl.Host)),
                new(Column.Actions, acl =>
                    Cell.From([
                        Link.Change(
                            "Remove",
                            Links.To(
                                "remove-acl",
                                ("principal", acl.Principal),
                                ("operation", acl.Operation),
                                ("resource", AclSyntax.FormatResource(acl)),
                                ("host", acl.Host),
                                ("deny", acl.IsDenial ? 1 : null)
                            ),
                            Tone.Danger
                        ),
                    ])
                )
            ).ToGrid(new("security", "There is no ACL to show."));
    }

    public static async Task<Page> CreateExplanationAsync(Visit visit)
    {
        var principal = visit.Get("principal");
        var operation = visit.Get("operation") ?? "Read";
        var resource = visit.Get("resource");
        var host = visit.Get("host") ?? "127.0.0.1";
        var form = new Form(
            "explain",
            "Explain",
            [
                new("principal", "Principal")
                {
                    Value = principal,
                    Placeholder = "User:alice",
                    IsRequired = true,
                },
                Field.Choice("operation", "Operation", Enum.GetNames<AclOperation>().Skip(2).Select(name => (name, name))) with
                {
                    Value = operation,
                },
                new("resource", "Resource")
                {
                    Value = resource,
                    Placeholder = "topic:orders",
                    IsRequired = true,
                },
                new("host", "Client address") { Value = host, IsShort = true },
            ]
        );
        Block? result = new EmptyState(
            "security",
            "Enter a principal and a resource to see whether an operation is allowed, and which ACL decides."
        );
        if (principal is not null && resource is not null)
        {
            var command = visit.Format(new ShellCommand("acl explain", principal, operation, resource).With("--host", host));
            try
            {
                var line = await visit.ReadAsync(new($"the result of {command}", "Describe and DescribeConfigs on the cluster"), token =>
                    visit.Options.Commands.ExplainAclAsync(visit.Visitor.Operator, principal, operation, resource, host, token)
                );
                result = line?.Split(": ", 2) is not [var decision, var reason]
                    ? null
                    : new Notice(decision == "allowed" ? Tone.Good : Tone.Warning, $"The operation is {decision}", reason)
                    {
                        Command = command,
                    };
            }
            catch (ArgumentException error)
            {
                result = new Notice(Tone.Danger, "Cannot explain this", error.Message);
            }
        }

        return Create("explain", [form, result]);
    }

    public static async Task<Page> CreateQuotasAsync(Visit visit)
    {
        var quotas = await visit.ReadAsync(new("the quotas", "DescribeConfigs on the cluster"), visit.Admin.Quotas.ListAsync);
        var grid = quotas is null
            ? null
            : new Listing<(QuotaEntity Entity, string Key, double Value)>(
                visit,
                "quotas",
                quotas
                    .SelectMany(quota => quota.Values, (quota, each) => (quota.Entity, each.Key, each.Value))
                    .OrderBy(each => $"{each.Entity} {each.Key}", StringComparer.Ordinal),
                each => $"{each.Entity} {each.Key}",
                new("Applies to", each => $"{each.Entity}", each => $"{each.Entity}"),
                new("Quota", each => Cell.Code(each.Key), each => each.Key),
                new(
                    Column.Number("Limit"),
                    each =>
                        each.Key.EndsWith("byte_rate", StringComparison.Ordinal)
                            ? Figures.ByteRate(each.Value)
                            : each.Value.ToString(CultureInfo.InvariantCulture),
                    each => each.Value
                ),
                new(Column.Actions, each =>
                    Cell.From([
                        Link.Change(
                            "Edit",
                            Links.To(
                                "set-quota",
                                ("user", FormatEntity(each.Entity.User)),
                                ("client", FormatEntity(each.Entity.ClientId)),
                                ("ip", FormatEntity(each.Entity.Ip)),
                                ("key", each.Key),
                                ("limit", each.Value)
                            )
                        ),
                    ])
                )
            ).ToGrid(new("clients", "No quota is set, so no client is throttled."));
        return Create("quotas", [grid], Link.Change("Set quota", "set-quota", Tone.Accent));

        static string? FormatEntity(string? name) => name is "" ? Changes.SecurityChanges.DefaultEntity : name;
    }

    private static Page Create(string tab, IReadOnlyList<Block?> blocks, params Link[] actions) =>
        new("Security", blocks)
        {
            Tabs = [.. Tabs.Select(each => new Link(each.Label, each.Page) { IsCurrent = each.Page == tab })],
            Actions = actions,
            RefreshSeconds = 0,
        };
}
