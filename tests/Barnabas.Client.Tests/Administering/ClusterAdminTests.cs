using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class ClusterAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Describe_returns_the_cluster_id_controller_and_brokers(BrokerKind kind)
    {
        await using var admin = Admins.To(brokers.Port(kind));
        var cluster = await admin.Cluster.DescribeAsync();
        Assert.True(Uuid.TryParse(cluster.Id, out _));
        Assert.Equal(1, cluster.Controller);
        Assert.Equal(new BrokerInfo(1, "127.0.0.1", brokers.Port(kind), null, false), Assert.Single(cluster.Brokers));
    }

    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Configs_are_set_and_removed_individually(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, config: new() { ["cleanup.policy"] = "compact" });
        await using var admin = Admins.To(brokers.Port(kind));
        await Change(ConfigResource.Topic(topic), "max.message.bytes", "5000", ConfigSource.Topic, "1048588");
        await Change(ConfigResource.Broker(1), "log.cleaner.backoff.ms", "14000", ConfigSource.Broker, "15000");
        await Change(ConfigResource.Group($"group-{topic}"), "consumer.session.timeout.ms", "50000", ConfigSource.Group, null);
        Assert.Equal(
            "compact",
            (await admin.Configs.DescribeAsync(ConfigResource.Topic(topic))).Single(entry => entry.Name == "cleanup.policy").Value
        );
        Assert.Contains(topic, await admin.Configs.ListAsync(ConfigKind.Topic));
        var rejected = await Assert.ThrowsAsync<AdminException>(() =>
            admin.Configs.SetAsync(ConfigResource.Topic(topic), new Dictionary<string, string?> { ["retention.ms"] = "soon" })
        );
        Assert.Equal(ErrorCode.InvalidConfig, rejected.Error);

        async Task Change(ConfigResource resource, string name, string value, ConfigSource source, string? inherited)
        {
            var before = await Find(resource, name);
            await admin.Configs.SetAsync(resource, new Dictionary<string, string?> { [name] = value });
            Polling.Until(() => Find(resource, name).Result?.Value == value);
            var after = await Find(resource, name);
            Assert.Equal(source, after!.Source);
            Assert.Equal(inherited ?? after.Inherited, after.Inherited);
            await admin.Configs.SetAsync(resource, new Dictionary<string, string?> { [name] = null });
            Polling.Until(() => Find(resource, name).Result?.Value == before?.Value);
        }

        async Task<ConfigEntry?> Find(ConfigResource resource, string name) =>
            (await admin.Configs.DescribeAsync(resource)).SingleOrDefault(entry => entry.Name == name);
    }
}
