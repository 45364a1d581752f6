using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Chooses the replicas of new partitions. Stateless.</summary>
internal static class ReplicaPlacement
{
    private const string NoUsableBrokers = "No broker can take a new replica. Start a broker, or uncordon a log directory.";

    /// <summary>Spreads partitions over brokers and racks.</summary>
    public static ApiError Place(MetadataImage image, Randomness random, int partitions, int replicationFactor, List<List<int>> placed)
    {
        var brokers = image.Brokers.Values.ToList();
        if (replicationFactor > brokers.Count)
        {
            return TooFewBrokers(replicationFactor, brokers.Count);
        }

        brokers.RemoveAll(broker => IsCordoned(image, broker));
        var active = brokers.FindAll(broker => broker.IsActive);
        if (active.Count == 0)
        {
            return new ApiError(
                ErrorCode.InvalidReplicationFactor,
                $"Replication factor {replicationFactor} cannot be met. {NoUsableBrokers}"
            );
        }

        if (replicationFactor > brokers.Count)
        {
            return TooFewBrokers(replicationFactor, brokers.Count);
        }

        var spread = new ReplicaSpread(brokers, active, random.Next(active.Count));
        for (var partition = 0; partition < partitions; partition++)
        {
            placed.Add(spread.Next(replicationFactor));
        }

        return ApiError.None;
    }

    private static ApiError TooFewBrokers(int replicationFactor, int brokers) =>
        new(
            ErrorCode.InvalidReplicationFactor,
            $"Replication factor {replicationFactor} exceeds the number of usable brokers, {brokers}. "
                + "Lower it, add brokers, or uncordon log directories."
        );

    /// <summary>
    /// Returns whether a broker accepts no new replica. Its configuration counts too, because a broker reports its directories only with a
    /// later heartbeat, and not while it is down.
    /// </summary>
    public static bool IsCordoned(MetadataImage image, BrokerImage broker)
    {
        var resource = new ConfigResource(ConfigKind.Broker, broker.Id.ToString(CultureInfo.InvariantCulture));
        return broker.IsFullyCordoned || image.Configs.Find(resource, "cordoned.log.dirs")?.Trim() == "*";
    }

    /// <summary>Creates the record of a new partition, led by its first active replica. Returns null if no replica is active.</summary>
    public static MetadataRecord? NewPartition(MetadataImage image, Uuid topicId, int partition, List<int> replicas)
    {
        var isr = replicas.FindAll(image.IsActive);
        if (isr.Count == 0)
        {
            return null;
        }

        var version = image.Features.MetadataVersion;
        var record = new PartitionRecord
        {
            PartitionId = partition,
            TopicId = topicId,
            Replicas = replicas,
            Isr = isr,
            Leader = isr[0],
            LeaderEpoch = 0,
            PartitionEpoch = 0,
        };
        if (version.HasDirectories)
        {
            record.Directories = replicas.ConvertAll(id => GetInitialDirectory(image.Brokers.Find(id)!));
        }

        return new MetadataRecord(PartitionRecord.RecordType, version.PartitionRecordVersion, record);
    }

    /// <summary>The error for a manual assignment in which no broker is active.</summary>
    public static ApiError NoActiveReplica(int partition) =>
        Invalid($"No replica of partition {partition} is on an active broker. Start one of its brokers, or assign another.");

    /// <summary>Returns the directory of a new replica. A broker with several directories chooses one and reports it later.</summary>
    public static Uuid GetInitialDirectory(BrokerImage broker) =>
        broker.Directories.Length switch
        {
            0 => DirectoryIds.Migrating,
            1 => broker.Directories[0],
            _ => DirectoryIds.Unassigned,
        };

    private static ApiError Invalid(string message) => new(ErrorCode.InvalidReplicaAssignment, message);
}
