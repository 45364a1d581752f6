using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Raft;

/// <summary>What a controller that is stopped knows of its cluster. Immutable.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Voters">The ids of the controllers that vote.</param>
/// <param name="Epoch">The epoch of its last change.</param>
/// <param name="Changes">How many changes of the metadata it knows, from the cluster's first on.</param>
/// <param name="LastChangeMs">When the last one was made, wall-clock milliseconds; 0 for never.</param>
/// <param name="Topics">How many topics there are.</param>
/// <param name="Partitions">How many partitions they have.</param>
public sealed record ControllerKnowledge(
    string ClusterId, IReadOnlyList<int> Voters, int Epoch, long Changes, long LastChangeMs, int Topics, int Partitions);

/// <summary>
/// For a cluster that has lost most of its controllers for good: looks at one that is left, while it is stopped, and makes it the only one that
/// votes. Stateless; blocks.
/// </summary>
public static class NodeRescue
{
    /// <summary>Reads what the controller knows, and changes nothing.</summary>
    /// <exception cref="StartupException">The node runs, has no controller or has no data.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static ControllerKnowledge Look(BrokerConfig config)
    {
        using var directory = Open(config);
        using var trial = new TrialDisk(new FileDisk());
        var node = MetadataNode.Load(SetupOf(config, directory, trial), new MetadataPublisher(), SystemClock.Instance.WallMs);
        var image = node.Replica.Images.Latest;
        return new ControllerKnowledge(
            directory.Meta.ClusterId,
            [.. node.Raft.Voters.Voters.Select(voter => voter.Key.Id).Order()],
            node.Raft.LastEpoch,
            node.Raft.EndOffset,
            image.TimestampMs,
            image.Topics.All.Count(),
            image.Topics.All.Sum(topic => topic.Partitions.Length));
    }

    /// <summary>Makes it the only one that votes. What only the others knew is lost.</summary>
    /// <exception cref="StartupException">As for <see cref="Look"/>.</exception>
    /// <exception cref="IOException">The disk failed. It can be done again.</exception>
    public static void MakeOnlyVoter(BrokerConfig config)
    {
        using var directory = Open(config);
        QuorumRescue.Run(SetupOf(config, directory, new FileDisk()), SystemClock.Instance.WallMs);
    }

    private static LogDirectory Open(BrokerConfig config)
    {
        if (!config.HasController)
        {
            throw new StartupException($"node {config.NodeId} has no controller; name the configuration of one that has");
        }

        var disk = new FileDisk();
        try
        {
            if (LogDirectory.Inspect(disk, config.MetadataLogDir) == DirectoryKind.Empty)
            {
                throw new StartupException($"there is no data in {config.MetadataLogDir}");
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

    private static MetadataNodeSetup SetupOf(BrokerConfig config, LogDirectory directory, IDisk disk)
    {
        var at = config.Listeners.First(listener => listener.IsController);
        var settings = NodeController.Settings(config, new LiveConfig(config), new Randomness(0), directory.Meta.ClusterId, default);
        return NodeMetadata.NodeSetup(
            config, directory, disk, [new VoterEndpoint(at.Name, at.Advertised.Host, (ushort)at.Advertised.Port)], settings, NodeShape.Configured);
    }
}
