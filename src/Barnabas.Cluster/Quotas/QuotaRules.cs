using System.Net;
using Barnabas.Messages;

namespace Barnabas.Cluster.Quotas;

/// <summary>A quota that holds for somebody, and who else draws on it.</summary>
/// <param name="PerSecond">The rate.</param>
/// <param name="User">Those of this user draw on it together; null for all users.</param>
/// <param name="ClientId">Those with this client id draw on it together; null for all client ids.</param>
public readonly record struct QuotaRule(double PerSecond, string? User, string? ClientId);

/// <summary>
/// The quotas that the metadata holds, by whom they are for. Immutable; any thread. An entity is a user, a client id, both of them, or an address;
/// each part has a name, or stands for all that have no quota by name.
/// </summary>
public sealed class QuotaRules
{
    private const string UserType = "user", ClientIdType = "client-id", IpType = "ip";

    // No client can give itself this name and be held to anything but the default.
    private const string Default = "\0";
    private readonly Dictionary<(QuotaKind Kind, string? User, string? ClientId), double> _ofClients = [];
    private readonly Dictionary<IPAddress, double> _ofAddresses = [];
    private readonly double _ofOtherAddresses = double.PositiveInfinity;

    /// <summary>Reads the records; those with keys or entities that nobody knows are passed over.</summary>
    public QuotaRules(IEnumerable<ClientQuotaRecord> records)
    {
        foreach (var record in records)
        {
            if (QuotaKeys.Find(record.Key) is not { } kind)
            {
                continue;
            }

            string? user = null, clientId = null, address = null;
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
                _ofClients[(kind, user, clientId)] = record.Value;
            }
            else if (address == Default)
            {
                _ofOtherAddresses = record.Value;
            }
            else if (IPAddress.TryParse(address, out var named))
            {
                _ofAddresses[named] = record.Value;
            }
        }
    }

    /// <summary>True when there is a quota for users or client ids.</summary>
    public bool HoldClients => _ofClients.Count > 0;

    /// <summary>True when there is a quota for addresses.</summary>
    public bool HoldAddresses => _ofAddresses.Count > 0 || !double.IsInfinity(_ofOtherAddresses);

    /// <summary>
    /// The one quota of a kind that holds for a client, null for none: what names the user goes before what is for any user, and what names the
    /// client id before what is for any.
    /// </summary>
    public QuotaRule? Find(QuotaKind kind, string user, string clientId)
    {
        foreach (var ofUser in (ReadOnlySpan<string?>)[user, Default, null])
        {
            foreach (var ofClient in (ReadOnlySpan<string?>)[clientId, Default, null])
            {
                if (_ofClients.TryGetValue((kind, ofUser, ofClient), out var perSecond))
                {
                    return new QuotaRule(perSecond, ofUser is null ? null : user, ofClient is null ? null : clientId);
                }
            }
        }

        return null;
    }

    /// <summary>Connections that an address may open in a second; infinity for any number.</summary>
    public double ConnectionsPerSecond(IPAddress address) => _ofAddresses.GetValueOrDefault(address, _ofOtherAddresses);
}
