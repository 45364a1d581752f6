using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Describes the cluster and its brokers, and manages feature levels. Immutable.</summary>
public sealed class ClusterAdmin
{
    private const short FirstVersionWithFencedBrokers = 2;

    private readonly AdminCalls _calls;

    internal ClusterAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns the cluster ID, the active controller and the registered brokers.</summary>
    public async Task<ClusterInfo> DescribeAsync(CancellationToken cancel = default)
    {
        // KRaft brokers report an arbitrary broker as the controller, so the active controller comes from DescribeQuorum. A ZooKeeper
        // cluster has no quorum, and its brokers report the active controller.
        var deadline = _calls.Begin(cancel);
        var quorum = AdminCalls.IfSupportedAsync(QuorumRequests.DescribeAsync(_calls, deadline));
        var reply = await _calls.SendAsync<DescribeClusterResponse>(
            RequestTarget.Any, version => new DescribeClusterRequest { IncludeFencedBrokers = version >= FirstVersionWithFencedBrokers },
            "cluster", response => (response.ErrorCode, response.ErrorMessage), deadline)
            .ConfigureAwait(false);
        var leader = await quorum.ConfigureAwait(false) is { } found ? QuorumRequests.GetPartition(found).LeaderId : reply.ControllerId;
        return new ClusterInfo(
            reply.ClusterId, leader < 0 ? null : leader,
            [.. (reply.Brokers ?? []).Select(
                broker => new BrokerInfo(broker.BrokerId, broker.Host, broker.Port, broker.Rack, broker.IsFenced))
                .OrderBy(broker => broker.Id)]);
    }

    /// <summary>Unregisters a decommissioned broker. Reassign its partitions first.</summary>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task UnregisterBrokerAsync(int id, CancellationToken cancel = default)
    {
        var reply = await _calls.SendAsync<UnregisterBrokerResponse>(
            RequestTarget.AnyWithoutHedging, new UnregisterBrokerRequest { BrokerId = id }, $"broker {id}",
            response => (response.ErrorCode, response.ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Lists the API versions that a broker supports, sorted by API key.</summary>
    public async Task<IReadOnlyList<ServedApi>> ListApisAsync(int broker, CancellationToken cancel = default)
    {
        var reply = await _calls.SendAsync<ApiVersionsResponse>(
            new RequestTarget.Node(broker), CreateApiVersionsRequest(), $"broker {broker}", response => (response.ErrorCode, null),
            _calls.Begin(cancel)).ConfigureAwait(false);
        return [.. (reply.ApiKeys ?? []).Select(api => new ServedApi(api.ApiKey, api.MinVersion, api.MaxVersion)).OrderBy(api => api.Key)];
    }

    /// <summary>Lists the supported features and their finalized levels, sorted by name.</summary>
    public async Task<IReadOnlyList<FeatureInfo>> ListFeaturesAsync(CancellationToken cancel = default)
    {
        var reply = await _calls.SendAsync<ApiVersionsResponse>(
            RequestTarget.Any, CreateApiVersionsRequest(), "features", response => (response.ErrorCode, null),
            _calls.Begin(cancel)).ConfigureAwait(false);
        var finalized = (reply.FinalizedFeatures ?? []).ToLookup(feature => feature.Name, feature => (int)feature.MaxVersionLevel);
        return [.. (reply.SupportedFeatures ?? []).Select(feature => new FeatureInfo(
            feature.Name, finalized[feature.Name].FirstOrDefault(), feature.MinVersion, feature.MaxVersion))
            .OrderBy(feature => feature.Name, StringComparer.Ordinal)];
    }

    /// <summary>Changes the finalized level of a feature.</summary>
    /// <exception cref="BarnabasException">A node does not support the level, or <paramref name="change"/> does not permit the
    /// downgrade.</exception>
    public async Task SetFeatureAsync(
        string name, int level, FeatureChange change = FeatureChange.Upgrade, CancellationToken cancel = default)
    {
        // Version 0 has no upgrade type. Its AllowDowngrade flag permits a safe downgrade.
        UpdateFeaturesRequest CreateRequest(short version) => new()
        {
            TimeoutMs = _calls.BrokerTimeoutMs,
            FeatureUpdates =
            [
                version == 0 && change == FeatureChange.SafeDowngrade
                    ? new() { Feature = name, MaxVersionLevel = (short)level, AllowDowngrade = true }
                    : new() { Feature = name, MaxVersionLevel = (short)level, UpgradeType = (sbyte)change },
            ],
        };

        var reply = await _calls.SendAsync<UpdateFeaturesResponse>(
            RequestTarget.AnyWithoutHedging, CreateRequest, name, response => (response.ErrorCode, response.ErrorMessage),
            _calls.Begin(cancel))
            .ConfigureAwait(false);
        foreach (var result in reply.Results ?? [])
        {
            AdminFailureCollector.ThrowIf(name, result.ErrorCode, result.ErrorMessage);
        }
    }

    private static ApiVersionsRequest CreateApiVersionsRequest() => new() { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "0" };
}
