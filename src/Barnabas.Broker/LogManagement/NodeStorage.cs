using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>The inputs for opening a node's data directories.</summary>
/// <param name="Config">The node's configuration.</param>
/// <param name="Disk">The file system.</param>
/// <param name="Clock">Provides the timestamps of bootstrap records.</param>
/// <param name="Randomness">Generates cluster and directory IDs.</param>
/// <param name="Controller">This node's voter endpoints, for formatting a new cluster.</param>
/// <param name="Log">The operator log.</param>
internal sealed record NodeStorageSetup(
    BrokerConfig Config, IDisk Disk, IClock Clock, Randomness Randomness, ImmutableArray<VoterEndpoint> Controller, OperatorLog Log)
{
    /// <summary>The cluster that a node without data has discovered; null if discovery was not needed.</summary>
    public FoundCluster? Cluster { get; init; }

    /// <summary>Throws if this node cannot use the metadata in an existing directory. It must not change the directory.</summary>
    public Action<LogDirectory> JudgeMetadata { get; init; } = _ => { };
}

/// <summary>
/// Opens a node's data directories, formatting empty ones for a new or an existing cluster. A failed directory goes offline, unless it
/// holds the metadata. If the startup is rejected, no directory has changed. Stateless; its methods block.
/// </summary>
internal static class NodeStorage
{
    /// <summary>Opens and locks the configured directories.</summary>
    /// <exception cref="StartupException">A directory belongs to another node, or the directories are inconsistent.</exception>
    /// <exception cref="IOException">The metadata directory or all log directories have failed.</exception>
    public static NodeDirectories Open(NodeStorageSetup setup)
    {
        var config = setup.Config;
        var opened = new Dictionary<string, LogDirectory>(StringComparer.Ordinal);
        var offline = new Dictionary<string, IOException>(StringComparer.Ordinal);
        NodeDirectories? directories = null;
        try
        {
            var paths = config.LogDirs.Append(config.MetadataLogDir).Distinct().ToList();
            DirectoryPlaces.Check(setup.Disk, paths);
            var empty = paths.FindAll(path => IsEmpty(setup, path, offline));
            var formatted = paths.FindAll(path => !empty.Contains(path) && !offline.ContainsKey(path));
            var isNew = formatted.Count == 0 && empty.Contains(config.MetadataLogDir);
            if (isNew)
            {
                FormatCluster(setup);
                formatted.Add(config.MetadataLogDir);
                empty.Remove(config.MetadataLogDir);
            }

            formatted.ForEach(path => Open(setup, path, opened, offline));
            CheckCopies(opened);
            if (!opened.ContainsKey(config.MetadataLogDir))
            {
                CheckMetadataCanBeFetched(setup, opened);
                CheckTogether(config, opened);
                FormatCluster(setup);
                empty.Remove(config.MetadataLogDir);
                Open(setup, config.MetadataLogDir, opened, offline);
            }

            CheckTogether(config, opened);
            if (!isNew)
            {
                setup.JudgeMetadata(opened[config.MetadataLogDir]);
            }

            Accept(setup, opened, offline);
            var cluster = opened[config.MetadataLogDir].Meta;
            if (config.NewClusterId is { } wanted && wanted != cluster.ClusterId)
            {
                setup.Log.Warn("storage", $"CLUSTER_ID is {wanted}, but {config.MetadataLogDir} belongs to cluster {cluster.ClusterId} and "
                    + "keeps that ID; CLUSTER_ID applies only to new directories");
            }

            foreach (var path in empty)
            {
                Guard(setup, path, offline, () =>
                    LogDirectory.Format(setup.Disk, path, cluster with { DirectoryId = setup.Randomness.NextUuid() }));
                Open(setup, path, opened, offline);
                Accept(setup, opened, offline);
                setup.Log.Info("storage", $"formatted {path} for the cluster of {config.MetadataLogDir}");
            }

            return directories = Gather(config, opened, offline);
        }
        catch (LogDirectoryException e)
        {
            throw new StartupException(e.Message, e);
        }
        finally
        {
            if (directories is null)
            {
                foreach (var directory in opened.Values)
                {
                    directory.Dispose();
                }
            }
        }
    }

    /// <summary>Returns this node as a voter.</summary>
    public static Voter Voter(BrokerConfig config, Uuid directoryId, ImmutableArray<VoterEndpoint> controller) =>
        new(new ReplicaKey(config.NodeId, directoryId), controller, 0, 1);

    /// <summary>Returns the voters of a static quorum: those in the configuration, or this node if it was the only voter.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="self">This controller's endpoint.</param>
    /// <param name="before">The voter IDs at the last shutdown; empty if unknown.</param>
    public static VoterSet StaticVoters(BrokerConfig config, VoterEndpoint self, IReadOnlyList<int> before)
    {
        IReadOnlyList<(int Id, HostAndPort At)> named = config.HasController ? QuorumServers.Voters(config) : [];
        if (named.Count == 0 && before is [var only] && only == config.NodeId)
        {
            named = [(only, new HostAndPort(self.Host, self.Port))];
        }

        return new VoterSet([.. named.Select(voter => new Voter(
            new ReplicaKey(voter.Id, Uuid.Zero), [new VoterEndpoint(self.Listener, voter.At.Host, (ushort)voter.At.Port)], 0, 1))]);
    }

    private static bool IsEmpty(NodeStorageSetup setup, string path, Dictionary<string, IOException> offline)
    {
        var kind = DirectoryKind.Kafka;
        Guard(setup, path, offline, () => kind = LogDirectory.Inspect(
            setup.Disk, path, entry => QuorumFormat.IsUnfinished(setup.Disk, path, entry)));
        return kind == DirectoryKind.Empty;
    }

    private static void Open(
        NodeStorageSetup setup, string path, Dictionary<string, LogDirectory> opened, Dictionary<string, IOException> offline)
    {
        if (!offline.ContainsKey(path))
        {
            Guard(setup, path, offline, () =>
                opened[path] = LogDirectory.Open(setup.Disk, path, setup.Randomness.NextUuid()));
        }
    }

    private static void Accept(
        NodeStorageSetup setup, Dictionary<string, LogDirectory> opened, Dictionary<string, IOException> offline)
    {
        foreach (var (path, directory) in opened.ToList())
        {
            Guard(setup, path, offline, directory.Accept);
            if (offline.ContainsKey(path))
            {
                opened.Remove(path);
                directory.Dispose();
            }
        }
    }

    // Takes a failed directory offline. A failure of the metadata directory or of the last log directory is fatal.
    private static void Guard(NodeStorageSetup setup, string path, Dictionary<string, IOException> offline, Action action)
    {
        try
        {
            action();
        }
        catch (IOException e) when (path != setup.Config.MetadataLogDir && offline.Count < setup.Config.LogDirs.Length - 1)
        {
            offline[path] = e;
            setup.Log.Error("storage", $"{path} is offline: {e.Message}; the other directories remain online");
        }
    }

    // This check runs first, because a copy also has a second metadata log, and the advice for that error would be wrong.
    private static void CheckCopies(Dictionary<string, LogDirectory> opened)
    {
        var ids = new Dictionary<Uuid, string>();
        foreach (var (path, directory) in opened)
        {
            if (!ids.TryAdd(directory.Id, path))
            {
                throw new StartupException(
                    $"{path} and {ids[directory.Id]} have the same directory.id {directory.Id}: one is a copy of the other; "
                    + "remove the copy from log.dirs");
            }
        }
    }

    // Called when the metadata directory is empty and other directories are not.
    private static void CheckMetadataCanBeFetched(NodeStorageSetup setup, Dictionary<string, LogDirectory> opened)
    {
        var empty = setup.Config.MetadataLogDir;
        if (opened.Values.FirstOrDefault(HasMetadata) is { } other)
        {
            throw new StartupException(
                $"{other.Path} belongs to a cluster, but the metadata directory {empty} is empty; "
                + "put the directory with the metadata log first in log.dirs, or set it as metadata.log.dir");
        }

        if (setup.Cluster is null && opened.Values.First() is var first && first.Meta.NodeId == setup.Config.NodeId)
        {
            throw new StartupException(
                $"{first.Path} belongs to a cluster, but the metadata directory {empty} is empty, and no other controller is "
                + "configured to fetch the metadata from; mount or restore that directory, or correct log.dirs and metadata.log.dir");
        }
    }

    private static bool HasMetadata(LogDirectory directory) => directory.Partitions.Any(p => p.Partition.Topic == TopicNames.ClusterMetadata);

    private static void CheckTogether(BrokerConfig config, Dictionary<string, LogDirectory> opened)
    {
        var main = opened.GetValueOrDefault(config.MetadataLogDir) ?? opened.Values.First();
        foreach (var (path, directory) in opened)
        {
            if (directory.Meta.NodeId != config.NodeId)
            {
                throw new StartupException(
                    $"{path} belongs to node {directory.Meta.NodeId}, but node.id is {config.NodeId}; "
                    + $"set node.id={directory.Meta.NodeId}, or choose another directory with --data");
            }

            if (directory.Meta.ClusterId != main.Meta.ClusterId)
            {
                throw new StartupException(
                    $"{path} belongs to cluster {directory.Meta.ClusterId}, but {main.Path} to cluster {main.Meta.ClusterId}; "
                    + "remove one of them from log.dirs");
            }

            if (directory != main && HasMetadata(directory))
            {
                throw new StartupException(HasMetadata(main)
                    ? $"{path} and {main.Path} both have a metadata log: one is a copy of the other, or an earlier metadata.log.dir; remove "
                        + $"the copy from log.dirs, or move the older {MetadataLog.DirectoryName} elsewhere"
                    : $"the metadata log is in {path}, but metadata.log.dir is {main.Path}; set metadata.log.dir={path}");
            }
        }
    }

    private static NodeDirectories Gather(
        BrokerConfig config, Dictionary<string, LogDirectory> opened, Dictionary<string, IOException> offline) => new()
        {
            Metadata = opened[config.MetadataLogDir],
            Logs = [.. config.LogDirs.Where(opened.ContainsKey).Select(path => opened[path])],
            Offline = offline.Where(o => config.LogDirs.Contains(o.Key)).ToDictionary(),
        };

    // The metadata is written first, because meta.properties marks the directory as completely formatted.
    private static void FormatCluster(NodeStorageSetup setup)
    {
        var path = setup.Config.MetadataLogDir;
        setup.Disk.CreateDirectory(path);
        var directoryId = setup.Randomness.NextUuid();
        if (setup.Cluster is { IsNew: false } cluster)
        {
            LogDirectory.Format(setup.Disk, path, new MetaProperties(cluster.Id, setup.Config.NodeId, directoryId));
            setup.Log.Info("storage", $"formatted {path} for cluster {cluster.Id}");
            return;
        }

        if (setup.Config.HasPeers && (setup.Cluster is null || QuorumServers.Voters(setup.Config).Count > 1))
        {
            QuorumFormat.WriteBootstrap(setup.Disk, path, setup.Clock.WallMs, setup.Config.FirstUsers);
        }
        else
        {
            QuorumFormat.Run(setup.Disk, path, Voter(setup.Config, directoryId, setup.Controller), setup.Clock.WallMs, setup.Config.FirstUsers);
        }

        var clusterId = setup.Cluster?.Id ?? setup.Config.NewClusterId ?? setup.Randomness.NextUuid().ToString();
        LogDirectory.Format(setup.Disk, path, new MetaProperties(clusterId, setup.Config.NodeId, directoryId));
        setup.Log.Info("storage", $"formatted {path} for a new cluster of {(setup.Config.HasPeers ? "several controllers" : "one node")}");
    }
}
