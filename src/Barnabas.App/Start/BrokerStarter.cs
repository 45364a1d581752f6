using Barnabas.App.ObjectStorage;
using Barnabas.App.Web;
using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Registry;
using Barnabas.Registry.Validation;
using Barnabas.WebConsole;

namespace Barnabas.App.Start;

/// <summary>Starts the broker of this process. Stateless.</summary>
internal static class BrokerStarter
{
    /// <summary>Starts the broker, and returns when it is ready.</summary>
    public static StartedBroker Start(BrokerConfig config, OperatorLog log)
    {
        LocalClusterPlan.ValidateSingleNode(config);
        var bound = NodeConsole.Bind(config, log);
        BoundService? registryPort = null;
        BrokerNode node;
        try
        {
            registryPort = BoundService.Bind(config, WebService.Registry, log);
            node = BrokerNode
                .StartAsync(
                    new BrokerNodeOptions
                    {
                        Config = config,
                        Log = log,
                        CreateObjectStore = ObjectStores.Create,
                    }
                )
                .GetAwaiter()
                .GetResult();
        }
        catch
        {
            bound?.Socket.Dispose();
            registryPort?.Socket.Dispose();
            throw;
        }

        PayloadValidator.Attach(node.Core);
        var registry = registryPort is null
            ? null
            : RegistryServer.Start(registryPort.Socket, node.Core, registryPort.Settings.Listener, registryPort.FindCertificate(node), log);
        var options = bound?.CreateOptions(node, log);
        options = registry is null ? options : options?.WithNodeRegistry(node, registryPort!.Settings, registry.Address);
        var console = bound is null ? null : ConsoleServer.Start(bound.Socket, options!);
        var readiness = ReadinessSocket.Open(node.FindNotReadyReason, log);
        OverriddenKeys.Warn(node.Core.Metadata.Live.Broker, log);
        return new StartedBroker(node.ClientAddresses, StopAsync, node.Failed)
        {
            LeaveAsync = node.LeaveAsync,
            Controllers = config.HasBroker ? [] : node.ControllerAddresses,
            Http = node.HttpEndPoint is { } http ? [http] : [],
            Consoles = console is null ? [] : [console.Address],
            Registries = registry is null ? [] : [registry.Address],
        };

        async Task StopAsync()
        {
            readiness?.Dispose();
            await (console?.DisposeAsync() ?? default).ConfigureAwait(false);
            await (registry?.DisposeAsync() ?? default).ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);
            if (node.ShutdownError is { } error)
            {
                throw error;
            }
        }
    }
}
