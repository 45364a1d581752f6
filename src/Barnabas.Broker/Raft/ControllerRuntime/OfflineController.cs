using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Raft.ControllerRuntime;

/// <summary>A summary of a stopped controller's metadata log. Immutable.</summary>
/// <param name="ClusterId">The cluster ID.</param>
/// <param name="Voters">The node IDs of the voters.</param>
/// <param name="Epoch">The leader epoch of the last record.</param>
/// <param name="Changes">The log end offset.</param>
/// <param name="LastChangeMs">The timestamp of the last record in Unix milliseconds; 0 if there is none.</param>
/// <param name="Topics">The number of topics.</param>
/// <param name="Partitions">The total number of partitions.</param>
public sealed record MetadataLogSummary(
    string ClusterId,
    IReadOnlyList<int> Voters,
    int Epoch,
    long Changes,
    long LastChangeMs,
    int Topics,
    int Partitions
);

/// <summary>
/// Recovers a quorum that has permanently lost its majority, by making a surviving, stopped controller the only voter. Stateless; its
/// methods block.
/// </summary>
public static class OfflineController
{
    /// <summary>Summarizes the controller's metadata log without changing it.</summary>
    /// <exception cref="StartupException">The node is running, is not a controller or has no data.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static MetadataLogSummary Inspect(BrokerConfig config)
    {
        using var directory = Open(config);
        using var dryRunDisk = new DryRunDisk(new FileDisk());
        var node = MetadataNode.Load(
            CreateNodeDependencies(config, directory, dryRunDisk),
            new MetadataPublisher(),
            SystemClock.Instance.WallMs
        );
        var image = node.Replica.Images.Latest;
        return new MetadataLogSummary(
            directory.Meta.ClusterId,
            [.. node.Raft.Voters.Voters.Select(voter => voter.Key.Id).Order()],
            node.Raft.LastEpoch,
            node.Raft.EndOffset,
            image.TimestampMs,
            image.Topics.All.Count(),
            image.Topics.All.Sum(topic => topic.Partitions.Length)
        );
    }

    /// <summary>Makes the controller the only voter. Metadata that only the other controllers had is lost.</summary>
    /// <exception cref="StartupException">See <see cref="Inspect"/>.</exception>
    /// <exception cref="IOException">The disk failed. It is safe to retry.</exception>
    public static void BecomeOnlyVoter(BrokerConfig config)
    {
        using var directory = Open(config);
        QuorumRecovery.Run(
            CreateNodeDependencies(config, directory, WindowsDisk.WrapIfNeeded(new FileDisk())),
            SystemClock.Instance.WallMs
        );
    }

    private static LogDirectory Open(BrokerConfig config)
    {
        if (!config.HasController)
        {
            throw new StartupException($"node {config.NodeId} does not have the controller role; pass the configuration of a controller");
        }

        var disk = new FileDisk();
        try
        {
            if (LogDirectory.Inspect(disk, config.MetadataLogDir) == DirectoryKind.Empty)
            {
                throw new StartupException(
                    $"there is no data in {config.MetadataLogDir}; pass the configuration of a controller that still has its metadata"
                );
            }

            var directory = LogDirectory.Open(disk, config.MetadataLogDir, default);
            if (directory.Meta.NodeId == config.NodeId)
            {
                return directory;
            }

            directory.Dispose();
            throw new StartupException($"{config.MetadataLogDir} belongs to node {directory.Meta.NodeId}, but node.id is {config.NodeId}");
        }
        catch (LogDirectoryException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    private static MetadataNodeDependencies CreateNodeDependencies(BrokerConfig config, LogDirectory directory, IDisk disk)
    {
        var controllerListener = config.Listeners.First(listener => listener.IsController);
        var settings = ControllerSettingsFactory.Create(
            config,
            new LiveConfig(config),
            new Randomness(0),
            directory.Meta.ClusterId,
            default
        );
        return MetadataLogOpener.CreateNodeDependencies(
            config,
            directory,
            disk,
            [new VoterEndpoint(controllerListener.Name, controllerListener.Advertised.Host, (ushort)controllerListener.Advertised.Port)],
            settings,
            LogOverrides.None
        );
    }
}
