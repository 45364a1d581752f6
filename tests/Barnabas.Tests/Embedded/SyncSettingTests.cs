using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster.Metadata;
using Barnabas.Shared;

namespace Barnabas.Tests.Embedded;

/// <summary>Checks which topics sync their records, and which only their transaction markers.</summary>
public sealed class SyncSettingTests
{
    private const string Key = "barnabas.flush.on.ack";

    [Theory, InlineData("orders"), InlineData("__consumer_offsets"), InlineData("__transaction_state"), InlineData("__share_group_state")]
    public void Topic_follows_the_broker_which_syncs_by_default(string topic)
    {
        Assert.True(new LiveConfig(BrokerConfig.FromSettings()).GetLogConfig(MetadataImage.Empty, topic).SyncsRecords);
        var unsynced = new LiveConfig(BrokerConfig.FromSettings(KeyValuePair.Create(Key, "false"))).GetLogConfig(
            MetadataImage.Empty,
            topic
        );
        Assert.Equal((false, false), (unsynced.SyncsRecords, unsynced.SyncsMarkers));
    }

    [Theory, InlineData($"{Key}=true"), InlineData("flush.messages=1")]
    public async Task One_topic_that_syncs_makes_the_coordinators_and_all_markers_sync(string setting)
    {
        await using var broker = await ConfiguredBroker.Start($"{Key}=false");
        broker.Create("__consumer_offsets");
        broker.Create("other");
        var replicas = broker.Broker.Running!.Replicas;
        Assert.Equal((false, false, false), GetSyncs());
        broker.Create("orders", setting);
        Polling.Until(() => GetSyncs() == (true, false, true));

        (bool, bool, bool) GetSyncs() =>
            (
                replicas.Find("__consumer_offsets", 0)!.State.Config.SyncsRecords,
                replicas.Find("other", 0)!.State.Config.SyncsRecords,
                replicas.Find("other", 0)!.State.Config.SyncsMarkers
            );
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Embedded_broker_syncs_unless_its_directory_is_deleted_with_it(bool isTemporary)
    {
        using var folder = new TempFolder();
        await using var broker = await EmbeddedBroker.StartAsync(new() { DataDirectory = isTemporary ? null : folder.At("data") });
        Assert.Equal(!isTemporary, broker.Running!.Core.Metadata.Config.Boolean(Key));
    }
}
