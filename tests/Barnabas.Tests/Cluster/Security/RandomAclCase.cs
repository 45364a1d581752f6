using System.Net;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Tests.Cluster.Security;

/// <summary>A few random ACLs and many random queries, drawn from small sets of names, users and hosts so that they often match.</summary>
public sealed class RandomAclCase
{
    private const int QueryCount = 50;

    private static readonly string[] Names = ["*", "a", "ab", "abc", "b", "ba", "hard", "hardcode"];
    private static readonly string[] Users = ["User:*", "User:alice", "User:bob", "Group:alice"];
    private static readonly string[] Hosts = ["*", "10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1", "::1"];
    private static readonly string[] Addresses = ["10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1"];
    private static readonly ResourceKind[] Kinds = [ResourceKind.Topic, ResourceKind.Group];

    private readonly string[] _superUsers;
    private readonly bool _allowsWithoutRule;
    private readonly List<(
        bool IsAny,
        AclOperationCode Operation,
        ResourceKind Kind,
        string Host,
        string Principal,
        string Name
    )> _queries = [];

    /// <summary>Generates the ACLs and queries.</summary>
    public RandomAclCase(Randomness random)
    {
        T Pick<T>(IReadOnlyList<T> items) => items[random.Next(items.Count)];
        _superUsers = random.Chance(0.2) ? ["User:bob"] : [];
        _allowsWithoutRule = random.Chance(0.3);
        Acls =
        [
            .. Enumerable
                .Range(0, random.Next(9))
                .Select(_ => new AclEntry(
                    Pick(Kinds),
                    Pick(Names),
                    random.Chance(0.5) ? NamePattern.Literal : NamePattern.Prefixed,
                    Pick(Users),
                    random.Chance(0.6) ? "*" : Pick(Hosts),
                    (AclOperationCode)(2 + random.Next(10)),
                    random.Chance(0.35)
                )),
        ];
        for (var i = 0; i < QueryCount; i++)
        {
            // Any-resource queries use only operations that no other operation implies.
            var (isAny, operation) = (random.Chance(0.2), (AclOperationCode)(3 + random.Next(9)));
            operation =
                isAny && operation is AclOperationCode.Describe or AclOperationCode.DescribeConfigs ? AclOperationCode.Write : operation;
            _queries.Add((isAny, operation, Pick(Kinds), Pick(Addresses), Pick(Users[1..]), Pick(Names[1..])));
        }
    }

    public IReadOnlyList<AclEntry> Acls { get; }

    /// <summary>The super users and the default for resources without ACLs.</summary>
    public AuthorizerSettings Settings => new(_superUsers.ToHashSet(), _allowsWithoutRule);

    /// <summary>Generates several cases from one seed.</summary>
    public static IReadOnlyList<RandomAclCase> Generate(int count, ulong seed)
    {
        var random = new Randomness(seed);
        return [.. Enumerable.Range(0, count).Select(_ => new RandomAclCase(random))];
    }

    /// <summary>Evaluates the queries with the ACL index. Each character of the result is 1 if its query is allowed.</summary>
    public string Evaluate(AclAuthorizer rules) =>
        RunQueries(
            (caller, query) =>
                query.IsAny
                    ? rules.IsAllowedOnAny(caller, query.Operation, query.Kind)
                    : rules.IsAllowed(caller, query.Operation, query.Kind, query.Name)
        );

    /// <summary>Evaluates the queries by examining each ACL. Any-resource queries are skipped, and shown as a dash.</summary>
    public string EvaluateByExplanation(AclAuthorizer rules) =>
        RunQueries((caller, query) => query.IsAny ? null : rules.Explain(caller, query.Operation, query.Kind, query.Name).IsAllowed);

    /// <summary>Serializes the case in the input format of clients/java/AccessJudge.java.</summary>
    public string Serialize()
    {
        var text = new StringBuilder(
            $"W {(_superUsers.Length == 0 ? "-" : string.Join(';', _superUsers))} {(_allowsWithoutRule ? "true" : "false")}\n"
        );
        foreach (var rule in Acls)
        {
            var permission = rule.IsDenial ? AclEntry.Deny : AclEntry.Allow;
            text.Append(
                $"R {(int)rule.Kind} {(int)rule.Pattern} {(int)rule.Operation} {permission} {rule.Host} {rule.Principal} {rule.Name}\n"
            );
        }

        foreach (var (isAny, operation, kind, host, principal, name) in _queries)
        {
            text.Append($"{(isAny ? "N" : "Q")} {(int)operation} {(int)kind} {host} {principal}{(isAny ? "" : $" {name}")}\n");
        }

        return text.Append("E\n").ToString();
    }

    private string RunQueries(
        Func<
            Caller,
            (bool IsAny, AclOperationCode Operation, ResourceKind Kind, string Host, string Principal, string Name),
            bool?
        > evaluate
    ) =>
        string.Concat(
            _queries.Select(query =>
            {
                var principalParts = query.Principal.Split(':', 2);
                return evaluate(new Caller(new Principal(principalParts[0], principalParts[1]), IPAddress.Parse(query.Host)), query) switch
                {
                    true => '1',
                    false => '0',
                    _ => '-',
                };
            })
        );
}
