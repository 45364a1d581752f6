namespace Barnabas.Client.Options;

/// <summary>Finds the types of client to which a key applies, since one file often configures several. Stateless.</summary>
internal static class ClientTypes
{
    private static readonly (string Name, ClientKeyTable Keys)[] All =
    [
        ("producers", new ProducerOptions().Keys),
        ("consumers", new ConsumerOptions().Keys),
        ("share consumers", new ShareConsumerOptions().Keys),
    ];

    /// <summary>Returns the plural name of the first type of client that knows a key, or null.</summary>
    public static string? FindOwner(string key) => Array.Find(All, type => type.Keys.Has(key)).Name;

    /// <summary>Returns the key of any type of client that has this name in Pascal case, or null.</summary>
    public static string? FindKey(string name) => All.Select(type => type.Keys.FindKey(name)).FirstOrDefault(key => key is not null);
}
