using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster.Controller;

namespace Barnabas.Tests.Broker.Config;

/// <summary>
/// Invalid combinations of settings are rejected at startup and at run time, and ignored if they are already in the metadata.
/// </summary>
public sealed class ConfigRelationsTests
{
    private static readonly KeyValuePair<string, string>[] None = [];

    [Theory]
    [InlineData("log.retention.hours=0")]
    [InlineData("log.retention.minutes=0")]
    [InlineData("log.retention.ms=0")]
    [InlineData("log.retention.hours=5 log.retention.minutes=0")]
    public void Zero_retention_fails_startup(string settings)
    {
        var error = Assert.Throws<StartupException>(() => CreateConfig(settings));
        Assert.Contains("is 0, which would delete every record at the next check; set it to 1 or more, or to -1", error.Message);
        Assert.StartsWith("--config: log.retention.", error.Message);
    }

    [Fact]
    public void Zero_retention_is_allowed_if_a_finer_key_overrides_it() =>
        Assert.Equal("5", CreateConfig("log.retention.hours=0 log.retention.ms=5").TopicDefaults.Value("retention.ms"));

    [Fact]
    public void Dynamic_change_is_validated_against_static_settings()
    {
        var config = CreateConfig("log.cleaner.dedupe.buffer.size=3000000 log.cleaner.threads=2");
        Assert.Equal(ErrorCode.InvalidRequest, Change(config, "log.cleaner.threads", "3").Error);
        Assert.Equal(ErrorCode.InvalidRequest, Change(config, "log.cleaner.dedupe.buffer.size", "2000000").Error);
        Assert.Equal(ErrorCode.None, Change(config, "log.cleaner.dedupe.buffer.size", "9000000").Error);
    }

    [Fact]
    public void Invalid_stored_settings_are_ignored_and_do_not_block_other_changes()
    {
        var config = CreateConfig("")
            .WithDynamic([new("log.roll.ms", "0"), new("log.retention.bytes", "7")], [new("log.roll.jitter.ms", "-4")]);
        Assert.Equal(
            ("604800000", "7", "0"),
            (
                config.TopicDefaults.Value("segment.ms"),
                config.TopicDefaults.Value("retention.bytes"),
                config.TopicDefaults.Value("segment.jitter.ms")
            )
        );
        Assert.Equal(2, config.IgnoredConflicts.Count);
        var stored = new Dictionary<string, string> { ["log.roll.jitter.ms"] = "-4" };
        Assert.Equal(
            ErrorCode.None,
            ConfigEdits.Broker(config, isClusterWide: false, stored, [new("log.cleaner.threads", ConfigChangeKind.Set, "2")]).Error
        );
    }

    private static ConfigOutcome Change(BrokerConfig config, string name, string value) =>
        ConfigEdits.Broker(config, isClusterWide: false, None, [new ConfigChange(name, ConfigChangeKind.Set, value)]);

    private static BrokerConfig CreateConfig(string settings) =>
        BrokerConfig.FromSettings(
            settings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(item => new KeyValuePair<string, string>(item[..item.IndexOf('=')], item[(item.IndexOf('=') + 1)..]))
        );
}
