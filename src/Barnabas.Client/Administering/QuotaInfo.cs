namespace Barnabas.Client.Administering;

/// <summary>
/// The subject of a quota: a user, a client ID, both, or an IP address. Null omits a component. An empty string selects the default quota,
/// such as the quota of all users without a specific one.
/// </summary>
/// <param name="User">The user name.</param>
/// <param name="ClientId">The client ID.</param>
/// <param name="Ip">The IP address. It cannot be combined with another component.</param>
public readonly record struct QuotaEntity(string? User = null, string? ClientId = null, string? Ip = null)
{
    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(", ", new[] { Part("user", User), Part("client", ClientId), Part("ip", Ip) }.Where(part => part.Length > 0));

    private static string Part(string type, string? name) =>
        name is null ? ""
        : name.Length == 0 ? $"every other {type}"
        : $"{type} {name}";
}

/// <summary>The quotas of one entity.</summary>
/// <param name="Entity">The entity.</param>
/// <param name="Values">The quotas by key, such as <c>producer_byte_rate</c>.</param>
public sealed record ClientQuota(QuotaEntity Entity, IReadOnlyDictionary<string, double> Values);
