using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Sends Raft messages to the other voters and delivers their replies. It uses dedicated connections, because a vote must not wait behind a
/// fetch. Owned by the metadata loop.
/// </summary>
internal sealed class VoterLinks(
    QuorumContext context, QuorumPeers peers, LeaderSearch search, VoterPlaces places, Action<RaftMessage, ReplicaKey, RaftReply> onReply)
{
    private const short PreVoteVersion = 2;
    private readonly LinkLoop _shared = new(
        peers.Wire, context.Loop, peers.Randomness, $"raft-client-{context.Setup.Raft.Self.Key.Id}")
    {
        Login = peers.Login,
    };

    /// <summary>Sends a message without retrying; the Raft node resends lost messages.</summary>
    public void Send(RaftMessage message, Voter to)
    {
        switch (message)
        {
            case VoteWish wish:
                Ask<VoteResponse>(message, to, Request(wish, to.Key), wish.IsPreVote ? PreVoteVersion : (short)0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var answer] }] }
                        ? new RaftReply(answer.ErrorCode, answer.LeaderEpoch, answer.LeaderId, answer.VoteGranted) : null);
                break;
            case LeaderBegins begin:
                Ask<BeginQuorumEpochResponse>(message, to, Request(begin, to.Key), 0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var answer] }] }
                        ? new RaftReply(answer.ErrorCode, answer.LeaderEpoch, answer.LeaderId, false) : null);
                break;
            case LeaderEnds end:
                Ask<EndQuorumEpochResponse>(message, to, Request(end), 0, response =>
                    response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [var answer] }] }
                        ? new RaftReply(answer.ErrorCode, answer.LeaderEpoch, answer.LeaderId, false) : null);
                break;
        }
    }

    /// <summary>Sends any other request to a controller. The response is null if the request fails.</summary>
    public void Ask<TResponse>(HostAndPort to, IMessage request, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse> =>
        _shared.To(to).Ask(new LinkCall<TResponse>(request, (response, _) => done(response)), peers.RequestTimeoutMs);

    /// <summary>Queries the range of <c>kraft.version</c> that a controller supports. The result is null if the request fails.</summary>
    public void AskLevels(HostAndPort to, Action<FeatureRange?> done)
    {
        // Earlier versions of ApiVersions omit features whose minimum level is 0.
        const short FeaturesVersion = 4;
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };

        // The address comes from a request and is untrusted, so the connection is temporary and sends no credentials.
        var link = new Link(_shared, to, login: null);
        var call = new LinkCall<ApiVersionsResponse>(request, (response, _) =>
        {
            link.Close();
            done(response is not { ErrorCode: ErrorCode.None } ? null
                : response.SupportedFeatures.Find(feature => feature.Name == SupportedFeatures.KRaftVersion) is { } kraft
                    ? new FeatureRange(kraft.Name, kraft.MinVersion, kraft.MaxVersion) : new FeatureRange(SupportedFeatures.KRaftVersion, 0, 0));
        })
        {
            VersionMin = FeaturesVersion,
        };
        link.Ask(call, peers.RequestTimeoutMs);
    }

    /// <summary>Closes the connections. Requests that were already written are still delivered.</summary>
    public void Close() => _shared.Close();

    private void Ask<TResponse>(RaftMessage message, Voter to, IMessage request, short versionMin, Func<TResponse, RaftReply?> read)
        where TResponse : class, IMessage<TResponse>
    {
        // EndQuorumEpoch does not name its recipient, and need not reach a voter that has moved.
        var remaining = new Queue<HostAndPort>(message is LeaderEnds ? PlacesOf(to).Take(1) : PlacesOf(to));
        AskNext();

        void AskNext()
        {
            if (remaining.TryDequeue(out var at))
            {
                Ask(at, message, to, request, versionMin, read, AskNext);
            }
        }
    }

    // All hosts may have been renamed, and the log can record that only once there is a leader. Trying other addresses is safe, because a
    // controller rejects a message for another voter.
    private IEnumerable<HostAndPort> PlacesOf(Voter voter)
    {
        var addresses = new[] { places.Of(voter.Key.Id), places.InLog(voter.Key.Id) }.OfType<HostAndPort>();
        return (context.Node.Raft.KRaftVersion > 0 ? addresses.Concat(peers.Servers) : addresses).Distinct();
    }

    private void Ask<TResponse>(
        HostAndPort at, RaftMessage message, Voter to, IMessage request, short versionMin, Func<TResponse, RaftReply?> read, Action elsewhere)
        where TResponse : class, IMessage<TResponse>
    {
        var call = new LinkCall<TResponse>(request, (response, fault) =>
        {
            if (response is VoteResponse { ErrorCode: ErrorCode.InconsistentClusterId }
                or BeginQuorumEpochResponse { ErrorCode: ErrorCode.InconsistentClusterId })
            {
                search.OnResponse(at, isForeign: true);
            }

            // A voter that does not support pre-votes counts as granting one.
            var reply = response is not null ? read(response)
                : fault == LinkFault.Unsupported && versionMin == PreVoteVersion ? new RaftReply(ErrorCode.None, message.Epoch, -1, true)
                : null;
            if (reply is { Error: not ErrorCode.InvalidVoterKey })
            {
                places.Found(to.Key.Id, at);
                onReply(message, to.Key, reply);
            }
            else if (fault != LinkFault.Closed)
            {
                elsewhere();
            }
        })
        {
            VersionMin = versionMin,
        };
        _shared.To(at).Ask(call, peers.RequestTimeoutMs);
    }

    private VoteRequest Request(VoteWish wish, ReplicaKey to) => new()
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
                        ReplicaEpoch = wish.Epoch,
                        ReplicaId = wish.From.Id,
                        ReplicaDirectoryId = wish.From.DirectoryId,
                        VoterDirectoryId = to.DirectoryId,
                        LastOffsetEpoch = wish.LastEpoch,
                        LastOffset = wish.EndOffset,
                        PreVote = wish.IsPreVote,
                    },
                ],
            },
        ],
    };

    private BeginQuorumEpochRequest Request(LeaderBegins begin, ReplicaKey to) => new()
    {
        ClusterId = peers.ClusterId,
        VoterId = to.Id,
        Topics =
        [
            new()
            {
                TopicName = TopicNames.ClusterMetadata,
                Partitions = [new() { VoterDirectoryId = to.DirectoryId, LeaderId = begin.From.Id, LeaderEpoch = begin.Epoch }],
            },
        ],
        LeaderEndpoints =
        [
            .. context.Setup.Raft.Self.Endpoints.Select(at => new BeginQuorumEpochRequest.LeaderEndpoint
            {
                Name = at.Listener, Host = at.Host, Port = at.Port,
            }),
        ],
    };

    private EndQuorumEpochRequest Request(LeaderEnds end) => new()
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
                        PreferredCandidates = [.. end.Successors.Select(key => new EndQuorumEpochRequest.ReplicaInfo
                        {
                            CandidateId = key.Id, CandidateDirectoryId = key.DirectoryId,
                        })],
                    },
                ],
            },
        ],
        LeaderEndpoints =
        [
            .. context.Setup.Raft.Self.Endpoints.Select(at => new EndQuorumEpochRequest.LeaderEndpoint
            {
                Name = at.Listener, Host = at.Host, Port = at.Port,
            }),
        ],
    };
}
