namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// One principal's ACLs for one resource type, indexed by name. A lookup checks only the prefixes of the given name. Immutable once built.
/// </summary>
internal sealed class KindRules
{
    private readonly Dictionary<string, NamedRules> _literal = new(StringComparer.Ordinal), _prefixed = new(StringComparer.Ordinal);
    private readonly Dictionary<string, NamedRules>.AlternateLookup<ReadOnlySpan<char>> _byPrefix;
    private readonly SortedSet<int> _lengths = [];
    private int[] _prefixLengths = [];
    private NamedRules? _all;

    public KindRules() => _byPrefix = _prefixed.GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>The resource names and pattern types of the ACLs.</summary>
    public IEnumerable<(string Name, NamePattern Pattern)> Names =>
        _literal.Keys.Select(name => (name, NamePattern.Literal)).Concat(_prefixed.Keys.Select(name => (name, NamePattern.Prefixed)));

    /// <summary>Adds an ACL during construction.</summary>
    public void Add(AccessRule rule, bool hasNetworks)
    {
        var isPrefix = rule.Pattern == NamePattern.Prefixed;
        var names = isPrefix ? _prefixed : _literal;
        if (!names.TryGetValue(rule.Name, out var rules))
        {
            names.Add(rule.Name, rules = new NamedRules());
            if (isPrefix && _lengths.Add(rule.Name.Length))
            {
                _prefixLengths = [.. _lengths];
            }
            else if (!isPrefix && rule.Name == AccessRule.Anything)
            {
                _all = rules;
            }
        }

        rules.Add(rule, hasNetworks);
    }

    /// <summary>Merges the ACLs that match the name into the result.</summary>
    public void AddTo(ref Verdict verdict, Caller caller, string name)
    {
        _all?.AddTo(ref verdict, caller);
        verdict.Looks++;
        if (_literal.TryGetValue(name, out var rules) && rules != _all)
        {
            rules.AddTo(ref verdict, caller);
        }

        AddPrefixes(ref verdict, caller, name);
    }

    /// <summary>Like <see cref="AddTo"/>, for the ACLs that match every name with the prefix.</summary>
    public void AddAbout(ref Verdict verdict, Caller caller, string prefix)
    {
        _all?.AddTo(ref verdict, caller);
        AddPrefixes(ref verdict, caller, prefix);
    }

    /// <summary>Whether any ACL matches the name.</summary>
    public bool Has(string name)
    {
        foreach (var length in _prefixLengths)
        {
            if (length <= name.Length && _byPrefix.ContainsKey(name.AsSpan(0, length)))
            {
                return true;
            }
        }

        return _all is not null || _literal.ContainsKey(name);
    }

    private void AddPrefixes(ref Verdict verdict, Caller caller, string name)
    {
        foreach (var length in _prefixLengths)
        {
            if (length > name.Length)
            {
                return;
            }

            verdict.Looks++;
            if (_byPrefix.TryGetValue(name.AsSpan(0, length), out var rules))
            {
                rules.AddTo(ref verdict, caller);
            }
        }
    }
}
