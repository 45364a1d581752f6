using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Handles requests to change the voter set on the leader, within the rules of <see cref="VoterChanges"/>. One change runs at a time;
/// concurrent requests get a retriable error. Owned by the metadata loop.
/// </summary>
internal sealed class VoterRequests(QuorumContext context, QuorumPeers? peers, VoterClient? client, Action drain)
{
    private static readonly ApiError NotLeader = new(ErrorCode.NotLeaderOrFollower, "");

    private Change? _current;

    private RaftNode Raft => context.Node.Raft;

    /// <summary>Returns whether this class handles the request.</summary>
    public static bool CanHandle(IMessage request) => request is AddRaftVoterRequest or RemoveRaftVoterRequest or UpdateRaftVoterRequest;

    /// <summary>
    /// Handles a request. It completes with NOT_CONTROLLER and no response if this node is not the leader or loses leadership, in which
    /// case the change may or may not have been made.
    /// </summary>
    public void Handle(IMessage request, Action<ErrorCode, IMessage?> done)
    {
        void Respond(ApiError outcome, Func<ApiError, IMessage> response) =>
            done(outcome == NotLeader ? ErrorCode.NotController : ErrorCode.None, outcome == NotLeader ? null : response(outcome));

        switch (request)
        {
            case AddRaftVoterRequest add:
                Add(add, outcome => Respond(outcome, o => new AddRaftVoterResponse { ErrorCode = o.Error, ErrorMessage = o.Message }));
                break;
            case RemoveRaftVoterRequest remove:
                Remove(remove, outcome =>
                    Respond(outcome, o => new RemoveRaftVoterResponse { ErrorCode = o.Error, ErrorMessage = o.Message })
                );
                break;
            case UpdateRaftVoterRequest update:
                Respond(Update(update), o => CreateUpdateResponse(o.Error, context.Status, context.Listener));
                break;
        }
    }

    /// <summary>
    /// Upgrades a static quorum by writing its voters to the log, unless they are already there. <paramref name="done"/> receives
    /// NOT_CONTROLLER as in <see cref="Handle"/>, an error response, or no response on success.
    /// </summary>
    public void UpgradeToDynamicQuorum(Action<ErrorCode, UpdateFeaturesResponse?> done)
    {
        void Respond(ApiError outcome) =>
            done(
                outcome == NotLeader ? ErrorCode.NotController : ErrorCode.None,
                outcome.IsNone || outcome == NotLeader
                    ? null
                    : new UpdateFeaturesResponse { ErrorCode = outcome.Error, ErrorMessage = outcome.Message }
            );

        var result = FirstError(
            () => Raft.IsLeader ? ApiError.None : NotLeader,
            () => Raft.KRaftVersion > 0 ? ApiError.None : ValidateCanChange()
        );
        if (!result.IsNone || Raft.KRaftVersion > 0)
        {
            Respond(result);
            return;
        }

        Await(Begin(0, Respond), Raft.VoterChanges!.UpgradeKRaftVersion(context.NowMs), untilCommitted: true);
    }

    /// <summary>Returns an UpdateRaftVoter response with the leader that this node knows.</summary>
    public static UpdateRaftVoterResponse CreateUpdateResponse(ErrorCode error, QuorumStatus status, string listener)
    {
        var endpoint = status.FindLeaderEndpoint(listener);
        return new UpdateRaftVoterResponse
        {
            ErrorCode = error,
            CurrentLeader = new()
            {
                LeaderId = status.LeaderId,
                LeaderEpoch = status.LeaderEpoch,
                Host = endpoint?.Host ?? "",
                Port = endpoint?.Port ?? 0,
            },
        };
    }

    /// <summary>Completes the current change if it is now committed.</summary>
    public void OnCommitted()
    {
        if (_current is { Offset: >= 0 } change && change.Offset < Raft.HighWatermark)
        {
            End(change, ApiError.None);
        }
    }

    /// <summary>Fails the current change after this node has lost leadership.</summary>
    public void OnLeadershipLost()
    {
        if (_current is { } change)
        {
            End(change, NotLeader);
        }
    }

    private void Add(AddRaftVoterRequest request, Action<ApiError> done)
    {
        var key = new ReplicaKey(request.VoterId, request.VoterDirectoryId);
        var endpoints = request.Listeners.Select(endpoint => new VoterEndpoint(endpoint.Name, endpoint.Host, endpoint.Port)).ToList();
        var result = FirstError(
            () => ValidateRequest(request.ClusterId, key),
            () => ValidateListeners(endpoints),
            ValidateCanChange,
            () => Raft.VoterChanges!.ValidateAdd(key)
        );
        if (!result.IsNone)
        {
            done(result);
            return;
        }

        var change = Begin(request.TimeoutMs, done);
        var endpoint = endpoints.Find(endpoint => endpoint.Listener == context.Listener)!;
        client!.GetKRaftVersionRange(new HostAndPort(endpoint.Host, endpoint.Port), levels =>
        {
            if (_current != change)
            {
                return;
            }

            if (levels is not { } range)
            {
                End(
                    change,
                    new ApiError(
                        ErrorCode.RequestTimedOut,
                        $"No response from node {key.Id} at {endpoint.Host}:{endpoint.Port}; check that it is running and reachable"
                    )
                );
                return;
            }

            Await(
                change,
                Raft.VoterChanges!.Add(new Voter(key, [.. endpoints], range.Lowest, range.Highest), context.NowMs),
                request.AckWhenCommitted
            );
        });
    }

    private void Remove(RemoveRaftVoterRequest request, Action<ApiError> done)
    {
        var key = new ReplicaKey(request.VoterId, request.VoterDirectoryId);
        var result = FirstError(() => ValidateRequest(request.ClusterId, key), ValidateCanChange);
        if (!result.IsNone)
        {
            done(result);
            return;
        }

        Await(Begin(0, done), Raft.VoterChanges!.Remove(key, context.NowMs), untilCommitted: true);
    }

    // This responds as soon as the change is appended; the voter learns the outcome from its log.
    private ApiError Update(UpdateRaftVoterRequest request)
    {
        var key = new ReplicaKey(request.VoterId, request.VoterDirectoryId);
        var endpoints = request.Listeners.Select(endpoint => new VoterEndpoint(endpoint.Name, endpoint.Host, endpoint.Port)).ToList();
        var lowest = request.KRaftVersionFeature.MinSupportedVersion;
        var highest = request.KRaftVersionFeature.MaxSupportedVersion;
        var error = IsOtherCluster(request.ClusterId)
            ? ErrorCode.InconsistentClusterId
            : context.Status.CheckLeader(request.CurrentLeaderEpoch);
        var result = FirstError(
            () => new ApiError(error, error == ErrorCode.None ? null : ""),
            () => ValidateRequest(request.ClusterId, key),
            () => ValidateListeners(endpoints),
            ValidateCanChange,
            () => Raft.VoterChanges!.Update(new Voter(key, [.. endpoints], lowest, highest), context.NowMs)
        );
        drain();
        return result;
    }

    private static ApiError FirstError(params ReadOnlySpan<Func<ApiError>> checks)
    {
        foreach (var check in checks)
        {
            if (check() is { IsNone: false } result)
            {
                return result;
            }
        }

        return ApiError.None;
    }

    private bool IsOtherCluster(string? clusterId) => clusterId is not null && clusterId != context.Dependencies.Controller.ClusterId;

    private ApiError ValidateRequest(string? clusterId, ReplicaKey key)
    {
        if (IsOtherCluster(clusterId))
        {
            return new ApiError(
                ErrorCode.InconsistentClusterId,
                $"The request is for cluster {clusterId}, but this is cluster {context.Dependencies.Controller.ClusterId}"
            );
        }

        if (!Raft.IsLeader)
        {
            return NotLeader;
        }

        return key.Id < 0 || key.DirectoryId == Uuid.Zero
            ? new ApiError(ErrorCode.InvalidRequest, "A voter needs a valid node ID and directory ID")
            : ApiError.None;
    }

    private ApiError ValidateListeners(List<VoterEndpoint> endpoints) =>
        endpoints.Exists(endpoint => endpoint.Listener == context.Listener)
            ? ApiError.None
            : new ApiError(ErrorCode.InvalidRequest, $"A voter of this quorum needs an endpoint for the listener {context.Listener}");

    private ApiError ValidateCanChange() =>
        client is null
            ? new ApiError(ErrorCode.InvalidRequest, $"Node {Raft.Settings.Self.Key.Id} has no controller listener for other controllers")
        : _current is not null ? new ApiError(ErrorCode.RequestTimedOut, "Another voter change is in progress; try again")
        : ApiError.None;

    private Change Begin(int timeoutMs, Action<ApiError> done)
    {
        var change = _current = new Change(done);
        change.Timer = new LoopTimer(context.Loop, () =>
            End(
                change,
                new ApiError(
                    ErrorCode.RequestTimedOut,
                    change.Offset < 0 ? "The new voter did not respond" : "The voter change was written but is not committed yet"
                )
            )
        );
        change.Timer.Set(Math.Max(timeoutMs, peers!.RequestTimeoutMs));
        return change;
    }

    private void Await(Change change, ApiError result, bool untilCommitted)
    {
        if (!result.IsNone || !untilCommitted)
        {
            End(change, result);
        }
        else
        {
            change.Offset = Raft.Quorum.VotersOffset;
        }

        drain();
    }

    private void End(Change change, ApiError outcome)
    {
        if (_current == change)
        {
            _current = null;
            change.Timer!.Cancel();
            change.Done(outcome);
        }
    }

    /// <summary>The voter change in progress.</summary>
    private sealed class Change(Action<ApiError> done)
    {
        public Action<ApiError> Done => done;

        /// <summary>The offset of the change in the log; -1 until it is written.</summary>
        public long Offset { get; set; } = -1;

        public LoopTimer? Timer { get; set; }
    }
}
