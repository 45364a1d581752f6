using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Decides whether a controller without data bootstraps a new cluster or joins an existing one. If every controller has seen that all
/// controllers are empty, the one with the lowest ID bootstraps the cluster and the others join it. If a peer already has a cluster, this
/// node is new or has lost its disk, and joins once a majority of the voters, not counting this node, has the whole log. In a dynamic
/// quorum, the bootstrapping node starts as the only voter and the others are added. Static voters that know the cluster ID bootstrap
/// together, and count a formatted peer with an empty log as empty. Owned by the loop of its connections.
/// </summary>
/// <param name="connections">The connections to the peers.</param>
/// <param name="nodeId">This node's ID.</param>
/// <param name="localAddress">This controller's address.</param>
/// <param name="others">All other controllers, with their IDs if they are static voters.</param>
/// <param name="expected">What this node knows about its cluster.</param>
/// <param name="newId">Generates the ID of a new cluster.</param>
/// <param name="report">Logs what the node is waiting for.</param>
/// <param name="found">Receives the cluster, once.</param>
internal sealed class ClusterBootstrap(
    PeerConnectionPool connections,
    int nodeId,
    HostAndPort localAddress,
    IReadOnlyList<(int? Id, HostAndPort Address)> others,
    ExpectedCluster expected,
    Func<string> newId,
    Action<string> report,
    Action<DiscoveredCluster> found
)
{
    private const sbyte ControllerEndpointType = 2;
    private const long RequestTimeoutMs = 2_000,
        PollIntervalMs = 100,
        ReportIntervalMs = 3_000;
    private readonly List<Peer> _peers = [.. others.Select(other => new Peer(other.Id, other.Address))];
    private readonly VoterRejoinCheck _rejoinCheck = new(nodeId);
    private string? _reported;
    private bool _isStopped;

    // Read by the loop that serves the peers' requests.
    private volatile IReadOnlyList<(int Id, HostAndPort Address)> _empty = [(nodeId, localAddress)];

    /// <summary>The controllers that this node has seen empty, including itself. Any thread may read it.</summary>
    public IReadOnlyList<(int Id, HostAndPort Address)> Empty => _empty;

    /// <summary>Starts polling the peers.</summary>
    public void Start()
    {
        _peers.ForEach(Poll);
        new LoopTimer(connections.Loop, Report).Set(ReportIntervalMs);
    }

    /// <summary>Stops polling and closes the connections.</summary>
    public void Stop()
    {
        _isStopped = true;
        connections.Close();
    }

    private bool IsStaticQuorum => others[0].Id is not null;

    private bool AllWereEmpty => _empty.Count == _peers.Count + 1 && expected is { HasPartitions: false, Damage: null };

    private void Poll(Peer peer)
    {
        if (!_isStopped)
        {
            connections
                .GetConnection(peer.Address)
                .Send(
                    new PeerCall<DescribeClusterResponse>(
                        new DescribeClusterRequest { EndpointType = ControllerEndpointType },
                        (response, error) => OnResponse(peer, response, error)
                    ),
                    RequestTimeoutMs
                );
        }
    }

    private void OnResponse(Peer peer, DescribeClusterResponse? response, PeerFailure error)
    {
        if (_isStopped)
        {
            return;
        }

        var responderId = response?.ControllerId ?? -1;
        if (!IsStaticQuorum && responderId != nodeId && !_peers.Exists(other => other != peer && other.Id == responderId))
        {
            peer.Id = responderId;
        }

        peer.IsEmpty = EmptyNodeHandler.IsEmptyResponse(response) && responderId == peer.Id;
        peer.HasSeenAllEmpty = peer.IsEmpty && response!.Brokers.Count == _peers.Count + 1;
        var cluster = response is { ErrorCode: ErrorCode.None } ? response.ClusterId : null;
        peer.Cluster = cluster is not null && expected.Allows(cluster) ? cluster : null;
        peer.Problem = DescribeProblem(peer, cluster, response, error);
        if (peer.IsEmpty)
        {
            MarkEmpty(peer);
        }
        else if (IsStaticQuorum && (peer.Cluster ?? expected.Id) is { } id && error is PeerFailure.None or PeerFailure.TimedOut)
        {
            CheckUnused(peer, id);
        }

        if (peer.Cluster is not null)
        {
            Join(peer, peer.Cluster);
        }
        else if (_peers.TrueForAll(other => other.HasSeenAllEmpty && other.Id > nodeId) && AllWereEmpty)
        {
            Complete(new DiscoveredCluster(expected.Id ?? newId(), IsNew: true));
        }

        new LoopTimer(connections.Loop, () => Poll(peer)).Set(PollIntervalMs);
    }

    private string? DescribeProblem(Peer peer, string? cluster, DescribeClusterResponse? response, PeerFailure error)
    {
        if (peer.IsEmpty || peer.Cluster is not null)
        {
            return null;
        }

        if (cluster is not null)
        {
            return $"it belongs to cluster {cluster}, but this node to cluster {expected.Id}";
        }

        return EmptyNodeHandler.IsEmptyResponse(response)
            ? $"node {response!.ControllerId} responded{(IsStaticQuorum ? "" : ", and another node has the same ID")}"
            : response?.ErrorCode.ProtocolName() ?? $"{error}";
    }

    private void MarkEmpty(Peer peer)
    {
        if (!_empty.Any(node => node.Id == peer.Id))
        {
            _empty = [.. _empty, (peer.Id!.Value, peer.Address)];
        }

        if (IsStaticQuorum && AllWereEmpty && expected.Id is { } id)
        {
            Complete(new DiscoveredCluster(id, IsNew: true));
        }
    }

    // Uses a pre-vote, which changes no state, to find out whether a formatted voter has an empty log: only such a voter grants a pre-vote
    // to a candidate with an empty log. A voter that was formatted in advance, as every Kafka controller is, has an empty log until a
    // majority runs. The request must carry the voter's epoch, which a first rejection reveals.
    private void CheckUnused(Peer peer, string cluster, int epoch = 0)
    {
        const short PreVoteVersion = 2;
        var request = new VoteRequest
        {
            ClusterId = cluster,
            VoterId = peer.Id!.Value,
            Topics =
            [
                new()
                {
                    TopicName = TopicNames.ClusterMetadata,
                    Partitions =
                    [
                        new()
                        {
                            ReplicaEpoch = epoch,
                            ReplicaId = nodeId,
                            PreVote = true,
                        },
                    ],
                },
            ],
        };
        var call = new PeerCall<VoteResponse>(request, (response, _) =>
        {
            if (_isStopped || response is not { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var vote] }] })
            {
                return;
            }

            if (vote is { ErrorCode: ErrorCode.None, VoteGranted: true })
            {
                MarkEmpty(peer);
            }
            else if (vote.LeaderId < 0 && vote.LeaderEpoch > epoch)
            {
                CheckUnused(peer, cluster, vote.LeaderEpoch);
            }
        }) { MinVersion = PreVoteVersion };
        connections.GetConnection(peer.Address).Send(call, RequestTimeoutMs);
    }

    private void Join(Peer peer, string cluster)
    {
        if (_isStopped || (cluster != expected.Id && _peers.Exists(other => other.Cluster is not null && other.Cluster != cluster)))
        {
            return;
        }

        // If all controllers were seen empty, this node cannot have forgotten a vote or an acknowledged record.
        if (AllWereEmpty || !(IsStaticQuorum || expected.KeepsDirectoryId))
        {
            Complete(new DiscoveredCluster(cluster, IsNew: IsStaticQuorum) { AutoJoin = AllWereEmpty && !IsStaticQuorum });
            return;
        }

        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { PartitionIndex = 0 }] }],
        };
        connections
            .GetConnection(peer.Address)
            .Send(new PeerCall<DescribeQuorumResponse>(request, (response, _) =>
                {
                    if (
                        !_isStopped
                        && response?.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None } quorum] }]
                        && _rejoinCheck.IsSafe(quorum)
                    )
                    {
                        Complete(new DiscoveredCluster(cluster, IsNew: false));
                    }
                }), RequestTimeoutMs);
    }

    private void Complete(DiscoveredCluster cluster)
    {
        if (!_isStopped)
        {
            Stop();
            found(cluster);
        }
    }

    // Logs what the node is waiting for, whenever that changes.
    private void Report()
    {
        if (_isStopped)
        {
            return;
        }

        var clusters = _peers.Where(peer => peer.Cluster is not null).ToList();
        var unreachable = string.Join(", ", _peers.Where(peer => peer.Problem is not null).Select(peer => $"{peer} ({peer.Problem})"));
        var message = DescribeWait(clusters, unreachable);
        if (message != _reported)
        {
            report(_reported = message);
        }

        new LoopTimer(connections.Loop, Report).Set(ReportIntervalMs);
    }

    private string DescribeWait(List<Peer> clusters, string unreachable)
    {
        if (expected.Damage is not null)
        {
            return "this node replaces its damaged metadata once a majority of the controllers has the complete log without it. Start the "
                + "other controllers, or restore the directory from a backup"
                + (unreachable.Length > 0 ? $"; no response from {unreachable}" : "");
        }

        if (clusters.DistinctBy(peer => peer.Cluster).Count() > 1)
        {
            return "this node has no data yet, and the other controllers belong to different clusters: "
                + string.Join(", ", clusters.Select(peer => $"{peer} to {peer.Cluster}"));
        }

        if (clusters.Count > 0)
        {
            return $"this node has no data, and will join cluster {clusters[0].Cluster}"
                + (IsStaticQuorum ? " again once a majority of the controllers has the complete metadata log without it" : "")
                + (unreachable.Length > 0 ? $"; no response from {unreachable}" : "");
        }

        return expected.HasPartitions
            ? $"this node has partitions of cluster {expected.Id} but no metadata, and waits for a controller that has it; start the "
                + "other controllers, or mount or restore the metadata directory"
                + (unreachable.Length > 0 ? $"; no response from {unreachable}" : "")
            : "this node has no data yet, and a new cluster is bootstrapped once all controllers confirm that they are "
                + "empty; waiting for "
                + (unreachable.Length > 0 ? unreachable : "the controllers to reach each other");
    }

    /// <summary>Another controller and its latest response.</summary>
    private sealed class Peer(int? id, HostAndPort address)
    {
        /// <summary>The node ID from the configuration, or else from its response.</summary>
        public int? Id { get; set; } = id;

        public HostAndPort Address => address;

        public bool IsEmpty { get; set; }

        /// <summary>Whether the peer has seen all controllers empty.</summary>
        public bool HasSeenAllEmpty { get; set; }

        public string? Cluster { get; set; }

        public string? Problem { get; set; } = "no response yet";

        public override string ToString() => Id is null or < 0 ? $"{address}" : $"{Id} at {address}";
    }
}
