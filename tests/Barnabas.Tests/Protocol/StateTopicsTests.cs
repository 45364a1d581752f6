using Barnabas.Cluster.Topics;
using Barnabas.Protocol;

namespace Barnabas.Tests.Protocol;

public sealed class StateTopicsTests
{
    [Fact]
    public void Table_lists_every_topic_that_brokers_create_with_compatible_settings()
    {
        var created = InternalTopics.All.Add(InternalTopics.Schemas);
        Assert.Equal(created.Select(topic => topic.Name), StateTopics.All.Where(row => !row.IsConnector).Select(row => row.Name));
        foreach (var topic in created)
        {
            var row = StateTopics.Find(topic.Name)!;
            Assert.Equal(topic.CoordinatorKeyType is not null, row.Owner == StateOwner.Coordinator);

            // The default of retention.bytes is safe.
            Assert.All(row.SafeSettings.Remove(("retention.bytes", "-1")), safe => Assert.Contains(safe, topic.FixedConfigs));
        }
    }

    [Theory]
    [InlineData("_capture.shop", StateOwner.Capture)]
    [InlineData("_mirror.dr", StateOwner.Mirror)]
    [InlineData("_schemas", StateOwner.Registry)]
    [InlineData("_schemas.old", null)]
    [InlineData("_captured", null)]
    [InlineData("east._mirror.dr", null)]
    public void Only_the_topics_of_connectors_match_by_prefix(string topic, StateOwner? owner) =>
        Assert.Equal(owner, StateTopics.Find(topic)?.Owner);
}
