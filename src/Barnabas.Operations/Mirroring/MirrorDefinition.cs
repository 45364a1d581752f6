using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>The stored keys of a mirror. Immutable.</summary>
/// <param name="Name">The mirror's name.</param>
/// <param name="Keys">The values by their <see cref="MirrorKeys"/> name. A secret has the value null.</param>
internal sealed record MirrorDefinition(string Name, IReadOnlyDictionary<string, string?> Keys)
{
    /// <summary>The bootstrap servers of the source.</summary>
    public string Source => Keys[MirrorKeys.BootstrapServers]!;

    /// <summary>The ID of the source cluster, or null before the first contact.</summary>
    public string? SourceClusterId => Find(MirrorKeys.ClusterId);

    public bool IsPaused => IsTrue(MirrorKeys.Paused);

    public bool CopiesAcls => IsTrue(MirrorKeys.Acls);

    public bool HasOwnRetention => IsTrue(MirrorKeys.OwnRetention);

    /// <summary>Returns the value of a key, or null if it is not set or is a secret.</summary>
    public string? Find(string key) => Keys.GetValueOrDefault(key);

    private bool IsTrue(string key) => bool.TryParse(Find(key), out var value) && value;
}
