using Barnabas.Base.Text;

namespace Barnabas.Client.Options;

/// <summary>The Java and librdkafka configuration keys of one type of client. Immutable once it is in use.</summary>
internal sealed class ClientKeyTable
{
    /// <summary>An unknown key with one of these prefixes is rejected, because ignoring it could silently weaken security.</summary>
    private static readonly string[] SecurityPrefixes = ["ssl.", "sasl.", "security."];

    /// <summary>The prefixes that the property names of Confluent's classes omit.</summary>
    private static readonly string[] DotNetPrefixes = ["dotnet.producer.", "dotnet.consumer.", "dotnet."];

    private readonly Dictionary<string, string> _byPascalCase = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, Action<ClientOptions, ClientSetting>> _keys = new(StringComparer.Ordinal);
    private readonly HashSet<string> _critical = new(StringComparer.Ordinal),
        _ignored = new(StringComparer.Ordinal);

    /// <summary>Adds a key and its synonyms.</summary>
    /// <param name="names">The names, separated by spaces.</param>
    /// <param name="set">Applies a value.</param>
    /// <param name="isCritical">Whether a misspelling of the key is an error instead of a warning.</param>
    public ClientKeyTable Add<TOptions>(string names, Action<TOptions, ClientSetting> set, bool isCritical = false)
        where TOptions : ClientOptions
    {
        foreach (var name in names.Split(' '))
        {
            _keys[name] = (options, value) => set((TOptions)options, value);
            _ignored.Remove(name);
            var prefix = Array.Find(DotNetPrefixes, start => name.StartsWith(start, StringComparison.Ordinal)) ?? "";
            _byPascalCase[name[prefix.Length..].Replace(".", "", StringComparison.Ordinal)] = name;
            if (isCritical)
            {
                _critical.Add(name);
            }
        }

        return this;
    }

    /// <summary>Adds a key of <see cref="ClientSecurity"/>; a misspelling of it is rejected.</summary>
    public ClientKeyTable AddSecurity(string names, Action<ClientSecurity, ClientSetting> set) =>
        Add<ClientOptions>(names, (options, value) => set(options.Security, value), isCritical: true);

    /// <summary>Adds keys that have no effect and are safe to ignore.</summary>
    public ClientKeyTable Ignore(string names)
    {
        Add<ClientOptions>(names, (_, _) => { });
        _ignored.UnionWith(names.Split(' '));
        return this;
    }

    /// <summary>Adds keys that have no effect, and that cause a warning unless the value matches this client's behavior.</summary>
    /// <param name="names">The names, separated by spaces.</param>
    /// <param name="matchingValues">The values that need no warning.</param>
    public ClientKeyTable IgnoreWithWarning(string names, params string[] matchingValues) =>
        IgnoreWithAdvice(names, "in this client", matchingValues);

    /// <summary>The same, with a warning that ends in <paramref name="advice"/>.</summary>
    public ClientKeyTable IgnoreWithAdvice(string names, string advice, params string[] matchingValues)
    {
        Add<ClientOptions>(names, (options, value) =>
            options.SetWarning(value.Key, value.IsOneOf(matchingValues) ? null : $"the setting {value.Key} has no effect {advice}")
        );
        _ignored.UnionWith(names.Split(' '));
        return this;
    }

    /// <summary>Adds keys that are unsafe to ignore: any value but an empty or a matching one is rejected.</summary>
    /// <param name="names">Names separated by spaces.</param>
    /// <param name="reason">Why the client cannot honor another value, and what to do.</param>
    /// <param name="matchingValues">Values that describe what this client does anyway.</param>
    public ClientKeyTable Reject(string names, string reason, params string[] matchingValues) => Add<ClientOptions>(names, (_, value) =>
        {
            if (!value.IsOneOf(matchingValues))
            {
                throw new ArgumentException($"{value.Key}: '{value.Text}' is not supported: {reason}");
            }
        });

    /// <summary>
    /// Adds SASL keys whose values, other than an empty or a matching one, are rejected if the client uses SASL. The error does not quote
    /// the value, which may be a secret.
    /// </summary>
    public ClientKeyTable RejectWithSasl(string names, string reason, params string[] matchingValues) =>
        AddSecurity(names, (security, value) =>
            security.SaslErrors[value.Key] = value.IsOneOf(matchingValues) ? null : $"{value.Key}: {reason}"
        );

    /// <summary>Returns the key that has this name in Pascal case, ignoring case, or null.</summary>
    public string? FindKey(string name) => _byPascalCase.GetValueOrDefault(name);

    /// <summary>Whether a key is known and not ignored.</summary>
    public bool HasEffect(string key) => _keys.ContainsKey(key) && !_ignored.Contains(key);

    /// <summary>Whether a key is known.</summary>
    public bool Has(string key) => _keys.ContainsKey(key);

    /// <summary>Applies a setting. Returns false for a key that no type of client knows.</summary>
    /// <exception cref="ArgumentException">The value is invalid, or the unknown key appears to affect security or safety.</exception>
    public bool TrySet(ClientOptions options, string key, string value)
    {
        if (_keys.TryGetValue(key, out var set))
        {
            // The Java client trims every value. The user name and password keys exist only in librdkafka, which trims nothing.
            set(options, new ClientSetting(key, key is "sasl.username" or "sasl.password" ? value : value.Trim()));
            return true;
        }

        if (ClientTypes.FindOwner(key) is { } owner)
        {
            options.SetWarning(key, $"the setting {key} has no effect on this type of client, because it is a setting of {owner}");
            return true;
        }

        var nearest = FindNearest(key);
        return
            Array.Exists(SecurityPrefixes, start => key.StartsWith(start, StringComparison.Ordinal))
            || (nearest is not null && _critical.Contains(nearest))
            ? throw new ArgumentException(
                nearest is not null
                    ? DescribeUnknown(key)
                    : $"the security setting {key} is unknown and would have no effect; remove it, "
                        + $"or use the key of the Java client or librdkafka"
            )
            : false;
    }

    /// <summary>Returns the message for an unknown key, with a suggestion if a similar key exists.</summary>
    public string DescribeUnknown(string key) =>
        FindNearest(key) is { } nearest
            ? $"the setting {key} is unknown: do you mean {nearest}?"
            : $"the setting {key} is unknown and has no effect";

    private string? FindNearest(string key) => NearestName.Find(key, _keys.Keys);
}
