using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>
/// Reads a store, and plans a cluster from its backups and segments. It writes nothing. Owned by the calling thread; blocks.
/// </summary>
internal sealed class RestorePlanner(BrokerConfig config, IObjectStore store, HistoryChoices choices, bool keepsExpired)
{
    private readonly StoreKeys _keys = new(config);

    /// <summary>Plans with a generation of the backups, or with the latest backups for null.</summary>
    /// <exception cref="TieredStorageException">The store fails, or has no usable backup.</exception>
    public RestorePlan Create(string? generation)
    {
        var (ownerId, backups) = FindOwner();

        // The choices of a restore whose node has not started must not affect the next one.
        var restoredFrom = backups is [var only] ? only.RestoredFrom : null;
        var sourceId = ownerId;
        if (restoredFrom is not null && new BackupFolder(store, _keys, restoredFrom).ReadBrokers() is [_, ..] original)
        {
            (sourceId, backups) = (restoredFrom, original);
        }

        var lineage = new BackupFolder(store, _keys, ownerId).ListLineage();
        var lastBackupMs = backups.Max(backup => (long?)backup.TimeMs) ?? 0;
        var generations = lineage
            .SelectMany(id => new BackupGenerations(store, _keys, id).List(), (id, found) => (ClusterId: id, Found: found))
            .Where(each => each.Found.IsComplete)
            .OrderByDescending(each => each.Found.TimeMs)
            .ToList();
        var hint = generations is []
            ? $"check {TierSettings.PrefixKey}"
            : $"--backup accepts {string.Join(", ", generations.Select(each => each.Found.Name))}";
        if (generation is not null)
        {
            sourceId = generations.Find(each => each.Found.Name == generation).ClusterId
                ?? throw new TieredStorageException($"{store.Location} has no generation '{generation}' of its backups; {hint}");
            backups = new BackupFolder(store, _keys, sourceId, generation).ReadBrokers();
        }

        if (backups is [])
        {
            throw DescribeMissingBackup(hint);
        }

        var logs = backups
            .OrderByDescending(backup => backup.TimeMs)
            .SelectMany(backup => backup.Logs)
            .DistinctBy(log => (log.TopicId, log.Partition));
        var laterTransfer = generations
            .Where(each => each.ClusterId == sourceId)
            .Select(each => each.Found)
            .Reverse()
            .SkipWhile(each => each.Name != generation)
            .FirstOrDefault(each => each.Kind == GenerationKind.Transfer);
        var plan = new RestorePlan
        {
            Folder = new(store, _keys, sourceId, generation),
            LatestFolder = new(store, _keys, sourceId, laterTransfer?.Name),
            Generations = generations.ConvertAll(each => each.Found),
            LastBackupMs = lastBackupMs,
            Lineage = [.. lineage.Prepend(sourceId).Distinct()],
            IsRepeated = restoredFrom is not null,
            Backup = backups[0] with { TimeMs = backups.Max(backup => backup.TimeMs), Logs = [.. logs] },
        };
        var objects = new SegmentObjects(store, _keys.Prefix, SegmentObjects.DefaultChunkBytes);
        var stored = new StoreScanner(store, _keys, objects, plan).Scan(choices);
        choices.Validate(stored);
        var selected = AbandonedTopics.Merge(plan, stored, choices);
        if (selected.Find(topic => TopicNames.Validate(topic.Name) is not null) is { } invalid)
        {
            throw new TieredStorageException($"the backup in {store.Location} has the invalid topic name {invalid.Name}");
        }

        AddPartitions(plan, selected, stored, objects);
        var retention = new RestoredRetention(plan, config, keepsExpired);
        var topics = selected.ToDictionary(topic => topic.Id, topic => ConvertTopic(plan, retention, topic));
        plan.Topics.AddRange(topics.Values);
        AddPositions(plan, topics);
        AddSchemas(plan);

        // The first upload can precede the backup that has this topic.
        var metadata = InternalTopics.RemoteLogMetadata;
        if (!plan.Topics.Exists(topic => topic.Name == metadata.Name))
        {
            plan.Topics.Add(
                new(
                    metadata.Name,
                    StorageFormatter.NewId(),
                    config.Int(metadata.PartitionsKey!),
                    plan.Topics.Max(topic => (int?)topic.ReplicationFactor) ?? 1,
                    0,
                    metadata.FixedConfigs.ToDictionary(),
                    null
                )
            );
        }

        return plan;
    }

    private static void AddSchemas(RestorePlan plan)
    {
        if (plan.Topics.Exists(topic => topic is { Name: StateTopics.Schemas, Retention: null }))
        {
            // A record from another writer has the registry skip the IDs that may be lost.
            var records = plan.Folder.ReadSchemas();
            plan.Schemas.AddRange(records ?? [SchemaRecord.CreateHighestId(0, "restore")]);
            plan.Losses.Add(
                records is null
                    ? $"all schemas, because {StateTopics.Schemas} has no backup"
                    : "any schemas after their last backup, and those outside the default context"
            );
            plan.Changes.Add("The schema registry skips a range of IDs, because records may have the IDs of lost schemas.");
        }
    }

    // An interrupted restore leaves two owners. The lost cluster's backup is then the one with a metadata offset.
    private (string Id, List<ClusterBackup> Backups) FindOwner()
    {
        var sources = _keys.ListOwners(store).Select(id => (Id: id, Backups: new BackupFolder(store, _keys, id).ReadBrokers())).ToList();
        return sources.Count > 0
            ? sources.MaxBy(source => source.Backups.Select(backup => (backup.TimeMs, backup.MetadataOffset)).DefaultIfEmpty().Max())
            : throw DescribeMissingBackup($"check {TierSettings.PrefixKey}");
    }

    private TieredStorageException DescribeMissingBackup(string hint) =>
        new($"{store.Location} has no backup in {_keys.Backups} of a cluster that {_keys.Owners} names; {hint}");

    private void AddPartitions(RestorePlan plan, List<TopicBackup> topics, List<StoredPartition> stored, SegmentObjects objects)
    {
        var counts = topics.Where(topic => topic.Retention is not null).ToDictionary(topic => topic.Id, topic => topic.Partitions);
        var configs = topics.ToDictionary(topic => topic.Id, topic => config.GetTopicConfig(topic.Settings).Log);
        var byUse = stored.ToLookup(each => each.Name.Index < counts.GetValueOrDefault(each.Name.TopicId));
        plan.Abandoned.AddRange(byUse[false]);
        foreach (
            var partition in ConcurrentRequests.Select([.. byUse[true]], each =>
                RestoredPartition.Create(each, choices.GetTimeMs(each.Name.Topic), objects, configs[each.Name.TopicId])
            )
        )
        {
            plan.Partitions.Add((partition.Name.TopicId, partition.Name.Index), partition);
        }
    }

    private static TopicBackup ConvertTopic(RestorePlan plan, RestoredRetention retention, TopicBackup topic)
    {
        var epoch = Enumerable
            .Range(0, topic.Partitions)
            .SelectMany(index => plan.Partitions.GetValueOrDefault((topic.Id, index))?.History.Listed ?? [])
            .Select(segment => segment.LastEpoch)
            .Append(topic.LeaderEpoch)
            .Max();
        return topic with
        {
            Id = topic.Retention is null ? StorageFormatter.NewId() : topic.Id,
            LeaderEpoch = epoch + QuorumRecovery.EpochStep,
            Settings = retention.Adjust(topic),
        };
    }

    private static void AddPositions(RestorePlan plan, Dictionary<Uuid, TopicBackup> topicsByOldId)
    {
        var folder = plan.Folder;
        var moved = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var topic in plan.Topics.Where(topic => topic.Name is TopicNames.ConsumerOffsets or TopicNames.ShareGroupState))
        {
            var stored = ConcurrentRequests.Select([.. Enumerable.Range(0, topic.Partitions)], index =>
                folder.ReadPositions(topic.Name, index)
            );
            if (stored.Index().Where(each => each.Item is null).Select(each => each.Index).ToList() is [_, ..] missing)
            {
                plan.Losses.Add(
                    $"the offsets of any groups in the partitions of {topic.Name} without a backup: {string.Join(", ", missing)}"
                );
            }

            // The coordinator of a share partition depends on the topic ID, which may have changed.
            var positions = stored
                .SelectMany(each => each ?? [])
                .Where(each => each.Partition < topicsByOldId.GetValueOrDefault(each.TopicId)?.Partitions)
                .Select(Clamp)
                .ToLookup(each =>
                    CoordinatorPartition.GetPartition(
                        topic.Name == TopicNames.ConsumerOffsets
                            ? each.Group
                            : $"{new SharePartitionKey(each.Group, each.TopicId, each.Partition)}",
                        topic.Partitions
                    )
                );
            for (var index = 0; index < topic.Partitions; index++)
            {
                plan.Positions[(topic.Name, index)] = [.. positions[index]];
            }
        }

        plan.Changes.AddRange(moved.Select(group => $"The group {group} has read lost records, and moves back to the restored end."));

        // A position beyond the end would skip the new records that reuse the lost offsets.
        PositionBackup Clamp(PositionBackup position)
        {
            var end = plan.Partitions.GetValueOrDefault((position.TopicId, position.Partition))?.Prefix.EndOffset ?? 0;
            if (position.Offset > end)
            {
                moved.Add(position.Group);
                position = position with { Offset = end, Metadata = "" };
            }

            return position with
            {
                TopicId = topicsByOldId[position.TopicId].Id,
            };
        }
    }
}
