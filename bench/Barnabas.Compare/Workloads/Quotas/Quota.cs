using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Quotas;

/// <summary>A quota of a client ID or of the loopback address, or a limit of the broker. Immutable.</summary>
internal sealed record Quota(string Key, int Limit)
{
    /// <summary>The keys that do not apply to a client ID.</summary>
    public const string AddressConnections = "connection_creation_rate",
        BrokerConnections = "max.connection.creation.rate";

    public void Apply(LoadClient admin, string clientId)
    {
        if (Key == BrokerConnections)
        {
            admin.SetConfig(LoadClient.BrokerResource, "", Key, $"{Limit}");
            return;
        }

        var (type, name) = Key == AddressConnections ? ("ip", "127.0.0.1") : ("client-id", clientId);
        var request = new AlterClientQuotasRequest
        {
            Entries = [new() { Entity = [new() { EntityType = type, EntityName = name }], Ops = [new() { Key = Key, Value = Limit }] }],
        };
        LoadClient.EnsureSuccess(admin.Call<AlterClientQuotasResponse>(request, 1).Entries[0].ErrorCode);
    }
}
