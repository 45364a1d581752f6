using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>An initial voter of a new quorum.</summary>
/// <param name="NodeId">The node ID.</param>
/// <param name="Address">The controller listener's address.</param>
/// <param name="DirectoryId">The ID of the voter's metadata directory.</param>
public sealed record InitialVoter(int NodeId, HostAndPort Address, Uuid DirectoryId);

/// <summary>
/// Formats a node's directories like <c>kafka-storage.sh</c>; both Barnabas and Apache Kafka can start from them. Stateless; its methods
/// block.
/// </summary>
public static class StorageFormatter
{
    /// <summary>The metadata version of a new cluster, such as <c>4.3-IV0</c>.</summary>
    public static string MetadataVersionName => $"{MetadataVersion.NewClusterDefault}";

    /// <summary>Returns this node as the only initial voter.</summary>
    /// <exception cref="StartupException">The node is not a controller.</exception>
    public static InitialVoter CreateStandaloneVoter(BrokerConfig config) =>
        new(config.NodeId, GetControllerListener(config).Advertised, NewId());

    /// <summary>Returns a random cluster ID or directory ID.</summary>
    public static Uuid NewId() => new Randomness((ulong)Random.Shared.NextInt64()).NextUuid();

    /// <summary>Reads the <c>meta.properties</c> of each directory; null for an unformatted directory.</summary>
    /// <exception cref="LogDirectoryException">A directory is not a Kafka data directory.</exception>
    public static IReadOnlyList<(string Path, MetaProperties? Meta)> Inspect(BrokerConfig config)
    {
        var disk = new FileDisk();
        return [.. config.LogDirs.Append(config.MetadataLogDir).Distinct().Select(path => (path, MetaProperties.Read(disk, path)))];
    }

    /// <summary>Formats an unformatted directory.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="path">One of the node's directories.</param>
    /// <param name="clusterId">The cluster ID.</param>
    /// <param name="voters">The initial voters; empty for a static quorum or an existing one.</param>
    /// <exception cref="LogDirectoryException">The directory contains other files.</exception>
    /// <exception cref="IOException">The disk failed. It is safe to retry.</exception>
    public static void Run(BrokerConfig config, string path, string clusterId, IReadOnlyList<InitialVoter> voters)
    {
        var disk = new FileDisk();
        var nowMs = SystemClock.Instance.WallMs;
        LogDirectory.Inspect(disk, path, entry => QuorumFormat.IsUnfinished(disk, path, entry));
        disk.CreateDirectory(path);
        var id = NewId();
        if (path == config.MetadataLogDir && voters.Count > 0)
        {
            var listener = GetControllerListener(config).Name;
            id = voters.FirstOrDefault(voter => voter.NodeId == config.NodeId)?.DirectoryId ?? id;
            QuorumFormat.Run(
                disk,
                path,
                new VoterSet([
                    .. voters.Select(voter => new Voter(
                        new ReplicaKey(voter.NodeId, voter.DirectoryId),
                        [new VoterEndpoint(listener, voter.Address.Host, (ushort)voter.Address.Port)],
                        0,
                        1
                    )),
                ]),
                nowMs,
                config.BootstrapUsers
            );
        }
        else
        {
            QuorumFormat.WriteBootstrap(disk, path, nowMs, config.BootstrapUsers);
        }

        LogDirectory.Format(disk, path, new MetaProperties(clusterId, config.NodeId, id));
    }

    private static ListenerConfig GetControllerListener(BrokerConfig config) =>
        config.Listeners.FirstOrDefault(listener => listener.IsController)
        ?? throw new StartupException($"node {config.NodeId} does not have the controller role, so it cannot be an initial voter");
}
