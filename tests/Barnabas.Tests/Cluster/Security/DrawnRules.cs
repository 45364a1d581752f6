using System.Net;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Tests.Cluster.Security;

/// <summary>A few random ACLs and many random queries, drawn from small sets of names, users and hosts so that they often match.</summary>
public sealed class DrawnRules
{
    private const int Questions = 50;

    private static readonly string[] Names = ["*", "a", "ab", "abc", "b", "ba", "hard", "hardcode"];
    private static readonly string[] Users = ["User:*", "User:alice", "User:bob", "Group:alice"];
    private static readonly string[] Hosts = ["*", "10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1", "::1"];
    private static readonly string[] Addresses = ["10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1"];
    private static readonly ResourceKind[] Kinds = [ResourceKind.Topic, ResourceKind.Group];

    private readonly string[] _superUsers;
    private readonly bool _allowsWithoutRule;
    private readonly List<(bool IsAny, AccessOperation Operation, ResourceKind Kind, string Host, string Principal, string Name)> _questions = [];

    /// <summary>Generates the ACLs and queries.</summary>
    public DrawnRules(Randomness random)
    {
        T One<T>(IReadOnlyList<T> of) => of[random.Next(of.Count)];
        _superUsers = random.Chance(0.2) ? ["User:bob"] : [];
        _allowsWithoutRule = random.Chance(0.3);
        Rules = [.. Enumerable.Range(0, random.Next(9)).Select(_ => new AccessRule(
            One(Kinds), One(Names), random.Chance(0.5) ? NamePattern.Literal : NamePattern.Prefixed, One(Users), random.Chance(0.6) ? "*" : One(Hosts),
            (AccessOperation)(2 + random.Next(10)), random.Chance(0.35)))];
        for (var i = 0; i < Questions; i++)
        {
            // Any-resource queries use only operations that no other operation implies.
            var (isAny, operation) = (random.Chance(0.2), (AccessOperation)(3 + random.Next(9)));
            operation = isAny && operation is AccessOperation.Describe or AccessOperation.DescribeConfigs ? AccessOperation.Write : operation;
            _questions.Add((isAny, operation, One(Kinds), One(Addresses), One(Users[1..]), One(Names[1..])));
        }
    }

    public IReadOnlyList<AccessRule> Rules { get; }

    /// <summary>The super users and the default for resources without ACLs.</summary>
    public AccessSettings Settings => new(_superUsers.ToHashSet(), _allowsWithoutRule);

    /// <summary>Generates several cases from one seed.</summary>
    public static IReadOnlyList<DrawnRules> Draw(int count, ulong seed)
    {
        var random = new Randomness(seed);
        return [.. Enumerable.Range(0, count).Select(_ => new DrawnRules(random))];
    }

    /// <summary>Evaluates the queries with the ACL index. Each character of the result is 1 if its query is allowed.</summary>
    public string Judge(AccessRules rules) => Answer((caller, asked) => asked.IsAny
        ? rules.MayWithAny(caller, asked.Operation, asked.Kind) : rules.May(caller, asked.Operation, asked.Kind, asked.Name));

    /// <summary>Evaluates the queries by examining each ACL. Any-resource queries are skipped, and shown as a dash.</summary>
    public string JudgeOneByOne(AccessRules rules) => Answer((caller, asked) => asked.IsAny
        ? null : rules.Explain(caller, asked.Operation, asked.Kind, asked.Name).IsAllowed);

    /// <summary>Serializes the case in the input format of clients/java/AccessJudge.java.</summary>
    public string Lines()
    {
        var text = new StringBuilder($"W {(_superUsers.Length == 0 ? "-" : string.Join(';', _superUsers))} {(_allowsWithoutRule ? "true" : "false")}\n");
        foreach (var rule in Rules)
        {
            var permission = rule.IsDenial ? AccessRule.Denies : AccessRule.Allows;
            text.Append($"R {(int)rule.Kind} {(int)rule.Pattern} {(int)rule.Operation} {permission} {rule.Host} {rule.Principal} {rule.Name}\n");
        }

        foreach (var (isAny, operation, kind, host, principal, name) in _questions)
        {
            text.Append($"{(isAny ? "N" : "Q")} {(int)operation} {(int)kind} {host} {principal}{(isAny ? "" : $" {name}")}\n");
        }

        return text.Append("E\n").ToString();
    }

    private string Answer(
        Func<Caller, (bool IsAny, AccessOperation Operation, ResourceKind Kind, string Host, string Principal, string Name), bool?> judge) =>
        string.Concat(_questions.Select(asked =>
        {
            var who = asked.Principal.Split(':', 2);
            return judge(new Caller(new Principal(who[0], who[1]), IPAddress.Parse(asked.Host)), asked) switch { true => '1', false => '0', _ => '-' };
        }));
}
