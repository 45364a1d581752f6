using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Raft;

/// <summary>Validates and loads the metadata log of a node. Stateless.</summary>
internal static class NodeMetadata
{
    /// <summary>
    /// Loads the metadata like <see cref="Load"/> without changing the disk. Opening a log truncates and deletes files, which must not
    /// happen to a directory that this node then rejects. Returns the addresses of the other voters.
    /// </summary>
    /// <exception cref="StartupException">This node cannot lead the quorum, or the metadata is unsupported.</exception>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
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
                throw new StartupException($"the static quorum in {directory.Path} consists of the nodes {string.Join(", ", before.Order())}, and "
                    + $"cannot change until kraft.version is 1: {QuorumServers.VotersKey} must list exactly these nodes");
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

    /// <summary>Loads the metadata log.</summary>
    /// <exception cref="StartupException">This node cannot lead the quorum, or the metadata is unsupported.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void Load(QuorumDriver driver) => Refusing(driver.Load);

    /// <summary>Returns the settings of the node's Raft node, metadata log and controller.</summary>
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
}
