using System.Net;
using Barnabas.Messages;

namespace Barnabas.Cluster.Quotas;

/// <summary>The quota that applies to a client, and the clients that share it.</summary>
/// <param name="PerSecond">The rate.</param>
/// <param name="User">The user whose clients share the quota, or null for all users.</param>
/// <param name="ClientId">The client ID that shares the quota, or null for all client IDs.</param>
public readonly record struct QuotaRule(double PerSecond, string? User, string? ClientId);

/// <summary>
/// The client quotas in the metadata, indexed by entity: a user, a client ID, both, or an IP address. Each part is either named or the
/// default. Immutable; any thread may read it.
/// </summary>
public sealed class QuotaRules
{
    private const string UserType = "user",
        ClientIdType = "client-id",
        IpType = "ip";

    // The key of the default user or client ID. A client that really has this name gets the default quota, so the collision is harmless.
    private const string Default = "\0";
    private readonly Dictionary<(QuotaKind Kind, string? User, string? ClientId), double> _clientQuotas = [];
    private readonly Dictionary<IPAddress, double> _addressQuotas = [];
    private readonly double _defaultAddressQuota = double.PositiveInfinity;

    /// <summary>Indexes the records, ignoring unknown keys and entity types.</summary>
    public QuotaRules(IEnumerable<ClientQuotaRecord> records)
    {
        foreach (var record in records)
        {
            if (QuotaKeys.Find(record.Key) is not { } kind)
            {
                continue;
            }

            string? user = null,
                clientId = null,
                address = null;
            foreach (var part in record.Entity)
            {
                var name = part.EntityName ?? Default;
                (user, clientId, address) = part.EntityType switch
                {
                    UserType => (name, clientId, address),
                    ClientIdType => (user, name, address),
                    IpType => (user, clientId, name),
                    _ => (user, clientId, address),
                };
            }

            if (kind != QuotaKind.Connections)
            {
                _clientQuotas[(kind, user, clientId)] = record.Value;
            }
            else if (address == Default)
            {
                _defaultAddressQuota = record.Value;
            }
            else if (IPAddress.TryParse(address, out var named))
            {
                _addressQuotas[named] = record.Value;
            }
        }
    }

    /// <summary>Whether any user or client ID quota exists.</summary>
    public bool HasClientQuotas => _clientQuotas.Count > 0;

    /// <summary>Whether any IP address quota exists.</summary>
    public bool HasAddressQuotas => _addressQuotas.Count > 0 || !double.IsInfinity(_defaultAddressQuota);

    /// <summary>
    /// Returns the quota that applies to a client, or null. A named user takes precedence over the default user, and then a named client ID
    /// over the default client ID.
    /// </summary>
    public QuotaRule? Find(QuotaKind kind, string user, string clientId)
    {
        foreach (var userKey in (ReadOnlySpan<string?>)[user, Default, null])
        {
            foreach (var clientKey in (ReadOnlySpan<string?>)[clientId, Default, null])
            {
                if (_clientQuotas.TryGetValue((kind, userKey, clientKey), out var perSecond))
                {
                    return new QuotaRule(perSecond, userKey is null ? null : user, clientKey is null ? null : clientId);
                }
            }
        }

        return null;
    }

    /// <summary>Returns the connection rate limit of an address, or infinity if it is unlimited.</summary>
    public double GetConnectionRate(IPAddress address) => _addressQuotas.GetValueOrDefault(address, _defaultAddressQuota);
}
