using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// Authorizes operations against the ACLs in the metadata. ACLs are indexed by principal, resource type and name, so the cost does not grow
/// with their number. Immutable; an update shares the indexes of unchanged principals. Any thread may read it.
/// </summary>
public sealed class AccessRules
{
    // The placeholder resource name that Kafka uses to test for access to all resources.
    private const string SomeName = "hardcode";

    // Not a valid principal. Its entry holds all ACLs, to find resources that have none.
    private const string AllPrincipals = "";

    private readonly AccessSettings _settings;
    private readonly KeptImage _kept;
    private readonly bool _hasNetworks;
    private readonly PersistentMap<string, PrincipalRules> _byPrincipal;
    private readonly PrincipalRules? _ofEverybody;

    private AccessRules(AccessSettings settings, KeptImage kept, bool hasNetworks, PersistentMap<string, PrincipalRules> byPrincipal)
    {
        _settings = settings;
        _kept = kept;
        _hasNetworks = hasNetworks;
        _byPrincipal = byPrincipal;
        _ofEverybody = byPrincipal.Find(AccessRule.Everybody);
    }

    /// <summary>Returns an authorizer without ACLs.</summary>
    public static AccessRules None(AccessSettings settings) =>
        new(settings, KeptImage.Empty, hasNetworks: false, PersistentMap<string, PrincipalRules>.Empty(StringComparer.Ordinal));

    /// <summary>Creates an authorizer from a list of ACLs instead of an image, for tools.</summary>
    public static AccessRules Of(AccessSettings settings, IEnumerable<AccessRule> rules, bool hasNetworks)
    {
        ulong number = 0;
        return None(settings).With(KeptImage.Empty, hasNetworks, rules.Select(rule => (new Uuid(0, ++number), (AccessRule?)null, (AccessRule?)rule)));
    }

    /// <summary>Returns an authorizer for the image's ACLs, or this instance if they are unchanged.</summary>
    public AccessRules Follow(MetadataImage image)
    {
        var hasNetworks = image.Features.MetadataVersion.HasNetworkRules;
        if (hasNetworks != _hasNetworks)
        {
            return None(_settings).With(image.Kept, hasNetworks, Changes(KeptImage.Empty, image.Kept));
        }

        return image.Kept.HasSameRights(_kept) ? this : With(image.Kept, hasNetworks, Changes(_kept, image.Kept));
    }

    /// <summary>Whether the caller may perform the operation on the resource.</summary>
    public bool May(Caller caller, AccessOperation operation, ResourceKind kind, string name) =>
        (OperationsOf(caller, kind, name) & ResourceKinds.Bit(operation)) != 0;

    /// <summary>Returns the bit mask of operations that the caller may perform on the resource.</summary>
    public int OperationsOf(Caller caller, ResourceKind kind, string name) =>
        IsSuperUser(caller) || IsFree(kind, name) ? ~0 : VerdictOf(caller, kind, name).Operations;

    /// <summary>Evaluates the ACLs that apply to the caller and resource.</summary>
    internal Verdict VerdictOf(Caller caller, ResourceKind kind, string name)
    {
        Verdict verdict = default;
        _ofEverybody?.About(kind)?.AddTo(ref verdict, caller, name);
        _byPrincipal.Find(caller.Name)?.About(kind)?.AddTo(ref verdict, caller, name);
        return verdict;
    }

    /// <summary>
    /// Whether the caller may perform the operation on at least one resource of this type. An idempotent producer needs this before it
    /// names a topic. Valid only for operations that no other operation implies.
    /// </summary>
    public bool MayWithAny(Caller caller, AccessOperation operation, ResourceKind kind)
    {
        if (May(caller, operation, kind, SomeName))
        {
            return true;
        }

        KindRules?[] all = [_ofEverybody?.About(kind), _byPrincipal.Find(caller.Name)?.About(kind)];
        foreach (var (name, pattern) in all.SelectMany(rules => rules?.Names ?? []))
        {
            // Some name with this prefix is allowed unless an ACL on the prefix itself denies it.
            Verdict verdict = default;
            foreach (var rules in all)
            {
                if (pattern == NamePattern.Prefixed)
                {
                    rules?.AddAbout(ref verdict, caller, name);
                }
                else
                {
                    rules?.AddTo(ref verdict, caller, name);
                }
            }

            if (verdict.Allows(operation))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Explains why the operation is allowed or denied.</summary>
    public AccessReason Explain(Caller caller, AccessOperation operation, ResourceKind kind, string name)
    {
        if (IsSuperUser(caller))
        {
            return new AccessReason(true, $"{caller.Name} is listed in super.users", null);
        }

        var about = _byPrincipal.Values.SelectMany(principal => principal.Rules.Values).Where(rule => rule.Kind == kind && rule.Names(name)).ToList();
        var deciding = about.Where(rule => rule.Principal == caller.Name || rule.Principal == AccessRule.Everybody)
            .Where(rule => rule.Host == AccessRule.Anything || new HostRule(rule.Host, _hasNetworks).Has(caller))
            .Where(rule => (rule.Operations & ResourceKinds.Bit(operation)) != 0)
            .OrderByDescending(rule => rule.IsDenial).ThenBy(rule => rule.ToString(), StringComparer.Ordinal).FirstOrDefault();
        return deciding is not null ? new AccessReason(!deciding.IsDenial, $"matched ACL: {deciding}", deciding)
            : about.Count > 0 ? new AccessReason(false, $"the resource has ACLs, but none allows {caller.Name} to {operation} from {caller.Host}", null)
            : _settings.AllowsWithoutRule ? new AccessReason(true, "the resource has no ACLs, and allow.everyone.if.no.acl.found is true", null)
            : new AccessReason(false, "the resource has no ACLs", null);
    }

    private bool IsSuperUser(Caller caller) => _settings.SuperUsers.Count > 0 && _settings.SuperUsers.Contains(caller.Name);

    private bool IsFree(ResourceKind kind, string name) =>
        _settings.AllowsWithoutRule && _byPrincipal.Find(AllPrincipals)?.About(kind)?.Has(name) != true;

    private static IEnumerable<(Uuid Id, AccessRule? Before, AccessRule? After)> Changes(KeptImage before, KeptImage after) =>
        before.RightsChangesTo(after).Select(change => ((change.After ?? change.Before)!.Id, RuleOf(change.Before), RuleOf(change.After)));

    private static AccessRule? RuleOf(AccessControlEntryRecord? record) => record is null ? null : AccessRule.Of(record);

    private AccessRules With(KeptImage kept, bool hasNetworks, IEnumerable<(Uuid Id, AccessRule? Before, AccessRule? After)> changes)
    {
        var changed = new Dictionary<string, Dictionary<Uuid, AccessRule>>(StringComparer.Ordinal);
        foreach (var (id, before, after) in changes)
        {
            if (before is not null)
            {
                Each(before, rules => rules.Remove(id));
            }

            if (after is not null)
            {
                Each(after, rules => rules[id] = after);
            }
        }

        var byPrincipal = _byPrincipal;
        foreach (var (principal, rules) in changed)
        {
            byPrincipal = rules.Count == 0 ? byPrincipal.Remove(principal) : byPrincipal.Set(principal, new PrincipalRules(rules, hasNetworks));
        }

        return new AccessRules(_settings, kept, hasNetworks, byPrincipal);

        void Each(AccessRule rule, Action<Dictionary<Uuid, AccessRule>> change)
        {
            change(Of(rule.Principal));
            if (_settings.AllowsWithoutRule)
            {
                change(Of(AllPrincipals));
            }
        }

        Dictionary<Uuid, AccessRule> Of(string principal)
        {
            if (!changed.TryGetValue(principal, out var rules))
            {
                changed.Add(principal, rules = _byPrincipal.Find(principal)?.Rules.ToDictionary() ?? []);
            }

            return rules;
        }
    }
}
