using Barnabas.Base;
namespace Barnabas.Cluster.Security.Authorization;

/// <summary>One principal's ACLs, indexed by resource type and name. Immutable.</summary>
internal sealed class PrincipalRules
{
    private readonly KindRules?[] _kinds = new KindRules?[(int)ResourceKind.User + 1];

    /// <summary>Indexes the ACLs.</summary>
    /// <param name="rules">The ACLs by record ID.</param>
    /// <param name="hasNetworks">Whether hosts may be CIDR ranges.</param>
    public PrincipalRules(IReadOnlyDictionary<Uuid, AccessRule> rules, bool hasNetworks)
    {
        Rules = rules;
        foreach (var rule in rules.Values)
        {
            // A resource type from a newer Kafka version cannot apply to anything that this broker serves.
            if ((uint)rule.Kind < (uint)_kinds.Length)
            {
                (_kinds[(int)rule.Kind] ??= new KindRules()).Add(rule, hasNetworks);
            }
        }
    }

    public IReadOnlyDictionary<Uuid, AccessRule> Rules { get; }

    /// <summary>Returns the ACLs for a resource type, or null if there are none.</summary>
    public KindRules? About(ResourceKind kind) => _kinds[(int)kind];
}
