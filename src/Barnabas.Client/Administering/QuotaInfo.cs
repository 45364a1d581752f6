namespace Barnabas.Client.Administering;

/// <summary>
/// Whom a quota is for: a user, a client id, a user with a client id, or an address. Null leaves a part out; an empty one stands for all that have no
/// quota by name.
/// </summary>
/// <param name="User">The name that a user logs in with.</param>
/// <param name="ClientId">What a client calls itself.</param>
/// <param name="Ip">The address that connections come from; never beside another part.</param>
public readonly record struct QuotaEntity(string? User = null, string? ClientId = null, string? Ip = null)
{
    /// <inheritdoc/>
    public override string ToString() => string.Join(", ", new[] { Part("user", User), Part("client", ClientId), Part("ip", Ip) }.Where(part => part.Length > 0));

    private static string Part(string type, string? name) => name is null ? "" : name.Length == 0 ? $"every other {type}" : $"{type} {name}";
}

/// <summary>All quotas of one entity.</summary>
/// <param name="Entity">Whom they are for.</param>
/// <param name="Values">By key, such as <c>producer_byte_rate</c>.</param>
public sealed record ClientQuota(QuotaEntity Entity, IReadOnlyDictionary<string, double> Values);
