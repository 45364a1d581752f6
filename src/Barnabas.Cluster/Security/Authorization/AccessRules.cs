using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// Who may do what, by the rules of the metadata: for each principal by kind and name, so that thousands of rules and topics do not meet one by one.
/// Immutable; a change makes new rules that share those of all principals that it leaves alone. Any thread may read it.
/// </summary>
public sealed class AccessRules
{
    // A name that nothing has, as Kafka asks for it to find out who may do everything.
    private const string SomeName = "hardcode";

    // Whom nobody can be: all rules once more, for finding what no rule speaks about.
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

    /// <summary>No rules: nobody but super users may do anything.</summary>
    public static AccessRules None(AccessSettings settings) =>
        new(settings, KeptImage.Empty, hasNetworks: false, PersistentMap<string, PrincipalRules>.Empty(StringComparer.Ordinal));

    /// <summary>Rules that are not in an image, as a tool has them.</summary>
    public static AccessRules Of(AccessSettings settings, IEnumerable<AccessRule> rules, bool hasNetworks)
    {
        ulong number = 0;
        return None(settings).With(KeptImage.Empty, hasNetworks, rules.Select(rule => (new Uuid(0, ++number), (AccessRule?)null, (AccessRule?)rule)));
    }

    /// <summary>The rules as an image has them; these where it has the same.</summary>
    public AccessRules Follow(MetadataImage image)
    {
        var hasNetworks = image.Features.MetadataVersion.HasNetworkRules;
        if (hasNetworks != _hasNetworks)
        {
            return None(_settings).With(image.Kept, hasNetworks, Changes(KeptImage.Empty, image.Kept));
        }

        return image.Kept.HasSameRights(_kept) ? this : With(image.Kept, hasNetworks, Changes(_kept, image.Kept));
    }

    /// <summary>True when the caller may do this.</summary>
    public bool May(Caller caller, AccessOperation operation, ResourceKind kind, string name) =>
        (OperationsOf(caller, kind, name) & ResourceKinds.Bit(operation)) != 0;

    /// <summary>All that the caller may do with something, a bit for each operation's number.</summary>
    public int OperationsOf(Caller caller, ResourceKind kind, string name) =>
        IsSuperUser(caller) || IsFree(kind, name) ? ~0 : VerdictOf(caller, kind, name).Operations;

    /// <summary>What the rules say to the caller about something.</summary>
    internal Verdict VerdictOf(Caller caller, ResourceKind kind, string name)
    {
        Verdict verdict = default;
        _ofEverybody?.About(kind)?.AddTo(ref verdict, caller, name);
        _byPrincipal.Find(caller.Name)?.About(kind)?.AddTo(ref verdict, caller, name);
        return verdict;
    }

    /// <summary>
    /// True when there is something of this kind with which the caller may do this: what an idempotent producer needs, which has not said yet where
    /// it writes. For operations that no other one brings with it.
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
            // A name that only begins so is allowed where no rule about the beginning denies it.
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

    /// <summary>Why the caller may or may not do this.</summary>
    public AccessReason Explain(Caller caller, AccessOperation operation, ResourceKind kind, string name)
    {
        if (IsSuperUser(caller))
        {
            return new AccessReason(true, $"super.users names {caller.Name}", null);
        }

        var about = _byPrincipal.Values.SelectMany(principal => principal.Rules.Values).Where(rule => rule.Kind == kind && rule.Names(name)).ToList();
        var deciding = about.Where(rule => rule.Principal == caller.Name || rule.Principal == AccessRule.Everybody)
            .Where(rule => rule.Host == AccessRule.Anything || new HostRule(rule.Host, _hasNetworks).Has(caller))
            .Where(rule => (rule.Operations & ResourceKinds.Bit(operation)) != 0)
            .OrderByDescending(rule => rule.IsDenial).ThenBy(rule => rule.ToString(), StringComparer.Ordinal).FirstOrDefault();
        return deciding is not null ? new AccessReason(!deciding.IsDenial, $"a rule decides: {deciding}", deciding)
            : about.Count > 0 ? new AccessReason(false, $"rules speak about it, and none of them allows {caller.Name} to {operation} from {caller.Host}", null)
            : _settings.AllowsWithoutRule ? new AccessReason(true, "no rule speaks about it, and allow.everyone.if.no.acl.found is true", null)
            : new AccessReason(false, "no rule speaks about it", null);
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
