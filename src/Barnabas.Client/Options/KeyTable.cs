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

    /// <summary>Adds keys that mean nothing here, and harm nobody when they are passed over.</summary>
    public KeyTable Ignore(string names)
    {
        Add<ClientOptions>(names, (_, _) => { });
        _ignored.UnionWith(names.Split(' '));
        return this;
    }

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
            set(options, new KeyText(key, value));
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
