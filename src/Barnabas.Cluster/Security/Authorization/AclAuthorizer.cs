using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// Authorizes operations against the ACLs in the metadata. ACLs are indexed by principal, resource type and name, so the cost does not grow
/// with their number. Immutable; an update shares the indexes of unchanged principals. Any thread may read it.
/// </summary>
public sealed class AclAuthorizer
{
    // The placeholder resource name that Kafka uses to test for access to all resources.
    private const string PlaceholderName = "hardcode";

    // The key of an index entry that holds the ACLs of all principals, to detect resources without any ACL. It is not a valid principal.
    private const string AllPrincipals = "";

    private readonly AuthorizerSettings _settings;
    private readonly SecurityImage _security;
    private readonly bool _hasNetworks;
    private readonly PersistentMap<string, PrincipalAcls> _byPrincipal;
    private readonly PrincipalAcls? _wildcardAcls;

    private AclAuthorizer(
        AuthorizerSettings settings,
        SecurityImage security,
        bool hasNetworks,
        PersistentMap<string, PrincipalAcls> byPrincipal
    )
    {
        _settings = settings;
        _security = security;
        _hasNetworks = hasNetworks;
        _byPrincipal = byPrincipal;
        _wildcardAcls = byPrincipal.Find(AclEntry.WildcardPrincipal);
    }

    /// <summary>Returns an authorizer without ACLs.</summary>
    public static AclAuthorizer CreateEmpty(AuthorizerSettings settings) =>
        new(settings, SecurityImage.Empty, hasNetworks: false, PersistentMap<string, PrincipalAcls>.Empty(StringComparer.Ordinal));

    /// <summary>Creates an authorizer from a list of ACLs instead of an image, for tools.</summary>
    public static AclAuthorizer Create(AuthorizerSettings settings, IEnumerable<AclEntry> acls, bool hasNetworks)
    {
        ulong number = 0;
        return CreateEmpty(settings)
            .With(SecurityImage.Empty, hasNetworks, acls.Select(acl => (new Uuid(0, ++number), (AclEntry?)null, (AclEntry?)acl)));
    }

    /// <summary>Returns an authorizer for the image's ACLs, or this instance if they are unchanged.</summary>
    public AclAuthorizer Update(MetadataImage image)
    {
        var hasNetworks = image.Features.MetadataVersion.HasCidrAcls;
        if (hasNetworks != _hasNetworks)
        {
            return CreateEmpty(_settings).With(image.Security, hasNetworks, GetChanges(SecurityImage.Empty, image.Security));
        }

        return image.Security.HasSameAcls(_security) ? this : With(image.Security, hasNetworks, GetChanges(_security, image.Security));
    }

    /// <summary>Whether the caller may perform the operation on the resource.</summary>
    public bool IsAllowed(Caller caller, AclOperationCode operation, ResourceKind kind, string name) =>
        (GetAllowedOperations(caller, kind, name) & ResourceKinds.Bit(operation)) != 0;

    /// <summary>Returns the bit mask of operations that the caller may perform on the resource.</summary>
    public int GetAllowedOperations(Caller caller, ResourceKind kind, string name) =>
        IsSuperUser(caller) || IsUnrestricted(kind, name) ? ~0 : Evaluate(caller, kind, name).Operations;

    /// <summary>Evaluates the ACLs that apply to the caller and resource.</summary>
    internal AuthorizationResult Evaluate(Caller caller, ResourceKind kind, string name)
    {
        AuthorizationResult result = default;
        _wildcardAcls?.Find(kind)?.AddTo(ref result, caller, name);
        _byPrincipal.Find(caller.Name)?.Find(kind)?.AddTo(ref result, caller, name);
        return result;
    }

    /// <summary>
    /// Whether the caller may perform the operation on at least one resource of this type. An idempotent producer needs this before it
    /// names a topic. Valid only for operations that no other operation implies.
    /// </summary>
    public bool IsAllowedOnAny(Caller caller, AclOperationCode operation, ResourceKind kind)
    {
        if (IsAllowed(caller, operation, kind, PlaceholderName))
        {
            return true;
        }

        ResourceTypeAcls?[] all = [_wildcardAcls?.Find(kind), _byPrincipal.Find(caller.Name)?.Find(kind)];
        foreach (var (name, pattern) in all.SelectMany(acls => acls?.Names ?? []))
        {
            // Some name with this prefix is allowed, unless a deny ACL covers every name with the prefix.
            AuthorizationResult result = default;
            foreach (var acls in all)
            {
                if (pattern == NamePattern.Prefixed)
                {
                    acls?.AddForPrefix(ref result, caller, name);
                }
                else
                {
                    acls?.AddTo(ref result, caller, name);
                }
            }

            if (result.Allows(operation))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Explains why the operation is allowed or denied.</summary>
    public AuthorizationReason Explain(Caller caller, AclOperationCode operation, ResourceKind kind, string name)
    {
        if (IsSuperUser(caller))
        {
            return new AuthorizationReason(true, $"{caller.Name} is listed in super.users", null);
        }

        var matching = _byPrincipal
            .Values.SelectMany(principal => principal.Acls.Values)
            .Where(acl => acl.Kind == kind && acl.MatchesName(name))
            .ToList();
        var deciding = matching
            .Where(acl => acl.Principal == caller.Name || acl.Principal == AclEntry.WildcardPrincipal)
            .Where(acl => acl.Host == AclEntry.Wildcard || new AclHost(acl.Host, _hasNetworks).Matches(caller))
            .Where(acl => (acl.Operations & ResourceKinds.Bit(operation)) != 0)
            .OrderByDescending(acl => acl.IsDenial)
            .ThenBy(acl => acl.ToString(), StringComparer.Ordinal)
            .FirstOrDefault();
        if (deciding is not null)
        {
            return new AuthorizationReason(!deciding.IsDenial, $"matched ACL: {deciding}", deciding);
        }

        if (matching.Count > 0)
        {
            return new AuthorizationReason(
                false,
                $"the resource has ACLs, but none allows {caller.Name} to {operation} from {caller.Host}",
                null
            );
        }

        return _settings.AllowsIfNoAclFound
            ? new AuthorizationReason(true, "the resource has no ACLs, and allow.everyone.if.no.acl.found is true", null)
            : new AuthorizationReason(false, "the resource has no ACLs", null);
    }

    private bool IsSuperUser(Caller caller) => _settings.SuperUsers.Count > 0 && _settings.SuperUsers.Contains(caller.Name);

    private bool IsUnrestricted(ResourceKind kind, string name) =>
        _settings.AllowsIfNoAclFound && _byPrincipal.Find(AllPrincipals)?.Find(kind)?.HasMatch(name) != true;

    private static IEnumerable<(Uuid Id, AclEntry? Before, AclEntry? After)> GetChanges(SecurityImage before, SecurityImage after) =>
        before.AclChangesTo(after).Select(change => ((change.After ?? change.Before)!.Id, ToAcl(change.Before), ToAcl(change.After)));

    private static AclEntry? ToAcl(AccessControlEntryRecord? record) => record is null ? null : AclEntry.From(record);

    private AclAuthorizer With(SecurityImage security, bool hasNetworks, IEnumerable<(Uuid Id, AclEntry? Before, AclEntry? After)> changes)
    {
        var changed = new Dictionary<string, Dictionary<Uuid, AclEntry>>(StringComparer.Ordinal);
        foreach (var (id, before, after) in changes)
        {
            if (before is not null)
            {
                Each(before, acls => acls.Remove(id));
            }

            if (after is not null)
            {
                Each(after, acls => acls[id] = after);
            }
        }

        var byPrincipal = _byPrincipal;
        foreach (var (principal, acls) in changed)
        {
            byPrincipal =
                acls.Count == 0 ? byPrincipal.Remove(principal) : byPrincipal.Set(principal, new PrincipalAcls(acls, hasNetworks));
        }

        return new AclAuthorizer(_settings, security, hasNetworks, byPrincipal);

        void Each(AclEntry acl, Action<Dictionary<Uuid, AclEntry>> change)
        {
            change(Create(acl.Principal));
            if (_settings.AllowsIfNoAclFound)
            {
                change(Create(AllPrincipals));
            }
        }

        Dictionary<Uuid, AclEntry> Create(string principal)
        {
            if (!changed.TryGetValue(principal, out var acls))
            {
                changed.Add(principal, acls = _byPrincipal.Find(principal)?.Acls.ToDictionary() ?? []);
            }

            return acls;
        }
    }
}
