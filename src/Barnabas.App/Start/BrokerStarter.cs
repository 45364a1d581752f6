using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;

namespace Barnabas.App.Start;

/// <summary>Starts the broker of this process. Stateless.</summary>
internal static class BrokerStarter
{
    /// <summary>Starts the broker, and returns when it is ready.</summary>
    public static StartedBroker Start(BrokerConfig config, OperatorLog log)
    {
        LocalClusterPlan.ValidateSingleNode(config);
        var node = BrokerNode.StartAsync(new BrokerNodeOptions { Config = config, Log = log }).GetAwaiter().GetResult();
        return new StartedBroker(node.ClientAddresses, () => node.DisposeAsync().AsTask(), node.Failed)
        {
            LeaveAsync = node.LeaveAsync,
            Controllers = config.HasBroker ? [] : node.ControllerAddresses,
            Http = node.HttpEndPoint is { } http ? [http] : [],
        };
    }
}
