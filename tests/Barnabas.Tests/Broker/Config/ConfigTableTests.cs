using Barnabas.Broker.Config;

namespace Barnabas.Tests.Broker.Config;

public sealed class ConfigTableTests
{
    public static TheoryData<ConfigTable> Tables => [ConfigTable.Broker, ConfigTable.Topic, ConfigTable.Group, ConfigTable.ClientMetrics];

    [Fact]
    public void Tables_contain_the_keys_of_Kafka_4_4()
    {
        // The release back-off of share groups adds one broker key and three group keys. Plugins for tiered storage have 16 keys.
        // The separate file of a private key adds one per-broker key.
        Assert.Equal(384 + 1 + 16, ConfigTable.Broker.Keys.Count(key => !key.IsBarnabasSpecific));
        Assert.Equal(350, ConfigTable.Broker.Keys.Count(key => !key.IsBarnabasSpecific && !key.IsInternal && !key.IsListedWhenSet));
        Assert.Equal(73, ConfigTable.Broker.Keys.Count(key => !key.IsBarnabasSpecific && key.Update == ConfigUpdate.ClusterWide));
        Assert.Equal(35 + 1, ConfigTable.Broker.Keys.Count(key => key.Update == ConfigUpdate.PerBroker));
        Assert.Equal(38, ConfigTable.Topic.Keys.Count(key => !key.IsBarnabasSpecific));
        Assert.Equal(27 + 3, ConfigTable.Group.Keys.Count);
        Assert.Equal(3, ConfigTable.ClientMetrics.Keys.Count);
    }

    [Theory]
    [MemberData(nameof(Tables))]
    public void Every_default_is_valid_and_every_key_is_described(ConfigTable table)
    {
        foreach (var key in table.Keys)
        {
            Assert.Null(key.Default is null ? null : ConfigRules.Validate(key, key.Default));
            Assert.EndsWith(".", key.Description);
            Assert.True(key.Synonym is null || ConfigTable.Broker.Find(key.Synonym) is not null, key.Name);
        }
    }

    [Fact]
    public void Table_row_defines_all_key_attributes()
    {
        var key = ConfigTable.Broker.Find("log.segment.bytes")!;
        Assert.Equal(
            (ConfigType.Int, "1073741824", ConfigUpdate.ClusterWide, "[1048576,...]", null),
            (key.Type, key.Default, key.Update, key.ValidValues, key.Synonym)
        );
        Assert.Equal("log.segment.bytes", ConfigTable.Topic.Find("segment.bytes")!.Synonym);
        var internalKey = ConfigTable.Broker.Find("unstable.api.versions.enable")!;
        Assert.Equal((true, ConfigUpdate.ReadOnly), (internalKey.IsInternal, internalKey.Update));
        Assert.Null(ConfigTable.Broker.Find("log.dirs")!.Default);
        Assert.Equal("", ConfigTable.Broker.Find("authorizer.class.name")!.Default);
        Assert.StartsWith("org.apache.", ConfigTable.Broker.Find("remote.log.metadata.manager.class.name")!.Default);
    }
}
