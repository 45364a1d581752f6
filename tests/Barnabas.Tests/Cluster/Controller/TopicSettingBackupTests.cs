using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests the cluster-wide broker keys that keep Barnabas's topic settings across Kafka's snapshots.</summary>
public sealed class TopicSettingBackupTests : IDisposable
{
    private const string Flush = "barnabas.flush.on.ack";
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();

    public TopicSettingBackupTests() => _fixture.Register();

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Snapshot_without_the_topic_keys_restores_them()
    {
        _fixture.Create("orders", 1, (Flush, "true"));
        _fixture.Create("later", 1, (ScheduleSettings.TargetKey, "orders"), (ScheduleSettings.DelayKey, "5"));
        var restored = Load(
            ImageRecords
                .FromImage(_fixture.Image)
                .Where(record =>
                    record.Message is not ConfigRecord { ResourceType: (sbyte)ConfigKind.Topic } config
                    || !config.Name.StartsWith("barnabas.", StringComparison.Ordinal)
                )
        );
        Assert.Equal("true", restored.Configs.Find(Topic("orders"), Flush));
        Assert.True(restored.Configs.Schedules.IsTarget("orders"));
        Assert.Equal(_fixture.Fingerprint(), QuorumFixture.Fingerprint(restored));
    }

    [Fact]
    public void Backup_follows_its_setting_and_changes_only_that_topic()
    {
        var id = _fixture.Create("t").TopicId;
        foreach (var value in (string?[])["true", "false", null])
        {
            var before = _fixture.Image;
            Assert.Equal(ErrorCode.None, Alter(Topic("t"), Flush, value));
            Assert.Equal(value, _fixture.Image.Configs.Find(Topic("t"), Flush));
            Assert.Equal(value is null ? [] : [new TopicSettingBackup(id, Flush, value)], _fixture.Image.Configs.Backups.All);
            Assert.Equal([Topic("t")], new MetadataDelta(before, _fixture.Image).ChangedConfigs);
        }
    }

    [Fact]
    public void Deleting_a_topic_deletes_only_its_backups()
    {
        var kept = _fixture.Create("kept", 1, (Flush, "true")).TopicId;
        _fixture.Create("later", 1, (Flush, "true"), (ScheduleSettings.TargetKey, "kept"));
        _fixture.Send<DeleteTopicsResponse>(new DeleteTopicsRequest { Topics = [new() { Name = "later" }] });
        Assert.Equal([new TopicSettingBackup(kept, Flush, "true")], _fixture.Image.Configs.Backups.All);
    }

    [Fact]
    public void Clients_cannot_change_a_backup()
    {
        _fixture.Create("t", 1, (Flush, "true"));
        var backup = Assert.Single(_fixture.Image.Configs.Backups.All);
        Assert.Equal(ErrorCode.InvalidRequest, Alter(ConfigResource.ClusterDefault, backup.BrokerKey, "false"));
        Assert.Equal(ErrorCode.InvalidRequest, Alter(ConfigResource.ClusterDefault, backup.BrokerKey, null));
        foreach (var key in (string[])["message.max.bytes", backup.BrokerKey])
        {
            var replaced = _fixture.Send<AlterConfigsResponse>(
                new AlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = (sbyte)ConfigKind.Broker,
                            ResourceName = "",
                            Configs = [new() { Name = "min.insync.replicas", Value = "1" }, new() { Name = key, Value = "1000" }],
                        },
                    ],
                }
            );
            Assert.Equal(ErrorCode.None, replaced.Responses[0].ErrorCode);
            Assert.Equal([backup], _fixture.Image.Configs.Backups.All);
        }
    }

    [Fact]
    public void New_controller_repairs_what_other_controllers_changed()
    {
        var plain = _fixture.Create("plain").TopicId;
        var changed = _fixture.Create("changed", 1, (Flush, "false")).TopicId;
        var deleted = _fixture.Create("deleted", 1, (Flush, "true")).TopicId;
        var later = _fixture.Create("later", 1, (ScheduleSettings.TargetKey, "plain")).TopicId;
        _fixture.Create("unset", 1, (Flush, "true"));
        Append([
            Records.Config(ConfigKind.Topic, "plain", Flush, "true"),
            Records.Config(ConfigKind.Topic, "changed", Flush, "true"),
            Records.Config(ConfigKind.Topic, "unset", Flush, null),
            Records.Config(ConfigKind.Topic, "later", "retention.ms", "5"),
            new(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = deleted }),
        ]);
        _fixture.Create("deleted");

        // In a snapshot, the outdated backup follows the topic key, and the deleted topic's backup has no topic.
        var loaded = Load(ImageRecords.FromImage(_fixture.Image)).Configs;
        Assert.Equal(("true", null), (loaded.Find(Topic("changed"), Flush), loaded.Find(Topic("deleted"), Flush)));

        Restart();
        HashSet<TopicSettingBackup> expected =
        [
            new(plain, Flush, "true"),
            new(changed, Flush, "true"),
            new(later, ScheduleSettings.TargetKey, "plain"),
        ];
        Assert.Equal(expected, [.. _fixture.Image.Configs.Backups.All]);
        Assert.Equal("-1", _fixture.Image.Configs.Find(Topic("later"), "retention.ms"));
    }

    [Fact]
    public void Repair_continues_after_a_full_batch()
    {
        Append(
            Enumerable
                .Range(0, TopicSettingsRepair.MaxRecords + 1)
                .Select(i => ImageRecords.CreateBackup(new Uuid(7, (ulong)i), Flush, "true"))
        );
        Assert.Equal(TopicSettingsRepair.MaxRecords + 1, _fixture.Image.Configs.Backups.All.Count());
        Restart();
        Assert.Empty(_fixture.Image.Configs.Backups.All);
    }

    private static ConfigResource Topic(string name) => new(ConfigKind.Topic, name);

    private static MetadataImage Load(IEnumerable<MetadataRecord> snapshot)
    {
        var builder = new ImageBuilder();
        snapshot.ToList().ForEach(builder.Apply);
        return builder.Build(0, 0, 0);
    }

    private void Append(IEnumerable<MetadataRecord> records) => _fixture.Change((_, decision) => records.ToList().ForEach(decision.Add));

    private void Restart()
    {
        _fixture.Stop();
        _fixture.Start();
    }

    private ErrorCode Alter(ConfigResource resource, string key, string? value) =>
        _fixture
            .Send<IncrementalAlterConfigsResponse>(
                new IncrementalAlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = (sbyte)resource.Kind,
                            ResourceName = resource.Name,
                            Configs =
                            [
                                new()
                                {
                                    Name = key,
                                    Value = value,
                                    ConfigOperation = (sbyte)(value is null ? ConfigChangeKind.Delete : 0),
                                },
                            ],
                        },
                    ],
                }
            )
            .Responses[0]
            .ErrorCode;
}
