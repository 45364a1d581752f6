using Barnabas.Base;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>One principal's ACLs, indexed by resource type and name. Immutable.</summary>
internal sealed class PrincipalAcls
{
    private readonly ResourceTypeAcls?[] _kinds = new ResourceTypeAcls?[(int)ResourceKind.User + 1];

    /// <summary>Indexes the ACLs.</summary>
    /// <param name="acls">The ACLs by record ID.</param>
    /// <param name="hasNetworks">Whether hosts may be CIDR ranges.</param>
    public PrincipalAcls(IReadOnlyDictionary<Uuid, AclEntry> acls, bool hasNetworks)
    {
        Acls = acls;
        foreach (var acl in acls.Values)
        {
            // A resource type from a newer Kafka version cannot apply to anything that this broker serves.
            if ((uint)acl.Kind < (uint)_kinds.Length)
            {
                (_kinds[(int)acl.Kind] ??= new ResourceTypeAcls()).Add(acl, hasNetworks);
            }
        }
    }

    public IReadOnlyDictionary<Uuid, AclEntry> Acls { get; }

    /// <summary>Returns the ACLs for a resource type, or null if there are none.</summary>
    public ResourceTypeAcls? Find(ResourceKind kind) => _kinds[(int)kind];
}
