using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Handles requests to change the voter set on the leader, within the rules of <see cref="VoterChanges"/>. One change runs at a time;
/// concurrent requests get a retriable error. Owned by the metadata loop.
/// </summary>
internal sealed class VoterRequests(QuorumContext context, QuorumPeers? peers, VoterLinks? links, Action drain)
{
    private static readonly Refusal NotLeader = new(ErrorCode.NotLeaderOrFollower, "");

    private Change? _current;

    private RaftNode Raft => context.Node.Raft;

    /// <summary>Returns whether this class handles the request.</summary>
    public static bool Decides(IMessage request) => request is AddRaftVoterRequest or RemoveRaftVoterRequest or UpdateRaftVoterRequest;

    /// <summary>
    /// Handles a request. It completes with NOT_CONTROLLER and no response if this node is not the leader or loses leadership, in which
    /// case the change may or may not have been made.
    /// </summary>
    public void Ask(IMessage request, Action<ErrorCode, IMessage?> done)
    {
        void Answer(Refusal outcome, Func<Refusal, IMessage> response) =>
            done(outcome == NotLeader ? ErrorCode.NotController : ErrorCode.None, outcome == NotLeader ? null : response(outcome));

        switch (request)
        {
            case AddRaftVoterRequest add:
                Add(add, outcome => Answer(outcome, o => new AddRaftVoterResponse { ErrorCode = o.Error, ErrorMessage = o.Message }));
                break;
            case RemoveRaftVoterRequest remove:
                Remove(remove, outcome => Answer(outcome, o => new RemoveRaftVoterResponse { ErrorCode = o.Error, ErrorMessage = o.Message }));
                break;
            case UpdateRaftVoterRequest update:
                Answer(Update(update), o => UpdateResponse(o.Error, context.Status, context.Listener));
                break;
        }
    }

    /// <summary>
    /// Upgrades a static quorum by writing its voters to the log, unless they are already there. <paramref name="done"/> receives
    /// NOT_CONTROLLER as in <see cref="Ask"/>, an error response, or no response on success.
    /// </summary>
    public void BeginLog(Action<ErrorCode, UpdateFeaturesResponse?> done)
    {
        void Answer(Refusal outcome) => done(
            outcome == NotLeader ? ErrorCode.NotController : ErrorCode.None,
            outcome.IsNone || outcome == NotLeader ? null : new UpdateFeaturesResponse { ErrorCode = outcome.Error, ErrorMessage = outcome.Message });

        var refusal = FirstOf(() => Raft.IsLeader ? Refusal.None : NotLeader, () => Raft.KRaftVersion > 0 ? Refusal.None : JudgeTurn());
        if (!refusal.IsNone || Raft.KRaftVersion > 0)
        {
            Answer(refusal);
            return;
        }

        Await(Begin(0, Answer), Raft.VoterChanges!.BeginLog(context.NowMs), untilCommitted: true);
    }

    /// <summary>Returns an UpdateRaftVoter response with the leader that this node knows.</summary>
    public static UpdateRaftVoterResponse UpdateResponse(ErrorCode error, QuorumStatus status, string listener)
    {
        var at = status.LeaderOn(listener);
        return new UpdateRaftVoterResponse
        {
            ErrorCode = error,
            CurrentLeader = new() { LeaderId = status.LeaderId, LeaderEpoch = status.LeaderEpoch, Host = at?.Host ?? "", Port = at?.Port ?? 0 },
        };
    }

    /// <summary>Completes the current change if it is now committed.</summary>
    public void Committed()
    {
        if (_current is { Offset: >= 0 } change && change.Offset < Raft.HighWatermark)
        {
            End(change, Refusal.None);
        }
    }

    /// <summary>Fails the current change after this node has lost leadership.</summary>
    public void Lost()
    {
        if (_current is { } change)
        {
            End(change, NotLeader);
        }
    }

    private void Add(AddRaftVoterRequest asked, Action<Refusal> done)
    {
        var key = new ReplicaKey(asked.VoterId, asked.VoterDirectoryId);
        var endpoints = asked.Listeners.Select(at => new VoterEndpoint(at.Name, at.Host, at.Port)).ToList();
        var refusal = FirstOf(
            () => JudgeAsked(asked.ClusterId, key), () => JudgeListeners(endpoints), JudgeTurn, () => Raft.VoterChanges!.JudgeNew(key));
        if (!refusal.IsNone)
        {
            done(refusal);
            return;
        }

        var change = Begin(asked.TimeoutMs, done);
        var at = endpoints.Find(at => at.Listener == context.Listener)!;
        links!.AskLevels(new HostAndPort(at.Host, at.Port), levels =>
        {
            if (_current != change)
            {
                return;
            }

            if (levels is not { } range)
            {
                End(change, new Refusal(ErrorCode.RequestTimedOut, $"No response from node {key.Id} at {at.Host}:{at.Port}; check that it is running and reachable"));
                return;
            }

            Await(change, Raft.VoterChanges!.Add(new Voter(key, [.. endpoints], range.Lowest, range.Highest), context.NowMs), asked.AckWhenCommitted);
        });
    }

    private void Remove(RemoveRaftVoterRequest asked, Action<Refusal> done)
    {
        var key = new ReplicaKey(asked.VoterId, asked.VoterDirectoryId);
        var refusal = FirstOf(() => JudgeAsked(asked.ClusterId, key), JudgeTurn);
        if (!refusal.IsNone)
        {
            done(refusal);
            return;
        }

        Await(Begin(0, done), Raft.VoterChanges!.Remove(key, context.NowMs), untilCommitted: true);
    }

    // This responds as soon as the change is appended; the voter learns the outcome from its log.
    private Refusal Update(UpdateRaftVoterRequest asked)
    {
        var key = new ReplicaKey(asked.VoterId, asked.VoterDirectoryId);
        var endpoints = asked.Listeners.Select(at => new VoterEndpoint(at.Name, at.Host, at.Port)).ToList();
        var (lowest, highest) = (asked.KRaftVersionFeature.MinSupportedVersion, asked.KRaftVersionFeature.MaxSupportedVersion);
        var error = IsOther(asked.ClusterId) ? ErrorCode.InconsistentClusterId : context.Status.CheckLeads(asked.CurrentLeaderEpoch);
        var refusal = FirstOf(
            () => new Refusal(error, error == ErrorCode.None ? null : ""),
            () => JudgeAsked(asked.ClusterId, key),
            () => JudgeListeners(endpoints),
            JudgeTurn,
            () => Raft.VoterChanges!.Update(new Voter(key, [.. endpoints], lowest, highest), context.NowMs));
        drain();
        return refusal;
    }

    private static Refusal FirstOf(params ReadOnlySpan<Func<Refusal>> judgements)
    {
        foreach (var judge in judgements)
        {
            if (judge() is { IsNone: false } refusal)
            {
                return refusal;
            }
        }

        return Refusal.None;
    }

    private bool IsOther(string? clusterId) => clusterId is not null && clusterId != context.Setup.Controller.ClusterId;

    private Refusal JudgeAsked(string? clusterId, ReplicaKey key) =>
        IsOther(clusterId) ? new Refusal(
            ErrorCode.InconsistentClusterId, $"The request is for cluster {clusterId}, but this is cluster {context.Setup.Controller.ClusterId}")
        : !Raft.IsLeader ? NotLeader
        : key.Id < 0 || key.DirectoryId == Uuid.Zero ? new Refusal(ErrorCode.InvalidRequest, "A voter needs a valid node ID and directory ID")
        : Refusal.None;

    private Refusal JudgeListeners(List<VoterEndpoint> endpoints) => endpoints.Exists(at => at.Listener == context.Listener) ? Refusal.None
        : new Refusal(ErrorCode.InvalidRequest, $"A voter of this quorum needs an endpoint for the listener {context.Listener}");

    private Refusal JudgeTurn() =>
        links is null ? new Refusal(
            ErrorCode.InvalidRequest, $"Node {Raft.Setup.Self.Key.Id} has no controller listener for other controllers")
        : _current is not null ? new Refusal(ErrorCode.RequestTimedOut, "Another voter change is in progress; try again")
        : Refusal.None;

    private Change Begin(int timeoutMs, Action<Refusal> done)
    {
        var change = _current = new Change(done);
        change.Timer = new LoopTimer(context.Loop, () => End(change, new Refusal(
            ErrorCode.RequestTimedOut, change.Offset < 0 ? "The new voter did not respond" : "The voter change was written but is not committed yet")));
        change.Timer.Set(Math.Max(timeoutMs, peers!.RequestTimeoutMs));
        return change;
    }

    private void Await(Change change, Refusal refusal, bool untilCommitted)
    {
        if (!refusal.IsNone || !untilCommitted)
        {
            End(change, refusal);
        }
        else
        {
            change.Offset = Raft.Quorum.VotersOffset;
        }

        drain();
    }

    private void End(Change change, Refusal outcome)
    {
        if (_current == change)
        {
            _current = null;
            change.Timer!.Cancel();
            change.Done(outcome);
        }
    }

    /// <summary>The voter change in progress.</summary>
    private sealed class Change(Action<Refusal> done)
    {
        public Action<Refusal> Done => done;

        /// <summary>The offset of the change in the log; -1 until it is written.</summary>
        public long Offset { get; set; } = -1;

        public LoopTimer? Timer { get; set; }
    }
}
