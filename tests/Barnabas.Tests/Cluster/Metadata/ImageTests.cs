using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Metadata;

public sealed class ImageTests
{
    private static readonly Uuid TopicId = new(7, 8);
    private readonly MetadataPublisher _publisher = new();
    private readonly ImageHistory _history;
    private long _offset;

    public ImageTests() => _history = new ImageHistory(_publisher);

    [Fact]
    public void Only_committed_records_are_published()
    {
        ApplyBatch(Feature("metadata.version", 30));
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0));
        Assert.NotNull(_history.Latest.Topics.Find("a"));
        _history.Commit(1);
        Assert.Equal(0, _publisher.Image.Topics.Count);
        Assert.Equal(30, _publisher.Image.Features.MetadataVersion.Level);
        _history.Commit(2);
        Assert.Equal(0, _publisher.Image.Topics.Count);
        _history.Commit(3);
        Assert.Equal(1, _publisher.Image.Topics.PartitionCount);
        Assert.Equal(3, _publisher.Image.EndOffset);
    }

    [Fact]
    public void Delta_lists_changes_and_shares_unchanged_partitions()
    {
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0), Partition(TopicId, 1));
        ApplyBatch(Topic("b", new Uuid(1, 1)), Partition(new Uuid(1, 1), 0));
        _history.Commit(_offset);
        var subscriber = new RecordingSubscriber();
        _publisher.Subscribe(subscriber);
        Assert.Equal(2, subscriber.Deltas[0].ChangedTopics.Count);

        ApplyBatch(Change(TopicId, 1, change => change.Isr = [1]));
        ApplyBatch(Config(ConfigKind.Topic, "b", "retention.ms", "5"));
        _history.Commit(_offset);
        var delta = subscriber.Deltas[1];
        Assert.Equal([TopicId], delta.ChangedTopics);
        Assert.Equal([new ConfigResource(ConfigKind.Topic, "b")], delta.ChangedConfigs);
        Assert.False(delta.BrokersChanged);
        var (before, after) = (delta.Before.Topics.Find(TopicId)!, delta.After.Topics.Find(TopicId)!);
        Assert.Same(before.Find(0), after.Find(0));
        Assert.NotSame(before.Find(1), after.Find(1));
    }

    [Fact]
    public void Delta_after_a_snapshot_includes_removed_topics_and_configs()
    {
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0), Config(ConfigKind.Topic, "a", "retention.ms", "5"));
        _history.Commit(_offset);
        var subscriber = new RecordingSubscriber();
        _publisher.SubscribeToChanges(subscriber);
        _history.ResetForSnapshot();
        _offset = 10;
        ApplyBatch(Topic("b", new Uuid(1, 1)));
        _history.Commit(_offset);
        var delta = Assert.Single(subscriber.Deltas);
        Assert.Equal([new Uuid(1, 1), TopicId], delta.ChangedTopics.Order());
        Assert.Equal([new ConfigResource(ConfigKind.Topic, "a")], delta.ChangedConfigs);
    }

    [Fact]
    public void History_rolls_back_to_any_image_at_or_after_the_committed_one()
    {
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0));
        ApplyBatch(Topic("b", new Uuid(1, 1)));
        var kept = _history.Latest;
        _history.Commit(2);
        ApplyBatch(Change(TopicId, 0, change => change.Leader = 2));
        ApplyBatch(Begin(), new MetadataRecord(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = TopicId }));
        Assert.Equal(3, _history.RollBack(3));
        Assert.Same(kept, _history.Latest);
        Assert.False(_history.IsInTransaction);
        _offset = 3;
        ApplyBatch(Change(TopicId, 0, change => change.Leader = 1));
        _history.Commit(_offset);
        Assert.Equal((1, 1), (_publisher.Image.Topics.Find(TopicId)!.Partitions[0].Leader, Latest(0).LeaderEpoch));
        Assert.NotNull(_publisher.Image.Topics.Find("b"));
    }

    [Fact]
    public void Partition_change_bumps_the_leader_epoch_only_when_it_sets_a_leader()
    {
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0));
        ApplyBatch(Change(TopicId, 0, change => change.Isr = [1]));
        var shrunk = _history.Latest.Topics.Find(TopicId)!.Partitions[0];
        Assert.Equal((0, 1), (shrunk.LeaderEpoch, shrunk.PartitionEpoch));
        Assert.Equal<int>([1], shrunk.Isr);
        Assert.Equal<int>([1, 2], shrunk.Replicas);

        ApplyBatch(Change(TopicId, 0, change =>
            {
                change.Leader = 1;
                change.LeaderRecoveryState = 1;
            }));
        var elected = _history.Latest.Topics.Find(TopicId)!.Partitions[0];
        Assert.Equal((1, 2), (elected.LeaderEpoch, elected.PartitionEpoch));
        Assert.True(elected.IsRecovering);
        ApplyBatch(Change(TopicId, 0, change => change.Leader = PartitionImage.NoLeader));
        Assert.Equal((PartitionImage.NoLeader, 2), (Latest(0).Leader, Latest(0).LeaderEpoch));
    }

    [Fact]
    public void Metadata_transaction_is_published_atomically()
    {
        ApplyBatch(Topic("a", TopicId));
        ApplyBatch(Begin());
        ApplyBatch(Partition(TopicId, 0));
        _history.Commit(_offset);
        Assert.Equal(0, _publisher.Image.Topics.PartitionCount);
        ApplyBatch(Partition(TopicId, 1), new MetadataRecord(EndTransactionRecord.RecordType, 0, new EndTransactionRecord()));
        _history.Commit(_offset);
        Assert.Equal(2, _publisher.Image.Topics.PartitionCount);

        ApplyBatch(Begin(), Topic("gone", new Uuid(5, 5)));
        ApplyBatch(Change(TopicId, 0, change => change.Leader = 2));
        ApplyBatch(new MetadataRecord(AbortTransactionRecord.RecordType, 0, new AbortTransactionRecord()));
        _history.Commit(_offset);
        Assert.Null(_publisher.Image.Topics.Find("gone"));
        Assert.Equal(0, Latest(0).LeaderEpoch);
        Assert.False(_history.IsInTransaction);
    }

    [Fact]
    public void Removing_a_topic_removes_its_configuration_and_frees_its_name()
    {
        ApplyBatch(Topic("a", TopicId), Config(ConfigKind.Topic, "a", "cleanup.policy", "compact"), Partition(TopicId, 0));
        ApplyBatch(
            new MetadataRecord(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = TopicId }),
            Topic("a", new Uuid(9, 9)),
            Partition(new Uuid(9, 9), 0)
        );
        var image = _history.Latest;
        Assert.Equal(new Uuid(9, 9), image.Topics.Find("a")!.Id);
        Assert.Null(image.Topics.Find(TopicId));
        Assert.Equal(1, image.Topics.PartitionCount);
        Assert.Empty(image.Configs.All);
    }

    [Fact]
    public void Image_round_trips_through_its_records()
    {
        foreach (var record in CreateAllRecordKinds())
        {
            ApplyBatch(record);
        }

        var records = ImageRecords.FromImage(_history.Latest).ToList();
        var bytes = records.ConvertAll(Serialize);
        var rebuilt = new ImageHistory(new MetadataPublisher());
        bytes.ForEach(value => rebuilt.Apply(MetadataRecord.Read(value)));
        rebuilt.StoreImage(bytes.Count, 1, 1);
        Assert.Equal(bytes, ImageRecords.FromImage(rebuilt.Latest).Select(Serialize));
        Assert.Equal(MetadataVersion.FeatureName, Assert.IsType<FeatureLevelRecord>(records[0].Message).Name);
        Assert.Equal(14, records.Count);
    }

    [Theory]
    [InlineData(new byte[] { 1, 30, 0, 0 }, "type 30")]
    [InlineData(new byte[] { 1, 2, 1, 0 }, "TopicRecord of version 1")]
    [InlineData(new byte[] { 2, 2, 0, 0 }, "frame version 2")]
    public void Unknown_record_type_or_version_is_rejected_by_name(byte[] value, string names)
    {
        var error = Assert.Throws<MalformedException>(() => MetadataRecord.Read(value));
        Assert.Contains(names, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_metadata_version_is_rejected_but_other_feature_levels_are_kept()
    {
        Assert.Throws<MalformedException>(() => ApplyBatch(Feature("metadata.version", 34)));
        ApplyBatch(Feature("group.version", 9));
        Assert.Equal(9, _history.Latest.Features.GetLevel("group.version"));
        ApplyBatch(Feature("group.version", 0));
        Assert.Empty(_history.Latest.Features.All);
    }

    [Fact]
    public void Record_for_a_missing_partition_or_broker_is_rejected()
    {
        Assert.Throws<MalformedException>(() => ApplyBatch(Change(TopicId, 0, _ => { })));
        ApplyBatch(Topic("a", TopicId), Partition(TopicId, 0));
        Assert.Throws<MalformedException>(() => ApplyBatch(Change(TopicId, 1, _ => { })));
        Assert.Throws<MalformedException>(() => ApplyBatch(Partition(TopicId, 2)));
        Assert.Throws<MalformedException>(() => ApplyBatch(Records.Unregister(1, 1)));
    }

    private static MetadataRecord[] CreateAllRecordKinds() =>
        [
            Feature("metadata.version", 30),
            Feature("group.version", 1),
            Records.Register(1, 5),
            Records.Change(1, 5),
            Topic("a", TopicId),
            Partition(TopicId, 0),
            Partition(TopicId, 1),
            Change(TopicId, 1, change => change.EligibleLeaderReplicas = [2]),
            Config(ConfigKind.Topic, "a", "x", "1"),
            Config(ConfigKind.Topic, "a", "y", ""),
            Config(ConfigKind.Broker, "", "z", "2"),
            .. Records.CreateVerbatimRecords(),
        ];

    private static byte[] Serialize(MetadataRecord record)
    {
        using var writer = new ByteWriter();
        record.Write(writer);
        return writer.Written.ToArray();
    }

    private static MetadataRecord Begin() => new(BeginTransactionRecord.RecordType, 0, new BeginTransactionRecord { Name = "t" });

    private static MetadataRecord Feature(string name, short level) => ImageRecords.CreateFeatureLevel(name, level);

    private static MetadataRecord Topic(string name, Uuid id) => Records.Topic(name, id);

    private static MetadataRecord Partition(Uuid id, int partition) => Records.Partition(id, partition);

    private static MetadataRecord Change(Uuid id, int partition, Action<PartitionChangeRecord> change) =>
        Records.Change(id, partition, change);

    private static MetadataRecord Config(ConfigKind kind, string name, string key, string? value) => Records.Config(kind, name, key, value);

    private PartitionImage Latest(int partition) => _history.Latest.Topics.Find(TopicId)!.Partitions[partition];

    private void ApplyBatch(params MetadataRecord[] records)
    {
        foreach (var record in records)
        {
            _history.Apply(record);
        }

        _offset += records.Length;
        _history.StoreImage(_offset, 1, 1000);
    }

    private sealed class RecordingSubscriber : IMetadataSubscriber
    {
        public List<MetadataDelta> Deltas { get; } = [];

        public void OnMetadata(MetadataDelta delta) => Deltas.Add(delta);
    }
}
