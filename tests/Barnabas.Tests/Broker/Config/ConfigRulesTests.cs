using Barnabas.Base.Text;
using Barnabas.Broker.Config;

namespace Barnabas.Tests.Broker.Config;

public sealed class ConfigRulesTests
{
    // The expected messages are Kafka 4.3.1's.
    [Theory]
    [InlineData("retention.ms", "abc", "Invalid value abc for configuration retention.ms: Use a whole number that fits in LONG")]
    [InlineData("retention.ms", "-5", "Invalid value -5 for configuration retention.ms: Use -1 or more")]
    [InlineData("retention.ms", " 5 ", null)]
    [InlineData(
        "segment.bytes",
        "99999999999",
        "Invalid value 99999999999 for configuration segment.bytes: Use a whole number that " + "fits in INT"
    )]
    [InlineData("cleanup.policy", "compact,foo", "cleanup.policy does not accept 'foo'. Choose from compact, delete")]
    [InlineData("cleanup.policy", "", null)]
    [InlineData("preallocate", "x", "Invalid value x for configuration preallocate: Use true or false")]
    [InlineData("preallocate", "TRUE", null)]
    [InlineData(
        "compression.type",
        "foo",
        "Invalid value foo for configuration compression.type: Choose from uncompressed, zstd, lz4, snappy, gzip, producer"
    )]
    [InlineData("compression.gzip.level", "0", "Invalid value 0 for configuration compression.gzip.level: Use -1, or a number from 1 to 9")]
    [InlineData("compression.gzip.level", "-1", null)]
    [InlineData("compression.zstd.level", "23", "Invalid value 23 for configuration compression.zstd.level: Use 22 or less")]
    [InlineData("min.cleanable.dirty.ratio", "1.5", "Invalid value 1.5 for configuration min.cleanable.dirty.ratio: Use 1 or less")]
    [InlineData("min.cleanable.dirty.ratio", "x", "Invalid value x for configuration min.cleanable.dirty.ratio: Use a decimal number")]
    [InlineData(
        "leader.replication.throttled.replicas",
        "x",
        "leader.replication.throttled.replicas does not accept [x]. Use '*' to throttle every replica, "
            + "or name replicas as [partitionId]:[brokerId],[partitionId]:[brokerId],..."
    )]
    [InlineData("leader.replication.throttled.replicas", "1:1,0:2", null)]
    [InlineData("leader.replication.throttled.replicas", "*", null)]
    public void Topic_value_is_validated_as_in_Kafka(string name, string value, string? problem) =>
        Assert.Equal(problem, ConfigRules.Validate(ConfigTable.Topic.Find(name)!, value));

    [Theory]
    [InlineData("latest", true)]
    [InlineData("by_duration:P1DT2H3M4.5S", true)]
    [InlineData("by_duration:PT30M", true)]
    [InlineData("by_duration:P1H", false)]
    [InlineData("by_duration:PT", false)]
    [InlineData("by_duration:PT1M2H", false)]
    [InlineData("by_duration:PT1.5H", false)]
    [InlineData("never", false)]
    public void Share_auto_offset_reset_accepts_ISO_8601_durations(string value, bool isValid) =>
        Assert.Equal(isValid, ConfigRules.Validate(ConfigTable.Group.Find("share.auto.offset.reset")!, value) is null);

    [Fact]
    public void Case_insensitive_key_accepts_any_case()
    {
        var key = ConfigTable.Broker.Find("group.consumer.migration.policy")!;
        Assert.Null(ConfigRules.Validate(key, "Upgrade"));
        Assert.Matches("DISABLED.*in any case", ConfigRules.Validate(key, "x"));
    }

    [Theory]
    [InlineData("log.dirs", " /a , /b", "/a,/b")]
    [InlineData("num.partitions", " 3 ", "3")]
    [InlineData("auto.create.topics.enable", "TRUE", "true")]
    [InlineData("compression.type", "gzip \n", "gzip")]
    public void Values_are_normalized(string name, string value, string shown) =>
        Assert.Equal(shown, ConfigRules.Normalize(ConfigTable.Broker.Find(name)!, value));

    [Fact]
    public void Nearest_name_is_suggested_only_if_similar()
    {
        string[] known = ["log.retention.ms", "log.retention.bytes", "num.partitions"];
        Assert.Equal("log.retention.ms", NearestName.Find("log.retension.ms", known));
        Assert.Equal("num.partitions", NearestName.Find("num.partitoins", known));
        Assert.Null(NearestName.Find("something.else.entirely", known));
    }
}
