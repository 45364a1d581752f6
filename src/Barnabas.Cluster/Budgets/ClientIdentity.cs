using Barnabas.Cluster.Security;

namespace Barnabas.Cluster.Budgets;

/// <summary>The client that adds state to a broker. Immutable.</summary>
/// <param name="Principal">The principal of the client's connection.</param>
/// <param name="ClientId">The client ID, or an empty string.</param>
/// <param name="Host">The client's address.</param>
public sealed record ClientIdentity(Principal Principal, string ClientId, string Host)
{
    private const int MaxShownLength = 200;

    /// <summary>Stands for the broker's own requests, such as those that initialize share partitions.</summary>
    public static ClientIdentity Broker { get; } = new(new Principal("Broker", "local"), "", "localhost");

    /// <summary>Returns a hash that ignores the digits of the client ID, because client libraries number their instances.</summary>
    internal uint GetApplicationHash()
    {
        // FNV-1a, because string.GetHashCode differs between runs.
        var hash = 2166136261u;
        foreach (var part in (ReadOnlySpan<string>)[Principal.Name, Host])
        {
            foreach (var unit in part)
            {
                hash = (hash ^ unit) * 16777619u;
            }
        }

        foreach (var unit in ClientId)
        {
            hash = char.IsAsciiDigit(unit) ? hash : (hash ^ unit) * 16777619u;
        }

        return hash ^ (hash >> 16);
    }

    /// <summary>Returns the identity with a client ID that is short enough to retain and to log.</summary>
    internal ClientIdentity Shorten() => ClientId.Length <= MaxShownLength ? this : this with { ClientId = ClientId[..MaxShownLength] };
}
