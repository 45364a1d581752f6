namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// One principal's ACLs with the same resource name and pattern type, merged so that one lookup covers all operations. Immutable once
/// built.
/// </summary>
internal sealed class ResourceAcls
{
    private readonly List<(AclHost Host, int Allowed, int Denied)> _byHost = [];
    private AuthorizationResult _anyHost;

    /// <summary>Adds an ACL during construction.</summary>
    public void Add(AclEntry acl, bool hasNetworks)
    {
        var (allowed, denied) = acl.IsDenial ? (0, acl.Operations) : (acl.Operations, 0);
        if (acl.Host == AclEntry.Wildcard)
        {
            _anyHost.Allowed |= allowed;
            _anyHost.Denied |= denied;
        }
        else
        {
            _byHost.Add((new AclHost(acl.Host, hasNetworks), allowed, denied));
        }
    }

    /// <summary>Merges the ACLs that match the caller's host into the result.</summary>
    public void AddTo(ref AuthorizationResult result, Caller caller)
    {
        result.Allowed |= _anyHost.Allowed;
        result.Denied |= _anyHost.Denied;
        foreach (var (host, allowed, denied) in _byHost)
        {
            result.LookupCount++;
            if (((allowed & ~result.Allowed) | (denied & ~result.Denied)) != 0 && host.Matches(caller))
            {
                result.Allowed |= allowed;
                result.Denied |= denied;
            }
        }
    }
}
