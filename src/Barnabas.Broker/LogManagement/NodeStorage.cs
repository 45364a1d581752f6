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

/// <summary>What the storage of a node is opened with.</summary>
/// <param name="Config">The node's configuration.</param>
/// <param name="Disk">Where the directories are.</param>
/// <param name="Clock">Stamps what is formatted.</param>
/// <param name="Randomness">Draws the ids of what is formatted.</param>
/// <param name="Controller">This node as a voter, where a new cluster is formatted.</param>
/// <param name="Log">Told what was formatted, and what is offline.</param>
internal sealed record NodeStorageSetup(
    BrokerConfig Config, IDisk Disk, IClock Clock, Randomness Randomness, ImmutableArray<VoterEndpoint> Controller, OperatorLog Log)
{
    /// <summary>The cluster of a node without data, where others had a say in it.</summary>
    public FoundCluster? Cluster { get; init; }

    /// <summary>Throws where the metadata in a directory of before cannot be led by this node; changes nothing in it.</summary>
    public Action<LogDirectory> JudgeMetadata { get; init; } = _ => { };
}

/// <summary>
/// Opens the data directories of a node: empty ones are formatted, for a new cluster or for that of the others; one whose disk fails is
/// offline, unless it holds the metadata. Where the start is refused no directory has changed. Stateless; blocks.
/// </summary>
internal static class NodeStorage
{
    /// <summary>Locks the directories of the configuration.</summary>
    /// <exception cref="StartupException">A directory is not this node's to use, or they do not belong together.</exception>
    /// <exception cref="IOException">The disk of the metadata failed, or of every directory.</exception>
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
                    + "keeps that id; only a new directory takes another");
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

    /// <summary>This node as a voter of its quorum.</summary>
    public static Voter Voter(BrokerConfig config, Uuid directoryId, ImmutableArray<VoterEndpoint> controller) =>
        new(new ReplicaKey(config.NodeId, directoryId), controller, 0, 1);

    /// <summary>
    /// The voters of a quorum whose log does not name them: as the configuration does, or this node, where it was the only one.
    /// </summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="self">Where this controller listens.</param>
    /// <param name="before">Those that the quorum had when this node stopped; empty where nobody knows.</param>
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

    // The metadata's directory has to work, and so has the only one.
    private static void Guard(NodeStorageSetup setup, string path, Dictionary<string, IOException> offline, Action action)
    {
        try
        {
            action();
        }
        catch (IOException e) when (path != setup.Config.MetadataLogDir && offline.Count < setup.Config.LogDirs.Length - 1)
        {
            offline[path] = e;
            setup.Log.Error("storage", $"{path} is offline: {e.Message}; the other directories go on");
        }
    }

    // First, because a copy also has a second metadata log, and the advice for that would be wrong.
    private static void CheckCopies(Dictionary<string, LogDirectory> opened)
    {
        var ids = new Dictionary<Uuid, string>();
        foreach (var (path, directory) in opened)
        {
            if (!ids.TryAdd(directory.Id, path))
            {
                throw new StartupException(
                    $"{path} and {ids[directory.Id]} have the same directory.id {directory.Id}: one is a copy of the other; "
                    + "take the copy out of log.dirs");
            }
        }
    }

    // The metadata directory is empty, and others are not.
    private static void CheckMetadataCanBeFetched(NodeStorageSetup setup, Dictionary<string, LogDirectory> opened)
    {
        var empty = setup.Config.MetadataLogDir;
        if (opened.Values.FirstOrDefault(HasMetadata) is { } other)
        {
            throw new StartupException(
                $"{other.Path} belongs to a cluster, but {empty}, where the metadata has to be, is empty; "
                + "put the directory of the metadata first in log.dirs, or name it in metadata.log.dir");
        }

        if (setup.Cluster is null && opened.Values.First() is var first && first.Meta.NodeId == setup.Config.NodeId)
        {
            throw new StartupException(
                $"{first.Path} belongs to a cluster, but {empty}, where the metadata has to be, is empty, and no other controller is "
                + "configured to fetch it from; mount or restore that directory, or correct log.dirs and metadata.log.dir");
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
                    + $"set node.id={directory.Meta.NodeId}, or give another directory with --data");
            }

            if (directory.Meta.ClusterId != main.Meta.ClusterId)
            {
                throw new StartupException(
                    $"{path} belongs to cluster {directory.Meta.ClusterId}, but {main.Path} to cluster {main.Meta.ClusterId}; "
                    + "take one of them out of log.dirs");
            }

            if (directory != main && HasMetadata(directory))
            {
                throw new StartupException(HasMetadata(main)
                    ? $"{path} and {main.Path} both have a metadata log: one is a copy of the other, or an earlier metadata.log.dir; take "
                        + $"the copy out of log.dirs, or move the older {MetadataLog.DirectoryName} elsewhere"
                    : $"the metadata of the cluster lies in {path}, but metadata.log.dir is {main.Path}; set metadata.log.dir={path}");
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

    // The metadata first: meta.properties says that all of it is there.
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
