namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// One principal's ACLs with the same resource name and pattern type, merged so that one lookup covers all operations. Immutable once
/// built.
/// </summary>
internal sealed class NamedRules
{
    private readonly List<(HostRule Host, int Allowed, int Denied)> _byHost = [];
    private Verdict _fromAnywhere;

    /// <summary>Adds an ACL during construction.</summary>
    public void Add(AccessRule rule, bool hasNetworks)
    {
        var (allowed, denied) = rule.IsDenial ? (0, rule.Operations) : (rule.Operations, 0);
        if (rule.Host == AccessRule.Anything)
        {
            _fromAnywhere.Allowed |= allowed;
            _fromAnywhere.Denied |= denied;
        }
        else
        {
            _byHost.Add((new HostRule(rule.Host, hasNetworks), allowed, denied));
        }
    }

    /// <summary>Merges the ACLs that match the caller's host into the result.</summary>
    public void AddTo(ref Verdict verdict, Caller caller)
    {
        verdict.Allowed |= _fromAnywhere.Allowed;
        verdict.Denied |= _fromAnywhere.Denied;
        foreach (var (host, allowed, denied) in _byHost)
        {
            verdict.Looks++;
            if (((allowed & ~verdict.Allowed) | (denied & ~verdict.Denied)) != 0 && host.Has(caller))
            {
                verdict.Allowed |= allowed;
                verdict.Denied |= denied;
            }
        }
    }
}
