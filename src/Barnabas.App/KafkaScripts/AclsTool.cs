using Barnabas.App.Commands.Security;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-acls</c>. Stateless.</summary>
internal static class AclsTool
{
    private const string Wildcard = "*",
        Literal = "literal",
        Match = "match",
        Any = "any";

    private static readonly (string Option, AclResource Kind)[] Kinds =
    [
        ("topic", AclResource.Topic),
        ("group", AclResource.Group),
        ("cluster", AclResource.Cluster),
        ("transactional-id", AclResource.TransactionalId),
        ("delegation-token", AclResource.DelegationToken),
        ("user-principal", AclResource.User),
    ];

    public static KafkaTool Create() =>
        new(
            "kafka-acls",
            """
            bootstrap-server= command-config= add remove list topic= group= cluster transactional-id= delegation-token= user-principal= resource-pattern-type=
            allow-principal= deny-principal= principal= allow-host= deny-host= operation= producer consumer idempotent force
            """,
            new Dictionary<string, string> { ["bootstrap-controller"] = "use --bootstrap-server HOST:PORT" },
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var action = arguments.GetAction("add", "remove", "list");
        var pattern = arguments.GetValue("resource-pattern-type")?.ToLowerInvariant() ?? Literal;
        if (pattern is not (Literal or "prefixed") && (action == "add" || pattern is not (Match or Any)))
        {
            throw new ArgumentException($"--resource-pattern-type {pattern} cannot be combined with --{action}");
        }

        var resources = Kinds
            .Where(kind => arguments.Has(kind.Option))
            .SelectMany(kind =>
                kind.Kind == AclResource.Cluster
                    ? [new Filter(kind.Kind, Acl.ClusterName, Literal)]
                    : arguments.GetValues(kind.Option).Select(name => new Filter(kind.Kind, name, pattern))
            )
            .ToList();
        var requested = ReadRequestedAcls(arguments, resources);
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        if (action == "list")
        {
            await ListAsync(admin, arguments, resources, output, cancellationToken).ConfigureAwait(false);
            return 0;
        }

        if (resources.Count == 0)
        {
            throw new ArgumentException($"--{action} needs one of --{string.Join(", --", Kinds.Select(kind => kind.Option))}");
        }

        if (action == "add")
        {
            await AddAsync(admin, requested, output, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            await RemoveAsync(admin, arguments, resources, requested, output, cancellationToken).ConfigureAwait(false);
        }

        return 0;
    }

    private static async Task AddAsync(
        Admin admin,
        List<(Filter Resource, Acl Acl)> requested,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        if (requested.Count == 0)
        {
            throw new ArgumentException("--add needs --allow-principal or --deny-principal");
        }

        var known = (await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false)).ToHashSet();
        foreach (var resource in requested.GroupBy(item => item.Resource, item => item.Acl))
        {
            foreach (var acl in resource.Where(known.Contains))
            {
                output.WriteLine($"Acl (pattern={resource.Key}, entry={FormatAcl(acl)}) already exists.");
            }

            var added = resource.Where(acl => !known.Contains(acl)).ToList();
            if (added.Count == 0)
            {
                continue;
            }

            output.WriteLine($"Adding ACLs for resource `{resource.Key}`: \n {FormatAcls(added)}\n");
            foreach (var acl in added)
            {
                if (AclText.FindIneffectiveReason(acl) is { } reason)
                {
                    Console.Error.WriteLine($"barnabas: this ACL matches nothing: {reason}");
                }
            }

            await admin.Acls.AddAsync(added, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task RemoveAsync(
        Admin admin,
        ToolOptions arguments,
        List<Filter> resources,
        List<(Filter Resource, Acl Acl)> requested,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var all = await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var resource in resources)
        {
            var named = requested.Where(item => item.Resource == resource).Select(item => item.Acl).ToList();
            var prompt =
                named.Count == 0
                    ? $"Are you sure you want to delete all ACLs for resource filter `{resource}`? (y/n)"
                    : $"Are you sure you want to remove ACLs: \n {FormatAcls(named)} \n from resource filter `{resource}`? (y/n)";
            if (!arguments.Has("force"))
            {
                output.WriteLine(prompt);
                output.Flush();
                if (!string.Equals(Console.ReadLine(), "y", StringComparison.OrdinalIgnoreCase))
                {
                    continue;
                }
            }

            var removed = all.Where(resource.Matches)
                .Where(acl =>
                    named.Count == 0
                    || named.Exists(item =>
                        item.Principal == acl.Principal
                        && item.Host == acl.Host
                        && item.Operation == acl.Operation
                        && item.IsDenial == acl.IsDenial
                    )
                )
                .ToList();
            if (removed.Count > 0)
            {
                await admin.Acls.RemoveAsync(removed, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private static async Task ListAsync(
        Admin admin,
        ToolOptions arguments,
        List<Filter> resources,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var all = (await admin.Acls.ListAsync(cancellationToken).ConfigureAwait(false))
            .Where(acl => resources.Count == 0 || resources.Exists(resource => resource.Matches(acl)))
            .ToList();
        var principals = arguments.GetValues("principal");
        foreach (var principal in principals.Count == 0 ? (IEnumerable<string?>)[null] : principals)
        {
            if (principal is not null)
            {
                output.WriteLine($"ACLs for principal `{principal}`");
            }

            foreach (
                var resource in all.Where(acl => principal is null || acl.Principal == principal)
                    .GroupBy(acl => new Filter(acl.Resource, acl.Name, acl.IsPrefix ? "prefixed" : Literal))
            )
            {
                output.WriteLine($"Current ACLs for resource `{resource.Key}`: \n{FormatAcls(resource)}\n");
            }
        }
    }

    private static List<(Filter Resource, Acl Acl)> ReadRequestedAcls(ToolOptions arguments, List<Filter> resources)
    {
        var requested = new List<(Filter, Acl)>();
        var isRole = arguments.Has("producer") || arguments.Has("consumer");
        foreach (var resource in resources)
        {
            IEnumerable<AclOperation> operations = !isRole
                ? arguments.GetValues("operation") is { Count: > 0 } named
                    ? named.Select(AclSyntax.ParseOperation)
                    : [AclOperation.All]
                : GetRoleOperations(arguments, resource.Kind);
            foreach (var operation in operations.Distinct())
            {
                if (!AclText.AppliesTo(operation, resource.Kind))
                {
                    throw new ArgumentException(
                        $"an operation does not apply to {ToJavaName($"{resource.Kind}")}; choose from "
                            + string.Join(
                                ", ",
                                Enum.GetValues<AclOperation>()
                                    .Where(item => AclText.AppliesTo(item, resource.Kind))
                                    .Select(item => ToJavaName($"{item}"))
                            )
                    );
                }

                Add(requested, arguments, resource, operation, isDenial: false);
                Add(requested, arguments, resource, operation, isDenial: true);
            }
        }

        if (arguments.Has("idempotent") && arguments.Has("producer"))
        {
            Add(
                requested,
                arguments,
                new Filter(AclResource.Cluster, Acl.ClusterName, Literal),
                AclOperation.IdempotentWrite,
                isDenial: false
            );
        }

        return requested;
    }

    private static void Add(List<(Filter, Acl)> requested, ToolOptions arguments, Filter resource, AclOperation operation, bool isDenial)
    {
        var kind = isDenial ? "deny" : "allow";
        var hosts = arguments.GetValues($"{kind}-host") is { Count: > 0 } named ? named : [Wildcard];
        foreach (var principal in arguments.GetValues($"{kind}-principal"))
        {
            if (!principal.Contains(':', StringComparison.Ordinal))
            {
                throw new ArgumentException($"the principal '{principal}' is not TYPE:NAME; write it like User:alice");
            }

            requested.AddRange(
                hosts.Select(host =>
                    (
                        resource,
                        new Acl(resource.Kind, resource.Name, principal, operation)
                        {
                            IsPrefix = resource.Pattern == "prefixed",
                            Host = host,
                            IsDenial = isDenial,
                        }
                    )
                )
            );
        }
    }

    private static IEnumerable<AclOperation> GetRoleOperations(ToolOptions arguments, AclResource kind)
    {
        var produces = arguments.Has("producer");
        var consumes = arguments.Has("consumer");
        return kind switch
        {
            AclResource.Topic => (AclOperation[])
                [
                    .. produces ? new[] { AclOperation.Describe, AclOperation.Write, AclOperation.Create } : [],
                    .. consumes ? new[] { AclOperation.Describe, AclOperation.Read } : [],
                ],
            AclResource.TransactionalId when produces => [AclOperation.Describe, AclOperation.Write],
            AclResource.Group when consumes => [AclOperation.Read],
            _ => [],
        };
    }

    private static string FormatAcls(IEnumerable<Acl> acls) => string.Join('\n', acls.Select(acl => $"\t{FormatAcl(acl)}"));

    private static string FormatAcl(Acl acl) =>
        $"(principal={acl.Principal}, host={acl.Host}, operation={ToJavaName($"{acl.Operation}")}, "
        + $"permissionType={(acl.IsDenial ? "DENY" : "ALLOW")})";

    private static string ToJavaName(string name) =>
        string.Concat(
            name.Select((letter, index) => index > 0 && char.IsAsciiLetterUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}")
        );

    /// <summary>A resource pattern filter, formatted as Kafka's tool prints it. Immutable.</summary>
    private sealed record Filter(AclResource Kind, string Name, string Pattern)
    {
        public bool Matches(Acl acl) =>
            acl.Resource == Kind
            && Pattern switch
            {
                Any => acl.Name == Name,
                Match => AclText.ToAuthorizerAcl(acl).MatchesName(Name),
                _ => acl.Name == Name && acl.IsPrefix == (Pattern == "prefixed"),
            };

        public override string ToString() =>
            $"ResourcePattern(resourceType={ToJavaName($"{Kind}")}, name={Name}, patternType={Pattern.ToUpperInvariant()})";
    }
}
