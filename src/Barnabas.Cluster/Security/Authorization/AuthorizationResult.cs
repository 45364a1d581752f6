namespace Barnabas.Cluster.Security.Authorization;

/// <summary>The combined ACL result for one resource, as bit masks of allowed and denied operations. Deny overrides allow.</summary>
public struct AuthorizationResult
{
    /// <summary>The operations that at least one ACL allows.</summary>
    public int Allowed { get; set; }

    /// <summary>The operations that at least one ACL denies.</summary>
    public int Denied { get; set; }

    /// <summary>The number of name and host lookups performed. It must not grow with the number of ACLs.</summary>
    internal int LookupCount { get; set; }

    /// <summary>The operations that are allowed and not denied.</summary>
    public readonly int Operations => Allowed & ~Denied;

    public readonly bool Allows(AclOperationCode operation) => (Operations & ResourceKinds.Bit(operation)) != 0;
}
