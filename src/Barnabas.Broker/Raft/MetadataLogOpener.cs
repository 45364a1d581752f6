using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Elections;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Raft;

/// <summary>Validates and loads the metadata log of a node. Stateless.</summary>
internal static class MetadataLogOpener
{
    /// <summary>
    /// Loads the metadata like <see cref="Load"/>, but without changing the disk: opening a log truncates and deletes files, which must not
    /// happen to a directory that this node then rejects. Returns the addresses of the other voters.
    /// </summary>
    /// <exception cref="StartupException">This node cannot lead the quorum, or the metadata is unsupported.</exception>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
    public static IReadOnlyList<HostAndPort> Validate(
        BrokerConfig config,
        LogDirectory directory,
        IDisk disk,
        ImmutableArray<VoterEndpoint> endpoints,
        IClock clock
    )
    {
        using var dryRunDisk = new DryRunDisk(disk);
        var settings = ControllerSettingsFactory.Create(config, new LiveConfig(config), new Randomness(0), "", default);
        List<HostAndPort> otherVoters = [];
        ConvertToStartupErrors(() =>
        {
            var setup = CreateNodeDependencies(config, directory, dryRunDisk, endpoints, settings, LogOverrides.None);
            var node = MetadataNode.Load(setup, new MetadataPublisher(), clock.WallMs);
            if (StoredConfigCheck.Find(config, node.Replica.Images.Latest) is { } unsupported)
            {
                throw unsupported;
            }

            var raft = node.Raft;
            var storedVoters = node.StateFile.LoadStaticVoters();
            if (
                config.HasController
                && raft.KRaftVersion == 0
                && storedVoters.Count > 0
                && !storedVoters.Order().SequenceEqual(raft.Voters.Voters.Select(voter => voter.Key.Id).Order())
            )
            {
                throw new StartupException(
                    $"the static quorum in {directory.Path} consists of the nodes {string.Join(", ", storedVoters.Order())}, and "
                        + $"cannot change until kraft.version is 1: {QuorumServers.VotersKey} must list exactly these nodes"
                );
            }

            otherVoters.AddRange(
                raft.Voters.Voters.Where(voter => voter.Key.Id != config.NodeId)
                    .SelectMany(voter => voter.Endpoints.Take(1))
                    .Select(endpoint => new HostAndPort(endpoint.Host, endpoint.Port))
            );
            if (!config.HasPeers && otherVoters.Count == 0)
            {
                QuorumDriver.ValidateSoleVoter(setup, raft);
            }
        });
        return otherVoters;
    }

    /// <summary>Loads the metadata log.</summary>
    /// <exception cref="StartupException">This node cannot lead the quorum, or the metadata is unsupported.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void Load(QuorumDriver driver) => ConvertToStartupErrors(driver.Load);

    /// <summary>Returns the settings of the node's Raft node, metadata log and controller.</summary>
    public static MetadataNodeDependencies CreateNodeDependencies(
        BrokerConfig config,
        LogDirectory directory,
        IDisk disk,
        ImmutableArray<VoterEndpoint> endpoints,
        ControllerSettings settings,
        LogOverrides overrides
    ) =>
        new()
        {
            Disk = disk,
            LogDirectory = directory.Path,
            HasPeers = config.HasPeers,
            Raft = new RaftSettings(
                DataDirectoryOpener.CreateVoter(config, directory.Id, endpoints),
                DataDirectoryOpener.GetStaticVoters(
                    config,
                    endpoints[0],
                    new QuorumStateFile(disk, Path.Join(directory.Path, MetadataLog.DirectoryName)).LoadStaticVoters()
                )
            )
            {
                Timeouts = new RaftTimeouts(
                    config.Quorum.ElectionTimeoutMs,
                    config.Quorum.MaxElectionBackoffMs,
                    config.Quorum.FetchTimeoutMs
                ),
                Seed = directory.Id.High ^ directory.Id.Low,
            },
            Controller = settings,
            Log = overrides.MetadataLog(
                new MetadataLogConfig(
                    config.Quorum.SegmentBytes,
                    config.Quorum.SegmentMs,
                    config.Quorum.SnapshotAfterBytes,
                    config.Quorum.SnapshotAfterMs,
                    config.Quorum.RetentionBytes,
                    config.Quorum.RetentionMs
                )
            ),
        };

    private static void ConvertToStartupErrors(Action load)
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
