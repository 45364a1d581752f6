using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Raft;

/// <summary>
/// The active controller's periodic tasks: fencing brokers whose session has expired, electing preferred leaders, adding missing replicas
/// to internal topics, and removing expired delegation tokens. A single node without tokens has no sessions and sets no timer. Owned by the
/// metadata loop.
/// </summary>
internal sealed class ControllerChores
{
    private const long AgainUs = 500_000, ReplicaCheckMs = 5_000;
    private readonly QuorumContext _context;
    private readonly Action<Operation<ControllerMachine, MetadataRecord>> _decide;
    private readonly ActionTimer _sessions;
    private readonly ActionTimer _leaders;
    private readonly ActionTimer _replicas;
    private readonly ActionTimer _tokens;
    private bool _isSecondLook;

    public ControllerChores(QuorumContext context, Action<Operation<ControllerMachine, MetadataRecord>> decide)
    {
        (_context, _decide) = (context, decide);
        _sessions = new ActionTimer(LookForSilence);
        _leaders = new ActionTimer(() => Run(LeaderBalance.Decide));
        _replicas = new ActionTimer(() => Run(InternalTopicReplicas.Decide));
        _tokens = new ActionTimer(() => Run(TokenChanges.Sweep));
    }

    private ControllerMachine Machine => _context.Node.Controller.Machine;

    /// <summary>Sets or cancels the timers after sessions or tokens may have changed.</summary>
    public void Watch()
    {
        var timers = _context.Loop.Timers;
        if (!_tokens.IsSet && Machine.Settings.Tokens is { } tokens && Machine.Image.Kept.HasTokens)
        {
            timers.Set(_tokens, _context.Loop.DueIn(tokens.CheckMs));
        }

        if (Machine.Sessions.OldestUs is not { } heardUs)
        {
            timers.Cancel(_sessions);
            timers.Cancel(_leaders);
            timers.Cancel(_replicas);
            return;
        }

        if (!_sessions.IsSet)
        {
            var dueUs = heardUs + (Machine.Settings.BrokerSessionTimeoutMs * 1000L);
            timers.Set(_sessions, Math.Max(dueUs, _context.Loop.NowUs + AgainUs));
        }

        if (!_leaders.IsSet)
        {
            timers.Set(_leaders, _context.Loop.DueIn(Machine.Settings.LeaderCheckMs));
        }

        if (!_replicas.IsSet)
        {
            timers.Set(_replicas, _context.Loop.DueIn(ReplicaCheckMs));
        }
    }

    // A controller that was paused itself may have unread heartbeats, so it checks twice before it fences a broker.
    private void LookForSilence()
    {
        Machine.NowUs = _context.Loop.NowUs;
        var isSilent = Machine.Sessions.OldestUs <= Machine.SessionsSinceUs;
        var isSure = isSilent && _isSecondLook;
        _isSecondLook = isSilent && !isSure;
        if (isSure)
        {
            _decide(new ControllerOperation<object>(BrokerHeartbeats.FenceSilent, (_, _) => { }));
        }

        Watch();
    }

    private void Run(Func<ControllerMachine, Decision<MetadataRecord>, object> chore)
    {
        _decide(new ControllerOperation<object>(chore, (_, _) => { }));
        Watch();
    }
}
