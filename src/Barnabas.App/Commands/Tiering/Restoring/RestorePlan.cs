using Barnabas.Base;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schemas;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Everything that a restore writes, and what it cannot. Immutable once <see cref="RestorePlanner"/> has returned it.</summary>
internal sealed class RestorePlan
{
    /// <summary>The ID of the lost cluster.</summary>
    public string SourceId => Lineage[0];

    /// <inheritdoc cref="BackupFolder.ListLineage"/>
    public required List<string> Lineage { get; init; }

    /// <summary>The backups that the plan uses.</summary>
    public required BackupFolder Folder { get; init; }

    /// <summary>The last backups of the owner that wrote <see cref="Folder"/>, whose catalogs describe the segments as they are.</summary>
    public required BackupFolder LatestFolder { get; init; }

    /// <summary>The usable generations of the backups in the whole lineage, with the latest first.</summary>
    public required List<BackupGeneration> Generations { get; init; }

    /// <summary>When the store's owner last wrote a backup, even if the plan uses an earlier one.</summary>
    public required long LastBackupMs { get; init; }

    /// <summary>Whether the store belongs to a restored cluster that has not written a backup yet.</summary>
    public required bool IsRepeated { get; init; }

    /// <summary>The backup with the latest metadata, the newest report of each log, and the time of the last backup.</summary>
    public required ClusterBackup Backup { get; init; }

    /// <summary>
    /// The topics of the new cluster. Only the tiered ones keep their IDs, so that clients notice that the others start again.
    /// </summary>
    public List<TopicBackup> Topics { get; } = [];

    /// <summary>The decoded records of the backup.</summary>
    public MetadataRecord[] Records => field ??= Array.ConvertAll(Backup.Records, bytes => MetadataRecord.Read(bytes));

    public Dictionary<(Uuid TopicId, int Index), RestoredPartition> Partitions { get; } = [];

    /// <summary>The stored partitions that the new cluster does not have.</summary>
    public List<StoredPartition> Abandoned { get; } = [];

    /// <summary>For each partition of a coordinator's topic, its positions in the new cluster.</summary>
    public Dictionary<(string Topic, int Index), PositionBackup[]> Positions { get; } = [];

    /// <summary>The records of the schema registry.</summary>
    public List<SchemaRecord> Schemas { get; } = [];

    /// <summary>The changes that the restore makes, as sentences.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>What is corrupt, missing, expired or foreign, as noun phrases.</summary>
    public List<string> Losses { get; } = [];
}
