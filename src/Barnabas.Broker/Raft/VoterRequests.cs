using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Changes the voters of the quorum for who asks the leader, as <see cref="VoterChanges"/> allows it. One request is worked on at a time, and others
/// are told to come again. Owned by the metadata loop.
/// </summary>
internal sealed class VoterRequests(QuorumContext context, QuorumPeers? peers, VoterLinks? links, Action drain)
{
    private static readonly Refusal NotLeader = new(ErrorCode.NotLeaderOrFollower, "");

    private Change? _current;

    private RaftNode Raft => context.Node.Raft;

    /// <summary>True for the requests that are decided here.</summary>
    public static bool Decides(IMessage request) => request is AddRaftVoterRequest or RemoveRaftVoterRequest or UpdateRaftVoterRequest;

    /// <summary>
    /// Decides one of them. The answer is NOT_CONTROLLER without a response where this node does not lead, or leads no more: then the change may have
    /// been made or not.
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
    /// Puts the voters of the configuration into the log, unless they are there. <paramref name="done"/> gets NOT_CONTROLLER as in <see cref="Ask"/>, or
    /// why that cannot be, or nothing.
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

    /// <summary>The answer to a voter that says where it listens, with what this node knows of the leader.</summary>
    public static UpdateRaftVoterResponse UpdateResponse(ErrorCode error, QuorumStatus status, string listener)
    {
        var at = status.LeaderOn(listener);
        return new UpdateRaftVoterResponse
        {
            ErrorCode = error,
            CurrentLeader = new() { LeaderId = status.LeaderId, LeaderEpoch = status.LeaderEpoch, Host = at?.Host ?? "", Port = at?.Port ?? 0 },
        };
    }

    /// <summary>More of the log is committed.</summary>
    public void Committed()
    {
        if (_current is { Offset: >= 0 } change && change.Offset < Raft.HighWatermark)
        {
            End(change, Refusal.None);
        }
    }

    /// <summary>This node leads no more.</summary>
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
                End(change, new Refusal(ErrorCode.RequestTimedOut, $"Nobody answers at {at.Host}:{at.Port}, where node {key.Id} should listen"));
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

    // Answered once it is written: the voter sees in its log what became of it.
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
            ErrorCode.InconsistentClusterId, $"The cluster here is {context.Setup.Controller.ClusterId}, not {clusterId}")
        : !Raft.IsLeader ? NotLeader
        : key.Id < 0 || key.DirectoryId == Uuid.Zero ? new Refusal(ErrorCode.InvalidRequest, "A voter has an id and the id of its directory")
        : Refusal.None;

    private Refusal JudgeListeners(List<VoterEndpoint> endpoints) => endpoints.Exists(at => at.Listener == context.Listener) ? Refusal.None
        : new Refusal(ErrorCode.InvalidRequest, $"A voter of this quorum needs an endpoint for the listener {context.Listener}");

    private Refusal JudgeTurn() =>
        links is null ? new Refusal(
            ErrorCode.InvalidRequest, $"Node {Raft.Setup.Self.Key.Id} does not listen for other controllers")
        : _current is not null ? new Refusal(ErrorCode.RequestTimedOut, "Another change of the voters is under way; try again")
        : Refusal.None;

    private Change Begin(int timeoutMs, Action<Refusal> done)
    {
        var change = _current = new Change(done);
        change.Timer = new LoopTimer(context.Loop, () => End(change, new Refusal(
            ErrorCode.RequestTimedOut, change.Offset < 0 ? "The new voter does not answer" : "The change is made, and not committed yet")));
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

    /// <summary>What is being worked on.</summary>
    private sealed class Change(Action<Refusal> done)
    {
        public Action<Refusal> Done => done;

        /// <summary>Where the log has it; -1 before it is written.</summary>
        public long Offset { get; set; } = -1;

        public LoopTimer? Timer { get; set; }
    }
}
