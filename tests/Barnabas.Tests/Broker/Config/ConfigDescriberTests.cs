using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;

namespace Barnabas.Tests.Broker.Config;

public sealed class ConfigDescriberTests
{
    private static readonly KeyValuePair<string, string>[] None = [];

    [Fact]
    public void Broker_lists_all_public_Kafka_keys()
    {
        var entries = ConfigDescriber.Broker(BrokerConfig.FromSettings());
        Assert.Equal(350, entries.Count);
        Assert.DoesNotContain(entries, entry => entry.Key!.IsInternal || entry.Key.IsBarnabasSpecific);
    }

    [Fact]
    public void Synonyms_are_listed_in_order_of_precedence()
    {
        var config = BrokerConfig
            .FromSettings(Pair("log.retention.bytes", "10"))
            .WithDynamic([Pair("log.retention.bytes", "20")], [Pair("log.retention.bytes", "30")]);
        var entry = Assert.Single(ConfigDescriber.Broker(config, ["log.retention.bytes"]));
        Assert.Equal(("30", ConfigSource.DynamicBroker, false), (entry.Value, entry.Source, entry.IsReadOnly));
        Assert.Equal(
            ["30 DynamicBroker", "20 DynamicDefaultBroker", "10 StaticBroker", "-1 Default"],
            entry.Synonyms.Select(synonym => $"{synonym.Value} {synonym.Source}")
        );
        var forAll = Assert.Single(ConfigDescriber.AllBrokers(config));
        Assert.Equal(("20", ConfigSource.DynamicDefaultBroker), (forAll.Value, forAll.Source));
    }

    /// <summary>The expected values are Kafka 4.3.1's responses for the same file.</summary>
    [Theory]
    [InlineData("log.retention.ms", "StaticBroker:log.retention.ms=-1, Default:log.retention.hours=168")]
    [InlineData("log.retention.minutes", "")]
    [InlineData("log.retention.hours", "Default:log.retention.hours=168")]
    [InlineData("log.roll.ms", "")]
    [InlineData("log.roll.hours", "StaticBroker:log.roll.hours=100, Default:log.roll.hours=168")]
    [InlineData("log.flush.interval.ms", "")]
    [InlineData("max.connections", "StaticBroker:max.connections=900, Default:max.connections=2147483647")]
    [InlineData(
        "listener.name.plaintext.max.connections",
        "StaticBroker:listener.name.plaintext.max.connections=800, StaticBroker:max.connections=900, Default:max.connections=2147483647"
    )]
    [InlineData(
        "listener.name.plaintext.num.network.threads",
        "StaticBroker:listener.name.plaintext.num.network.threads=2, Default:num.network.threads=3"
    )]
    public void Synonyms_list_the_fallback_values(string name, string synonyms)
    {
        var config = BrokerConfig.FromSettings(
            Pair("log.retention.ms", "-1"),
            Pair("log.roll.hours", "100"),
            Pair("log.flush.scheduler.interval.ms", "900000"),
            Pair("max.connections", "900"),
            Pair("listener.name.plaintext.max.connections", "800"),
            Pair("listener.name.plaintext.num.network.threads", "2")
        );
        var entry = Assert.Single(ConfigDescriber.Broker(config, [name]));
        Assert.Equal(synonyms, string.Join(", ", entry.Synonyms.Select(synonym => $"{synonym.Source}:{synonym.Name}={synonym.Value}")));
    }

    [Fact]
    public void Topic_shows_its_override_and_the_broker_synonyms()
    {
        var config = BrokerConfig.FromSettings(Pair("log.retention.hours", "48"), Pair("log.cleanup.policy", "compact"));
        var entries = ConfigDescriber.Topic(
            config,
            config.GetTopicConfig([Pair("retention.ms", "1000"), Pair("cleanup.policy", "compact,delete")])
        );
        Assert.Equal(37, entries.Count);
        var retention = entries.Single(entry => entry.Name == "retention.ms");
        Assert.Equal(("1000", ConfigSource.DynamicTopic), (retention.Value, retention.Source));
        Assert.Equal([new ConfigSynonym("retention.ms", "1000", ConfigSource.DynamicTopic)], retention.Synonyms);
        var policy = entries.Single(entry => entry.Name == "cleanup.policy");
        Assert.Equal(
            ["cleanup.policy=compact,delete", "log.cleanup.policy=compact", "log.cleanup.policy=delete"],
            policy.Synonyms.Select(synonym => $"{synonym.Name}={synonym.Value}")
        );

        var plain = ConfigDescriber.Topic(
            config,
            config.GetTopicConfig(None),
            ["retention.ms", "flush.ms", "leader.replication.throttled.replicas"]
        );
        Assert.Equal(
            ["9223372036854775807 Default 0", " Default 0", "172800000 Default 0"],
            plain.Select(entry => $"{entry.Value} {entry.Source} {entry.Synonyms.Count}")
        );
    }

    [Fact]
    public void Group_shows_the_broker_synonym_or_its_default()
    {
        var entries = ConfigDescriber.Group(
            BrokerConfig.FromSettings(),
            new Dictionary<string, string> { ["consumer.session.timeout.ms"] = "50000" }
        );
        Assert.Equal(21, entries.Count);
        var session = entries.Single(entry => entry.Name == "consumer.session.timeout.ms");
        Assert.Equal(["50000 Group", "45000 Default"], session.Synonyms.Select(synonym => $"{synonym.Value} {synonym.Source}"));
        var reset = entries.Single(entry => entry.Name == "share.auto.offset.reset");
        Assert.Equal([new ConfigSynonym("share.auto.offset.reset", "latest", ConfigSource.Default)], reset.Synonyms);
    }

    [Fact]
    public void Passwords_and_unknown_keys_are_hidden()
    {
        var config = BrokerConfig.FromSettings(Pair("ssl.key.password", "secret"), Pair("rsm.config.x", "a"));
        Assert.All(ConfigDescriber.Broker(config, ["ssl.key.password", "rsm.config.x"]), entry =>
            Assert.True(entry.IsSensitive && entry.Value is null)
        );
    }

    [Fact]
    public void Barnabas_keys_are_shown_only_when_set_or_requested()
    {
        Assert.Single(ConfigDescriber.Broker(BrokerConfig.FromSettings(), ["barnabas.flush.on.ack"]));
        Assert.Equal(351, ConfigDescriber.Broker(BrokerConfig.FromSettings(Pair("barnabas.flush.on.ack", "true"))).Count);
    }

    [Fact]
    public void Dynamic_values_apply_only_if_valid_and_updatable()
    {
        var config = BrokerConfig.FromSettings(Pair("log.segment.bytes", "2000000"));
        var changed = config.WithDynamic(
            [Pair("log.segment.bytes", "3000000"), Pair("num.partitions", "9")],
            [Pair("log.retention.ms", "nonsense")]
        );
        Assert.Equal(
            (3000000, 1, 604800000L),
            (changed.TopicDefaults.Log.SegmentBytes, changed.Logs.Partitions, changed.TopicDefaults.Log.RetentionMs)
        );
        Assert.Same(config.Listeners, changed.Listeners);
        Assert.Equal(2000000, config.TopicDefaults.Log.SegmentBytes);
    }

    private static KeyValuePair<string, string> Pair(string key, string value) => new(key, value);
}
