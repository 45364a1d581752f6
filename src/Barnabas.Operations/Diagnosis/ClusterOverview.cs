using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;

namespace Barnabas.Operations.Diagnosis;

/// <summary>A broker, a controller, or a node with both roles. Immutable.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Roles"><c>broker</c>, <c>controller</c> or <c>broker,controller</c>. Only voters count as controllers.</param>
/// <param name="State"><c>up</c>, <c>cordoned</c>, <c>disk offline</c>, <c>unreachable</c> or <c>down</c>.</param>
/// <param name="Address">The address for clients, or that of a dedicated controller; null if it is unknown.</param>
/// <param name="Rack">The rack, or null.</param>
/// <param name="Load">The replicas, or null for a dedicated controller.</param>
/// <param name="FreeBytes">The free space of the log directories, or null if it is unknown.</param>
internal sealed record NodeOverview(int Id, string Roles, string State, string? Address, string? Rack, BrokerLoad? Load, long? FreeBytes);

/// <summary>The nodes and partitions of a cluster, also while nodes or the controller quorum do not respond. Immutable.</summary>
/// <param name="Cluster">The partitions and the disks.</param>
/// <param name="Quorum">The quorum, or null if no active controller responded.</param>
/// <param name="Nodes">The nodes, sorted by ID.</param>
internal sealed record ClusterOverview(ClusterSnapshot Cluster, QuorumInfo? Quorum, IReadOnlyList<NodeOverview> Nodes)
{
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(8);

    /// <summary>Reads the overview.</summary>
    /// <exception cref="BarnabasException">No broker responds, or the principal may not describe the cluster.</exception>
    public static async Task<ClusterOverview> ReadAsync(Admin admin, CancellationToken cancellationToken)
    {
        var brokers = await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false);
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        async Task<T?> IfRespondingAsync<T>(Func<CancellationToken, Task<T>> send)
            where T : class
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(NodeTimeout);
            try
            {
                return await AdminCalls.IfSupportedAsync(send(timeout.Token)).ConfigureAwait(false);
            }
            catch (Exception error) when (error is OperationCanceledException or BarnabasException { IsRetriable: true })
            {
                cancellationToken.ThrowIfCancellationRequested();
                return null;
            }
        }

        // A broker responds to the requests of a connection in order, so those that may wait for a controller are sent last.
        var dirs = await Task.WhenAll(
                brokers
                    .Brokers.Where(broker => !broker.IsFenced)
                    .Select(broker => IfRespondingAsync(token => admin.Replicas.ListLogDirsAsync([broker.Id], null, token)))
            )
            .ConfigureAwait(false);
        var quorum = await IfRespondingAsync(admin.Quorum.DescribeAsync).ConfigureAwait(false);
        var running = quorum is null ? null : await IfRespondingAsync(admin.Replicas.ListReassignmentsAsync).ConfigureAwait(false);
        return Create(new ClusterSnapshot(brokers, topics, [.. dirs.SelectMany(each => each ?? [])], running ?? []), quorum);
    }

    /// <summary>Describes the nodes of a snapshot and a quorum.</summary>
    public static ClusterOverview Create(ClusterSnapshot cluster, QuorumInfo? quorum)
    {
        var loads = cluster.GetLoads([]).ToDictionary(load => load.Broker);
        return new ClusterOverview(
            cluster,
            quorum,
            [
                .. loads
                    .Keys.Union(quorum?.Voters.Select(voter => voter.Id) ?? [])
                    .Order()
                    .Select(id => DescribeNode(id, cluster, quorum, loads.GetValueOrDefault(id))),
            ]
        );
    }

    private static NodeOverview DescribeNode(int id, ClusterSnapshot cluster, QuorumInfo? quorum, BrokerLoad? load)
    {
        var voter = quorum?.Voters.FirstOrDefault(each => each.Id == id);
        if (load is null)
        {
            var endpoint = quorum!.Endpoints[id].FirstOrDefault();
            return new(id, "controller", quorum.IsAvailable(voter!) ? "up" : "down", endpoint?.Url.Split("://")[1], null, null, null);
        }

        var broker = cluster.Cluster.Brokers.FirstOrDefault(each => each.Id == id);
        var dirs = cluster.LogDirs.Where(dir => dir.Broker == id).ToList();
        var state = dirs switch
        {
            _ when !cluster.LiveBrokers.Contains(id) => "down",
            [] => "unreachable",
            _ when dirs.Exists(dir => dir.IsFailed) => "disk offline",
            _ => dirs.TrueForAll(dir => dir.IsCordoned) ? "cordoned" : "up",
        };
        return new(
            id,
            voter is null ? "broker" : "broker,controller",
            state,
            broker is { Host.Length: > 0 } ? $"{broker.Host}:{broker.Port}" : null,
            broker?.Rack,
            load,
            dirs.Exists(dir => dir.UsableBytes is not null) ? dirs.Sum(dir => dir.UsableBytes) : null
        );
    }
}
