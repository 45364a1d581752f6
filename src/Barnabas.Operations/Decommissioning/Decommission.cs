using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Reassigning;

namespace Barnabas.Operations.Decommissioning;

/// <summary>What happens to a node after its replicas have moved.</summary>
internal enum DecommissionAction
{
    /// <summary>The operator stops the node. A running broker would register again.</summary>
    Stop,
    RemoveVoter,
    Unregister,
}

/// <summary>One step of a decommission. Immutable.</summary>
internal sealed record DecommissionStep(int Node, DecommissionAction Action);

/// <summary>The work that a decommission has left. Immutable.</summary>
/// <param name="Moves">The moves, with the problems of the whole decommission.</param>
/// <param name="Steps">The steps that follow the moves, in order.</param>
/// <param name="Quorum">The state of the quorum from which the steps were derived.</param>
internal sealed record DecommissionPlan(MovePlan Moves, IReadOnlyList<DecommissionStep> Steps, QuorumInfo Quorum)
{
    /// <summary>The brokers and the voters, in ascending order.</summary>
    public IEnumerable<int> KnownNodes => Moves.Cluster.BrokerIds.Union(Quorum.Voters.Select(voter => voter.Id)).Order();
}

/// <summary>
/// Removes nodes from a cluster. Each step is derived from the cluster's current state, so a decommission that was
/// interrupted at any point continues when it is run again. Immutable.
/// </summary>
/// <param name="admin">The client.</param>
/// <param name="nodes">The node IDs.</param>
internal sealed class Decommission(Admin admin, IReadOnlyCollection<int> nodes)
{
    private const string AutoJoinKey = "controller.quorum.auto.join.enable";

    /// <summary>How often a problem is checked again, because a new quorum leader has not heard from every voter yet.</summary>
    private const int MaxRechecks = 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly LeavingNodes _leaving = new(admin);

    /// <summary>Receives a warning about a broker that cannot be cordoned.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>True to move the replicas only, and to leave the nodes in the cluster.</summary>
    public bool DrainsOnly { get; init; }

    /// <summary>True to treat all brokers as one rack.</summary>
    public bool IgnoresRacks { get; init; }

    /// <summary>Returns the remaining work, without changing the cluster.</summary>
    /// <exception cref="BarnabasException">The cluster rejects a request, or does not respond.</exception>
    public async Task<DecommissionPlan> PlanAsync(CancellationToken cancellationToken)
    {
        var cluster = await ClusterSnapshot.ReadAsync(admin, cancellationToken).ConfigureAwait(false);
        var quorum = await admin.Quorum.DescribeAsync(cancellationToken).ConfigureAwait(false);
        var moves = new MovePlanner(cluster, IgnoresRacks).Drain(nodes);
        var steps = DrainsOnly ? [] : ListSteps(cluster.Cluster, quorum);
        var voters = steps.Where(step => step.Action == DecommissionAction.RemoveVoter).Select(step => step.Node).ToList();
        string?[] problems =
        [
            await MoveChecks.CheckHiddenTopicsAsync(admin, cluster, cancellationToken).ConfigureAwait(false),
            DrainsOnly || cluster.LiveBrokers.Except(nodes).Any() ? null : "the cluster would have no running broker: first add one",
            voters.Count == 0
                ? null
                : QuorumChecks.CheckRemoval(quorum, voters)
                    ?? await CheckAutoJoinAsync(cluster, steps, cancellationToken).ConfigureAwait(false),
        ];
        return new DecommissionPlan(moves with { Problems = [.. moves.Problems, .. problems.OfType<string>()] }, steps, quorum);
    }

    /// <summary>Returns a problem if a node neither is in the cluster of a plan, nor was decommissioned before; otherwise null.</summary>
    /// <exception cref="BarnabasException">The cluster rejects a request, or does not respond.</exception>
    public async Task<string?> CheckNodesAsync(DecommissionPlan plan, CancellationToken cancellationToken)
    {
        var unknown = nodes.Except(plan.KnownNodes).ToList();
        if (unknown.Count > 0 && !DrainsOnly)
        {
            // A controller that has left the quorum only observes it.
            unknown = await _leaving
                .ExceptRemovedAsync(unknown.Except(plan.Quorum.Observers.Select(each => each.Id)), cancellationToken)
                .ConfigureAwait(false);
        }

        return unknown.Count == 0
            ? null
            : $"the cluster has no node {string.Join(", ", unknown)}; it has {string.Join(", ", plan.KnownNodes)}";
    }

    /// <summary>Returns the brokers that a plan cordons, so that no topic, rebalance or other drain fills them again.</summary>
    public List<BrokerInfo> GetBrokers(DecommissionPlan plan) =>
        [.. plan.Moves.Cluster.Cluster.Brokers.Where(each => nodes.Contains(each.Id))];

    /// <summary>Completes when the nodes have left the cluster. That includes waiting until the operator has stopped them.</summary>
    /// <param name="plan">The result of <see cref="PlanAsync"/>.</param>
    /// <param name="limits">The limits of the moves.</param>
    /// <param name="reportMoves">Receives the progress of the moves.</param>
    /// <param name="reportStep">Called before each step.</param>
    /// <param name="cancellationToken">Interrupts the decommission.</param>
    /// <exception cref="BarnabasException">A plan has problems, or the cluster rejects a step.</exception>
    public async Task RunAsync(
        DecommissionPlan plan,
        MoveLimits limits,
        Action<MoveProgress> reportMoves,
        Action<DecommissionStep> reportStep,
        CancellationToken cancellationToken
    )
    {
        if (plan.Moves.Problems.Count == 0)
        {
            await PrepareAsync(plan, cancellationToken).ConfigureAwait(false);
        }

        // The first run of the moves also removes the throttles that an interrupted decommission has left.
        await new MoveRunner(admin, limits, reportMoves).RunAsync(plan.Moves, cancellationToken).ConfigureAwait(false);
        for (DecommissionStep? previous = null; ; )
        {
            // A topic that was created meanwhile can have replicas on the nodes.
            plan = await ReplanAsync(cancellationToken).ConfigureAwait(false);
            if (plan.Moves.Moves.Count > 0 || plan.Moves.Problems.Count > 0)
            {
                await new MoveRunner(admin, limits, reportMoves).RunAsync(plan.Moves, cancellationToken).ConfigureAwait(false);
            }
            else if (plan.Steps is [var step, ..])
            {
                // A step repeats if a broker's metadata does not show its effect yet.
                if (step == previous)
                {
                    await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
                }
                else
                {
                    reportStep(previous = step);
                }

                await RunStepAsync(step, plan.Quorum, cancellationToken).ConfigureAwait(false);
            }
            else
            {
                break;
            }
        }

        // Brokers cannot list the registered controllers. Clusters before Kafka 4.4 cannot unregister them, and need not.
        foreach (var node in DrainsOnly ? [] : nodes)
        {
            await IgnoreAsync(
                    admin.Quorum.UnregisterControllerAsync(node, cancellationToken),
                    ErrorCode.UnsupportedVersion,
                    ErrorCode.ControllerIdNotRegistered
                )
                .ConfigureAwait(false);
        }
    }

    private static bool IsRunning(int node, ClusterInfo cluster, QuorumInfo quorum) =>
        cluster.Brokers.Any(broker => broker.Id == node && !broker.IsFenced)
        || quorum.Voters.Concat(quorum.Observers).Any(each => each.Id == node && quorum.IsAvailable(each));

    private static async Task IgnoreAsync(Task request, params ErrorCode[] expected)
    {
        try
        {
            await request.ConfigureAwait(false);
        }
        catch (BarnabasException error) when (expected.Contains(error.Error))
        {
            // The step has already had its effect.
        }
    }

    // A voter is stopped before its removal, so that it cannot join again, unless the quorum needs its vote until then. Nodes that are down
    // go first, because removing them never endangers the majority.
    private List<DecommissionStep> ListSteps(ClusterInfo cluster, QuorumInfo quorum)
    {
        var steps = new List<DecommissionStep>();
        var remaining = quorum;
        foreach (var node in nodes.OrderBy(node => (IsRunning(node, cluster, quorum), node)))
        {
            DecommissionAction[] stop = IsRunning(node, cluster, quorum) ? [DecommissionAction.Stop] : [];
            DecommissionAction[] remove = quorum.Voters.Any(voter => voter.Id == node) ? [DecommissionAction.RemoveVoter] : [];
            DecommissionAction[] unregister = cluster.Brokers.Any(broker => broker.Id == node) ? [DecommissionAction.Unregister] : [];
            DecommissionAction[] actions = StopCheck.CheckQuorum([node], remaining) is null ? [.. stop, .. remove] : [.. remove, .. stop];
            steps.AddRange(actions.Concat(unregister).Select(action => new DecommissionStep(node, action)));
            remaining = remaining with { Voters = [.. remaining.Voters.Where(voter => voter.Id != node)] };
        }

        return steps;
    }

    private async Task<string?> CheckAutoJoinAsync(
        ClusterSnapshot cluster,
        List<DecommissionStep> steps,
        CancellationToken cancellationToken
    )
    {
        foreach (var node in nodes.Where(cluster.LiveBrokers.Contains))
        {
            if (
                steps.Find(step => step.Node == node)?.Action == DecommissionAction.RemoveVoter
                && (await admin.Configs.DescribeAsync(ConfigResource.Broker(node), cancellationToken).ConfigureAwait(false)).Any(entry =>
                    entry is { Name: AutoJoinKey, Value: "true" }
                )
            )
            {
                return $"node {node} must leave the quorum before it stops, but would join again: restart it with {AutoJoinKey}=false";
            }
        }

        return null;
    }

    private async Task<DecommissionPlan> ReplanAsync(CancellationToken cancellationToken)
    {
        for (var attempt = 0; ; attempt++)
        {
            var plan = await PlanAsync(cancellationToken).ConfigureAwait(false);
            if (plan.Moves.Problems.Count == 0 || attempt == MaxRechecks)
            {
                return plan;
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private Task RunStepAsync(DecommissionStep step, QuorumInfo quorum, CancellationToken cancellationToken) =>
        step.Action switch
        {
            DecommissionAction.Stop => WaitForStopAsync(step.Node, quorum, cancellationToken),
            DecommissionAction.RemoveVoter => IgnoreAsync(
                admin.Quorum.RemoveVoterAsync(
                    step.Node,
                    quorum.Voters.First(voter => voter.Id == step.Node).DirectoryId,
                    cancellationToken
                ),
                ErrorCode.VoterNotFound
            ),
            _ => UnregisterAsync(step.Node, cancellationToken),
        };

    private async Task PrepareAsync(DecommissionPlan plan, CancellationToken cancellationToken)
    {
        foreach (var broker in GetBrokers(plan))
        {
            if (
                !await _leaving.SetCordonAsync(broker.Id, isCordoned: true, broker.IsFenced, cancellationToken).ConfigureAwait(false)
                && DrainsOnly
            )
            {
                Warn?.Invoke($"broker {broker.Id} is down, so this cluster cannot cordon it: if you start it, run this command again");
            }
        }

        if (!DrainsOnly)
        {
            await _leaving.MarkRemovedAsync(nodes, cancellationToken).ConfigureAwait(false);
        }
    }

    // The cordon would outlast the registration, and apply to a new broker with the same ID.
    private async Task UnregisterAsync(int broker, CancellationToken cancellationToken)
    {
        await _leaving.SetCordonAsync(broker, isCordoned: false, isDown: true, cancellationToken).ConfigureAwait(false);
        await IgnoreAsync(admin.Cluster.UnregisterBrokerAsync(broker, cancellationToken), ErrorCode.BrokerIdNotRegistered)
            .ConfigureAwait(false);
    }

    private async Task WaitForStopAsync(int node, QuorumInfo before, CancellationToken cancellationToken)
    {
        while (true)
        {
            var cluster = await admin.Cluster.DescribeAsync(cancellationToken).ConfigureAwait(false);
            var quorum = await admin.Quorum.DescribeAsync(cancellationToken).ConfigureAwait(false);
            if (!IsRunning(node, cluster, quorum))
            {
                return;
            }

            if (quorum.Voters.Any(voter => voter.Id == node) && !before.Voters.Any(voter => voter.Id == node))
            {
                throw new BarnabasException(
                    ErrorCode.InvalidRequest,
                    $"do not stop node {node}, because it has joined the quorum again: restart it with {AutoJoinKey}=false"
                );
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
