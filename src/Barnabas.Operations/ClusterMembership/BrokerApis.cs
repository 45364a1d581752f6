using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Operations.ClusterMembership;

/// <summary>Detects the features of a broker by its APIs. It needs no permission. Stateless.</summary>
internal static class BrokerApis
{
    /// <summary>Returns the first Barnabas broker that responds, or null if all brokers are Apache Kafka.</summary>
    public static async Task<int?> FindBarnabasAsync(Admin admin, CancellationToken cancellationToken)
    {
        var brokers = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        var probes = brokers.Select(ProbeAsync).ToList();
        await foreach (var probe in Task.WhenEach(probes).ConfigureAwait(false))
        {
            if (probe.IsCompletedSuccessfully && await probe.ConfigureAwait(false) is { } broker)
            {
                return broker;
            }
        }

        // A broker that did not respond may be Barnabas, so its failure is thrown.
        await Task.WhenAll(probes).ConfigureAwait(false);
        return null;

        async Task<int?> ProbeAsync(int broker) =>
            await ServesAsync(admin, broker, ApiKey.DescribeStatistics, cancellationToken).ConfigureAwait(false) ? broker : null;
    }

    /// <summary>Returns whether a broker serves a private API.</summary>
    public static async Task<bool> ServesAsync(Admin admin, int broker, ApiKey key, CancellationToken cancellationToken)
    {
        var request = PrivateApis.Request(new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "0" });
        var response = await admin
            .Calls.SendAsync<ApiVersionsResponse>(
                new RequestTarget.Node(broker),
                request,
                each => each.ErrorCode,
                admin.Calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        return response.ApiKeys.Exists(api => api.ApiKey == (short)key);
    }
}
