using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Tiering;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;
using Barnabas.Log.Tiering;
using Barnabas.Messages;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>
/// Writes a plan to a node's empty directories, and makes its new cluster the owner of the store. It changes no segment. Owned by the
/// calling thread; blocks.
/// </summary>
internal sealed class RestoreWriter(BrokerConfig config, IObjectStore store, RestorePlan plan)
{
    private readonly IDisk _disk = WindowsDisk.WrapIfNeeded(new FileDisk());
    private readonly long _nowMs = SystemClock.Instance.WallMs;

    // The metadata directory is last, because its marker must exist throughout the restore.
    private readonly List<(string Path, Uuid Id)> _directories =
    [
        .. config.LogDirs.Except([config.MetadataLogDir]).Append(config.MetadataLogDir).Select(path => (path, StorageFormatter.NewId())),
    ];

    // Mirrored records have the producer IDs of other clusters. An absurd one was chosen by a client, and never given out.
    private readonly long _nextProducerId =
        plan.Partitions.Values.SelectMany(partition => partition.Prefix.DescribeProducers())
            .Select(producer => producer.ProducerId)
            .Where(id => id < long.MaxValue / 2)
            .Append(plan.Backup.NextProducerId)
            .Max() + QuorumRecovery.ProducerIdStep;

    private int _logCount;

    /// <summary>Restores the cluster under a new ID, which keeps surviving nodes out of it and out of the store.</summary>
    public void Run(string clusterId)
    {
        Enumerable.Reverse(_directories).ToList().ForEach(directory => RestoreMarker.Create(_disk, directory.Path));
        Array.ForEach(config.LogDirs, path => TieringFiles.CreateMarker(_disk, Path.Join(path, LogDirectory.TieringName)));

        var voter = DataDirectoryOpener.CreateVoter(config, _directories[^1].Id, NodeListeners.GetVoterEndpoints(config, bound: []));
        var batches = new InternalBatches(plan, config.NodeId, _nowMs);
        List<MetadataRecord> records =
        [
            .. plan.Records,
            .. config.BootstrapUsers,
            .. plan.Topics.SelectMany(topic => WriteTopic(topic, batches)),
            QuorumRecovery.CreateProducerIds(_nextProducerId),
        ];
        QuorumFormat.Restore(_disk, config.MetadataLogDir, voter, records, _nowMs);
        TakeOverStore(clusterId);
        _directories.ForEach(directory =>
            LogDirectory.Format(_disk, directory.Path, new MetaProperties(clusterId, config.NodeId, directory.Id))
        );
        _directories.ForEach(directory => RestoreMarker.Delete(_disk, directory.Path));
    }

    private List<MetadataRecord> WriteTopic(TopicBackup topic, InternalBatches batches) =>
        [
            new(TopicRecord.RecordType, 0, new TopicRecord { Name = topic.Name, TopicId = topic.Id }),
            .. topic.Settings.Select(setting => ImageRecords.CreateConfig(new(ConfigKind.Topic, topic.Name), setting.Key, setting.Value)),
            .. Enumerable
                .Range(0, topic.Partitions)
                .Select(index => new MetadataRecord(
                    PartitionRecord.RecordType,
                    PartitionRecord.HighestVersion,
                    new PartitionRecord
                    {
                        TopicId = topic.Id,
                        PartitionId = index,
                        Replicas = [config.NodeId],
                        Isr = [config.NodeId],
                        Leader = config.NodeId,
                        LeaderEpoch = topic.LeaderEpoch,
                        PartitionEpoch = 0,
                        Directories = [WriteLog(topic, index, batches.Get(topic, index))],
                    }
                )),
        ];

    // Returns the ID of the log's directory.
    private Uuid WriteLog(TopicBackup topic, int index, IEnumerable<byte[]> batches)
    {
        var path = config.LogDirs[_logCount++ % config.LogDirs.Length];
        var prefix = plan.Partitions.GetValueOrDefault((topic.Id, index))?.Prefix ?? RemotePrefix.CreateEmpty(0);
        RestoredLog.Create(
            _disk,
            path,
            new(new(topic.Name, index), topic.Id, config.GetTopicConfig(topic.Settings).Log),
            prefix,
            (topic.LeaderEpoch, batches),
            _nowMs
        );
        return _directories.Find(directory => directory.Path == path).Id;
    }

    // At every step, some owner has a complete backup, so that the restore can be repeated.
    private void TakeOverStore(string clusterId)
    {
        var keys = new StoreKeys(config);
        var folder = new BackupFolder(store, keys, clusterId);
        plan.Lineage.ForEach(folder.AddAncestor);
        if (plan.Schemas is not [])
        {
            folder.Write(plan.Schemas);
        }

        // Another deletion of a recovered topic begins a new period.
        foreach (var id in keys.ListDeletedTopics(store).Intersect(plan.Topics.Select(topic => $"{topic.Id}")))
        {
            store.DeleteFolder($"{keys.Deletions}{id}/");
        }

        // A later restore can still select the abandoned partitions.
        ConcurrentRequests.ForEach(plan.Abandoned.FindAll(each => each.Catalog is not null), each =>
            folder.Write(each.Name, each.Catalog!)
        );

        // The new epoch shows that the segments after the restored end are discarded, so that the first leader does not recover them.
        var epochs = plan.Topics.ToDictionary(topic => topic.Id, topic => topic.LeaderEpoch);
        ConcurrentRequests.ForEach([.. plan.Partitions.Values], partition =>
        {
            var catalog = partition.History.Catalog;
            var history = catalog.GetHistory().With(epochs[partition.Name.TopicId], partition.Prefix.EndOffset);
            folder.Write(partition.Name, catalog with { Epochs = [.. history.Entries], IsForeign = false });
        });
        foreach (var ((topic, index), positions) in plan.Positions)
        {
            folder.Write(topic, index, positions);
        }

        // Any backup by a broker of the new cluster takes precedence over this one.
        folder.Write(
            config.NodeId,
            plan.Backup with
            {
                RestoredFrom = plan.SourceId,
                MetadataMs = 0,
                MetadataOffset = 0,
                NextProducerId = _nextProducerId,
                Topics = [.. plan.Topics],
            }
        );
        store.Put(keys.Owners + clusterId, new MemorySource(Array.Empty<byte>()), 0);
        keys.ListOwners(store).FindAll(id => id != clusterId).ForEach(id => store.Delete(keys.Owners + id));
    }
}
