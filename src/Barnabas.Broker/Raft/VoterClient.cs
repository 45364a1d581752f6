using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Sends Raft messages to the other voters and delivers their replies. It uses dedicated connections, because a vote must not wait behind a
/// fetch. Owned by the metadata loop.
/// </summary>
internal sealed class VoterClient(
    QuorumContext context,
    QuorumPeers peers,
    LeaderSearch search,
    VoterAddresses voterAddresses,
    Action<RaftMessage, ReplicaKey, RaftReply> onReply
)
{
    private const short PreVoteVersion = 2;
    private readonly PeerConnectionPool _connections = new(
        peers.Transport,
        context.Loop,
        peers.Randomness,
        $"raft-client-{context.Dependencies.Raft.Self.Key.Id}"
    )
    {
        Authentication = peers.Credentials,
        Traffic = context.Counters.Traffic,
    };

    /// <summary>Sends a message without retrying; the Raft node resends lost messages.</summary>
    public void Send(RaftMessage message, Voter to)
    {
        switch (message)
        {
            case VoteMessage vote:
                SendRequest<VoteResponse>(message, to, CreateRequest(vote, to.Key), vote.IsPreVote ? PreVoteVersion : (short)0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var partition] }] }
                        ? new RaftReply(partition.ErrorCode, partition.LeaderEpoch, partition.LeaderId, partition.VoteGranted)
                        : null
                );
                break;
            case BeginEpochMessage begin:
                SendRequest<BeginQuorumEpochResponse>(message, to, CreateRequest(begin, to.Key), 0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var partition] }] }
                        ? new RaftReply(partition.ErrorCode, partition.LeaderEpoch, partition.LeaderId, false)
                        : null
                );
                break;
            case EndEpochMessage end:
                SendRequest<EndQuorumEpochResponse>(message, to, CreateRequest(end), 0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var partition] }] }
                        ? new RaftReply(partition.ErrorCode, partition.LeaderEpoch, partition.LeaderId, false)
                        : null
                );
                break;
        }
    }

    /// <summary>Sends any other request to a controller. The response is null if the request fails.</summary>
    public void SendRequest<TResponse>(HostAndPort to, IMessage request, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse> =>
        _connections.GetConnection(to).Send(new PeerCall<TResponse>(request, (response, _) => done(response)), peers.RequestTimeoutMs);

    /// <summary>Queries the range of <c>kraft.version</c> that a controller supports. The result is null if the request fails.</summary>
    public void GetKRaftVersionRange(HostAndPort to, Action<FeatureRange?> done)
    {
        // Earlier versions of ApiVersions omit features whose minimum level is 0.
        const short FeaturesVersion = 4;
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };

        // The address comes from a request and is untrusted, so the connection is temporary and sends no credentials.
        var connection = new PeerConnection(_connections, to, authentication: null);
        var call = new PeerCall<ApiVersionsResponse>(request, (response, _) =>
        {
            connection.Close();
            done(
                response is not { ErrorCode: ErrorCode.None } ? null
                : response.SupportedFeatures.Find(feature => feature.Name == SupportedFeatures.KRaftVersion) is { } kraft
                    ? new FeatureRange(kraft.Name, kraft.MinVersion, kraft.MaxVersion)
                : new FeatureRange(SupportedFeatures.KRaftVersion, 0, 0)
            );
        }) { MinVersion = FeaturesVersion };
        connection.Send(call, peers.RequestTimeoutMs);
    }

    /// <summary>Closes the connections. Requests that were already written are still delivered.</summary>
    public void Close() => _connections.Close();

    private void SendRequest<TResponse>(RaftMessage message, Voter to, IMessage request, short minVersion, Func<TResponse, RaftReply?> read)
        where TResponse : class, IMessage<TResponse>
    {
        // EndQuorumEpoch goes to the first address only: it does not name its recipient, so another controller could accept it, and it need
        // not reach a voter that has moved.
        var remaining = new Queue<HostAndPort>(message is EndEpochMessage ? GetAddresses(to).Take(1) : GetAddresses(to));
        SendToNext();

        void SendToNext()
        {
            if (remaining.TryDequeue(out var endpoint))
            {
                SendRequest(endpoint, message, to, request, minVersion, read, SendToNext);
            }
        }
    }

    // The configured servers are tried too, because all hosts may have been renamed, and the log can record that only once there is a
    // leader. This is safe, because a controller rejects a message for another voter.
    private IEnumerable<HostAndPort> GetAddresses(Voter voter)
    {
        var addresses = new[] { voterAddresses.Find(voter.Key.Id), voterAddresses.FindInLog(voter.Key.Id) }.OfType<HostAndPort>();
        return (context.Node.Raft.KRaftVersion > 0 ? addresses.Concat(peers.Servers) : addresses).Distinct();
    }

    private void SendRequest<TResponse>(
        HostAndPort endpoint,
        RaftMessage message,
        Voter to,
        IMessage request,
        short minVersion,
        Func<TResponse, RaftReply?> read,
        Action tryNext
    )
        where TResponse : class, IMessage<TResponse>
    {
        var call = new PeerCall<TResponse>(request, (response, error) =>
        {
            if (
                response
                is VoteResponse { ErrorCode: ErrorCode.InconsistentClusterId }
                    or BeginQuorumEpochResponse { ErrorCode: ErrorCode.InconsistentClusterId }
            )
            {
                search.OnResponse(endpoint, isForeign: true);
            }

            // A voter that does not support pre-votes counts as granting one.
            var reply =
                response is not null ? read(response)
                : error == PeerFailure.Unsupported && minVersion == PreVoteVersion ? new RaftReply(ErrorCode.None, message.Epoch, -1, true)
                : null;
            if (reply is { Error: not ErrorCode.InvalidVoterKey })
            {
                voterAddresses.Record(to.Key.Id, endpoint);
                onReply(message, to.Key, reply);
            }
            else if (error != PeerFailure.Closed)
            {
                tryNext();
            }
        }) { MinVersion = minVersion };
        _connections.GetConnection(endpoint).Send(call, peers.RequestTimeoutMs);
    }

    private VoteRequest CreateRequest(VoteMessage vote, ReplicaKey to) =>
        new()
        {
            ClusterId = peers.ClusterId,
            VoterId = to.Id,
            Topics =
            [
                new()
                {
                    TopicName = TopicNames.ClusterMetadata,
                    Partitions =
                    [
                        new()
                        {
                            ReplicaEpoch = vote.Epoch,
                            ReplicaId = vote.From.Id,
                            ReplicaDirectoryId = vote.From.DirectoryId,
                            VoterDirectoryId = to.DirectoryId,
                            LastOffsetEpoch = vote.LastEpoch,
                            LastOffset = vote.EndOffset,
                            PreVote = vote.IsPreVote,
                        },
                    ],
                },
            ],
        };

    private BeginQuorumEpochRequest CreateRequest(BeginEpochMessage begin, ReplicaKey to) =>
        new()
        {
            ClusterId = peers.ClusterId,
            VoterId = to.Id,
            Topics =
            [
                new()
                {
                    TopicName = TopicNames.ClusterMetadata,
                    Partitions =
                    [
                        new()
                        {
                            VoterDirectoryId = to.DirectoryId,
                            LeaderId = begin.From.Id,
                            LeaderEpoch = begin.Epoch,
                        },
                    ],
                },
            ],
            LeaderEndpoints =
            [
                .. context.Dependencies.Raft.Self.Endpoints.Select(endpoint => new BeginQuorumEpochRequest.LeaderEndpoint
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = endpoint.Port,
                }),
            ],
        };

    private EndQuorumEpochRequest CreateRequest(EndEpochMessage end) =>
        new()
        {
            ClusterId = peers.ClusterId,
            Topics =
            [
                new()
                {
                    TopicName = TopicNames.ClusterMetadata,
                    Partitions =
                    [
                        new()
                        {
                            LeaderId = end.From.Id,
                            LeaderEpoch = end.Epoch,
                            PreferredSuccessors = [.. end.Successors.Select(key => key.Id)],
                            PreferredCandidates =
                            [
                                .. end.Successors.Select(key => new EndQuorumEpochRequest.ReplicaInfo
                                {
                                    CandidateId = key.Id,
                                    CandidateDirectoryId = key.DirectoryId,
                                }),
                            ],
                        },
                    ],
                },
            ],
            LeaderEndpoints =
            [
                .. context.Dependencies.Raft.Self.Endpoints.Select(endpoint => new EndQuorumEpochRequest.LeaderEndpoint
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = endpoint.Port,
                }),
            ],
        };
}
