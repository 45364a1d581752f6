using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Node;

/// <summary>
/// The node's part in the quorum: the driver of the metadata log, and this broker's registration with its controller. Used by whoever
/// starts and stops the node.
/// </summary>
internal sealed class NodeMetadata
{
    private readonly BrokerConfig _config;
    private readonly NodeDirectories _directories;
    private readonly Uuid _incarnation;

    public NodeMetadata(BrokerConfig config, NodeDirectories directories, QuorumDriver driver, Authorizer? authorizer)
    {
        _config = config;
        _directories = directories;
        _incarnation = driver.Setup.Node.Controller.IncarnationId;
        Driver = driver;
        Controller = ControllerChannel.Anywhere(driver, config.NodeId, authorizer);
        Lifecycle = new BrokerLifecycle(
            config.NodeId, Controller, driver, config.Quorum.BrokerHeartbeatIntervalMs, isAlone: !config.HasPeers,
            sessionMs: config.Quorum.BrokerSessionTimeoutMs);
        driver.Accompanied = Lifecycle.EndAlone;
    }

    public QuorumDriver Driver { get; }

    /// <summary>The way to the active controller.</summary>
    public ControllerChannel Controller { get; }

    /// <summary>What the controller is told of this broker.</summary>
    public BrokerLifecycle Lifecycle { get; }

    /// <summary>
    /// Loads the metadata as <see cref="Load"/> does, and changes nothing: opening a log cuts and removes what the next start, or another
    /// program, may need when this one refuses the directory. Returns where the voters of other nodes listen.
    /// </summary>
    /// <exception cref="StartupException">The metadata is not this node's to lead, or says what this program does not understand.</exception>
    /// <exception cref="IOException">The disk failed, or the log is rotten.</exception>
    public static IReadOnlyList<HostAndPort> Judge(
        BrokerConfig config, LogDirectory directory, IDisk disk, ImmutableArray<VoterEndpoint> controller, IClock clock)
    {
        using var trial = new TrialDisk(disk);
        var settings = NodeController.Settings(config, new LiveConfig(config), new Randomness(0), "", default);
        List<HostAndPort> others = [];
        Refusing(() =>
        {
            var setup = NodeSetup(config, directory, trial, controller, settings, NodeShape.Configured);
            var node = MetadataNode.Load(setup, new MetadataPublisher(), clock.WallMs);
            if (StoredConfigCheck.Find(config, node.Replica.Images.Latest) is { } unsupported)
            {
                throw unsupported;
            }

            var (raft, before) = (node.Raft, node.StateFile.LoadStaticVoters());
            if (config.HasController && raft.KRaftVersion == 0 && before.Count > 0
                && !before.Order().SequenceEqual(raft.Voters.Voters.Select(voter => voter.Key.Id).Order()))
            {
                throw new StartupException($"the controllers of the cluster in {directory.Path} are the nodes {string.Join(", ", before.Order())}, and "
                    + $"stay so until its kraft.version is 1: {QuorumServers.VotersKey} has to name them, and no others");
            }

            others.AddRange(raft.Voters.Voters.Where(voter => voter.Key.Id != config.NodeId).SelectMany(voter => voter.Endpoints.Take(1))
                .Select(at => new HostAndPort(at.Host, at.Port)));
            if (!config.HasPeers && others.Count == 0)
            {
                QuorumDriver.CheckAlone(setup, raft);
            }
        });
        return others;
    }

    /// <summary>Loads the metadata.</summary>
    /// <exception cref="StartupException">The metadata is not this node's to lead.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Load() => Refusing(Driver.Load);

    /// <summary>
    /// Registers this start of the controller, where the node has one; <paramref name="done"/> gets why that cannot be, or null, on the metadata
    /// loop.
    /// </summary>
    public void RegisterController(IReadOnlyList<NodeEndpoint> endpoints, Action<Exception?> done)
    {
        if (!_config.HasController)
        {
            done(null);
            return;
        }

        var request = new ControllerRegistrationRequest
        {
            ControllerId = _config.NodeId,
            IncarnationId = _incarnation,
            Listeners = [.. endpoints.Select(e => new ControllerRegistrationRequest.Listener
            {
                Name = e.Name, Host = e.Host, Port = e.Port, SecurityProtocol = e.SecurityProtocol,
            })],
            Features = [.. SupportedFeatures.All.Select(f => new ControllerRegistrationRequest.Feature
            {
                Name = f.Name, MinSupportedVersion = f.Lowest, MaxSupportedVersion = f.Highest,
            })],
        };
        Controller.Ask<ControllerRegistrationResponse>(
            request, ControllerRegistrationRequest.HighestVersion, long.MaxValue, (error, _) => done(ProblemOf(error)));
    }

    /// <summary>Registers this start of the broker, fenced; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void RegisterBroker(IReadOnlyList<NodeEndpoint> endpoints, Action<Exception?> done)
    {
        // The node has caught up by now, and may have learned of more than its own directory held.
        if (StoredConfigCheck.Find(_config, Driver.Publisher.Image) is { } unsupported)
        {
            done(unsupported);
            return;
        }

        var request = new BrokerRegistrationRequest
        {
            BrokerId = _config.NodeId,
            ClusterId = _directories.Metadata.Meta.ClusterId,
            IncarnationId = _incarnation,
            Rack = _config.Text("broker.rack"),
            PreviousBrokerEpoch = _directories.PreviousBrokerEpoch,
            LogDirs = [.. _directories.Logs.Select(directory => directory.Id)],
            Listeners = [.. endpoints.Select(e => new BrokerRegistrationRequest.Listener
            {
                Name = e.Name, Host = e.Host, Port = e.Port, SecurityProtocol = e.SecurityProtocol,
            })],
            Features = [.. SupportedFeatures.All.Select(f => new BrokerRegistrationRequest.Feature
            {
                Name = f.Name, MinSupportedVersion = f.Lowest, MaxSupportedVersion = f.Highest,
            })],
        };
        Lifecycle.Register(request, _config.Quorum.RegistrationTimeoutMs, (error, reply) => done(ProblemOf(error) ?? Refused(reply!.ErrorCode)));
    }

    /// <summary>Lets this broker lead; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void Unfence(Action<Exception?> done) => Lifecycle.Unfence((error, _) => done(ProblemOf(error)));

    /// <summary>Takes this broker out of service; <paramref name="done"/> as in <see cref="RegisterController"/>.</summary>
    public void ShutDown(Action<Exception?> done) => Lifecycle.ShutDown((error, _) => done(ProblemOf(error)));

    /// <summary>What the node's part in the quorum is made of.</summary>
    public static MetadataNodeSetup NodeSetup(
        BrokerConfig config, LogDirectory directory, IDisk disk, ImmutableArray<VoterEndpoint> controller, ControllerSettings settings, NodeShape shape) =>
        new()
        {
            Disk = disk,
            LogDirectory = directory.Path,
            HasPeers = config.HasPeers,
            Raft = new RaftSetup(
                NodeStorage.Voter(config, directory.Id, controller),
                NodeStorage.StaticVoters(config, controller[0], new QuorumStateFile(disk, Path.Join(directory.Path, MetadataLog.DirectoryName)).LoadStaticVoters()))
            {
                Times = new RaftTimes(config.Quorum.ElectionTimeoutMs, config.Quorum.ElectionBackoffMsMax, config.Quorum.FetchTimeoutMs),
                Seed = directory.Id.High ^ directory.Id.Low,
            },
            Controller = settings,
            Log = shape.MetadataLog(new MetadataLogConfig(
                config.Quorum.SegmentBytes, config.Quorum.SegmentMs, config.Quorum.SnapshotAfterBytes, config.Quorum.SnapshotAfterMs,
                config.Quorum.RetentionBytes, config.Quorum.RetentionMs)),
        };

    private static void Refusing(Action load)
    {
        try
        {
            load();
        }
        catch (Exception e) when (e is QuorumException or MalformedException)
        {
            throw new StartupException(e.Message, e);
        }
    }

    // On the metadata loop.
    private Exception? ProblemOf(ErrorCode error) =>
        error == ErrorCode.None ? null : Driver.Shortage ?? new IOException($"the controller answers {error.ProtocolName()}");

    private StartupException? Refused(ErrorCode error) => error == ErrorCode.None ? null : new StartupException(
        RefusedRegistration.Explain(error, _config.NodeId, _directories.Logs, Driver.Publisher.Image));
}
