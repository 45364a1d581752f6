using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Keeps this controller's entry in the voter set current while it is a follower. It reports changed endpoints to the leader. With
/// auto-join it also adds itself, after removing an entry with its node ID and a previous directory ID. Owned by the metadata loop.
/// </summary>
internal sealed class OwnVote
{
    private readonly QuorumContext _context;
    private readonly LogFollower _follower;
    private readonly QuorumPeers _peers;
    private readonly VoterLinks _links;
    private readonly LoopTimer _again;
    private bool _isAsking;
    private string? _told;

    public OwnVote(QuorumContext context, QuorumPeers peers, VoterLinks links, LogFollower follower)
    {
        (_context, _peers, _links, _follower) = (context, peers, links, follower);
        _again = new LoopTimer(context.Loop, () =>
        {
            _isAsking = false;
            Look();
        });
    }

    private RaftNode Raft => _context.Node.Raft;

    private Voter Self => Raft.Setup.Self;

    /// <summary>Sends the next request that is needed, after the voters or the leader may have changed.</summary>
    public void Look()
    {
        if (_isAsking || Raft.IsLeader || Raft.KRaftVersion == 0 || !_follower.HasCaughtUp || _follower.Leader is not { } leader)
        {
            return;
        }

        if (Raft.Voters.Find(Self.Key) is { } voter)
        {
            if (!voter.SaysTheSame(Self))
            {
                Ask<UpdateRaftVoterResponse>(UpdateRequest(), response => (response.ErrorCode, null));
            }
        }
        else if (_peers.JoinsVoters)
        {
            if (Raft.Voters.Voters.FirstOrDefault(other => other.Key.Id == Self.Key.Id) is { } former)
            {
                Ask<RemoveRaftVoterResponse>(RemoveRequest(former.Key), response => (response.ErrorCode, response.ErrorMessage));
            }
            else
            {
                Ask<AddRaftVoterResponse>(AddRequest(), response => (response.ErrorCode, response.ErrorMessage));
            }
        }

        void Ask<TResponse>(IMessage request, Func<TResponse, (ErrorCode Error, string? Message)> read)
            where TResponse : class, IMessage<TResponse>
        {
            _isAsking = true;
            _links.Ask<TResponse>(leader, request, response =>
            {
                // The result arrives through the log, so wait before checking again.
                _again.Set(_peers.FetchTimeoutMs / 2);
                if (response is not null && read(response) is var answer)
                {
                    Tell(answer.Error, answer.Message);
                }
            });
        }
    }

    /// <summary>Sends no more requests.</summary>
    public void Stop()
    {
        _isAsking = true;
        _again.Cancel();
    }

    // Retriable errors are not logged, and any other error is logged once.
    private void Tell(ErrorCode error, string? message)
    {
        var text = error is ErrorCode.None or ErrorCode.RequestTimedOut or ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch
            or ErrorCode.UnknownLeaderEpoch ? null : $"the quorum leader rejected this controller as a voter: {error.ProtocolName()} {message}";
        if (text is not null && text != _told)
        {
            _context.Setup.Report(text);
        }

        _told = text ?? _told;
    }

    private AddRaftVoterRequest AddRequest() => new()
    {
        ClusterId = _peers.ClusterId,
        TimeoutMs = (int)_peers.RequestTimeoutMs,
        VoterId = Self.Key.Id,
        VoterDirectoryId = Self.Key.DirectoryId,
        Listeners = [.. Self.Endpoints.Select(at => new AddRaftVoterRequest.Listener { Name = at.Listener, Host = at.Host, Port = at.Port })],
        AckWhenCommitted = false,
    };

    private RemoveRaftVoterRequest RemoveRequest(ReplicaKey former) =>
        new() { ClusterId = _peers.ClusterId, VoterId = former.Id, VoterDirectoryId = former.DirectoryId };

    private UpdateRaftVoterRequest UpdateRequest() => new()
    {
        ClusterId = _peers.ClusterId,
        CurrentLeaderEpoch = Raft.State.Epoch,
        VoterId = Self.Key.Id,
        VoterDirectoryId = Self.Key.DirectoryId,
        Listeners = [.. Self.Endpoints.Select(at => new UpdateRaftVoterRequest.Listener { Name = at.Listener, Host = at.Host, Port = at.Port })],
        KRaftVersionFeature = { MinSupportedVersion = Self.KRaftLowest, MaxSupportedVersion = Self.KRaftHighest },
    };
}
