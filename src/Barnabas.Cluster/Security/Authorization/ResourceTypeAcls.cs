namespace Barnabas.Cluster.Security.Authorization;

/// <summary>
/// One principal's ACLs for one resource type, indexed by name. A lookup checks only the prefixes of the given name. Immutable once built.
/// </summary>
internal sealed class ResourceTypeAcls
{
    private readonly Dictionary<string, ResourceAcls> _literal = new(StringComparer.Ordinal),
        _prefixed = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ResourceAcls>.AlternateLookup<ReadOnlySpan<char>> _byPrefix;
    private readonly SortedSet<int> _lengths = [];
    private int[] _prefixLengths = [];
    private ResourceAcls? _all;

    public ResourceTypeAcls() => _byPrefix = _prefixed.GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>The resource names and pattern types of the ACLs.</summary>
    public IEnumerable<(string Name, NamePattern Pattern)> Names =>
        _literal.Keys.Select(name => (name, NamePattern.Literal)).Concat(_prefixed.Keys.Select(name => (name, NamePattern.Prefixed)));

    /// <summary>Adds an ACL during construction.</summary>
    public void Add(AclEntry acl, bool hasNetworks)
    {
        var isPrefix = acl.Pattern == NamePattern.Prefixed;
        var names = isPrefix ? _prefixed : _literal;
        if (!names.TryGetValue(acl.Name, out var acls))
        {
            names.Add(acl.Name, acls = new ResourceAcls());
            if (isPrefix && _lengths.Add(acl.Name.Length))
            {
                _prefixLengths = [.. _lengths];
            }
            else if (!isPrefix && acl.Name == AclEntry.Wildcard)
            {
                _all = acls;
            }
        }

        acls.Add(acl, hasNetworks);
    }

    /// <summary>Merges the ACLs that match the name into the result.</summary>
    public void AddTo(ref AuthorizationResult result, Caller caller, string name)
    {
        _all?.AddTo(ref result, caller);
        result.LookupCount++;
        if (_literal.TryGetValue(name, out var acls) && acls != _all)
        {
            acls.AddTo(ref result, caller);
        }

        AddPrefixes(ref result, caller, name);
    }

    /// <summary>Like <see cref="AddTo"/>, for the ACLs that match every name with the prefix.</summary>
    public void AddForPrefix(ref AuthorizationResult result, Caller caller, string prefix)
    {
        _all?.AddTo(ref result, caller);
        AddPrefixes(ref result, caller, prefix);
    }

    /// <summary>Whether any ACL matches the name.</summary>
    public bool HasMatch(string name)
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

    private void AddPrefixes(ref AuthorizationResult result, Caller caller, string name)
    {
        foreach (var length in _prefixLengths)
        {
            if (length > name.Length)
            {
                return;
            }

            result.LookupCount++;
            if (_byPrefix.TryGetValue(name.AsSpan(0, length), out var acls))
            {
                acls.AddTo(ref result, caller);
            }
        }
    }
}
