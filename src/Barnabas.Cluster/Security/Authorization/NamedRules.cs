namespace Barnabas.Cluster.Security.Authorization;

/// <summary>All rules for one principal with the same name and pattern, so that a look decides on all operations. Immutable once built.</summary>
internal sealed class NamedRules
{
    private readonly List<(HostRule Host, int Allowed, int Denied)> _byHost = [];
    private Verdict _fromAnywhere;

    /// <summary>Adds a rule while it is built.</summary>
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

    /// <summary>Adds what these rules say of the caller to what others said.</summary>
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
