using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Decides whether a controller without data bootstraps a new cluster or joins an existing one. If all controllers are empty and know that
/// of each other, the one with the lowest ID bootstraps the cluster and the others join it. If a peer already has a cluster, this node is
/// new or has lost its disk, and joins once a majority has the whole log without it. In a dynamic quorum, the bootstrapping node starts as
/// the only voter and the others are added. Static voters that know the cluster ID bootstrap together, and count a formatted peer with an
/// empty log as empty. Owned by the loop of its connections.
/// </summary>
/// <param name="shared">The connections to the peers.</param>
/// <param name="nodeId">This node's ID.</param>
/// <param name="own">This controller's address.</param>
/// <param name="others">All other controllers, with their IDs if they are static voters.</param>
/// <param name="expected">What this node knows about its cluster.</param>
/// <param name="newId">Generates the ID of a new cluster.</param>
/// <param name="report">Logs what the node is waiting for.</param>
/// <param name="found">Receives the cluster, once.</param>
internal sealed class ClusterFounding(
    LinkLoop shared, int nodeId, HostAndPort own, IReadOnlyList<(int? Id, HostAndPort At)> others, ExpectedCluster expected,
    Func<string> newId, Action<string> report, Action<FoundCluster> found)
{
    private const sbyte OfControllers = 2;
    private const long AnswerMsMax = 2_000, AgainMs = 100, ReportMs = 3_000;
    private readonly List<Peer> _peers = [.. others.Select(other => new Peer(other.Id, other.At))];
    private readonly OthersAreWhole _others = new(nodeId);
    private string? _reported;
    private bool _isOver;

    // Read by the loop that serves the peers' requests.
    private volatile IReadOnlyList<(int Id, HostAndPort At)> _empty = [(nodeId, own)];

    /// <summary>The controllers that this node has seen empty, including itself. Any thread may read it.</summary>
    public IReadOnlyList<(int Id, HostAndPort At)> Empty => _empty;

    /// <summary>Starts polling the peers.</summary>
    public void Start()
    {
        _peers.ForEach(Ask);
        new LoopTimer(shared.Loop, Report).Set(ReportMs);
    }

    /// <summary>Stops polling and closes the connections.</summary>
    public void Stop()
    {
        _isOver = true;
        shared.Close();
    }

    private bool AreNamed => others[0].Id is not null;

    private bool AllWereEmpty => _empty.Count == _peers.Count + 1 && !expected.HasPartitions;

    private void Ask(Peer peer)
    {
        if (!_isOver)
        {
            shared.To(peer.At).Ask(
                new LinkCall<DescribeClusterResponse>(
                    new DescribeClusterRequest { EndpointType = OfControllers }, (response, fault) => Hear(peer, response, fault)),
                AnswerMsMax);
        }
    }

    private void Hear(Peer peer, DescribeClusterResponse? response, LinkFault fault)
    {
        if (_isOver)
        {
            return;
        }

        var answerer = response?.ControllerId ?? -1;
        if (!AreNamed && answerer != nodeId && !_peers.Exists(other => other != peer && other.Id == answerer))
        {
            peer.Id = answerer;
        }

        peer.IsEmpty = EmptyNodeHandler.IsAnswer(response) && answerer == peer.Id;
        peer.KnowsAll = peer.IsEmpty && response!.Brokers.Count == _peers.Count + 1;
        var cluster = response is { ErrorCode: ErrorCode.None } ? response.ClusterId : null;
        peer.Cluster = cluster is not null && expected.Allows(cluster) ? cluster : null;
        peer.Problem = peer.IsEmpty || peer.Cluster is not null ? null
            : cluster is not null ? $"it belongs to cluster {cluster}, but this node to cluster {expected.Id}"
            : EmptyNodeHandler.IsAnswer(response) ? $"node {answerer} responded{(AreNamed ? "" : ", and another node has the same ID")}"
            : response?.ErrorCode.ProtocolName() ?? $"{fault}";
        if (peer.IsEmpty)
        {
            NoteEmpty(peer);
        }
        else if (AreNamed && (peer.Cluster ?? expected.Id) is { } id && fault is LinkFault.None or LinkFault.TimedOut)
        {
            CheckUnused(peer, id);
        }

        if (peer.Cluster is not null)
        {
            Join(peer, peer.Cluster);
        }
        else if (_peers.TrueForAll(other => other.KnowsAll && other.Id > nodeId) && AllWereEmpty)
        {
            End(new FoundCluster(expected.Id ?? newId(), IsNew: true));
        }

        new LoopTimer(shared.Loop, () => Ask(peer)).Set(AgainMs);
    }

    private void NoteEmpty(Peer peer)
    {
        if (!_empty.Any(node => node.Id == peer.Id))
        {
            _empty = [.. _empty, (peer.Id!.Value, peer.At)];
        }

        if (AreNamed && AllWereEmpty && expected.Id is { } id)
        {
            End(new FoundCluster(id, IsNew: true));
        }
    }

    // A voter that was formatted in advance, as every Kafka controller is, has an empty log until a majority runs. Only such a voter grants
    // a pre-vote for an empty log, and a pre-vote changes no state. The request must have the voter's epoch, which a first rejection reveals.
    private void CheckUnused(Peer peer, string cluster, int epoch = 0)
    {
        const short PreVoteVersion = 2;
        var request = new VoteRequest
        {
            ClusterId = cluster,
            VoterId = peer.Id!.Value,
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { ReplicaEpoch = epoch, ReplicaId = nodeId, PreVote = true }] }],
        };
        var call = new LinkCall<VoteResponse>(request, (response, _) =>
        {
            if (_isOver || response is not { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var vote] }] })
            {
                return;
            }

            if (vote is { ErrorCode: ErrorCode.None, VoteGranted: true })
            {
                NoteEmpty(peer);
            }
            else if (vote.LeaderId < 0 && vote.LeaderEpoch > epoch)
            {
                CheckUnused(peer, cluster, vote.LeaderEpoch);
            }
        })
        {
            VersionMin = PreVoteVersion,
        };
        shared.To(peer.At).Ask(call, AnswerMsMax);
    }

    private void Join(Peer peer, string cluster)
    {
        if (_isOver || (cluster != expected.Id && _peers.Exists(other => other.Cluster is not null && other.Cluster != cluster)))
        {
            return;
        }

        // If all controllers were seen empty, this node cannot have forgotten a vote or an acknowledged record.
        if (AllWereEmpty || !(AreNamed || expected.KeepsDirectoryId))
        {
            End(new FoundCluster(cluster, IsNew: AreNamed) { AddsItself = AllWereEmpty && !AreNamed });
            return;
        }

        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { PartitionIndex = 0 }] }] };
        shared.To(peer.At).Ask(
            new LinkCall<DescribeQuorumResponse>(request, (response, _) =>
            {
                if (!_isOver && response?.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None } quorum] }] && _others.Judge(quorum))
                {
                    End(new FoundCluster(cluster, IsNew: false));
                }
            }),
            AnswerMsMax);
    }

    private void End(FoundCluster cluster)
    {
        if (!_isOver)
        {
            Stop();
            found(cluster);
        }
    }

    // Logs what the node is waiting for, whenever that changes.
    private void Report()
    {
        if (_isOver)
        {
            return;
        }

        var clusters = _peers.Where(peer => peer.Cluster is not null).ToList();
        var silent = string.Join(", ", _peers.Where(peer => peer.Problem is not null).Select(peer => $"{peer} ({peer.Problem})"));
        var text = clusters.DistinctBy(peer => peer.Cluster).Count() > 1
            ? "this node has no data yet, and the other controllers belong to different clusters: "
                + string.Join(", ", clusters.Select(peer => $"{peer} to {peer.Cluster}"))
            : clusters.Count > 0
                ? $"this node has no data, and will join cluster {clusters[0].Cluster}"
                    + (AreNamed ? " again once a majority of the controllers has the complete metadata log without it" : "")
                    + (silent.Length > 0 ? $"; no response from {silent}" : "")
            : expected.HasPartitions
                ? $"this node has partitions of cluster {expected.Id} but no metadata, and waits for a controller that has it; start the "
                    + "other controllers, or mount or restore the metadata directory" + (silent.Length > 0 ? $"; no response from {silent}" : "")
                : "this node has no data yet, and a new cluster is bootstrapped once all controllers confirm that they are empty; waiting for "
                    + (silent.Length > 0 ? silent : "the controllers to reach each other");
        if (text != _reported)
        {
            report(_reported = text);
        }

        new LoopTimer(shared.Loop, Report).Set(ReportMs);
    }

    /// <summary>Another controller and its latest response.</summary>
    private sealed class Peer(int? id, HostAndPort at)
    {
        /// <summary>The node ID from the configuration, or else from its response.</summary>
        public int? Id { get; set; } = id;

        public HostAndPort At => at;

        public bool IsEmpty { get; set; }

        /// <summary>Whether the peer has seen all controllers empty.</summary>
        public bool KnowsAll { get; set; }

        public string? Cluster { get; set; }

        public string? Problem { get; set; } = "no response yet";

        public override string ToString() => Id is null ? $"{at}" : $"{Id} at {at}";
    }
}
