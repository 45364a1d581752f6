using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Security;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-acls</c>. Stateless.</summary>
internal static class AclsTool
{
    private const string Anything = "*", Literal = "literal", Match = "match", Any = "any";

    private static readonly (string Option, AclResource Kind)[] Kinds =
    [
        ("topic", AclResource.Topic), ("group", AclResource.Group), ("cluster", AclResource.Cluster), ("transactional-id", AclResource.TransactionalId),
        ("delegation-token", AclResource.DelegationToken), ("user-principal", AclResource.User),
    ];

    public static KafkaTool New() => new(
        "kafka-acls",
        """
        bootstrap-server= command-config= add remove list topic= group= cluster transactional-id= delegation-token= user-principal= resource-pattern-type=
        allow-principal= deny-principal= principal= allow-host= deny-host= operation= producer consumer idempotent force
        """,
        new Dictionary<string, string> { ["bootstrap-controller"] = "use --bootstrap-server HOST:PORT" },
        RunAsync);

    private static async Task<int> RunAsync(ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var action = given.Action("add", "remove", "list");
        var pattern = given.Value("resource-pattern-type")?.ToLowerInvariant() ?? Literal;
        if (pattern is not (Literal or "prefixed") && (action == "add" || pattern is not (Match or Any)))
        {
            throw new ArgumentException($"--resource-pattern-type {pattern} cannot be combined with --{action}");
        }

        var resources = Kinds.Where(kind => given.Has(kind.Option)).SelectMany(kind => kind.Kind == AclResource.Cluster
            ? [new Filter(kind.Kind, Acl.ClusterName, Literal)]
            : given.Values(kind.Option).Select(name => new Filter(kind.Kind, name, pattern))).ToList();
        var wanted = WantedOf(given, resources);
        var admin = given.NewAdmin();
        await using var _ = admin.ConfigureAwait(false);
        if (action == "list")
        {
            await ListAsync(admin, given, resources, output, cancel).ConfigureAwait(false);
            return 0;
        }

        if (resources.Count == 0)
        {
            throw new ArgumentException($"--{action} needs one of --{string.Join(", --", Kinds.Select(kind => kind.Option))}");
        }

        if (action == "add")
        {
            await AddAsync(admin, wanted, output, cancel).ConfigureAwait(false);
        }
        else
        {
            await RemoveAsync(admin, given, resources, wanted, output, cancel).ConfigureAwait(false);
        }

        return 0;
    }

    private static async Task AddAsync(Admin admin, List<(Filter Resource, Acl Acl)> wanted, TextWriter output, CancellationToken cancel)
    {
        if (wanted.Count == 0)
        {
            throw new ArgumentException("--add needs --allow-principal or --deny-principal");
        }

        var known = (await admin.Acls.ListAsync(cancel).ConfigureAwait(false)).ToHashSet();
        foreach (var resource in wanted.GroupBy(each => each.Resource, each => each.Acl))
        {
            foreach (var acl in resource.Where(known.Contains))
            {
                output.WriteLine($"Acl (pattern={resource.Key}, entry={Line(acl)}) already exists.");
            }

            var added = resource.Where(acl => !known.Contains(acl)).ToList();
            if (added.Count == 0)
            {
                continue;
            }

            output.WriteLine($"Adding ACLs for resource `{resource.Key}`: \n {Lines(added)}\n");
            foreach (var acl in added)
            {
                if (AclText.Oddity(acl) is { } oddity)
                {
                    Console.Error.WriteLine($"barnabas: this ACL matches nothing: {oddity}");
                }
            }

            await admin.Acls.AddAsync(added, cancel).ConfigureAwait(false);
        }
    }

    private static async Task RemoveAsync(
        Admin admin, ToolOptions given, List<Filter> resources, List<(Filter Resource, Acl Acl)> wanted, TextWriter output, CancellationToken cancel)
    {
        var all = await admin.Acls.ListAsync(cancel).ConfigureAwait(false);
        foreach (var resource in resources)
        {
            var named = wanted.Where(each => each.Resource == resource).Select(each => each.Acl).ToList();
            var question = named.Count == 0 ? $"Are you sure you want to delete all ACLs for resource filter `{resource}`? (y/n)"
                : $"Are you sure you want to remove ACLs: \n {Lines(named)} \n from resource filter `{resource}`? (y/n)";
            if (!given.Has("force"))
            {
                output.WriteLine(question);
                output.Flush();
                if (!string.Equals(Console.ReadLine(), "y", StringComparison.OrdinalIgnoreCase))
                {
                    continue;
                }
            }

            var removed = all.Where(resource.Matches).Where(acl => named.Count == 0 || named.Exists(each =>
                each.Principal == acl.Principal && each.Host == acl.Host && each.Operation == acl.Operation && each.IsDenial == acl.IsDenial)).ToList();
            if (removed.Count > 0)
            {
                await admin.Acls.RemoveAsync(removed, cancel).ConfigureAwait(false);
            }
        }
    }

    private static async Task ListAsync(Admin admin, ToolOptions given, List<Filter> resources, TextWriter output, CancellationToken cancel)
    {
        var all = (await admin.Acls.ListAsync(cancel).ConfigureAwait(false))
            .Where(acl => resources.Count == 0 || resources.Exists(resource => resource.Matches(acl))).ToList();
        var principals = given.Values("principal");
        foreach (var principal in principals.Count == 0 ? (IEnumerable<string?>)[null] : principals)
        {
            if (principal is not null)
            {
                output.WriteLine($"ACLs for principal `{principal}`");
            }

            foreach (var resource in all.Where(acl => principal is null || acl.Principal == principal)
                .GroupBy(acl => new Filter(acl.Resource, acl.Name, acl.IsPrefix ? "prefixed" : Literal)))
            {
                output.WriteLine($"Current ACLs for resource `{resource.Key}`: \n{Lines(resource)}\n");
            }
        }
    }

    private static List<(Filter Resource, Acl Acl)> WantedOf(ToolOptions given, List<Filter> resources)
    {
        var wanted = new List<(Filter, Acl)>();
        var isWhole = given.Has("producer") || given.Has("consumer");
        foreach (var resource in resources)
        {
            IEnumerable<AclOperation> operations = !isWhole
                ? given.Values("operation") is { Count: > 0 } named ? named.Select(AclText.Operation) : [AclOperation.All]
                : OperationsOf(given, resource.Kind);
            foreach (var operation in operations.Distinct())
            {
                if (!AclText.GoesWith(operation, resource.Kind))
                {
                    throw new ArgumentException($"ResourceType {JavaName($"{resource.Kind}")} only supports operations "
                        + string.Join(", ", Enum.GetValues<AclOperation>().Where(each => AclText.GoesWith(each, resource.Kind)).Select(each => JavaName($"{each}"))));
                }

                Add(wanted, given, resource, operation, isDenial: false);
                Add(wanted, given, resource, operation, isDenial: true);
            }
        }

        if (given.Has("idempotent") && given.Has("producer"))
        {
            Add(wanted, given, new Filter(AclResource.Cluster, Acl.ClusterName, Literal), AclOperation.IdempotentWrite, isDenial: false);
        }

        return wanted;
    }

    private static void Add(List<(Filter, Acl)> wanted, ToolOptions given, Filter resource, AclOperation operation, bool isDenial)
    {
        var kind = isDenial ? "deny" : "allow";
        var hosts = given.Values($"{kind}-host") is { Count: > 0 } named ? named : [Anything];
        foreach (var principal in given.Values($"{kind}-principal"))
        {
            if (!principal.Contains(':', StringComparison.Ordinal))
            {
                throw new ArgumentException($"expected a string in format principalType:principalName but got {principal}");
            }

            wanted.AddRange(hosts.Select(host => (resource, new Acl(resource.Kind, resource.Name, principal, operation)
            {
                IsPrefix = resource.Pattern == "prefixed", Host = host, IsDenial = isDenial,
            })));
        }
    }

    private static IEnumerable<AclOperation> OperationsOf(ToolOptions given, AclResource kind)
    {
        var (produces, consumes) = (given.Has("producer"), given.Has("consumer"));
        return kind switch
        {
            AclResource.Topic => (AclOperation[])[.. produces ? new[] { AclOperation.Describe, AclOperation.Write, AclOperation.Create } : [],
                .. consumes ? new[] { AclOperation.Describe, AclOperation.Read } : []],
            AclResource.TransactionalId when produces => [AclOperation.Describe, AclOperation.Write],
            AclResource.Group when consumes => [AclOperation.Read],
            _ => [],
        };
    }

    private static string Lines(IEnumerable<Acl> acls) => string.Join('\n', acls.Select(acl => $"\t{Line(acl)}"));

    private static string Line(Acl acl) =>
        $"(principal={acl.Principal}, host={acl.Host}, operation={JavaName($"{acl.Operation}")}, permissionType={(acl.IsDenial ? "DENY" : "ALLOW")})";

    private static string JavaName(string name) =>
        string.Concat(name.Select((letter, index) => index > 0 && char.IsAsciiLetterUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}"));

    /// <summary>A resource pattern filter, formatted as Kafka's tool prints it. Immutable.</summary>
    private sealed record Filter(AclResource Kind, string Name, string Pattern)
    {
        public bool Matches(Acl acl) => acl.Resource == Kind && Pattern switch
        {
            Any => acl.Name == Name,
            Match => AclText.RuleOf(acl).Names(Name),
            _ => acl.Name == Name && acl.IsPrefix == (Pattern == "prefixed"),
        };

        public override string ToString() =>
            $"ResourcePattern(resourceType={JavaName($"{Kind}")}, name={Name}, patternType={Pattern.ToUpperInvariant()})";
    }
}
