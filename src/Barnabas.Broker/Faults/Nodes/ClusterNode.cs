using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.Broker.Faults.Nodes;

/// <summary>One node of an embedded cluster, through all of its lives. Owned by its caller: one call at a time.</summary>
internal sealed class ClusterNode(FleetNode plan, BrokerConfig config, NodeCuts cuts, SystemClock clock, OperatorLog log)
{
    private NodeLife? _life;
    private BrokerNode? _node;

    public FleetNode Plan => plan;

    /// <summary>Meets the requests of every life.</summary>
    public RequestFaults Faults { get; } = new();

    /// <summary>Returns when the node serves clients.</summary>
    public async Task StartAsync()
    {
        var life = new NodeLife(plan.Id, cuts);
        _node = await BrokerNode.StartAsync(new BrokerNodeSetup
        {
            Config = config,
            Clock = clock,
            Disk = new MortalDisk(new FileDisk(), life),
            Through = wire => new MortalWire(wire, life),
            Faults = Faults,
            Log = log,
        }).ConfigureAwait(false);
        _life = life;
    }

    /// <summary>Has others lead what this node leads, if it runs.</summary>
    public Task LeaveAsync() => _node?.LeaveAsync() ?? Task.CompletedTask;

    /// <summary>Stops the node cleanly, if it runs.</summary>
    public async Task StopAsync()
    {
        if (_node is { } node)
        {
            _node = null;
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Ends the node as if its process had died, if it runs.</summary>
    public async Task KillAsync()
    {
        if (_node is { } node)
        {
            _node = null;
            _life!.End();
            await node.AbandonAsync(new IOException($"node {plan.Id} was killed")).ConfigureAwait(false);
        }
    }
}
