using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schedules;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Protocol.Schedules.Validation;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>
/// Tests the controller's rules for schedule topics. Settings are space-separated; a leading dot stands for <c>barnabas.schedule.</c>, and
/// a key without a value is deleted.
/// </summary>
public sealed class ScheduleTopicTests : IDisposable
{
    private static readonly BrokerConfig Broker = BrokerConfig.FromSettings();
    private readonly QuorumFixture _fixture = new();

    public ScheduleTopicTests()
    {
        _fixture.Settings = _fixture.Settings with
        {
            ValidateConfig = (_, current, changes) => ConfigEdits.Topic(Broker, current.Entries, changes),
        };
        _fixture.Format().Start().Register();
        Assert.All(
            Create(
                false,
                ("orders", 2, ""),
                ("checks", 1, ""),
                ("other", 2, ""),
                ("__consumer_offsets", 2, ""),
                ("later", 2, ".target=orders .check.topic=checks")
            ),
            AssertSuccess
        );
    }

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    [ConfigKey("barnabas.schedule.target"), ConfigKey("barnabas.schedule.delay.ms"), ConfigKey("barnabas.schedule.delay.max.ms")]
    [ConfigKey("barnabas.schedule.check.topic"), ConfigKey("barnabas.schedule.check.after.ms")]
    [ConfigKey("barnabas.schedule.check.interval.ms"), ConfigKey("barnabas.schedule.check.attempts")]
    public void Settings_reach_the_log_configuration()
    {
        Assert.Equal(new ScheduleSettings("orders") { CheckTopic = "checks" }, GetLogConfig("later").Schedule);
        AssertSuccess(Alter("later", ".delay.ms=1 .delay.max.ms=2 .check.after.ms=3 .check.interval.ms=4 .check.attempts=5"));
        var expected = new ScheduleSettings("orders")
        {
            CheckTopic = "checks",
            DelayMs = 1,
            MaxDelayMs = 2,
            CheckAfterMs = 3,
            CheckIntervalMs = 4,
            CheckAttempts = 5,
        };
        Assert.Equal(expected, GetLogConfig("later").Schedule);
        Assert.Null(GetLogConfig("orders").Schedule);
    }

    [Fact]
    public void Setting_the_target_stores_the_locked_values()
    {
        AssertSuccess(Alter("other", ".target=orders retention.ms=-01"));
        Assert.All(ScheduleSettings.LockedValues, locked =>
            Assert.Equal((locked.Value, locked.Value), (Find("later", locked.Key), Find("other", locked.Key)))
        );
    }

    [Fact]
    public void Log_has_the_locked_values_whatever_a_Kafka_controller_stored()
    {
        _fixture.Change(
            (_, decision) =>
                Parse("retention.ms=5 cleanup.policy=compact compression.type internal.segment.bytes=100")
                    .ForEach(setting => decision.Add(Records.Config(ConfigKind.Topic, "later", setting.Key, setting.Value)))
        );
        var log = GetLogConfig("later");
        Assert.Equal(
            (-1, CleanupPolicy.Delete, CompressionType.None, TimestampType.LogAppendTime, 16 << 20, 100),
            (log.RetentionMs, log.Cleanup, log.StoredCompression, log.TimestampType, log.MaxMessageBytes, log.SegmentBytes)
        );
    }

    [Theory]
    [InlineData(".target=", "it is empty")]
    [InlineData(".target=a/b", "an unsupported character")]
    [InlineData(".target=missing", "does not exist")]
    [InlineData(".target=NAME", "cannot write to itself")]
    [InlineData(".target=later", "itself a schedule topic")]
    [InlineData(".target=__consumer_offsets", "is an internal topic")]
    [InlineData(".target=checks", "has only 1")]
    [InlineData(".target=orders .check.topic=orders", "must differ from the target")]
    [InlineData(".target=orders .check.topic=missing", "does not exist")]
    [InlineData(".target=orders .check.topic=later", "itself a schedule topic")]
    [InlineData(".target=orders .delay.ms=11 .delay.max.ms=10", "must not exceed")]
    [InlineData(".target=orders .delay.ms=31622400001", "must not exceed")]
    [InlineData(".target=orders .delay.max.ms=3155760000001", "barnabas.schedule.delay.max.ms")]
    [InlineData(".target=orders .check.attempts=0", "barnabas.schedule.check.attempts")]
    [InlineData(".target=orders .check.interval.ms=0", "barnabas.schedule.check.interval.ms")]
    [InlineData(".target=orders retention.ms=5", "requires retention.ms=-1")]
    [InlineData(".delay.ms=5", "only on a schedule topic")]
    public void Invalid_settings_are_rejected_by_every_request(string settings, string message)
    {
        var before = _fixture.Fingerprint();
        foreach (var validateOnly in (bool[])[true, false])
        {
            AssertInvalid(message, Create(validateOnly, ("new", 2, settings.Replace("NAME", "new")))[0]);
            AssertInvalid(message, Alter(validateOnly, ("other", settings.Replace("NAME", "other")))[0]);
            AssertInvalid(message, Replace("other", settings.Replace("NAME", "other"), validateOnly));
        }

        Assert.Equal(before, _fixture.Fingerprint());
    }

    [Theory]
    [InlineData("orders", "the target of 'later'")]
    [InlineData("checks", "the check topic of 'later'")]
    [InlineData("__consumer_offsets", "an internal topic")]
    public void Destination_or_internal_topic_cannot_become_a_schedule_topic(string topic, string message) =>
        AssertInvalid(message, Alter(topic, ".target=other"));

    [Fact]
    public void One_request_cannot_create_a_chain_of_schedule_topics()
    {
        Create(false, ("a", 2, ""));
        Assert.Equal([true, false], Alter(true, ("a", ".target=other"), ("other", ".target=orders")).Select(error => error.IsNone));
        Assert.Equal([true, false], Alter(false, ("other", ".target=orders"), ("a", ".target=other")).Select(error => error.IsNone));
        Assert.Equal([true, false], Create(false, ("b", 1, ".target=a"), ("c", 1, ".target=b")).Select(error => error.IsNone));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Schedule_topic_may_precede_its_target_in_one_request_and_inherits_its_partition_count(bool validateOnly)
    {
        Assert.All(Create(validateOnly, ("new.later", -1, ".target=new"), ("new", 3, "")), AssertSuccess);
        Assert.Equal(validateOnly ? null : 3, _fixture.Image.Topics.Find("new.later")?.Partitions.Length);
    }

    [Fact]
    public void Compacted_topic_becomes_a_schedule_topic_only_if_its_policy_is_removed()
    {
        AssertSuccess(Alter("other", "cleanup.policy=compact"));
        AssertInvalid("requires cleanup.policy=delete", Alter("other", ".target=orders"));
        AssertSuccess(Alter("other", ".target=orders cleanup.policy"));
        Assert.Equal("delete", Find("other", "cleanup.policy"));
    }

    [Fact]
    public void Locked_values_cannot_change_and_outlast_the_target()
    {
        AssertInvalid("requires retention.ms=-1", Alter("later", "retention.ms=5"));
        AssertInvalid("cannot be deleted", Alter("later", "retention.ms"));
        AssertInvalid("only on a schedule topic", Alter("later", ".target"));
        AssertInvalid("requires retention.ms=-1", Alter("later", ".target .check.topic retention.ms=5"));
        AssertSuccess(Alter("later", ".target .check.topic"));
        Assert.Equal((null, -1), (GetLogConfig("later").Schedule, GetLogConfig("later").RetentionMs));
        AssertSuccess(Alter("later", "retention.ms=5"));
    }

    [Fact]
    public void Replacing_all_settings_keeps_the_locked_values_and_must_repeat_the_target()
    {
        AssertInvalid("lacks barnabas.schedule.target", Replace("later", "min.insync.replicas=1"));
        AssertSuccess(Replace("later", ".target=orders .delay.ms=5"));
        Assert.Equal(new ScheduleSettings("orders") { DelayMs = 5 }, GetLogConfig("later").Schedule);
        Assert.All(ScheduleSettings.LockedValues, locked => Assert.Equal(locked.Value, Find("later", locked.Key)));
    }

    [Fact]
    public void Schedule_topic_stays_alterable_until_its_deleted_target_is_recreated()
    {
        Delete("orders", "checks");
        AssertSuccess(Alter("later", ".delay.ms=5"));
        AssertSuccess(Replace("later", ".target=orders .check.topic=checks"));
        AssertInvalid("the target of 'later'", Create(false, ("orders", 2, ".target=other"))[0]);
        AssertSuccess(Create(false, ("orders", -1, ""))[0]);
        Assert.Equal([2], CountPartitions("orders"));
        Assert.True(GetLogConfig("orders").RecordPolicy is TargetRecordPolicy);
    }

    [Fact]
    public void Target_is_reconfigured_when_it_gains_its_first_schedule_topic_or_loses_its_last()
    {
        AssertChanged(["second"], () => Create(false, ("second", 2, ".target=orders")));
        AssertChanged(["second", "other"], () => Alter("second", ".target=other"));
        AssertChanged(["later", "orders"], () => Delete("later"));
        Assert.Equal(
            (false, true),
            (GetLogConfig("orders").RecordPolicy is TargetRecordPolicy, GetLogConfig("other").RecordPolicy is TargetRecordPolicy)
        );

        void AssertChanged(string[] topics, Action change)
        {
            var before = _fixture.Image;
            change();
            Assert.Equal(topics, new MetadataDelta(before, _fixture.Image).ChangedConfigs.Select(resource => resource.Name));
        }
    }

    [Fact]
    public void Target_and_schedule_topics_grow_together()
    {
        Create(false, ("small", 1, ".target=orders"), ("tiny", 1, ".target=orders"));
        AssertSuccess(Grow(("small", 2))[0]);
        Assert.Equal([2, 2, 2, 1], CountPartitions("orders", "later", "small", "tiny"));
        AssertSuccess(Grow(("later", 3))[0]);
        Assert.Equal([3, 3, 3, 3, 1], CountPartitions("orders", "later", "small", "tiny", "checks"));
        AssertSuccess(Grow(("orders", 4))[0]);
        Assert.Equal([4, 4], CountPartitions("orders", "later"));
        Assert.All(Grow(("orders", 6), ("later", 6), ("small", 5), ("tiny", 7)), AssertSuccess);
        Assert.Equal([7, 7, 7, 7], CountPartitions("orders", "later", "small", "tiny"));
    }

    [Fact]
    public void No_topic_grows_if_all_of_them_exceed_the_limit()
    {
        Assert.Equal(ErrorCode.PolicyViolation, Grow(("orders", 6000))[0].Error);
        Assert.Equal([2, 2], CountPartitions("orders", "later"));
    }

    private static void AssertSuccess(ApiError error) => Assert.True(error.IsNone, error.Message);

    private static void AssertInvalid(string message, ApiError error)
    {
        Assert.Equal(ErrorCode.InvalidConfig, error.Error);
        Assert.Contains(message, error.Message);
    }

    private static List<(string Key, string? Value)> Parse(string settings) =>
        [
            .. settings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(setting => setting.Split('=', 2))
                .Select(parts => (parts[0].StartsWith('.') ? "barnabas.schedule" + parts[0] : parts[0], parts.ElementAtOrDefault(1))),
        ];

    private string? Find(string topic, string key) => _fixture.Image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), key);

    private LogConfig GetLogConfig(string topic) => new LiveConfig(Broker).GetLogConfig(_fixture.Image, topic);

    private IEnumerable<int> CountPartitions(params string[] topics) =>
        topics.Select(topic => _fixture.Image.Topics.Find(topic)!.Partitions.Length);

    private List<ApiError> Create(bool validateOnly, params (string Name, int Partitions, string Settings)[] topics)
    {
        var results = _fixture
            .Send<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    ValidateOnly = validateOnly,
                    Topics =
                    [
                        .. topics.Select(topic =>
                            QuorumFixture
                                .CreateTopicRequest(
                                    topic.Name,
                                    topic.Partitions,
                                    [.. Parse(topic.Settings).Select(setting => (setting.Key, setting.Value!))]
                                )
                                .Topics[0]
                        ),
                    ],
                }
            )
            .Topics;
        Assert.Equal(topics.Select(topic => topic.Name), results.Select(result => result.Name));
        return results.ConvertAll(result => new ApiError(result.ErrorCode, result.ErrorMessage));
    }

    private ApiError Alter(string topic, string settings) => Alter(false, (topic, settings))[0];

    private List<ApiError> Alter(bool validateOnly, params (string Name, string Settings)[] topics) =>
        _fixture
            .Send<IncrementalAlterConfigsResponse>(
                new IncrementalAlterConfigsRequest
                {
                    ValidateOnly = validateOnly,
                    Resources =
                    [
                        .. topics.Select(topic => new IncrementalAlterConfigsRequest.AlterConfigsResource
                        {
                            ResourceType = (sbyte)ConfigKind.Topic,
                            ResourceName = topic.Name,
                            Configs = Parse(topic.Settings)
                                .ConvertAll(setting => new IncrementalAlterConfigsRequest.AlterableConfig
                                {
                                    Name = setting.Key,
                                    Value = setting.Value,
                                    ConfigOperation = (sbyte)(setting.Value is null ? ConfigChangeKind.Delete : ConfigChangeKind.Set),
                                }),
                        }),
                    ],
                }
            )
            .Responses.ConvertAll(result => new ApiError(result.ErrorCode, result.ErrorMessage));

    private ApiError Replace(string topic, string settings, bool validateOnly = false)
    {
        var configs = Parse(settings).ConvertAll(s => new AlterConfigsRequest.AlterableConfig { Name = s.Key, Value = s.Value });
        var result = _fixture
            .Send<AlterConfigsResponse>(
                new AlterConfigsRequest
                {
                    ValidateOnly = validateOnly,
                    Resources =
                    [
                        new()
                        {
                            ResourceType = (sbyte)ConfigKind.Topic,
                            ResourceName = topic,
                            Configs = configs,
                        },
                    ],
                }
            )
            .Responses[0];
        return new ApiError(result.ErrorCode, result.ErrorMessage);
    }

    private List<ApiError> Grow(params (string Name, int Count)[] topics) =>
        _fixture
            .Send<CreatePartitionsResponse>(
                new CreatePartitionsRequest
                {
                    Topics =
                    [
                        .. topics.Select(topic => new CreatePartitionsRequest.CreatePartitionsTopic
                        {
                            Name = topic.Name,
                            Count = topic.Count,
                            Assignments = null,
                        }),
                    ],
                }
            )
            .Results.ConvertAll(result => new ApiError(result.ErrorCode, result.ErrorMessage));

    private void Delete(params string[] topics) =>
        _fixture.Send<DeleteTopicsResponse>(
            new DeleteTopicsRequest { Topics = [.. topics.Select(topic => new DeleteTopicsRequest.DeleteTopicState { Name = topic })] }
        );
}
