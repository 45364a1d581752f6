using Barnabas.Base.Loops;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Raft.ControllerRuntime;

/// <summary>
/// The active controller's periodic tasks: fencing brokers whose session has expired, electing preferred leaders, adding missing replicas
/// to internal topics, completing reassignments, removing expired delegation tokens, and advancing the timeline. A single node without
/// tokens or tiered storage sets no timer. Owned by the metadata loop.
/// </summary>
internal sealed class ControllerTimers
{
    private const long RecheckUs = 500_000,
        DeadBrokerCheckMs = 50,
        ReplicaCheckMs = 5_000;
    private readonly QuorumContext _context;
    private readonly Action<Operation<ControllerStateMachine, MetadataRecord>> _decide;
    private readonly ActionTimer _sessions;
    private readonly ActionTimer _deadBrokers;
    private readonly ActionTimer _leaders;
    private readonly ActionTimer _replicas;
    private readonly ActionTimer _tokens;
    private readonly ActionTimer _timeline;
    private bool _isSecondCheck;

    public ControllerTimers(QuorumContext context, Action<Operation<ControllerStateMachine, MetadataRecord>> decide)
    {
        _context = context;
        _decide = decide;
        _sessions = new ActionTimer(CheckSessions);
        _deadBrokers = new ActionTimer(() => Run(BrokerHeartbeats.FenceDown));
        _leaders = new ActionTimer(() => Run(LeaderBalance.Decide));
        _replicas = new ActionTimer(() =>
        {
            Run(InternalTopicReplicas.Decide);
            Run(PartitionReassignments.CompleteWaiting);
        });
        _tokens = new ActionTimer(() => Run(TokenChanges.RemoveExpired));
        _timeline = new ActionTimer(() => Run(LineageChanges.Decide));
    }

    private ControllerStateMachine StateMachine => _context.Node.Controller.StateMachine;

    /// <summary>Sets or cancels the timers after sessions or tokens may have changed.</summary>
    public void Update()
    {
        var timers = _context.Loop.Timers;
        if (!_tokens.IsSet && StateMachine.Settings.Tokens is { } tokens && StateMachine.Image.Security.HasTokens)
        {
            timers.Set(_tokens, _context.Loop.DueIn(tokens.ExpiryCheckIntervalMs));
        }

        if (_context.Node.Controller.State != StateMachineStatus.Active)
        {
            timers.Cancel(_timeline);
        }
        else if (!_timeline.IsSet && LineageChanges.IsNeeded(StateMachine.Image))
        {
            timers.Set(_timeline, _context.Loop.DueIn(StateMachine.Timeline is null ? 1 : StateMachine.Settings.TimelineIntervalMs));
        }

        if (_context.Node.Controller.State != StateMachineStatus.Active || StateMachine.Image.Brokers.Count < 2)
        {
            timers.Cancel(_replicas);
        }
        else if (!_replicas.IsSet)
        {
            timers.Set(_replicas, _context.Loop.DueIn(ReplicaCheckMs));
        }

        if (StateMachine.Sessions.Down.Count == 0)
        {
            timers.Cancel(_deadBrokers);
        }
        else if (!_deadBrokers.IsSet)
        {
            timers.Set(_deadBrokers, _context.Loop.DueIn(DeadBrokerCheckMs));
        }

        if (StateMachine.Sessions.OldestHeartbeatUs is not { } oldestHeartbeatUs)
        {
            timers.Cancel(_sessions);
            timers.Cancel(_leaders);
            return;
        }

        if (!_sessions.IsSet)
        {
            var dueUs = oldestHeartbeatUs + (StateMachine.Settings.BrokerSessionTimeoutMs * 1000L);
            timers.Set(_sessions, Math.Max(dueUs, _context.Loop.NowUs + RecheckUs));
        }

        if (!_leaders.IsSet)
        {
            timers.Set(_leaders, _context.Loop.DueIn(StateMachine.Settings.LeaderImbalanceCheckIntervalMs));
        }
    }

    // A controller that was itself paused may have unread heartbeats, so it checks twice before it fences a broker.
    private void CheckSessions()
    {
        StateMachine.NowUs = _context.Loop.NowUs;
        var isExpired = StateMachine.Sessions.OldestHeartbeatUs <= StateMachine.SessionCutoffUs;
        var isConfirmed = isExpired && _isSecondCheck;
        _isSecondCheck = isExpired && !isConfirmed;
        if (isConfirmed)
        {
            _decide(new ControllerOperation<object>(BrokerHeartbeats.FenceExpired, (_, _) => { }));
        }

        Update();
    }

    private void Run(Func<ControllerStateMachine, Decision<MetadataRecord>, object> task)
    {
        _decide(new ControllerOperation<object>(task, (_, _) => { }));
        Update();
    }
}
