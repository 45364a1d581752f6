using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Keeps this controller's entry in the voter set current while it is a follower. It reports changed endpoints to the leader. With
/// auto-join it also adds itself, after removing an entry with its node ID and a previous directory ID. Owned by the metadata loop.
/// </summary>
internal sealed class VoterRegistration
{
    private readonly QuorumContext _context;
    private readonly MetadataFetcher _follower;
    private readonly QuorumPeers _peers;
    private readonly VoterClient _client;
    private readonly LoopTimer _retryTimer;
    private bool _isInFlight,
        _hasJoined;
    private string? _lastWarning;

    public VoterRegistration(QuorumContext context, QuorumPeers peers, VoterClient client, MetadataFetcher follower)
    {
        _context = context;
        _peers = peers;
        _client = client;
        _follower = follower;
        _retryTimer = new LoopTimer(context.Loop, () =>
        {
            _isInFlight = false;
            Update();
        });
    }

    private RaftNode Raft => _context.Node.Raft;

    private Voter Self => Raft.Settings.Self;

    /// <summary>
    /// Sends a request to update, remove or add this controller's entry, if one is needed. Call it after the voters or the leader may have
    /// changed.
    /// </summary>
    public void Update()
    {
        _hasJoined |= Raft.IsVoter && !Raft.HasUncommittedVoterChange;
        if (_isInFlight || Raft.IsLeader || Raft.KRaftVersion == 0 || !_follower.HasCaughtUp || _follower.Leader is not { } leader)
        {
            return;
        }

        if (Raft.Voters.Find(Self.Key) is { } voter)
        {
            if (!voter.IsEquivalentTo(Self))
            {
                Send<UpdateRaftVoterResponse>(CreateUpdateRequest(), response => (response.ErrorCode, null));
            }
        }
        else if (_peers.AutoJoin || (_peers.JoinsOnce && !_hasJoined))
        {
            if (Raft.Voters.Voters.FirstOrDefault(candidate => candidate.Key.Id == Self.Key.Id) is { } former)
            {
                Send<RemoveRaftVoterResponse>(CreateRemoveRequest(former.Key), response => (response.ErrorCode, response.ErrorMessage));
            }
            else
            {
                Send<AddRaftVoterResponse>(CreateAddRequest(), response => (response.ErrorCode, response.ErrorMessage));
            }
        }

        void Send<TResponse>(IMessage request, Func<TResponse, (ErrorCode Error, string? Message)> read)
            where TResponse : class, IMessage<TResponse>
        {
            _isInFlight = true;
            _client.SendRequest<TResponse>(leader, request, response =>
            {
                // The result arrives through the log, so wait before checking again.
                _retryTimer.Set(_peers.FetchTimeoutMs / 2);
                if (response is not null && read(response) is var result)
                {
                    ReportError(result.Error, result.Message);
                }
            });
        }
    }

    /// <summary>Sends no more requests.</summary>
    public void Stop()
    {
        _isInFlight = true;
        _retryTimer.Cancel();
    }

    // Retriable errors are not logged, and any other error is logged once.
    private void ReportError(ErrorCode error, string? message)
    {
        var warning = error
            is ErrorCode.None
                or ErrorCode.RequestTimedOut
                or ErrorCode.NotLeaderOrFollower
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.UnknownLeaderEpoch
            ? null
            : $"the quorum leader rejected this controller as a voter: {error.ProtocolName()} {message}";
        if (warning is not null && warning != _lastWarning)
        {
            _context.Dependencies.Report(warning);
        }

        _lastWarning = warning ?? _lastWarning;
    }

    private AddRaftVoterRequest CreateAddRequest() =>
        new()
        {
            ClusterId = _peers.ClusterId,
            TimeoutMs = (int)_peers.RequestTimeoutMs,
            VoterId = Self.Key.Id,
            VoterDirectoryId = Self.Key.DirectoryId,
            Listeners =
            [
                .. Self.Endpoints.Select(endpoint => new AddRaftVoterRequest.Listener
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = endpoint.Port,
                }),
            ],
            AckWhenCommitted = false,
        };

    private RemoveRaftVoterRequest CreateRemoveRequest(ReplicaKey former) =>
        new()
        {
            ClusterId = _peers.ClusterId,
            VoterId = former.Id,
            VoterDirectoryId = former.DirectoryId,
        };

    private UpdateRaftVoterRequest CreateUpdateRequest() =>
        new()
        {
            ClusterId = _peers.ClusterId,
            CurrentLeaderEpoch = Raft.State.Epoch,
            VoterId = Self.Key.Id,
            VoterDirectoryId = Self.Key.DirectoryId,
            Listeners =
            [
                .. Self.Endpoints.Select(endpoint => new UpdateRaftVoterRequest.Listener
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = endpoint.Port,
                }),
            ],
            KRaftVersionFeature = { MinSupportedVersion = Self.KRaftLowest, MaxSupportedVersion = Self.KRaftHighest },
        };
}
