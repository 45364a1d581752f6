using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>A controller with which a quorum begins.</summary>
/// <param name="NodeId">Its id.</param>
/// <param name="At">Where it listens.</param>
/// <param name="DirectoryId">The id of its directory of the metadata.</param>
public sealed record FirstVoter(int NodeId, HostAndPort At, Uuid DirectoryId);

/// <summary>
/// Formats the directories of a node before its first start, as Kafka's storage tool does: Barnabas and Apache Kafka both start over them. Stateless;
/// blocks.
/// </summary>
public static class NodeFormat
{
    /// <summary>The metadata version that a new cluster begins with, such as <c>4.3-IV0</c>.</summary>
    public static string MetadataVersionName => $"{MetadataVersion.OfNewCluster}";

    /// <summary>This node as the only controller that a quorum begins with.</summary>
    /// <exception cref="StartupException">It has no controller.</exception>
    public static FirstVoter Alone(BrokerConfig config) => new(config.NodeId, Listener(config).Advertised, NewId());

    /// <summary>An id for a cluster or a directory.</summary>
    public static Uuid NewId() => new Randomness((ulong)Random.Shared.NextInt64()).NextUuid();

    /// <summary>What the directories of a node say about themselves; null for one that is not formatted.</summary>
    /// <exception cref="LogDirectoryException">One is no directory of Kafka.</exception>
    public static IReadOnlyList<(string Path, MetaProperties? Meta)> Look(BrokerConfig config)
    {
        var disk = new FileDisk();
        return [.. config.LogDirs.Append(config.MetadataLogDir).Distinct().Select(path => (path, MetaProperties.Read(disk, path)))];
    }

    /// <summary>Formats a directory that is not formatted.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="path">One of its directories.</param>
    /// <param name="clusterId">The cluster's id.</param>
    /// <param name="voters">The controllers that the quorum begins with; none where the configuration names them, or the quorum is there.</param>
    /// <exception cref="LogDirectoryException">Something else is in it.</exception>
    /// <exception cref="IOException">The disk failed. It can be done again.</exception>
    public static void Run(BrokerConfig config, string path, string clusterId, IReadOnlyList<FirstVoter> voters)
    {
        var (disk, nowMs) = (new FileDisk(), SystemClock.Instance.WallMs);
        LogDirectory.Inspect(disk, path, entry => QuorumFormat.IsUnfinished(disk, path, entry));
        disk.CreateDirectory(path);
        var id = NewId();
        if (path == config.MetadataLogDir && voters.Count > 0)
        {
            var listener = Listener(config).Name;
            id = voters.FirstOrDefault(voter => voter.NodeId == config.NodeId)?.DirectoryId ?? id;
            QuorumFormat.Run(disk, path, new VoterSet([.. voters.Select(voter => new Voter(
                new ReplicaKey(voter.NodeId, voter.DirectoryId), [new VoterEndpoint(listener, voter.At.Host, (ushort)voter.At.Port)], 0, 1))]), nowMs, config.FirstUsers);
        }
        else
        {
            QuorumFormat.WriteBootstrap(disk, path, nowMs, config.FirstUsers);
        }

        LogDirectory.Format(disk, path, new MetaProperties(clusterId, config.NodeId, id));
    }

    private static ListenerConfig Listener(BrokerConfig config) => config.Listeners.FirstOrDefault(listener => listener.IsController)
        ?? throw new StartupException($"node {config.NodeId} has no controller, with which a quorum could begin");
}
