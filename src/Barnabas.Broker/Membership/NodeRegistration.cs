using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Registers a node with the active controller at startup, and announces its controlled shutdown. Owned by the node's startup, one step at
/// a time.
/// </summary>
internal sealed class NodeRegistration(
    BrokerConfig config,
    NodeDirectories directories,
    QuorumDriver driver,
    ControllerChannel controller,
    BrokerLifecycle lifecycle,
    OperatorLog log
)
{
    private const long RetryMs = 100;

    /// <summary>The incarnation that <see cref="RegisterBroker"/> has replaced, or null.</summary>
    public Uuid? PreviousIncarnationId { get; private set; }

    /// <summary>
    /// Registers the controller, if the node has that role. <paramref name="done"/> receives the error, or null, on the metadata loop.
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
            IncarnationId = driver.Dependencies.Node.Controller.IncarnationId,
            Listeners =
            [
                .. endpoints.Select(e => new ControllerRegistrationRequest.Listener
                {
                    Name = e.Name,
                    Host = e.Host,
                    Port = e.Port,
                    SecurityProtocol = e.SecurityProtocol,
                }),
            ],
            Features =
            [
                .. SupportedFeatures.All.Select(f => new ControllerRegistrationRequest.Feature
                {
                    Name = f.Name,
                    MinSupportedVersion = f.Lowest,
                    MaxSupportedVersion = f.Highest,
                }),
            ],
        };
        controller.Send<ControllerRegistrationResponse>(
            request,
            ControllerRegistrationRequest.HighestVersion,
            long.MaxValue,
            (error, response) =>
            {
                var rejection = response?.ErrorCode ?? ErrorCode.None;
                if (rejection.IsRetriable())
                {
                    new LoopTimer(driver.Loop, () => RegisterController(endpoints, done)).Set(RetryMs);
                    return;
                }

                if (rejection != ErrorCode.None)
                {
                    // As in Kafka, the startup continues, because a controller takes part in the quorum without a registration.
                    log.Warn(
                        "metadata",
                        $"the active controller rejected the registration of controller {config.NodeId} "
                            + $"({rejection.ProtocolName()}); check the active controller's log, and restart this node to register it"
                    );
                }

                done(ToException(error));
            }
        );
    }

    /// <summary>Registers the broker as fenced. <paramref name="done"/> is called as in <see cref="RegisterController"/>.</summary>
    public void RegisterBroker(IReadOnlyList<NodeEndpoint> endpoints, Action<Exception?> done)
    {
        // The node has caught up with the metadata by now, and may have received unsupported settings that its local metadata lacked.
        if (StoredConfigCheck.Find(config, driver.Publisher.Image) is { } unsupported)
        {
            done(unsupported);
            return;
        }

        PreviousIncarnationId = driver.Publisher.Image.Brokers.Find(config.NodeId)?.IncarnationId;
        var request = new BrokerRegistrationRequest
        {
            BrokerId = config.NodeId,
            ClusterId = directories.Metadata.Meta.ClusterId,
            IncarnationId = driver.Dependencies.Node.Controller.IncarnationId,
            Rack = config.Text("broker.rack"),
            PreviousBrokerEpoch = StartupReports.GetPreviousEpoch(config.NodeId, directories, driver.Publisher.Image),
            LogDirs = [.. directories.Logs.Select(directory => directory.Id)],
            Listeners =
            [
                .. endpoints.Select(e => new BrokerRegistrationRequest.Listener
                {
                    Name = e.Name,
                    Host = e.Host,
                    Port = e.Port,
                    SecurityProtocol = e.SecurityProtocol,
                }),
            ],
            Features =
            [
                .. SupportedFeatures.All.Select(f => new BrokerRegistrationRequest.Feature
                {
                    Name = f.Name,
                    MinSupportedVersion = f.Lowest,
                    MaxSupportedVersion = f.Highest,
                }),
            ],
        };
        request.Features.Add(new() { Name = LogEnds.Feature });
        if (TierSettings.IsEnabled(config))
        {
            request.Features.Add(new() { Name = TieredTopics.StoreFeature });
        }

        lifecycle.Register(
            request,
            config.Quorum.RegistrationTimeoutMs,
            (error, response) => done(ToException(error) ?? ToRegistrationError(response!.ErrorCode)),
            () =>
                log.Info(
                    "metadata",
                    $"waiting to register broker {config.NodeId} until the controller has ended the session of its previous process, "
                        + "which can take broker.session.timeout.ms"
                )
        );
    }

    /// <summary>Unfences the broker. <paramref name="done"/> is called as in <see cref="RegisterController"/>.</summary>
    public void Unfence(Action<Exception?> done) =>
        lifecycle.Unfence(
            (error, response) =>
                done(
                    response is null || error == ErrorCode.None
                        ? ToException(error)
                        : new StartupException(
                            $"the controller did not unfence broker {config.NodeId} ({error.ProtocolName()}); "
                                + "check the active controller's log, and check that no other broker uses this node.id"
                        )
                )
        );

    /// <summary>Requests a controlled shutdown. <paramref name="done"/> is called as in <see cref="RegisterController"/>.</summary>
    public void ShutDown(Action<Exception?> done) => lifecycle.ShutDown((error, _) => done(ToException(error)));

    // Runs on the metadata loop.
    private Exception? ToException(ErrorCode error) =>
        error == ErrorCode.None ? null : driver.WriteFailure ?? new IOException($"the controller responded with {error.ProtocolName()}");

    private StartupException? ToRegistrationError(ErrorCode error) =>
        error == ErrorCode.None
            ? null
            : new StartupException(RegistrationErrors.Explain(error, config.NodeId, directories.Logs, driver.Publisher.Image));
}
