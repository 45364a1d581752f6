using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>The inputs for opening a node's data directories.</summary>
/// <param name="Config">The node's configuration.</param>
/// <param name="Disk">The file system.</param>
/// <param name="Clock">Provides the timestamps of bootstrap records.</param>
/// <param name="Randomness">Generates cluster and directory IDs.</param>
/// <param name="VoterEndpoints">This node's voter endpoints, for formatting a new cluster.</param>
/// <param name="Log">The operator log.</param>
internal sealed record DataDirectoryOptions(
    BrokerConfig Config,
    IDisk Disk,
    IClock Clock,
    Randomness Randomness,
    ImmutableArray<VoterEndpoint> VoterEndpoints,
    OperatorLog Log
)
{
    /// <summary>The cluster that a node without data has discovered; null if discovery was not needed.</summary>
    public DiscoveredCluster? Cluster { get; init; }

    /// <summary>Reads the topic IDs of many partitions concurrently. See <see cref="LogDirectory.Open"/>.</summary>
    public Action<int, Action<int>>? ForEach { get; init; }

    /// <summary>Throws if this node cannot use the metadata in an existing, locked directory, which it then leaves unchanged.</summary>
    public Action<LogDirectory> ValidateMetadata { get; init; } = _ => { };
}

/// <summary>
/// Opens a node's data directories, formatting empty ones for a new or an existing cluster. A failed directory goes offline, unless it
/// holds the metadata. If the startup is rejected, no directory has changed. Stateless; its methods block.
/// </summary>
internal static class DataDirectoryOpener
{
    /// <summary>Opens and locks the configured directories.</summary>
    /// <exception cref="StartupException">A directory belongs to another node, or the directories are inconsistent.</exception>
    /// <exception cref="IOException">The metadata directory or all log directories have failed.</exception>
    public static NodeDirectories Open(DataDirectoryOptions options)
    {
        var config = options.Config;
        var opened = new Dictionary<string, LogDirectory>(StringComparer.Ordinal);
        var offline = new Dictionary<string, IOException>(StringComparer.Ordinal);
        NodeDirectories? directories = null;
        try
        {
            var paths = config.LogDirs.Append(config.MetadataLogDir).Distinct().ToList();
            DirectoryOverlapCheck.Check(options.Disk, paths);
            var empty = paths.FindAll(path => IsEmpty(options, path, offline));
            var formatted = paths.FindAll(path => !empty.Contains(path) && !offline.ContainsKey(path));
            var isNew = formatted.Count == 0 && empty.Contains(config.MetadataLogDir);
            if (isNew)
            {
                FormatCluster(options);
                formatted.Add(config.MetadataLogDir);
                empty.Remove(config.MetadataLogDir);
            }

            formatted.ForEach(path => Open(options, path, opened, offline));
            CheckCopies(opened);
            if (!opened.ContainsKey(config.MetadataLogDir))
            {
                CheckMetadataCanBeFetched(options, opened);
                CheckConsistent(config, opened);
                FormatCluster(options);
                empty.Remove(config.MetadataLogDir);
                Open(options, config.MetadataLogDir, opened, offline);
            }

            CheckConsistent(config, opened);
            if (!isNew)
            {
                options.ValidateMetadata(opened[config.MetadataLogDir]);
            }

            Accept(options, opened, offline);
            var cluster = opened[config.MetadataLogDir].Meta;
            if (config.NewClusterId is { } configuredId && configuredId != cluster.ClusterId)
            {
                options.Log.Warn(
                    "storage",
                    $"CLUSTER_ID is {configuredId}, but {config.MetadataLogDir} belongs to cluster {cluster.ClusterId} and "
                        + "keeps that ID; CLUSTER_ID applies only to new directories"
                );
            }

            foreach (var path in empty)
            {
                RunOrMarkOffline(options, path, offline, () =>
                    LogDirectory.Format(options.Disk, path, cluster with { DirectoryId = options.Randomness.NextUuid() })
                );
                Open(options, path, opened, offline);
                Accept(options, opened, offline);
                options.Log.Info("storage", $"formatted {path} for the cluster of {config.MetadataLogDir}");
            }

            return directories = CreateDirectories(config, opened, offline);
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
    public static Voter CreateVoter(BrokerConfig config, Uuid directoryId, ImmutableArray<VoterEndpoint> endpoints) =>
        new(new ReplicaKey(config.NodeId, directoryId), endpoints, 0, 1);

    /// <summary>
    /// Returns the voters of a static quorum: those in the configuration or, if none are configured and this node was the only voter at the
    /// last shutdown, this node.
    /// </summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="self">This controller's endpoint.</param>
    /// <param name="storedVoters">The voter IDs at the last shutdown; empty if unknown.</param>
    public static VoterSet GetStaticVoters(BrokerConfig config, VoterEndpoint self, IReadOnlyList<int> storedVoters)
    {
        IReadOnlyList<(int Id, HostAndPort Address)> configured = config.HasController ? QuorumServers.GetVoters(config) : [];
        if (configured.Count == 0 && storedVoters is [var only] && only == config.NodeId)
        {
            configured = [(only, new HostAndPort(self.Host, self.Port))];
        }

        return new VoterSet([
            .. configured.Select(voter => new Voter(
                new ReplicaKey(voter.Id, Uuid.Zero),
                [new VoterEndpoint(self.Listener, voter.Address.Host, (ushort)voter.Address.Port)],
                0,
                1
            )),
        ]);
    }

    private static bool IsEmpty(DataDirectoryOptions options, string path, Dictionary<string, IOException> offline)
    {
        var kind = DirectoryKind.Kafka;
        RunOrMarkOffline(options, path, offline, () =>
            kind = LogDirectory.Inspect(options.Disk, path, entry => QuorumFormat.IsUnfinished(options.Disk, path, entry))
        );
        return kind == DirectoryKind.Empty;
    }

    private static void Open(
        DataDirectoryOptions options,
        string path,
        Dictionary<string, LogDirectory> opened,
        Dictionary<string, IOException> offline
    )
    {
        if (!offline.ContainsKey(path))
        {
            RunOrMarkOffline(options, path, offline, () =>
                opened[path] = LogDirectory.Open(options.Disk, path, options.Randomness.NextUuid(), options.ForEach)
            );
        }
    }

    private static void Accept(
        DataDirectoryOptions options,
        Dictionary<string, LogDirectory> opened,
        Dictionary<string, IOException> offline
    )
    {
        foreach (var (path, directory) in opened.ToList())
        {
            RunOrMarkOffline(options, path, offline, directory.Accept);
            if (offline.ContainsKey(path))
            {
                opened.Remove(path);
                directory.Dispose();
            }
        }
    }

    // Takes a failed directory offline. A failure of the metadata directory or of the last log directory is fatal.
    private static void RunOrMarkOffline(DataDirectoryOptions options, string path, Dictionary<string, IOException> offline, Action action)
    {
        try
        {
            action();
        }
        catch (IOException e) when (path != options.Config.MetadataLogDir && offline.Count < options.Config.LogDirs.Length - 1)
        {
            offline[path] = e;
            options.Log.Error("storage", $"{path} is offline: {e.Message}; the other directories remain online");
        }
    }

    // Rejects a directory that is a copy of another. This check runs first, because a copy may also contain a second metadata log, and the
    // advice in that error would be wrong.
    private static void CheckCopies(Dictionary<string, LogDirectory> opened)
    {
        var ids = new Dictionary<Uuid, string>();
        foreach (var (path, directory) in opened)
        {
            if (!ids.TryAdd(directory.Id, path))
            {
                throw new StartupException(
                    $"{path} and {ids[directory.Id]} have the same directory.id {directory.Id}: one is a copy of the other; "
                        + "remove the copy from log.dirs"
                );
            }
        }
    }

    // Called when the metadata directory is empty and other directories are not.
    private static void CheckMetadataCanBeFetched(DataDirectoryOptions options, Dictionary<string, LogDirectory> opened)
    {
        var empty = options.Config.MetadataLogDir;
        if (opened.Values.FirstOrDefault(HasMetadata) is { } other)
        {
            throw new StartupException(
                $"{other.Path} belongs to a cluster, but the metadata directory {empty} is empty; "
                    + "put the directory with the metadata log first in log.dirs, or set it as metadata.log.dir"
            );
        }

        if (options.Cluster is null && opened.Values.First() is var first && first.Meta.NodeId == options.Config.NodeId)
        {
            throw new StartupException(
                $"{first.Path} belongs to a cluster, but the metadata directory {empty} is empty, and no other controller is "
                    + "configured to fetch the metadata from; mount or restore that directory, or correct log.dirs and metadata.log.dir"
            );
        }
    }

    private static bool HasMetadata(LogDirectory directory) =>
        directory.Partitions.Any(p => p.Partition.Topic == TopicNames.ClusterMetadata);

    private static void CheckConsistent(BrokerConfig config, Dictionary<string, LogDirectory> opened)
    {
        var main = opened.GetValueOrDefault(config.MetadataLogDir) ?? opened.Values.First();
        foreach (var (path, directory) in opened)
        {
            if (directory.Meta.NodeId != config.NodeId)
            {
                throw new StartupException(
                    $"{path} belongs to node {directory.Meta.NodeId}, but node.id is {config.NodeId}; "
                        + $"set node.id={directory.Meta.NodeId}, or choose another directory with --data"
                );
            }

            if (directory.Meta.ClusterId != main.Meta.ClusterId)
            {
                throw new StartupException(
                    $"{path} belongs to cluster {directory.Meta.ClusterId}, but {main.Path} to cluster {main.Meta.ClusterId}; "
                        + "remove one of them from log.dirs"
                );
            }

            if (directory != main && HasMetadata(directory))
            {
                throw new StartupException(
                    HasMetadata(main)
                        ? $"{path} and {main.Path} both have a metadata log: one is a copy of the other, "
                            + $"or an earlier metadata.log.dir; remove "
                            + $"the copy from log.dirs, or move the older {MetadataLog.DirectoryName} elsewhere"
                        : $"the metadata log is in {path}, but metadata.log.dir is {main.Path}; set metadata.log.dir={path}"
                );
            }
        }
    }

    private static NodeDirectories CreateDirectories(
        BrokerConfig config,
        Dictionary<string, LogDirectory> opened,
        Dictionary<string, IOException> offline
    ) =>
        new()
        {
            Metadata = opened[config.MetadataLogDir],
            Logs = [.. config.LogDirs.Where(opened.ContainsKey).Select(path => opened[path])],
            Offline = offline.Where(o => config.LogDirs.Contains(o.Key)).ToDictionary(),
        };

    // The metadata is written first, because meta.properties marks the directory as completely formatted.
    private static void FormatCluster(DataDirectoryOptions options)
    {
        var path = options.Config.MetadataLogDir;
        options.Disk.CreateDirectory(path);
        var directoryId = options.Randomness.NextUuid();
        if (options.Cluster is { IsNew: false } cluster)
        {
            LogDirectory.Format(options.Disk, path, new MetaProperties(cluster.Id, options.Config.NodeId, directoryId));
            options.Log.Info("storage", $"formatted {path} for cluster {cluster.Id}");
            return;
        }

        if (options.Config.HasPeers && (options.Cluster is null || QuorumServers.GetVoters(options.Config).Count > 1))
        {
            QuorumFormat.WriteBootstrap(options.Disk, path, options.Clock.WallMs, options.Config.BootstrapUsers);
        }
        else
        {
            QuorumFormat.Run(
                options.Disk,
                path,
                CreateVoter(options.Config, directoryId, options.VoterEndpoints),
                options.Clock.WallMs,
                options.Config.BootstrapUsers
            );
        }

        var clusterId = options.Cluster?.Id ?? options.Config.NewClusterId ?? options.Randomness.NextUuid().ToString();
        LogDirectory.Format(options.Disk, path, new MetaProperties(clusterId, options.Config.NodeId, directoryId));
        options.Log.Info(
            "storage",
            $"formatted {path} for a new cluster of {(options.Config.HasPeers ? "several controllers" : "one node")}"
        );
    }
}
