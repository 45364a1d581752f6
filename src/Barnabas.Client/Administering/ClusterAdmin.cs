using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Describes the cluster and its brokers, and manages feature levels. Immutable.</summary>
public sealed class ClusterAdmin
{
    private const short FirstVersionWithFencedBrokers = 2;
    private const sbyte ControllerEndpointType = 2;

    private readonly AdminCalls _calls;

    internal ClusterAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns the cluster ID, the active controller and the registered brokers.</summary>
    public async Task<ClusterInfo> DescribeAsync(CancellationToken cancel = default)
    {
        // KRaft brokers report an arbitrary broker as the controller, so the active controller comes from DescribeQuorum. A ZooKeeper
        // cluster has no quorum, and its brokers report the active controller.
        var deadline = _calls.Begin(cancel);
        var quorum = AdminCalls.IfSupportedAsync(QuorumRequests.DescribeAsync(_calls, deadline));
        var reply = await SendDescribeClusterAsync(deadline).ConfigureAwait(false);
        var leader = await quorum.ConfigureAwait(false) is { } found ? QuorumRequests.GetPartition(found).LeaderId : reply.ControllerId;
        return new ClusterInfo(reply.ClusterId, leader < 0 ? null : leader, GetNodes(reply));
    }

    /// <summary>Unregisters a decommissioned broker. Reassign its partitions first.</summary>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task UnregisterBrokerAsync(int id, CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<UnregisterBrokerResponse>(
                RequestTarget.AnyWithoutHedging,
                new UnregisterBrokerRequest { BrokerId = id },
                $"broker {id}",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>Lists the API versions that a broker supports, sorted by API key.</summary>
    public Task<IReadOnlyList<ServedApi>> ListApisAsync(int broker, CancellationToken cancel = default) =>
        ListApisAsync((int?)broker, cancel);

    /// <summary>Lists the supported features and their finalized levels, sorted by name.</summary>
    public async Task<IReadOnlyList<FeatureInfo>> ListFeaturesAsync(CancellationToken cancel = default) =>
        (await DescribeFeaturesAsync(null, cancel).ConfigureAwait(false)).Features;

    /// <summary>Changes the finalized level of a feature.</summary>
    /// <exception cref="BarnabasException">A node does not support the level, or <paramref name="change"/> does not permit the
    /// downgrade.</exception>
    public Task SetFeatureAsync(string name, int level, FeatureChange change = FeatureChange.Upgrade, CancellationToken cancel = default) =>
        SetFeaturesAsync([(name, level, change)], validateOnly: false, cancel);

    /// <summary>Lists the API versions of one broker, or of any for null.</summary>
    internal async Task<IReadOnlyList<ServedApi>> ListApisAsync(int? broker, CancellationToken cancel)
    {
        var reply = await SendApiVersionsAsync(broker, $"broker {broker}", cancel).ConfigureAwait(false);
        return [.. (reply.ApiKeys ?? []).Select(api => new ServedApi(api.ApiKey, api.MinVersion, api.MaxVersion)).OrderBy(api => api.Key)];
    }

    /// <summary>Returns the features as one broker knows them, or any broker for null, and the epoch of the finalized levels.</summary>
    internal async Task<(IReadOnlyList<FeatureInfo> Features, long Epoch)> DescribeFeaturesAsync(int? broker, CancellationToken cancel)
    {
        var reply = await SendApiVersionsAsync(broker, "features", cancel).ConfigureAwait(false);
        var finalized = (reply.FinalizedFeatures ?? []).ToLookup(feature => feature.Name, feature => (int)feature.MaxVersionLevel);
        return (
            [
                .. (reply.SupportedFeatures ?? [])
                    .Select(feature => new FeatureInfo(
                        feature.Name,
                        finalized[feature.Name].FirstOrDefault(),
                        feature.MinVersion,
                        feature.MaxVersion
                    ))
                    .OrderBy(feature => feature.Name, StringComparer.Ordinal),
            ],
            reply.FinalizedFeaturesEpoch
        );
    }

    /// <summary>Changes several finalized levels with one request, or only lets the controller validate the change.</summary>
    internal async Task SetFeaturesAsync(
        IReadOnlyList<(string Name, int Level, FeatureChange Change)> updates,
        bool validateOnly,
        CancellationToken cancel
    )
    {
        // Version 0 has no upgrade type. Its AllowDowngrade flag permits a safe downgrade.
        UpdateFeaturesRequest CreateRequest(short version) =>
            new()
            {
                TimeoutMs = _calls.BrokerTimeoutMs,
                ValidateOnly = validateOnly,
                FeatureUpdates =
                [
                    .. updates.Select(
                        UpdateFeaturesRequest.FeatureUpdateKey (each) =>
                            version == 0 && each.Change == FeatureChange.SafeDowngrade
                                ? new()
                                {
                                    Feature = each.Name,
                                    MaxVersionLevel = (short)each.Level,
                                    AllowDowngrade = true,
                                }
                                : new()
                                {
                                    Feature = each.Name,
                                    MaxVersionLevel = (short)each.Level,
                                    UpgradeType = (sbyte)each.Change,
                                }
                    ),
                ],
            };

        var reply = await _calls
            .SendAsync<UpdateFeaturesResponse>(
                RequestTarget.AnyWithoutHedging,
                CreateRequest,
                string.Join(", ", updates.Select(each => each.Name)),
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        reply.Results?.ForEach(result => failures.Check(result.Feature, result.ErrorCode, result.ErrorMessage));
        failures.ThrowIfAny();
    }

    /// <summary>Returns the cluster ID and the brokers without the active controller, so it works while there is none.</summary>
    internal async Task<ClusterInfo> DescribeBrokersAsync(CancellationToken cancel)
    {
        var reply = await SendDescribeClusterAsync(_calls.Begin(cancel)).ConfigureAwait(false);
        return new ClusterInfo(reply.ClusterId, null, GetNodes(reply));
    }

    /// <summary>Returns the cluster ID and the controllers. The client's bootstrap servers must be controllers.</summary>
    internal async Task<ClusterInfo> DescribeControllersAsync(CancellationToken cancel)
    {
        // A controller that knows no leader yet is asked again.
        var reply = await _calls
            .SendAsync<DescribeClusterResponse>(
                RequestTarget.Any,
                new DescribeClusterRequest { EndpointType = ControllerEndpointType },
                "controllers",
                response =>
                    response is { ErrorCode: ErrorCode.None, ControllerId: < 0 }
                        ? (ErrorCode.LeaderNotAvailable, null)
                        : (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return new ClusterInfo(reply.ClusterId, reply.ControllerId, GetNodes(reply));
    }

    private Task<DescribeClusterResponse> SendDescribeClusterAsync(Deadline deadline) =>
        _calls.SendAsync<DescribeClusterResponse>(
            RequestTarget.Any,
            version => new DescribeClusterRequest { IncludeFencedBrokers = version >= FirstVersionWithFencedBrokers },
            "cluster",
            response => (response.ErrorCode, response.ErrorMessage),
            deadline
        );

    private static BrokerInfo[] GetNodes(DescribeClusterResponse response) =>
        [
            .. (response.Brokers ?? [])
                .Select(node => new BrokerInfo(node.BrokerId, node.Host, node.Port, node.Rack, node.IsFenced))
                .OrderBy(node => node.Id),
        ];

    private Task<ApiVersionsResponse> SendApiVersionsAsync(int? broker, string item, CancellationToken cancel) =>
        _calls.SendAsync<ApiVersionsResponse>(
            broker is { } id ? new RequestTarget.Node(id) : RequestTarget.Any,
            new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "0" },
            item,
            response => (response.ErrorCode, null),
            _calls.Begin(cancel)
        );
}
