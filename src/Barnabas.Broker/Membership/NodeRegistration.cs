using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>Registers a node with the active controller at startup, and announces its controlled shutdown. Immutable.</summary>
internal sealed class NodeRegistration(
    BrokerConfig config, NodeDirectories directories, QuorumDriver driver, ControllerChannel controller, BrokerLifecycle lifecycle)
{
    /// <summary>
    /// Registers this start of the controller, where the node has one; <paramref name="done"/> gets why that cannot be, or null, on the metadata
    /// loop.
    /// </summary>
    public void RegisterController(IReadOnlyList<NodeEndpoint> endpoints, Action<Exception?> done)
    {
        if (!config.HasController)
        {
            done(null);
            return;
        }

        var request = new ControllerRegistrationRequest
        {
            ControllerId = config.NodeId,
            IncarnationId = driver.Setup.Node.Controller.IncarnationId,
            Listeners = [.. endpoints.Select(e => new ControllerRegistrationRequest.Listener
            {
                Name = e.Name, Host = e.Host, Port = e.Port, SecurityProtocol = e.SecurityProtocol,
            })],
            Features = [.. SupportedFeatures.All.Select(f => new ControllerRegistrationRequest.Feature
            {
                Name = f.Name, MinSupportedVersion = f.Lowest, MaxSupportedVersion = f.Highest,
            })],
        };
        controller.Ask<ControllerRegistrationResponse>(
            request, ControllerRegistrationRequest.HighestVersion, long.MaxValue, (error, _) => done(ProblemOf(error)));
    }

    /// <summary>Registers this start of the broker, fenced; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void RegisterBroker(IReadOnlyList<NodeEndpoint> endpoints, Action<Exception?> done)
    {
        // The node has caught up by now, and may have learned of more than its own directory held.
        if (StoredConfigCheck.Find(config, driver.Publisher.Image) is { } unsupported)
        {
            done(unsupported);
            return;
        }

        var request = new BrokerRegistrationRequest
        {
            BrokerId = config.NodeId,
            ClusterId = directories.Metadata.Meta.ClusterId,
            IncarnationId = driver.Setup.Node.Controller.IncarnationId,
            Rack = config.Text("broker.rack"),
            PreviousBrokerEpoch = directories.PreviousBrokerEpoch,
            LogDirs = [.. directories.Logs.Select(directory => directory.Id)],
            Listeners = [.. endpoints.Select(e => new BrokerRegistrationRequest.Listener
            {
                Name = e.Name, Host = e.Host, Port = e.Port, SecurityProtocol = e.SecurityProtocol,
            })],
            Features = [.. SupportedFeatures.All.Select(f => new BrokerRegistrationRequest.Feature
            {
                Name = f.Name, MinSupportedVersion = f.Lowest, MaxSupportedVersion = f.Highest,
            })],
        };
        lifecycle.Register(request, config.Quorum.RegistrationTimeoutMs, (error, reply) => done(ProblemOf(error) ?? Refused(reply!.ErrorCode)));
    }

    /// <summary>Lets this broker lead; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void Unfence(Action<Exception?> done) => lifecycle.Unfence((error, _) => done(ProblemOf(error)));

    /// <summary>Takes this broker out of service; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void ShutDown(Action<Exception?> done) => lifecycle.ShutDown((error, _) => done(ProblemOf(error)));

    // On the metadata loop.
    private Exception? ProblemOf(ErrorCode error) =>
        error == ErrorCode.None ? null : driver.Shortage ?? new IOException($"the controller answers {error.ProtocolName()}");

    private StartupException? Refused(ErrorCode error) => error == ErrorCode.None ? null : new StartupException(
        RefusedRegistration.Explain(error, config.NodeId, directories.Logs, driver.Publisher.Image));
}
