using Barnabas.Base;
namespace Barnabas.Cluster.Security.Authorization;

/// <summary>All rules for one principal, by kind and name. Immutable.</summary>
internal sealed class PrincipalRules
{
    private readonly KindRules?[] _kinds = new KindRules?[(int)ResourceKind.User + 1];

    /// <summary>Arranges rules.</summary>
    /// <param name="rules">By the ids of their records.</param>
    /// <param name="hasNetworks">As for <see cref="HostRule"/>.</param>
    public PrincipalRules(IReadOnlyDictionary<Uuid, AccessRule> rules, bool hasNetworks)
    {
        Rules = rules;
        foreach (var rule in rules.Values)
        {
            // A kind that came after this program is about nothing that it serves.
            if ((uint)rule.Kind < (uint)_kinds.Length)
            {
                (_kinds[(int)rule.Kind] ??= new KindRules()).Add(rule, hasNetworks);
            }
        }
    }

    public IReadOnlyDictionary<Uuid, AccessRule> Rules { get; }

    /// <summary>The rules about one kind; null for none.</summary>
    public KindRules? About(ResourceKind kind) => _kinds[(int)kind];
}
