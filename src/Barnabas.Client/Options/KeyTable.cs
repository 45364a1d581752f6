using Barnabas.Base.Text;

namespace Barnabas.Client.Options;

/// <summary>The keys that a kind of client knows: those of Java's client and of librdkafka. Immutable once it is in use; any thread reads.</summary>
internal sealed class KeyTable
{
    /// <summary>What begins like this protects something: nobody may believe that it was set when it was not.</summary>
    private static readonly string[] Protecting = ["ssl.", "sasl.", "security."];

    private readonly Dictionary<string, Action<ClientOptions, KeyText>> _keys = new(StringComparer.Ordinal);
    private readonly HashSet<string> _protecting = new(StringComparer.Ordinal), _ignored = new(StringComparer.Ordinal);

    /// <summary>Adds a key, with its other names behind spaces.</summary>
    /// <param name="names">Names separated by spaces.</param>
    /// <param name="set">What it sets.</param>
    /// <param name="protects">True where a misspelt one must be refused.</param>
    public KeyTable Add<TOptions>(string names, Action<TOptions, KeyText> set, bool protects = false)
        where TOptions : ClientOptions
    {
        foreach (var name in names.Split(' '))
        {
            _keys[name] = (options, value) => set((TOptions)options, value);
            _ignored.Remove(name);
            if (protects)
            {
                _protecting.Add(name);
            }
        }

        return this;
    }

    /// <summary>Adds a key of <see cref="ClientSecurity"/>; a misspelling of it is rejected.</summary>
    public KeyTable AddSecurity(string names, Action<ClientSecurity, KeyText> set) =>
        Add<ClientOptions>(names, (options, value) => set(options.Security, value), protects: true);

    /// <summary>Adds keys that mean nothing here, and harm nobody when they are passed over.</summary>
    public KeyTable Ignore(string names)
    {
        Add<ClientOptions>(names, (_, _) => { });
        _ignored.UnionWith(names.Split(' '));
        return this;
    }

    /// <summary>As <see cref="Ignore"/>, with a warning unless the value describes what this client does anyway.</summary>
    /// <param name="names">Names separated by spaces.</param>
    /// <param name="matchingValues">Values that need no warning.</param>
    public KeyTable IgnoreWithWarning(string names, params string[] matchingValues)
    {
        Add<ClientOptions>(names, (options, value) => options.SetWarning(
            value.Key, value.IsOneOf(matchingValues) ? null : $"the setting {value.Key} has no effect in this client"));
        _ignored.UnionWith(names.Split(' '));
        return this;
    }

    /// <summary>Adds keys that are unsafe to ignore: any value but an empty or a matching one is rejected.</summary>
    /// <param name="names">Names separated by spaces.</param>
    /// <param name="reason">Why the client cannot honor another value, and what to do.</param>
    /// <param name="matchingValues">Values that describe what this client does anyway.</param>
    public KeyTable Reject(string names, string reason, params string[] matchingValues) => Add<ClientOptions>(names, (_, value) =>
    {
        if (!value.IsOneOf(matchingValues))
        {
            throw new ArgumentException($"{value.Key}: '{value.Text}' is not supported: {reason}");
        }
    });

    /// <summary>True for a key that is known and not ignored.</summary>
    public bool HasEffect(string key) => _keys.ContainsKey(key) && !_ignored.Contains(key);

    /// <summary>True for a key that there is.</summary>
    public bool Has(string key) => _keys.ContainsKey(key);

    /// <summary>Sets a key; false when nobody knows it.</summary>
    /// <exception cref="ArgumentException">The value is wrong, or the unknown key seems to protect something.</exception>
    public bool TrySet(ClientOptions options, string key, string value)
    {
        if (_keys.TryGetValue(key, out var set))
        {
            // Java's client trims every value. Only librdkafka has these two keys, and it trims nothing.
            set(options, new KeyText(key, key is "sasl.username" or "sasl.password" ? value : value.Trim()));
            return true;
        }

        var near = Near(key);
        return Array.Exists(Protecting, start => key.StartsWith(start, StringComparison.Ordinal)) || (near is not null && _protecting.Contains(near))
            ? throw new ArgumentException(near is not null ? DescribeUnknown(key)
                : $"the setting {key} is unknown, and protects nothing; leave it out, or write it as Java's client or librdkafka has it")
            : false;
    }

    /// <summary>A sentence for a key that nobody knows.</summary>
    public string DescribeUnknown(string key) =>
        Near(key) is { } near ? $"the setting {key} is unknown: do you mean {near}?" : $"the setting {key} is unknown and has no effect";

    private string? Near(string key) => NearestName.Find(key, _keys.Keys);
}
