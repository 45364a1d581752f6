using System.Globalization;
using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Changes SCRAM users, ACLs and quotas. Stateless.</summary>
internal static class SecurityChanges
{
    /// <summary>The name of the default user, client ID or address in the form for a quota, as in Kafka's tools.</summary>
    public const string DefaultEntity = "<default>";

    private const string AlterCluster = "Alter on the cluster";

    private static readonly Link Users = new("Users", "users"),
        Acls = new("ACLs", "acls");

    private static readonly string[] QuotaKeys =
    [
        "producer_byte_rate",
        "consumer_byte_rate",
        "request_percentage",
        "controller_mutation_rate",
        "connection_creation_rate",
    ];

    public static Task<Change> SetPasswordAsync(Visit visit)
    {
        var existing = visit.Get("existing");

        async Task<ChangePlan> PlanAsync()
        {
            var user = existing ?? visit.Require("user").Trim();
            var password = visit.Form!["password"].ToString();
            var exists = (await visit.Visitor.Operator.Users.ListAsync(visit.CancellationToken)).Any(each => each.Name == user);
            return password.Length == 0 || password != visit.Form["repetition"]
                    ? throw new ArgumentException("The passwords are empty, or differ.")
                : exists != (existing is not null)
                    ? throw new ArgumentException(exists ? $"The user {user} already exists." : $"There is no user {user}.")
                : new ChangePlan(visit.Format(new(exists ? "user password" : "user add", user)), async () =>
                {
                    await visit.Visitor.Operator.Users.SetPasswordAsync(user, password);
                    return new(exists ? $"Changed the password of {user}" : $"Added the user {user}");
                });
        }

        return Task.FromResult(
            new Change(existing is null ? "Add user" : "Change password", Users, $"Describe and {AlterCluster}", PlanAsync)
            {
                Introduction = existing is null ? null : $"The open connections of {existing} stay valid.",
                Fields =
                [
                    .. existing is null ? [new("user", "User name") { IsRequired = true }] : (Field[])[],
                    new("password", "Password", FieldKind.Password) { IsRequired = true, IsShort = true },
                    new("repetition", "Repeat the password", FieldKind.Password) { IsRequired = true, IsShort = true },
                ],
            }
        );
    }

    public static Task<Change> RemoveUserAsync(Visit visit)
    {
        var user = visit.Require("user");

        async Task<ChangeResult> ExecuteAsync()
        {
            await visit.Visitor.Operator.Users.RemoveAsync(user);
            return new($"Removed the user {user}");
        }

        var plan = new ChangePlan(visit.Format(new("user remove", user)), ExecuteAsync)
        {
            Warning = $"{user} will not be able to authenticate again. The user's ACLs remain, and open connections stay valid.",
            ConfirmedName = VisibleText.Escape(user),
        };
        return Task.FromResult(
            new Change("Remove user", Users, AlterCluster, () =>
                visit.Visitor.Principal != $"User:{user}"
                    ? Task.FromResult(plan)
                    : throw new PageException(
                        StatusCodes.Status409Conflict,
                        "You would lock yourself out. Sign in as another administrator."
                    )
            )
            {
                IsReviewed = true,
            }
        );
    }

    public static Task<Change> AddAclAsync(Visit visit) =>
        Task.FromResult(
            new Change("Add ACL", Acls, AlterCluster, () =>
            {
                var acl = ReadAcl(visit);
                return Task.FromResult(new ChangePlan(FormatCommand(visit, "acl add", acl), async () =>
                    {
                        await visit.Visitor.Operator.Acls.AddAsync([acl]);
                        return new("Added the ACL");
                    }));
            })
            {
                Fields =
                [
                    new("principal", "Principal")
                    {
                        IsRequired = true,
                        IsShort = true,
                        Placeholder = "User:alice",
                    },
                    Field.Choice("operation", "Operation", Enum.GetNames<AclOperation>().Skip(1).Select(name => (name, name))) with
                    {
                        Value = "Read",
                    },
                    new("resource", "Resource")
                    {
                        IsRequired = true,
                        Placeholder = "topic:orders",
                        Hint = $"{AclSyntax.Resources}. A trailing * matches a prefix.",
                    },
                    new("host", "Client IP address") { IsShort = true, Placeholder = "any" },
                    new("deny", "Deny the operation, which overrides every ACL that allows it", FieldKind.Checkbox),
                ],
            }
        );

    public static Task<Change> RemoveAclAsync(Visit visit) => Task.FromResult(new Change("Remove ACL", Acls, AlterCluster, async () =>
            {
                // The stored ACL is looked up, because its text does not distinguish a literal name that ends with * from a prefix.
                var acl = (await visit.Visitor.Operator.Acls.ListAsync(visit.CancellationToken)).FirstOrDefault(each =>
                    (each.Principal, $"{each.Operation}", AclSyntax.FormatResource(each), each.Host, each.IsDenial)
                    == (visit.Get("principal"), visit.Get("operation"), visit.Get("resource"), visit.Get("host"), visit.Has("deny"))
                ) ?? throw new PageException(StatusCodes.Status404NotFound, "There is no such ACL.");
                return new ChangePlan(FormatCommand(visit, "acl remove", acl), async () =>
                    new($"Removed {Plural.Format((await visit.Visitor.Operator.Acls.RemoveAsync([acl])).Count, "ACL")}")
                )
                {
                    Warning =
                        $"This removes the ACL that {(acl.IsDenial ? "denies" : "allows")} {acl.Principal} to {acl.Operation} "
                        + $"{AclSyntax.FormatResource(acl)}.",
                };
            }) { IsReviewed = true });

    public static Task<Change> SetQuotaAsync(Visit visit) =>
        Task.FromResult(
            new Change("Set quota", new("Quotas", "quotas"), "AlterConfigs on the cluster", () => Task.FromResult(PlanQuota(visit)))
            {
                Introduction =
                    $"Name a user, a client ID, both, or an IP address. {DefaultEntity} selects all that have no quota of their own.",
                Fields =
                [
                    new("user", "User") { IsShort = true },
                    new("client", "Client ID") { IsShort = true },
                    new("ip", "IP address") { IsShort = true },
                    Field.Choice("key", "Quota", QuotaKeys.Select(key => (key, key))),
                    new("limit", "Limit") { IsShort = true, Hint = "An empty limit removes the quota." },
                ],
            }
        );

    private static Acl ReadAcl(Visit visit)
    {
        var (kind, name, isPrefix) = AclSyntax.ParseResource(visit.Require("resource").Trim());
        return visit.Options.Commands.CheckAcl(
            new Acl(
                kind,
                name,
                AclSyntax.ParsePrincipal(visit.Require("principal").Trim()),
                AclSyntax.ParseOperation(visit.Require("operation"))
            )
            {
                IsPrefix = isPrefix,
                IsDenial = visit.Has("deny"),
                Host = visit.Get("host")?.Trim() is { Length: > 0 } host ? host : "*",
            }
        );
    }

    private static string FormatCommand(Visit visit, string name, Acl acl) =>
        visit.Format(
            new ShellCommand(name, acl.Principal, $"{acl.Operation}".ToLowerInvariant(), AclSyntax.FormatResource(acl))
                .With("--host", acl.Host == "*" ? null : acl.Host)
                .WithFlag("--deny", acl.IsDenial)
        );

    private static ChangePlan PlanQuota(Visit visit)
    {
        string? Read(string part) => visit.Get(part) == DefaultEntity ? "" : visit.Get(part);
        var entity = new QuotaEntity(Read("user"), Read("client"), Read("ip"));
        var key = visit.Require("key");
        if (entity == default)
        {
            throw new ArgumentException("Name a user, a client ID or an IP address.");
        }

        var limit = ReadLimit(visit);
        var command = new[] { "user", "client", "ip" }.Aggregate(
            limit is null ? new ShellCommand("quota remove", key) : new("quota set", FormattableString.Invariant($"{key}={limit}")),
            (each, part) => Read(part) == "" ? each.WithFlag($"--{part}-defaults") : each.With($"--{part}", Read(part))
        );
        return new ChangePlan(visit.Format(command), async () =>
        {
            await visit.Visitor.Operator.Quotas.SetAsync(entity, new Dictionary<string, double?> { [key] = limit });
            return new($"{(limit is null ? "Removed" : "Set")} {key} for {entity}");
        });
    }

    private static double? ReadLimit(Visit visit)
    {
        if (visit.Get("limit") is not { } text)
        {
            return null;
        }

        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        throw new ArgumentException($"The limit '{text}' is not a number.");
    }
}
